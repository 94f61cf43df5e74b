"""Compaction: the latest record of every key stays, and so does what readers and producers still need."""

from collections import Counter
from random import Random
from typing import Any

import pytest

from kcli_protocol.errors import Rejected
from kcli_protocol.records import batch, body, build
from kcli_protocol.records.batch import Record
from kcli_server.background.inline_workers import InlineWorkers
from kcli_server.log import dirty_ratio
from kcli_server.log.compaction_round import CompactionRound, RoundLimits
from kcli_server.log.partition_log import AppendOrigin, PartitionLog
from kcli_server.ports import SYNCS, ProcessJob, ThreadJob
from tests.sim.disk import MemoryDisk
from tests.support.server_parts.logs import (
    ABORT,
    COMMIT,
    DIRECTORY,
    NOW,
    idempotent,
    marker,
    new_disk,
    open_log,
    reopened,
)

CONFIGS: dict[str, Any] = {
    "cleanup_policy": frozenset({"compact"}),
    "segment_bytes": 250,
    "index_interval_bytes": 0,
    "delete_retention_ms": 1000,
}


def put(*pairs: tuple[str, str | None], at: int = NOW, **options: Any) -> bytearray:
    records = [Record(0, at, key.encode(), None if value is None else value.encode()) for key, value in pairs]
    return bytearray(build.build(records, **options))


def filled(disk: MemoryDisk, *batches: bytearray, **overrides: Any) -> PartitionLog:
    log = open_log(disk, **{**CONFIGS, **overrides})
    for data in batches:
        origin = AppendOrigin.COORDINATOR if batch.header(data).is_control else AppendOrigin.CLIENT
        log.append(data, 0, NOW, origin=origin)
    log.roll(NOW)
    log.hw = log.leo
    return log


def compacted(log: PartitionLog, now: int = NOW, cleaned_to: int = 0, buffer_bytes: int = 1 << 20) -> int:
    ended: list[Exception | None] = []
    cleaning = CompactionRound(log, cleaned_to, now, RoundLimits(buffer_bytes, float("inf")), "one")
    cleaning.begin(InlineWorkers(log.files.disk), ended.append)
    assert ended == [None]
    return cleaning.cleaned_to


class ManualWorkers(InlineWorkers):
    """Runs jobs when the test says so, and records whether they were stopped."""

    stopped = False

    def start_in_process(self, job: ProcessJob, bytes_per_second: float, on_result: Any, on_end: Any) -> Any:
        self.results = (result for result in job.steps(self._disk) if not isinstance(result, int))
        self.on_result = on_result
        return self.stop

    def stop(self) -> None:
        self.stopped = True


def found(log: PartitionLog) -> list[tuple[int, str, str | None]]:
    """Return (offset, key, value) of every record except transaction markers."""
    out, offset = [], log.log_start_offset
    while offset < log.leo:
        part = log.read(offset, 1 << 20, log.leo)
        for at, head in batch.headers(part.data):
            batch.verify(part.data, at)
            for record in () if head.is_control else body.of_batch(part.data, at):
                assert record.key is not None
                value = None if record.value is None else record.value.decode()
                out.append((record.offset, record.key.decode(), value))
        if part.next_offset == offset:
            break
        offset = part.next_offset
    return out


def heads(log: PartitionLog) -> list[tuple[int, int, int, bool]]:
    """Return (base offset, last offset, record count, is control) of every batch."""
    return [
        (head.base_offset, head.last_offset, head.count, head.is_control)
        for segment in log.segments
        for _, head in batch.headers(log.files.disk.read(segment.log_path))
    ]


def test_the_latest_record_of_every_key_stays_at_its_offset() -> None:
    log = filled(new_disk(), put(("a", "1"), ("b", "1")), put(("a", "2")), put(("c", "1"), ("a", "3")))
    assert compacted(log) == 5
    assert found(log) == [(1, "b", "1"), (3, "c", "1"), (4, "a", "3")]
    assert [batch.header(log.read(offset, 1, 5).data).base_offset for offset in range(5)] == [0, 0, 3, 3, 3]


