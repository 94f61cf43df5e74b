"""The partitions that an unfinished run has moved, or is moving.

The cluster does not show whether a partition with its original replicas was never moved, or was moved back. So a run
lists its partitions in a file beside its journal entry, a line `TOPIC PARTITION` for each. The entry itself is too
large to rewrite for every batch. Like the journal, this file is not needed for a run to work.
"""

import os
from collections.abc import Collection
from contextlib import suppress

from kcli.client.model import TopicPartition
from kcli.files.atomic_writes import OWNER_ONLY
from kcli.reassignments.journal import JOURNAL
from kcli.system import files


def read(entry_id: str) -> set[TopicPartition]:
    """Return the listed partitions. A line that a crash has cut off does not count."""
    try:
        with open(_path(entry_id), encoding="utf-8", errors="replace") as file:
            rows = [line[:-1].rpartition(" ") for line in file if line.endswith("\n")]
    except OSError:
        return set()
    return {TopicPartition(topic, int(number)) for topic, _, number in rows if number.isdecimal()}


def add(entry_id: str, partitions: Collection[TopicPartition]) -> None:
    if partitions:
        with suppress(OSError), open(_path(entry_id), "a", encoding="utf-8", opener=_open_private) as file:
            file.writelines(f"{topic} {number}\n" for topic, number in partitions)


def replace(entry_id: str, partitions: Collection[TopicPartition]) -> None:
    """List only these partitions. Without any, there is no file."""
    with suppress(OSError):
        files.remove(_path(entry_id))
    add(entry_id, partitions)


def _open_private(path: str, flags: int) -> int:
    return os.open(path, flags, OWNER_ONLY)


def _path(entry_id: str) -> str:
    return os.path.join(JOURNAL.directory, f"{entry_id}.started")
