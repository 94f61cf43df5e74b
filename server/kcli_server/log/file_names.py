"""The names of a partition's directory and files, as in Apache Kafka."""

from typing import NamedTuple

LOG, INDEX, TIME_INDEX, TXN_INDEX, SNAPSHOT = ".log", ".index", ".timeindex", ".txnindex", ".snapshot"
SEGMENT_SUFFIXES = (LOG, INDEX, TIME_INDEX, TXN_INDEX)
DELETED, CLEANED, SWAP = ".deleted", ".cleaned", ".swap"
DIRECTORY_MARKS = DIRECTORY_DELETED, DIRECTORY_FUTURE, DIRECTORY_STRAY = "-delete", "-future", "-stray"
NEW = ".tmp"  # of a file that is not complete yet
EPOCHS = "leader-epoch-checkpoint"
PARTITION_METADATA = "partition.metadata"
DIGITS = 20
MAX_DIRECTORY_NAME = 255  # of most filesystems


class Directory(NamedTuple):
    """The parts of a partition directory's name. `mark` is "", or one of DIRECTORY_MARKS."""

    topic: str
    partition: int
    mark: str = ""


def stem(offset: int) -> str:
    return f"{offset:020d}"


def split(name: str) -> tuple[int, str] | None:
    """Split a segment file's name: 00000000000000000042.log -> (42, ".log"). Returns None for other files.

    The suffix is everything after the digits: ".index.deleted", ".log.swap". A metadata snapshot's name, with its epoch
    after a dash, does not match.
    """
    digits, rest = name[:DIGITS], name[DIGITS:]
    if len(digits) == DIGITS and digits.isascii() and digits.isdigit() and rest.startswith("."):
        return int(digits), rest
    return None


def directory(topic: str, partition: int) -> str:
    return f"{topic}-{partition}"


def marked_directory(topic: str, partition: int, unique: str, mark: str) -> str:
    """The name of a directory that is being removed or added: topic-partition.unique-delete, shortened to fit."""
    tail = f"-{partition}.{unique}{mark}"
    return topic[: MAX_DIRECTORY_NAME - len(tail)] + tail


def partition_of(path: str) -> tuple[str, int]:
    """The topic and partition whose log is in the directory at `path`."""
    name = path.rpartition("/")[2]
    topic, _, partition = name.rpartition("-")
    if topic and partition.isdigit():  # the usual case: a name without a suffix such as -delete
        return topic, int(partition)
    parsed = parse_directory(name)
    assert parsed is not None, path
    return parsed.topic, parsed.partition


def parse_directory(name: str) -> Directory | None:
    """Parse a directory's name. Returns None if it is not a partition directory."""
    mark = ""
    if name.endswith(DIRECTORY_MARKS):
        mark = next(suffix for suffix in DIRECTORY_MARKS if name.endswith(suffix))
        name, dot, _ = name.rpartition(".")
        if not dot:
            return None
    topic, dash, partition = name.rpartition("-")
    if not (topic and dash and partition.isascii() and partition.isdigit()):
        return None
    return Directory(topic, int(partition), mark)
