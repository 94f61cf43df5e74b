"""Finds a partition's directory and lists the partition's segments.

The search covers a given directory or the local cluster's log directories.
"""

import os
import re
from collections.abc import Iterable, Iterator
from typing import NamedTuple

from kcli.cluster.local_cluster import LocalCluster, default_path
from kcli.errors import Failure, few_of
from kcli.logs.batches import SegmentBatch, read_batches
from kcli.logs.open_files import open_file

_SEGMENT = re.compile(r"(\d{20})\.log")
_PARTITION = re.compile(r".+-\d+")
DEPTH = 3  # levels of directories below --dir: the cluster, its nodes, their data


class Segment(NamedTuple):
    """A log segment with the base offset `base`. `stem` is the path of its files without their suffixes."""

    base: int
    stem: str
    size: int

    @property
    def log(self) -> str:
        return f"{self.stem}.log"

    @property
    def name(self) -> str:
        return os.path.basename(self.log)


def find_segments(path: str) -> tuple[Segment, ...]:
    """The segments in a partition's directory, by offset. Raises Failure: there is none."""
    try:
        names = [(int(match[1]), match[0]) for match in map(_SEGMENT.fullmatch, os.listdir(path)) if match]
        segments = [(base, name, os.path.getsize(os.path.join(path, name))) for base, name in sorted(names)]
    except OSError as error:
        raise Failure(f"{path} cannot be read: {error.strerror}", "Specify a partition directory.") from error
    if not segments:
        raise Failure(
            f"{path} contains no log segments", "Specify a partition directory, such as /var/lib/kafka/orders-0."
        )
    return tuple(Segment(base, os.path.join(path, name[: -len(".log")]), size) for base, name, size in segments)


def batches_from(segments: Iterable[Segment], start: int = 0) -> Iterator[tuple[Segment, SegmentBatch]]:
    """Yield the batches of a log, starting with the batch that has offset `start`.

    Raises CorruptFile, UnreadableBatch, ConfigurationError.
    """
    segments = list(segments)
    for index, segment in enumerate(segments):
        if index + 1 < len(segments) and segments[index + 1].base <= start:
            continue
        with open_file(segment.log) as file:
            for batch in read_batches(file.read, file.size, segment.log):
                if batch.last_offset >= start:
                    yield segment, batch


def find_partition(partition: str, directory: str | None) -> tuple[str, ...]:
    """The directories of all replicas of a partition that exist here. `partition` may also be such a directory itself.

    Raises Failure: there is none.
    """
    if os.sep in partition or (directory is None and os.path.isdir(partition)):
        return (partition,)
    if not _PARTITION.fullmatch(partition):
        raise Failure(f"'{partition}' is not a partition name", "Use TOPIC-PARTITION, such as orders-0.")
    if directory is not None and not os.path.isdir(directory):
        raise Failure(f"There is no directory {directory}")
    directories = [directory] if directory is not None else _of_local_cluster()
    matches = tuple(path for directory in directories for path in _find_directories(directory, partition, DEPTH))
    if matches:
        return matches
    if not directories:
        raise Failure(
            f"There is no local cluster in which to look for {partition}",
            "Specify a log directory with --dir, or pass the path of the partition directory.",
        )
    raise Failure(f"There is no {partition} in {few_of(directories)}", "Specify its log directory with --dir.")


def _of_local_cluster() -> list[str]:
    return [path for node in LocalCluster(default_path()).directories() for path in node.log_dirs]


def _find_directories(directory: str, name: str, depth: int) -> Iterator[str]:
    """The directories called `name` in a directory and below. Partitions' directories are not searched."""
    if os.path.basename(os.path.abspath(directory)) == name:
        yield directory
        return
    if os.path.isdir(match := os.path.join(directory, name)):
        yield match
        return
    if depth == 0 or os.path.exists(os.path.join(directory, "meta.properties")):
        return
    with os.scandir(directory) as entries:
        subfolders = sorted(entry.path for entry in entries if entry.is_dir(follow_symlinks=False))
    for subfolder in subfolders:
        yield from _find_directories(subfolder, name, depth - 1)
