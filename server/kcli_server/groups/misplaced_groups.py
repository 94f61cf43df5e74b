"""Misplaced groups: groups in a partition of __consumer_offsets that belong in its counterpart.

kcli 0.1 chose the partition of some groups by another rule (model/coordinator_partitions.py). A scan reads a
partition's log, and keeps the last committed record of each key of such a group. The coordinator writes these records
to the log where they belong, together with a takeover record that says how far the scan has read: otherwise a group
that is deleted later would come back once compaction has removed its tombstones. Apache Kafka skips takeover records,
because their type is unknown to it.
"""

from collections.abc import Container, Iterable

from kcli_protocol.buffers import Buffer
from kcli_protocol.coordinator_schemas import Schema
from kcli_protocol.hashing import partition_for
from kcli_protocol.records import batch, body, control
from kcli_protocol.records.batch import Record
from kcli_protocol.values import value_class
from kcli_server.model.coordination import Entry
from kcli_server.model.coordinator_partitions import previous_partition_for
from kcli_server.model.coordinator_records import RecordType, RecordTypes

# The keys of committed offsets start with one of these record types.
OFFSET_PREFIXES = (b"\0\0", b"\0\1")
# In a key, the group id follows the record type and its own length.
GROUP_ID_START = 4


@value_class
class TakeoverKey:
    """The key of a record noting that groups stored in the wrong __consumer_offsets partition were migrated.

    `partition` is the partition from which the groups were copied to their correct partitions.
    """

    partition: int


@value_class
class TakeoverValue:
    """The value of a takeover record: the offset at which the next scan of the source partition starts."""

    next_offset: int


# Kafka numbers its record types from 0 on, and will not reach this one.
TAKEOVER_RECORD = RecordType(
    27_491, TakeoverKey, TakeoverValue, Schema("Taken", "partition int32", {0: "next_offset int64"})
)
TAKEOVER_RECORDS = RecordTypes(TAKEOVER_RECORD)
TAKEOVER_KEY_PREFIX = TAKEOVER_RECORD.number.to_bytes(2)


class MisplacedGroupKeys:
    """Matches the record keys of groups that kcli 0.1 wrongly stored in partition `index` of __consumer_offsets."""

    def __init__(self, index: int, partition_count: int) -> None:
        self.index = index
        self._partition_count = partition_count
        self._is_misplaced_by_group: dict[bytes, bool] = {}

    def __contains__(self, key: object) -> bool:
        assert isinstance(key, bytes)
        group_id = key[GROUP_ID_START : GROUP_ID_START + int.from_bytes(key[2:GROUP_ID_START])]
        is_misplaced = self._is_misplaced_by_group.get(group_id)
        if is_misplaced is None:
            is_misplaced = self._is_misplaced(group_id.decode(errors="replace"))
            self._is_misplaced_by_group[group_id] = is_misplaced
        return is_misplaced

    def _is_misplaced(self, group_id: str) -> bool:
        """Return whether kcli 0.1 hashed the group to this __consumer_offsets partition, but Kafka's hash does not.

        A group that neither hash maps here is not misplaced: it dates from when the topic had another partition count.
        """
        previous_partition = previous_partition_for(group_id, self._partition_count)
        return previous_partition == self.index != partition_for(group_id, self._partition_count)


class MisplacedRecordScan:
    """Scans a coordinator log for the latest records of the given keys.

    latest_records  the last committed record of each key, even if it is a tombstone
    next_offset     where to continue reading
    """

    def __init__(self, keys: Container[bytes], next_offset: int = 0) -> None:
        self.next_offset = next_offset
        self.latest_records: dict[bytes, Record] = {}
        self._keys = keys
        # The records of each open transaction, by producer id.
        self._open_transactions: dict[int, list[Record]] = {}

    @property
    def has_open_transactions(self) -> bool:
        """Whether open transactions contain records of these keys."""
        return bool(self._open_transactions)

    def read_batch(self, data: Buffer, position: int, header: batch.Header) -> None:
        """Read the batch at this position. Raises Rejected(CORRUPT_MESSAGE)."""
        if header.next_offset <= self.next_offset:
            return
        self.next_offset = header.next_offset
        if header.is_control:
            for record in body.of_batch(data, position):
                marker = control.decode(record.key, record.value)
                if isinstance(marker, control.EndTxn):
                    records = self._open_transactions.pop(header.producer_id, [])
                    if marker.commit:
                        self._keep_latest(records)
            return
        records = [
            record for record in body.of_batch(data, position) if record.key is not None and record.key in self._keys
        ]
        if not header.is_transactional:
            self._keep_latest(records)
        elif records:
            self._open_transactions.setdefault(header.producer_id, []).extend(records)

    def _keep_latest(self, records: Iterable[Record]) -> None:
        for record in records:
            assert record.key is not None
            latest = self.latest_records.get(record.key)
            if latest is None or latest.offset < record.offset:
                self.latest_records[record.key] = record

    def records_missing_in(self, target: MisplacedRecordScan) -> list[Record]:
        """Return the records of misplaced groups that must be copied to their correct __consumer_offsets partition.

        `target` is the scan of that partition, and the result is in offset order. If both partitions have a committed
        offset, the later commit wins, since kcli 0.1 may have run again. Any other record in the target is kept.

        Tombstones are never copied: Apache Kafka coordinates a misplaced group where it finds it, and so expires its
        sessions and offsets there while the group is still active in the correct partition.
        """

        def is_missing(key: bytes, record: Record) -> bool:
            existing = target.latest_records.get(key)
            if record.value is None or existing is None:
                return record.value is not None
            return key.startswith(OFFSET_PREFIXES) and existing.timestamp < record.timestamp

        records = [record for key, record in self.latest_records.items() if is_missing(key, record)]
        return sorted(records, key=lambda record: record.offset)

    def takeover_record(self, partition: int) -> Entry:
        """Return the record that marks how far the misplaced groups of a __consumer_offsets partition have been copied.

        The offset stops at the first record of any open transaction, so that the next scan reads that record again.
        """
        first_offsets = [records[0].offset for records in self._open_transactions.values()]
        next_offset = min(first_offsets, default=self.next_offset)
        return TAKEOVER_RECORDS.entry(TakeoverKey(partition), TakeoverValue(next_offset))
