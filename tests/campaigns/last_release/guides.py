"""Runs the guides of the old version as scripts, with each version, and compares exit codes and end states.

A single line cannot show what one command leaves for the next. Each version gets machines of its own, with real nodes.
"""

import ast
import json
import re
import shlex
import tempfile
from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import NamedTuple

from tests.campaigns.last_release import outcomes
from tests.campaigns.last_release.differences import END_STATE, EXIT_CODE, Difference
from tests.campaigns.last_release.sequels import SEQUELS
from tests.campaigns.last_release.versions import Line, Version
from tests.support.running import new_machine

SAMPLE = "docs/guides/topics.md"
TIMEOUT_S = 900
# The script goes on after a failure. This function records each call of kcli: its exit code, and then its words.
RECORDING = r"""kcli() { command kcli "$@"; local code=$?; echo "$code ${*//$'\n'/ }" >> "$CALLS"; return $code; }"""
HISTORY = "history --all --json"
# The queries that give the state after a page.
QUERIES = (
    "topics --describe --exclude-internal",
    "get-offsets --exclude-internal-topics --time earliest",
    "get-offsets --exclude-internal-topics",
    "consumer-groups --describe --all-groups",
    "acls --list",
    "reassign-partitions --list",
    HISTORY,
)
# The controller places replicas at random.
PLACEMENT = re.compile(r"(?m)\t(TopicId|Leader|Isr|Elr|LastKnownElr): \S*|(?<=Replicas: )[\d,]+")
OFFSET = re.compile(r"(?m)^(\S+):\d+:(\d+)$")
CLUSTER_ID = re.compile(r"(?<= -t )[\w-]{22}(?= )")


class Transcript(NamedTuple):
    """What a page has done: the exit codes of each command line, and the lines that each query prints afterwards."""

    exit_codes: dict[str, list[str]]
    state: dict[str, list[str]]


def machines_of(version: Version) -> list[list[str]]:
    """Return the pages that share a machine, in their order, as the version's own test of its manual has them."""
    (test_file,) = (version.source / "tests").rglob("test_pages.py")  # its directory depends on the version
    module = ast.parse(test_file.read_text())
    (table,) = (node.value for node in module.body if isinstance(node, ast.AnnAssign) and node.target.id == "MACHINES")
    return [[*pages] for pages in ast.literal_eval(table).values()]


def compare_guides(old: Version, new: Version, pages: Sequence[str]) -> Iterator[Difference]:
    """Run the pages of one machine with both versions."""
    texts = {page: (old.source / page).read_text() for page in pages}
    with ThreadPoolExecutor() as pool:
        old_transcripts, new_transcripts = pool.map(lambda version: _run(version, texts), (old, new))
    reported = set()
    for page in pages:
        for difference in compare(page, old_transcripts[page], new_transcripts[page]):
            # The later pages of a machine inherit its state.
            if (identity := difference._replace(line=difference.line.words)) not in reported:
                reported.add(identity)
                yield difference


def compare(page: str, old: Transcript, new: Transcript) -> Iterator[Difference]:
    for command in {**old.exit_codes, **new.exit_codes}:
        old_codes, new_codes = (" ".join(run.exit_codes.get(command, ["not run"])) for run in (old, new))
        if old_codes != new_codes:
            yield Difference(EXIT_CODE, Line(tuple(command.split()), page=page), old_codes, new_codes)
    for query in old.state:
        old_rows, new_rows = {*old.state[query]}, {*new.state[query]}
        if old_rows != new_rows:
            lost, gained = outcomes.listed(old_rows - new_rows), outcomes.listed(new_rows - old_rows)
            yield Difference(END_STATE, Line(tuple(query.split()), page=page), lost, gained)


def _run(version: Version, texts: dict[str, str]) -> dict[str, Transcript]:
    with tempfile.TemporaryDirectory(prefix="kcli-last-release-") as directory:
        home = Path(directory, "home")
        home.mkdir()
        directories = {page: home / Path(page).stem for page in texts}
        lines = [line for page, text in texts.items() for line in _prepare(page, text, directories[page])]
        exit_code = new_machine.run_on_new_machine(lines, home, version.environment(home), timeout_s=TIMEOUT_S)
        assert exit_code == 0, f"The machine of {version.name} has failed"
        return {page: _read_transcript(directory) for page, directory in directories.items()}


def _prepare(page: str, text: str, directory: Path) -> list[str]:
    """Write a page's script, and return the lines that run it and the queries."""
    new_machine.write_page(text, directory)
    script = directory / "commands.sh"
    calls = shlex.quote(str(directory.with_suffix(".calls")))
    script.write_text("\n".join([f"CALLS={calls}", RECORDING, script.read_text(), SEQUELS.get(page, "")]))
    return [
        f"(cd {directory.name} && bash commands.sh) < /dev/null > {directory.name}.txt 2>&1 || true",
        *(f"kcli {query} > {directory.name}.{index} 2> /dev/null || true" for index, query in enumerate(QUERIES)),
    ]


def _read_transcript(directory: Path) -> Transcript:
    exit_codes = defaultdict(list)
    for call in directory.with_suffix(".calls").read_text().splitlines():
        exit_code, _, command = outcomes.masked(CLUSTER_ID.sub("ID", call)).partition(" ")
        exit_codes[command].append(exit_code)
    outputs = {query: directory.with_suffix(f".{index}").read_text() for index, query in enumerate(QUERIES)}
    state = {query: (_entries if query == HISTORY else state_rows)(text) for query, text in outputs.items()}
    return Transcript(exit_codes, state)


def state_rows(output: str) -> list[str]:
    """Return the lines of a query's output, without what chance decides, such as the partition of a record."""
    sums = Counter[str]()
    for topic, offset in OFFSET.findall(output):
        sums[topic] += int(offset)
    rows = PLACEMENT.sub("", outcomes.masked(OFFSET.sub("", output))).splitlines()
    return [*(" ".join(row.split()) for row in rows if row), *(f"{topic}: {total}" for topic, total in sums.items())]


def _entries(history: str) -> list[str]:
    """Count the entries of each tool in the history."""
    counts = Counter(change["tool"] for change in json.loads(history)["changes"])
    return [f"{count} entries of {tool}" for tool, count in counts.items()]