def test_compaction_leaves_a_log_with_a_corrupt_batch_unchanged() -> None:
    """A corrupt key may supersede other records, and a rewritten batch would get a valid checksum."""
    disk = new_disk()
    log = filled(disk, put(("a", "1")), put(("b", "1")), put(("a", "2")), segment_bytes=2000)
    file = disk.open(log.segments[0].log_path)
    file.pwritev([b"!"], file.size() - 2)
    before = disk.read(log.segments[0].log_path)
    ended = list[Exception | None]()
    CompactionRound(log, 0, NOW, RoundLimits(1 << 20, float("inf")), "one").begin(InlineWorkers(disk), ended.append)
    assert [type(error) for error in ended] == [Rejected]
    assert disk.read(log.segments[0].log_path) == before


def test_compaction_worker_is_not_stopped_after_its_last_result() -> None:
    log = filled(new_disk(), put(("a", "1")), put(("a", "2")))
    workers, ended = ManualWorkers(log.files.disk), list[Exception | None]()
    CompactionRound(log, 0, NOW, RoundLimits(1 << 20, float("inf")), "one").begin(workers, ended.append)
    for result in workers.results:
        workers.on_result(result)
    assert (ended, workers.stopped) == ([None], False)


def test_a_record_that_is_truncated_during_a_round_supersedes_nothing() -> None:
    disk = new_disk()
    log = filled(disk, put(("a", "1")), put(("a", "2")))
    workers, ended = ManualWorkers(disk), list[Exception | None]()
    cleaning = CompactionRound(log, 0, NOW, RoundLimits(1 << 20, float("inf")), "one")
    cleaning.begin(workers, ended.append)
    rewritten_segment = next(workers.results)
    log.truncate_to(1)
    workers.on_result(rewritten_segment)
    assert (found(log), cleaning.cleaned_to, ended) == ([(0, "a", "1")], 0, [None])
    assert not [name for name in disk.list(DIRECTORY) if name.endswith(".cleaned")]


def test_a_shutdown_completes_the_swap_of_a_compacted_segment() -> None:
    class StalledThreads(InlineWorkers):
        def run_in_thread(self, job: ThreadJob, queue: str = SYNCS) -> None:
            pass

    disk, ended = new_disk(), list[Exception | None]()
    log = filled(disk, put(("a", "1")), put(("a", "2")))
    CompactionRound(log, 0, NOW, RoundLimits(1 << 20, float("inf")), "one").begin(StalledThreads(disk), ended.append)
    assert ended == []
    assert found(reopened(log, disk, clean=True, **CONFIGS)) == [(1, "a", "2")]
    assert ended == [None]


def test_compaction_keeps_the_state_of_a_producer_whose_batches_were_deleted() -> None:
    log = filled(new_disk(), idempotent(7, 0, key=b"old"))
    log.advance_log_start(1)
    log.tick(0, NOW, log.leo)
    for key in "aab":
        log.append(put((key, "v")), 0, NOW)
    log.roll(NOW)
    log.hw = log.leo
    compacted(log)
    log.truncate_to(3)
    assert log.append(idempotent(7, 0, key=b"old"), 0, NOW).duplicate


def test_the_last_batch_stays_without_records_so_that_consumers_reach_the_end() -> None:
    log = filled(new_disk(), put(("a", "1")), put(("a", None)))
    compacted(log, now=NOW + 1000, cleaned_to=compacted(log))
    assert heads(log) == [(1, 1, 0, False)]


def test_only_closed_segments_are_compacted() -> None:
    log = filled(new_disk(), put(("a", "1")))
    log.append(put(("a", "2")), 0, NOW)
    assert compacted(log) == 1
    assert found(log) == [(0, "a", "1"), (1, "a", "2")]


