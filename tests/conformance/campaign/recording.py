"""Creates golden records: runs Apache Kafka's tools against its broker, and saves their output."""

from dataclasses import replace
from pathlib import Path

from tests.support import ROOT
from tests.support.apache_kafka import kafka
from tests.support.golden_files import records
from tests.support.golden_files.places import place_for

FOR_BOTH = ROOT / "tests" / "golden" / "records"
FOR_KAFKA = ROOT / "tests/conformance" / "records"  # records of behavior that only Apache Kafka's broker has
FAILURES = ROOT / "tests" / "golden" / "failures"  # for calls under the names of Kafka's scripts
DIRECTORIES = (FOR_BOTH, FOR_KAFKA, FAILURES)
CALL_S = 60


class _KilledBroker(kafka.KafkaBroker):
    """A broker that is stopped by killing it: once unregistered, it would wait forever for a controlled shutdown."""

    def stop(self) -> int:
        self.kill()
        return 0


def names() -> list[str]:
    return sorted(path.stem for directory in DIRECTORIES for path in directory.glob("*.record"))


def path_of(name: str) -> Path:
    """The path of the record with this name."""
    paths = [directory / f"{name}.record" for directory in DIRECTORIES]
    return next(filter(Path.exists, paths), paths[0])


def record(name: str) -> int:
    """Regenerate a golden record, and return how many calls it has."""
    path = path_of(name)
    text = path.read_text()
    exchanges = []
    with place_for(text, _KilledBroker) as place:
        for step, printed in records.play(
            records.parse(text),
            place,
            lambda tool, args, stdin: kafka.tool(tool, *args, stdin=stdin, cwd=place.work, seconds=CALL_S),
        ):
            exchanges.append(replace(step, kafka=printed))
    path.write_text(records.write(exchanges))
    return sum(step.kafka is not None for step in exchanges)
