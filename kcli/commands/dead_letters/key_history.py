"""What a compacted partition has for the keys of letters: whether a replay would replace something newer. Pure."""

from collections.abc import Collection, Iterable, Sequence
from hashlib import blake2b
from typing import NamedTuple

from kcli.commands.dead_letters.plan import Letter, is_younger
from kcli_protocol.records.batch import Record

DIGEST_BYTES = 16


class LatestRecord(NamedTuple):
    """The last record of a key. `value_digest` is None for a tombstone."""

    offset: int
    timestamp: int
    value_digest: bytes | None


class KeyHistory:
    """Gets all records of a partition, in order, and keeps the last one of some keys.

    keys     those of the letters
    offsets  the offsets that letters name as those of their records
    end      the offset before which it has got all records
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

    def supersedes(self, letter: Letter, record: Record) -> bool:
        """Whether the key has got another value since the letter's record, or was deleted."""
        assert record.key is not None, "a compacted topic rejects records without a key"
        latest = self._latest.get(record.key)
        offset = letter.cause.offset
        if latest is None:
            # Compaction removes tombstones, too: then only a gap shows that the key was deleted.
            if offset is None:
                return self._count < self.end
            return offset < self.end and offset in self._missing_offsets
        # A framework may have serialized the value anew, so that the letter differs from its own record.
        is_own_record = latest.offset == offset and not is_younger(latest.timestamp, letter.record)
        return not is_own_record and latest.value_digest != _digest(record.value)

    def latest(self, key: bytes | None) -> LatestRecord | None:
        return None if key is None else self._latest.get(key)


def is_superseded_in_topic(histories: Sequence[KeyHistory], letter: Letter, record: Record) -> bool:
    """As `KeyHistory.supersedes`, given the histories of all partitions in their order.

    Offsets of different partitions cannot be compared, so outside of the record's own partition timestamps decide.
    """
    partition = letter.cause.partition
    if partition is None or partition not in range(len(histories)):
        return any(history.supersedes(letter, record) for history in histories)
    if histories[partition].supersedes(letter, record):
        return True
    produced_ms = (histories[partition].latest(record.key) or record).timestamp
    others = (history.latest(record.key) for index, history in enumerate(histories) if index != partition)
    return any(
        latest and latest.timestamp >= produced_ms and latest.value_digest != _digest(record.value) for latest in others
    )


def _digest(value: bytes | None) -> bytes | None:
    return None if value is None else blake2b(value, digest_size=DIGEST_BYTES).digest()
