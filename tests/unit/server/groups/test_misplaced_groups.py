"""Groups stored in the wrong __consumer_offsets partition: how they are found, and which records are moved."""

from kcli_protocol.hashing import partition_for
from kcli_protocol.records import batch, build, control
from kcli_protocol.records.batch import Record
from kcli_server.groups.classic.classic_group_records import CLASSIC_GROUP_TYPES, GroupMetadataKey, GroupMetadataValue
from kcli_server.groups.misplaced_groups import (
    TAKEOVER_RECORDS,
    MisplacedGroupKeys,
    MisplacedRecordScan,
    TakeoverKey,
    TakeoverValue,
)
from kcli_server.groups.offset_store import StoredOffset, offset_record, offset_tombstone
from kcli_server.model.coordination import Entry
from kcli_server.model.coordinator_partitions import counterpart

PARTITIONS = 50
STRAY, AT_HOME = "orders", "payments"
BELONGS = partition_for(STRAY, PARTITIONS)
LIES_IN = counterpart(BELONGS, PARTITIONS)
ONE, TWO = 1, 2  # producers
GROUP, EMPTY = (
    CLASSIC_GROUP_TYPES.entry(GroupMetadataKey(STRAY), GroupMetadataValue("consumer", generation, None, None, ()))
    for generation in (7, 8)
)


class Log:
    """Record batches as in a partition log."""

    def __init__(self) -> None:
        self.batches: list[bytes] = []
        self.end = 0

    def put(self, *entries: Entry, at_ms: int = 0, producer: int = -1) -> None:
        records = [Record(0, at_ms, *entry) for entry in entries]
        self._add(build.build(records, base_offset=self.end, producer_id=producer, transactional=producer >= 0))

    def end_transaction(self, producer: int, *, commit: bool) -> None:
        marker = [control.EndTxn(commit, 0)]
        self._add(
            control.batch_of(marker, base_offset=self.end, timestamp_ms=0, producer_id=producer, transactional=True)
        )

    def _add(self, data: bytes) -> None:
        self.batches.append(data)
        self.end = next(batch.headers(data))[1].next_offset

    def scanned(self, scan: MisplacedRecordScan | None = None) -> MisplacedRecordScan:
        scan = scan or MisplacedRecordScan(MisplacedGroupKeys(LIES_IN, PARTITIONS))
        data = b"".join(self.batches)
        for at, head in batch.headers(data):
            scan.read_batch(data, at, head)
        return scan


def committed(offset: int, group: str = STRAY, partition: int = 0) -> Entry:
    return offset_record(group, "t", partition, StoredOffset(offset, -1, "", 0))


def moved_entries(scan: MisplacedRecordScan, home_scan: MisplacedRecordScan | None = None) -> list[Entry]:
    return [
        Entry(record.key or b"", record.value)
        for record in scan.records_missing_in(home_scan or MisplacedRecordScan(()))
    ]


def test_only_groups_that_kcli_0_1_put_in_the_wrong_partition_are_found() -> None:
    misplaced, own_keys = MisplacedGroupKeys(LIES_IN, PARTITIONS), MisplacedGroupKeys(BELONGS, PARTITIONS)
    assert committed(1).key in misplaced
    assert committed(1).key not in own_keys
    assert all(committed(1, AT_HOME).key not in MisplacedGroupKeys(index, PARTITIONS) for index in range(PARTITIONS))
    grown = MisplacedGroupKeys(LIES_IN, PARTITIONS + 7)
    assert committed(1).key not in grown, "neither rule puts it here: the topic has grown"


def test_latest_offset_commit_in_the_wrong_offsets_partition_is_moved_unless_deleted() -> None:
    log = Log()
    log.put(committed(1), committed(7, AT_HOME), committed(5, partition=1))
    log.put(committed(2))
    log.put(offset_tombstone(STRAY, "t", 1))
    assert moved_entries(log.scanned()) == [committed(2)]


def test_committed_transactional_offsets_are_moved_unless_a_later_record_exists() -> None:
    log = Log()
    log.put(committed(1), committed(1, partition=1))
    log.put(committed(2), committed(2, partition=1), producer=ONE)
    log.put(committed(3), producer=TWO)
    log.put(committed(9, partition=1))
    scan = log.scanned()
    assert (scan.has_open_transactions, moved_entries(scan)) == (True, [committed(1), committed(9, partition=1)])
    assert scan.takeover_record(LIES_IN) == TAKEOVER_RECORDS.entry(TakeoverKey(LIES_IN), TakeoverValue(2)), (
        "what is open is read again"
    )
    log.end_transaction(ONE, commit=True)
    log.end_transaction(TWO, commit=False)
    scan = log.scanned(scan)
    assert (scan.has_open_transactions, moved_entries(scan)) == (False, [committed(2), committed(9, partition=1)])
    assert scan.takeover_record(LIES_IN) == TAKEOVER_RECORDS.entry(TakeoverKey(LIES_IN), TakeoverValue(log.end))


def test_misplaced_group_scan_skips_records_that_were_already_moved() -> None:
    log = Log()
    log.put(committed(1), committed(1, partition=1))
    assert log.scanned(MisplacedRecordScan(MisplacedGroupKeys(LIES_IN, PARTITIONS), log.end)).latest_records == {}
    log.put(committed(2))
    assert moved_entries(log.scanned(MisplacedRecordScan(MisplacedGroupKeys(LIES_IN, PARTITIONS), 2))) == [committed(2)]


def test_group_expiry_in_the_wrong_offsets_partition_is_not_copied_to_the_right_one() -> None:
    """Apache Kafka expires the copy in the wrong partition, writing records that are newer than the live group's."""
    log, home = Log(), Log()
    home.put(committed(5), GROUP, at_ms=100)
    log.put(committed(1), at_ms=50)
    log.put(offset_tombstone(STRAY, "t", 0), EMPTY, at_ms=200)
    scan = log.scanned()
    assert moved_entries(scan, home.scanned(MisplacedRecordScan(scan.latest_records))) == []


def test_commit_in_the_wrong_offsets_partition_is_moved_only_if_it_is_the_newest() -> None:
    log, home = Log(), Log()
    log.put(*(committed(1, partition=index) for index in range(4)), at_ms=100)
    home.put(committed(5), at_ms=99)
    home.put(committed(5, partition=1), at_ms=100)
    home.put(offset_tombstone(STRAY, "t", 2), at_ms=101)
    home.put(committed(5, partition=3), at_ms=101, producer=ONE)
    home.end_transaction(ONE, commit=False)
    scan = log.scanned()
    assert moved_entries(scan, home.scanned(MisplacedRecordScan(scan.latest_records))) == [
        committed(1),
        committed(1, partition=3),
    ]