def test_small_segments_are_merged() -> None:
    log = filled(new_disk(), *(put((f"k{n % 3}", "v" * 100)) for n in range(12)))
    compacted(log)
    assert [segment.base for segment in log.segments] == [0, 10, 11, 12]
    assert [offset for offset, _, _ in found(log)] == [9, 10, 11]


def test_second_compaction_round_continues_where_the_first_ended() -> None:
    log = filled(new_disk(), put(("a", "1")), put(("b", "1")))
    end = compacted(log)
    log.append(put(("a", "2")), 0, NOW)
    log.roll(NOW)
    log.hw = log.leo
    assert compacted(log, cleaned_to=end) == 3
    assert found(log) == [(1, "b", "1"), (2, "a", "2")]


def test_a_tombstone_is_kept_for_delete_retention_ms() -> None:
    """KIP-534: the retention time starts with the first compaction round that sees the tombstone."""
    log = filled(new_disk(), put(("a", "1")), put(("a", None), ("b", "1")))
    compacted(log, now=NOW + 50_000)
    assert found(log) == [(1, "a", None), (2, "b", "1")]
    compacted(log, now=NOW + 50_999)
    assert found(log) == [(1, "a", None), (2, "b", "1")]
    compacted(log, now=NOW + 51_000)
    assert found(log) == [(2, "b", "1")]
    assert log.batch_by_timestamp(NOW, 0) is not None


def test_long_keys_are_distinguished() -> None:
    first, second = "k" * 40 + "1", "k" * 40 + "2"
    log = filled(new_disk(), put((first, "1")), put((second, "1")), put((first, "2")))
    compacted(log)
    assert found(log) == [(1, second, "1"), (2, first, "2")]


def test_records_younger_than_the_compaction_lag_are_not_compacted() -> None:
    log = filled(new_disk(), put(("a", "1")), put(("a", "2" * 150), at=NOW + 500), min_compaction_lag_ms=1000)
    assert dirty_ratio.clean_up_to(log, 0, NOW + 1400) == 1
    assert dirty_ratio.clean_up_to(log, 0, NOW + 1500) == 2
    assert compacted(log, now=NOW + 1500) == 2


def test_min_compaction_lag_ignores_recent_records_before_the_first_dirty_offset() -> None:
    """Kafka's LogCleanerManager.cleanableOffsets looks at segments from the first dirty offset on."""
    young, old = put(("a", "1"), at=NOW + 500), put(("a", "2" * 150))
    log = filled(new_disk(), young, old, min_compaction_lag_ms=1000)
    assert dirty_ratio.clean_up_to(log, 0, NOW + 1400) == 0
    assert dirty_ratio.clean_up_to(log, 1, NOW + 1400) == 2


def test_compaction_is_due_by_dirty_ratio_or_max_compaction_lag() -> None:
    log = filled(new_disk(), *(put((f"k{n}", "v" * 150)) for n in range(4)), max_compaction_lag_ms=5000)
    assert dirty_ratio.dirty_share(log, 0, NOW) == (1.0, True)
    assert dirty_ratio.dirty_share(log, 1, NOW) == (0.75, True)
    assert dirty_ratio.dirty_share(log, 2, NOW) == (0.5, False)
    assert dirty_ratio.dirty_share(log, 2, NOW + 5001) == (0.5, True)
    assert dirty_ratio.dirty_share(log, 4, NOW + 5001) == (0.0, False)
    log.configs = open_log(new_disk()).configs
    assert dirty_ratio.dirty_share(log, 0, NOW) == (0.0, False)


def test_records_of_aborted_transactions_are_removed() -> None:
    log = filled(
        new_disk(),
        put(("a", "1")),
        put(("a", "2"), ("b", "2"), producer_id=7, producer_epoch=0, base_sequence=0, transactional=True),
        marker(7, ABORT),
        put(("c", "3"), producer_id=7, producer_epoch=0, base_sequence=2, transactional=True),
        marker(7, COMMIT),
        segment_bytes=2000,
    )
    compacted(log)
    assert found(log) == [(0, "a", "1"), (4, "c", "3")]
    assert [txn.first_offset for txn in log.aborted_transactions(0, 6)] == [1]


