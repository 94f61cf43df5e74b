"""The lists of prompts in the manual are true: python -m tests.campaigns.degraded_cluster.prompt_table.

Each example that the simulation supports runs on a terminal, with captured output, as JSON, in a CI job, without a
terminal, and as a Kafka script if it is in Kafka's syntax. It must ask, proceed or need --yes as the manual says.
"""

import logging
import os
import re
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path
from unittest.mock import patch

from tests.campaigns.interrupted_changes.clock import CLOCK

CLOCK.install()

from kcli.command_line.kafka_scripts import TOOLS  # noqa: E402
from tests.campaigns.degraded_cluster.lines import SET_RETENTION, SLOW_MOVE, Line  # noqa: E402
from tests.campaigns.degraded_cluster.runs import SCRIPT, SCRIPT_ON_TERMINAL, TYPED, Run, Stage  # noqa: E402
from tests.campaigns.interrupted_changes.campaign import import_commands  # noqa: E402
from tests.campaigns.interrupted_changes.runs import PROMPT  # noqa: E402
from tests.support.listed_prompts import ListedPrompt, listed_prompts  # noqa: E402

BEFORE = {
    "undo": (SET_RETENTION,),
    "reassign stop": (SLOW_MOVE,),
    "reassign drain 1 --end --execute": ("reassign drain 1 --yes",),
    "copy users --to-topic bystander": ("copy users --to-topic bystander --key u7",),
}
# These need what the simulation lacks: gigabytes, a lost ISR, processes, real time, SSH, kubectl or a known run's
# ID. Their declarations are compared with the table in test_declared_prompts.py.
NOT_SIMULATED = ("sql", "leader-election unclean", "cluster", "perf max", "hosts", "reassign apply 2027", "context set")
ASKS = "asks"
PROCEEDS = "proceeds"
NEEDS_YES = "needs --yes"


def runs_of(stage: Stage, row: ListedPrompt) -> Iterator[tuple[str, Run, str]]:
    """Yield how the example is started, its run, and the expected treatment."""
    example = row.example

    def run(text: str, form: str) -> Run:
        return stage.truth(Line(text, before=BEFORE.get(example, ())), form)

    unasked = NEEDS_YES if row.needs_yes else PROCEEDS
    yield "typed", run(example, TYPED), ASKS
    yield "captured", run(f"{example} > captured.txt", SCRIPT_ON_TERMINAL), ASKS
    if not example.endswith("--fix"):  # it prints only text
        yield "as JSON", run(f"{example} --json", SCRIPT_ON_TERMINAL), ASKS
    yield "without a terminal", run(example, SCRIPT), unasked
    with patch.dict(os.environ, CI="true"):
        ci_run = run(example, TYPED)
    yield "in a CI job", ci_run, unasked
    tool, _, arguments = example.partition(" ")
    if tool in TOOLS and arguments.startswith("--"):
        yield "as a Kafka script", run(f"kafka-{tool}.sh {arguments}", TYPED), ASKS if tool == "acls" else unasked


def treatment(run: Run) -> str:
    # As Kafka's tool does, the removal of ACLs prints its question even if it cannot read an answer.
    if run.code and not run.changes and re.search("--yes|--force|--allow-duplicates", run.output):
        return NEEDS_YES
    if PROMPT in run.steps:
        return ASKS
    return PROCEEDS if run.changes else f"nothing happens: {run.output}"


def main() -> int:
    for name in [name for name in os.environ if name.startswith("KCLI_")]:
        del os.environ[name]
    import_commands()
    logging.getLogger().addHandler(logging.NullHandler())  # for the nodes
    rows = [row for row in listed_prompts() if not row.example.startswith(NOT_SIMULATED)]
    wrong = 0
    with tempfile.TemporaryDirectory() as directory:
        stage = Stage(Path(directory))
        for row in rows:
            for start, run, expected in runs_of(stage, row):
                if treatment(run) != expected:
                    wrong += 1
                    sys.stdout.write(f"kcli {row.example}, {start}: {treatment(run)}, not {expected}\n")
    sys.stdout.write(f"{len(rows)} rows, {wrong} wrong\n")
    return 1 if wrong or not rows else 0


if __name__ == "__main__":
    sys.exit(main())
