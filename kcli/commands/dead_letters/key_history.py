"""Decides whether replaying a dead-letter record to a compacted partition would overwrite a newer value. Pure."""

from collections.abc import Collection, Iterable, Sequence
from hashlib import blake2b
from typing import NamedTuple

from kcli.commands.dead_letters.plan import DeadLetter, is_younger
from kcli_protocol.records.batch import Record

DIGEST_BYTES = 16


class LatestRecord(NamedTuple):
    """The latest record with a certain key in a compacted partition. A tombstone has no `value_digest`."""

    offset: int
    timestamp: int
    value_digest: bytes | None


class KeyHistory:
    """Receives all records of a partition in order, and keeps the latest record of selected keys.

    keys     the keys of the dead-letter records
    offsets  the original offsets that the dead-letter records refer to
    end      the offset before which all records have been received
    """

    def __init__(self, keys: Collection[bytes], offsets: Iterable[int]) -> None:
        self.keys = keys
        self._missing_offsets = set(offsets)
        self._latest: dict[bytes, LatestRecord] = {}
        self._count = self.end = 0

    def add(self, records: Sequence[Record]) -> None:
        self._count += len(records)
        self._missing_offsets.difference_update(record.offset for record in records)
        for record in records:
            if record.key is not None and record.key in self.keys:
                self._latest[record.key] = LatestRecord(record.offset, record.timestamp, _digest(record.value))

    def supersedes(self, dead_letter: DeadLetter, record: Record) -> bool:
        """Return whether the key was updated or deleted since the original of the dead-letter record."""
        assert record.key is not None, "a compacted topic rejects records without a key"
        latest = self._latest.get(record.key)
        offset = dead_letter.cause.offset
        if latest is None:
            # Compaction removes tombstones, too: then only a gap shows that the key was deleted.
            if offset is None:
                return self._count < self.end
            return offset < self.end and offset in self._missing_offsets
        # A framework may have serialized the value again, so that the dead-letter record differs from its original.
        is_own_record = latest.offset == offset and not is_younger(latest.timestamp, dead_letter.record)
        return not is_own_record and latest.value_digest != _digest(record.value)

    def latest(self, key: bytes | None) -> LatestRecord | None:
        return None if key is None else self._latest.get(key)


def is_superseded_in_topic(histories: Sequence[KeyHistory], dead_letter: DeadLetter, record: Record) -> bool:
    """Return whether the key was updated or deleted in any partition. `histories` is indexed by partition.

    Offsets of different partitions cannot be compared, so outside of the record's own partition timestamps decide.
    """
    partition = dead_letter.cause.partition
    if partition is None or partition not in range(len(histories)):
        return any(history.supersedes(dead_letter, record) for history in histories)
    if histories[partition].supersedes(dead_letter, record):
        return True
    produced_ms = (histories[partition].latest(record.key) or record).timestamp
    others = (history.latest(record.key) for index, history in enumerate(histories) if index != partition)
    return any(
        latest and latest.timestamp >= produced_ms and latest.value_digest != _digest(record.value) for latest in others
    )


def _digest(value: bytes | None) -> bytes | None:
    return None if value is None else blake2b(value, digest_size=DIGEST_BYTES).digest()