def test_compaction_removes_an_abort_marker_only_after_the_aborted_records_are_gone() -> None:
    log = filled(
        new_disk(),
        put(("a", "2"), producer_id=7, producer_epoch=0, base_sequence=0, transactional=True),
        marker(7, ABORT),
        put(("a", "3"), producer_id=7, producer_epoch=0, base_sequence=1),
        segment_bytes=2000,
    )
    assert compacted(log, now=NOW) == 3
    assert heads(log) == [(1, 1, 1, True), (2, 2, 1, False)]
    assert len(log.aborted_transactions(0, 3)) == 1
    compacted(log, now=NOW + 10)  # the transaction's records are gone, so the marker's retention time starts
    assert log.aborted_transactions(0, 3) == []
    compacted(log, now=NOW + 1010)
    assert heads(log) == [(2, 2, 1, False)]


@pytest.mark.parametrize(("segment_bytes", "end"), [(100, 1), (250, 0)])
def test_compaction_ends_before_the_segment_of_an_open_transaction(segment_bytes: int, end: int) -> None:
    log = filled(
        new_disk(),
        put(("a", "1")),
        put(("a", "2"), producer_id=7, producer_epoch=0, base_sequence=0, transactional=True),
        put(("a", "3")),
        segment_bytes=segment_bytes,
    )
    assert compacted(log) == end
    assert len(found(log)) == 3


@pytest.mark.parametrize("clean", [True, False])
def test_compaction_keeps_a_producers_last_batch_as_an_empty_batch(clean: bool) -> None:
    disk = new_disk()
    log = filled(
        disk,
        put(("a", "1"), producer_id=7, producer_epoch=0, base_sequence=0),
        put(("a", "2"), producer_id=7, producer_epoch=0, base_sequence=1),
        put(("a", "3")),
        segment_bytes=2000,
    )
    compacted(log)
    assert heads(log) == [(1, 1, 0, False), (2, 2, 1, False)]
    for name in disk.list(DIRECTORY):
        if name.endswith(".snapshot"):
            disk.remove(f"{DIRECTORY}/{name}")
    again = reopened(log, disk, clean=clean, **CONFIGS)
    again.append(idempotent(7, 2, key=b"a"), 0, NOW)


def test_a_compacted_log_is_recovered_unchanged() -> None:
    disk = new_disk()
    log = filled(disk, *(put((f"k{n % 3}", "v" * 60)) for n in range(9)))
    compacted(log)
    expected = found(log)
    indexes = [list(segment.offsets.positions) for segment in log.segments]
    again = reopened(log, disk, clean=True, **CONFIGS)
    assert (found(again), [list(segment.offsets.positions) for segment in again.segments]) == (expected, indexes)
    assert found(reopened(log, disk, clean=False, **CONFIGS)) == expected


def test_segment_files_replaced_by_compaction_are_deleted_after_a_delay() -> None:
    disk = new_disk()
    log = filled(disk, put(("a", "1")), put(("a", "2" * 150)), file_delete_delay_ms=100)
    compacted(log)
    assert f"{0:020d}.log.deleted" in disk.list(DIRECTORY)
    log.tick(0, NOW, 2)
    log.tick(100, NOW, 2)
    assert not [name for name in disk.list(DIRECTORY) if name.endswith((".deleted", ".cleaned", ".swap"))]


def test_a_segment_without_changes_is_not_rewritten() -> None:
    disk = new_disk()
    log = filled(disk, put(("a", "1" * 120)), put(("b", "1" * 120)))
    compacted(log)
    assert not [name for name in disk.list(DIRECTORY) if name.endswith((".deleted", ".cleaned", ".swap"))]
    assert [segment.base for segment in log.segments] == [0, 1, 2]


