"""Decides whether replaying a dead-letter record to a compacted partition would overwrite a newer value. Pure."""

from collections import defaultdict, deque
from collections.abc import Collection, Iterable, Sequence
from enum import IntEnum
from hashlib import blake2b
from typing import NamedTuple

from kcli.client.producer.partitioner import partition_for_key
from kcli.dead_letters.plan import DeadLetter
from kcli.records.plan.dead_letter_originals import is_younger
from kcli.records.ranges import key_hash
from kcli_protocol.records.batch import Record

DIGEST_BYTES = 16
SAMPLED_KEYS = 16  # of each partition, to recognize the producers' hash


class KeyChange(IntEnum):
    """What has happened to a key since its record failed, in the order of certainty.

    Compaction removes tombstones, too. Then only a GAP in the offsets shows that the key may have been deleted.
    """

    NONE = 0
    GAP = 1
    SUPERSEDED = 2


class LatestRecord(NamedTuple):
    """The latest record with a certain key in a compacted partition. A tombstone has no `value_digest`."""

    offset: int
    timestamp: int
    value_digest: bytes | None


class KeyHistory:
    """Receives all records of a partition in order, and keeps the latest record of selected keys.

    An update in an open transaction counts, since it may be committed. An aborted record counts only as the original
    of a dead-letter record: a consumer with read_uncommitted has then failed on it.

    keys       the keys of the dead-letter records
    offsets    the original offsets that the dead-letter records refer to
    end        the offset before which all records have been received
    last_keys  the keys of the last records, which show how the producers choose partitions
    """

    def __init__(self, keys: Collection[bytes], offsets: Iterable[int]) -> None:
        self.keys = keys
        self.last_keys = deque[bytes](maxlen=SAMPLED_KEYS)
        self._missing_offsets = set(offsets)
        self._committed: dict[bytes, LatestRecord] = {}
        self._open_by_producer = defaultdict[int, dict[bytes, LatestRecord]](dict)
        # The records of transactions that may be originals, by key and offset. The offset None has a key's last one.
        self._possible_originals: dict[tuple[bytes, int | None], LatestRecord] = {}
        self._count = self.end = 0

    def add(self, records: Sequence[Record], producer_id: int | None = None) -> None:
        """Add the next records. Only those of a transaction have a `producer_id`."""
        for record in records:
            if record.key is not None and record.key in self.keys:
                latest = LatestRecord(record.offset, record.timestamp, _digest(record.value))
                if producer_id is None:
                    self._committed[record.key] = latest
                    continue
                self._open_by_producer[producer_id][record.key] = latest
                self._possible_originals[record.key, None] = latest
                if record.offset in self._missing_offsets:
                    self._possible_originals[record.key, record.offset] = latest
        self.last_keys.extend(record.key for record in records[-SAMPLED_KEYS:] if record.key)
        self._count += len(records)
        self._missing_offsets.difference_update(record.offset for record in records)

    def end_transaction(self, producer_id: int, *, is_committed: bool) -> None:
        """Add a transaction marker, which takes one offset."""
        self._count += 1
        records = self._open_by_producer.pop(producer_id, {})
        if is_committed:
            self._committed |= {key: max(record, self._committed.get(key, record)) for key, record in records.items()}

    def change(self, dead_letter: DeadLetter, record: Record) -> KeyChange:
        """Return whether the key was updated or deleted since the original of the dead-letter record."""
        assert record.key is not None, "a compacted topic rejects records without a key"
        offset = dead_letter.cause.offset

        def is_update(latest: LatestRecord) -> bool:
            # A framework may have serialized the value again, so that the dead-letter record differs from its original.
            is_own_record = latest.offset == offset and not is_younger(latest.timestamp, dead_letter.record)
            return not is_own_record and latest.value_digest != _digest(record.value)

        current = self._committed.get(record.key)
        original = self._possible_originals.get((record.key, offset))
        if original and not is_update(original) and not is_younger(original.timestamp, dead_letter.record):
            # Without an offset, an equal value may also be an aborted attempt to change the key back.
            is_later = current is None or (offset is not None and original > current)
            current = original if is_later else current
        if any(is_update(pending) for pending in self._pending(record.key) if current is None or pending > current):
            return KeyChange.SUPERSEDED
        if current is not None:
            return KeyChange.SUPERSEDED if is_update(current) else KeyChange.NONE
        has_gap = self.has_gaps if offset is None else offset < self.end and offset in self._missing_offsets
        return KeyChange.GAP if has_gap else KeyChange.NONE

    @property
    def has_gaps(self) -> bool:
        return self._count < self.end

    def latest(self, key: bytes | None) -> LatestRecord | None:
        """Return the key's last record that was not aborted."""
        return None if key is None else max(filter(None, (self._committed.get(key), *self._pending(key))), default=None)

    def _pending(self, key: bytes) -> list[LatestRecord]:
        return [records[key] for records in self._open_by_producer.values() if key in records]


def producers_hash(histories: Sequence[KeyHistory]) -> str | None:
    """Return the hash by which a topic's producers seem to choose partitions; None if no known hash fits."""
    keys = {partition: set(history.last_keys) for partition, history in enumerate(histories)}
    likely = key_hash.recognize(keys, len(histories))
    return likely.name if likely.fitting_keys else None


def change_in_topic(
    histories: Sequence[KeyHistory], dead_letter: DeadLetter, record: Record, hash_name: str | None = None
) -> KeyChange:
    """Return whether the key was updated or deleted in any partition. `histories` is indexed by partition.

    Offsets of different partitions cannot be compared, so outside of the record's own partition timestamps decide.
    `hash_name` is the result of `producers_hash`.
    """
    partition = dead_letter.cause.partition
    # Of the partitions without the key, only the one to which it is produced now can have had its tombstone.
    home = histories[partition_for_key(record.key or b"", len(histories), hash_name)] if hash_name else None
    if partition is None or partition not in range(len(histories)):
        timestamps = {
            index: latest.timestamp for index, history in enumerate(histories) if (latest := history.latest(record.key))
        }
        if not timestamps or home is None:
            return max(history.change(dead_letter, record) for history in histories)
        partition = max(timestamps, key=timestamps.__getitem__)
        change_at_home = home.change(dead_letter, record)
    elif home and home is not histories[partition] and home.has_gaps and not home.latest(record.key):
        change_at_home = KeyChange.GAP
    else:
        change_at_home = KeyChange.NONE
    produced_ms = (histories[partition].latest(record.key) or record).timestamp
    others = (history.latest(record.key) for index, history in enumerate(histories) if index != partition)
    if any(
        latest and latest.timestamp >= produced_ms and latest.value_digest != _digest(record.value) for latest in others
    ):
        return KeyChange.SUPERSEDED
    return max(histories[partition].change(dead_letter, record), change_at_home)


def _digest(value: bytes | None) -> bytes | None:
    return None if value is None else blake2b(value, digest_size=DIGEST_BYTES).digest()
