"""Record Apache Kafka's config definitions, and its verdicts on sample values.

Usage: python -m tests.support.apache_kafka.kafka_configs

tests/unit/server/model/test_configs.py uses the files. To get a verdict on another value, add a line with the config,
the value and any placeholder verdict to kafka_says.txt, and run this again.
"""

import subprocess
from pathlib import Path

from tests.support import ROOT
from tests.support.apache_kafka import kafka

PROGRAM = ROOT / "tests/conformance/clients/release/Settings.java"
DIRECTORY = ROOT / "tests/unit/server/model"
CONFIGS, VERDICTS = DIRECTORY / "kafka_configs.txt", DIRECTORY / "kafka_says.txt"


def read_rows(path: Path) -> list[list[str]]:
    return [line.split("\t") for line in path.read_text().splitlines()]


def main() -> None:
    """Raises kafka.Unavailable."""
    values = [f"{name}\t{value}\n" for name, value, _ in read_rows(VERDICTS)]
    result = subprocess.run(kafka.java(str(PROGRAM)), input="".join(values), capture_output=True, text=True, check=True)
    lines = result.stdout.splitlines(keepends=True)
    CONFIGS.write_text("".join(lines[: -len(values)]))
    VERDICTS.write_text("".join(lines[-len(values) :]))


if __name__ == "__main__":
    main()