def test_keys_that_exceed_the_dedupe_buffer_wait_for_the_next_round() -> None:
    """A table of 64 cells has room for 36 keys."""
    keys = [f"k{n % 60}" for n in range(120)]
    log = filled(new_disk(), *(put(*((key, str(n)) for key in keys[n : n + 4])) for n in range(0, 120, 4)))
    ends = [compacted(log, buffer_bytes=0)]
    while ends[-1] < 120:
        ends.append(compacted(log, cleaned_to=ends[-1], buffer_bytes=0))
    assert ends == [36, 72, 108, 120]
    assert [offset for offset, _, _ in found(log)] == list(range(60, 120))


@pytest.mark.parametrize("codec", range(len(batch.CODECS)), ids=batch.CODECS)
def test_an_emptied_batch_is_a_bare_header_without_a_codec(codec: int) -> None:
    """Apache Kafka 4.4.0 writes the same header. librdkafka aborts on a compressed empty body."""
    producer = {"producer_id": 7, "producer_epoch": 0, "base_sequence": 0}
    log = filled(new_disk(), put(("a", "1"), codec=codec, **producer), put(("a", "2")))
    compacted(log)
    head = batch.verify(log.read(0, 1, log.leo).data)
    assert (head.size, head.attributes, head.base_timestamp, head.max_timestamp) == (batch.HEADER_SIZE, 0, -1, NOW)
    assert (head.producer_id, head.producer_epoch, head.last_sequence) == (7, 0, 0)


@pytest.mark.parametrize("marker_is_in_active_segment", [True, False], ids=["active segment", "young segment"])
def test_compaction_keeps_the_committed_value_if_the_abort_marker_is_in_a_later_segment(
    marker_is_in_active_segment: bool,
) -> None:
    transactional = {"producer_id": 7, "producer_epoch": 0, "base_sequence": 0, "transactional": True}
    log = filled(
        new_disk(),
        put(("a", "committed"), at=NOW - 5000),
        put(("a", "aborted"), at=NOW - 5000, **transactional),
        min_compaction_lag_ms=1000,
    )
    log.append(marker(7, ABORT), 0, NOW, origin=AppendOrigin.COORDINATOR)
    if not marker_is_in_active_segment:
        log.roll(NOW)
    log.hw = log.leo
    assert compacted(log) == 2
    assert found(log) == [(0, "a", "committed")]


@pytest.mark.parametrize("seed", range(40))
def test_compaction_amid_random_transactions_keeps_each_keys_latest_committed_record(seed: int) -> None:
    rng = Random(seed)
    log = open_log(new_disk(), **CONFIGS)
    open_transactions: dict[int, list[tuple[int, str]]] = {}
    sequences = Counter[int]()
    committed: list[tuple[int, str]] = []
    cleaned_to = 0
    for _ in range(60):
        producer_id = rng.randrange(3)
        if producer_id in open_transactions and rng.random() < 0.5:
            outcome = rng.choice([COMMIT, ABORT])
            log.append(marker(producer_id, outcome), 0, NOW, origin=AppendOrigin.COORDINATOR)
            records = open_transactions.pop(producer_id)
            committed += records if outcome == COMMIT else []
        else:
            key = rng.choice("abcd")
            open_transactions.setdefault(producer_id, []).append((log.leo, key))
            producer = {"producer_id": producer_id, "producer_epoch": 0, "base_sequence": sequences[producer_id]}
            log.append(put((key, "v"), transactional=True, **producer), 0, NOW)
            sequences[producer_id] += 1
        log.hw = log.leo
        if rng.random() < 0.3:
            cleaned_to = compacted(log, cleaned_to=cleaned_to)
            latest_offsets = {key: offset for offset, key in sorted(committed)}
            assert set(latest_offsets.values()) <= {offset for offset, _, _ in found(log)}
