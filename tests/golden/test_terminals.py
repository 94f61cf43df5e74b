"""The commands of the golden texts on a terminal of 80 columns: kcli's own tables fit, and have units."""

import re
import shlex
from pathlib import Path

import pytest

from tests.support.fake_admin.world import Script, run
from tests.support.golden_files import datadriven

COLUMNS = 80
DIRECTORIES = (
    "brokers",
    "configs",
    "context",
    "conventions",
    "doctor",
    "lag",
    "log_dirs",
    "manifest",
    "monitor",
    "reassign",
)
# These texts are about Kafka's own tool, whose output stays as it is.
KAFKAS_TEXTS = ("errors.txt", "tool.txt")
TEXTS = [
    path
    for directory in DIRECTORIES
    for path in sorted((Path(__file__).parent / directory).glob("*.txt"))
    if path.name not in KAFKAS_TEXTS
]
# Two blanks separate the cells of a row.
ROW = re.compile(r"\S  +\S")
# Real clusters have longer names than the golden files.
LONG_NAME = "payments.authorized.europe-west.orders-of-business-customers"


def printed_lines(commands: list[str], home: Path) -> list[str]:
    """Run the commands of a golden file on a terminal, and return the lines that they print."""
    script, lines = Script(home), []
    for command in commands:
        word, *args = shlex.split(command)
        if word == "kcli":
            lines += run(args, script.world, home, columns=COLUMNS)[0].splitlines()
        else:
            script(command)
    return lines


@pytest.mark.parametrize("path", TEXTS, ids=lambda path: f"{path.parent.name}/{path.stem}")
@pytest.mark.slow
def test_tables_fit_80_columns_even_with_a_long_topic_name(path: Path, tmp_path: Path) -> None:
    commands = [command.replace("orders", LONG_NAME) for command in datadriven.commands(path)]
    assert [line for line in printed_lines(commands, tmp_path) if ROW.search(line) and len(line) > COLUMNS] == []


def test_config_values_have_units_on_a_terminal_but_not_in_json(tmp_path: Path) -> None:
    cluster = ["broker 1", "topic a 1:1:1", "topic b 1:1:1", "set a retention.ms=604800000 segment.bytes=1073741824"]
    assert printed_lines([*cluster, "kcli configs diff -t a -t b"], tmp_path) == [
        "SETTING        topic a    topic b",
        "retention.ms   7d         not set",
        "segment.bytes  1GiB       not set",
    ]
    change = "kcli configs alter a --add-config retention.ms=1h"
    history = "\n".join(printed_lines([*cluster, change, "kcli history --json"], tmp_path))
    assert "retention.ms 604800000 -> 3600000" in history


@pytest.mark.parametrize(
    "line",
    [
        "brokers can-stop 1",
        f"configs --alter --topic {LONG_NAME} --add-config cleanup.policy=compact --dry-run",
        f"topics delete {LONG_NAME} --dry-run",
    ],
)
def test_sentences_break_between_words(line: str, tmp_path: Path) -> None:
    cluster = ["broker 1 2", f"topic {LONG_NAME} 1:1:1 1:12:1", f"log {LONG_NAME} 0 0 5"]
    assert 0 < max(map(len, printed_lines([*cluster, f"kcli {line}"], tmp_path))) <= COLUMNS
