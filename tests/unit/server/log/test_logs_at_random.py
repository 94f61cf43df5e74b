"""Whatever happens to a log, its readers get what a plain list of its batches would give them.

The large logs have segments of several megabytes, which recovery and compaction read and write in chunks.
"""

import math
from random import Random

import pytest

from kcli_protocol.records import batch, body, build
from kcli_protocol.records.batch import Header, Record
from kcli_server.background.inline_workers import InlineWorkers
from kcli_server.log import file_names
from kcli_server.log.compaction_round import CompactionRound, RoundLimits
from kcli_server.log.open_files import OpenFiles
from kcli_server.log.partition_log import AppendOrigin, FoundOffset, PartitionLog
from tests.support.sample_data.random_records import random_records
from tests.support.server_parts.logs import ABORT, COMMIT, NOW, at_time, content, marker, new_disk, open_log, reopened
from tests.support.thorough import seeds

NO_PRODUCER = -1
IDEMPOTENT_PRODUCER = 2
TRANSACTIONAL_PRODUCERS = (0, 1)
KEYS = [b"", *(b"key %d" % number for number in range(20))]
# A seed, and the size of the largest value.
LOGS = [(seed, 100) for seed in seeds(8, thorough=100)] + [(seed, 100_000) for seed in seeds(2, thorough=10)]


class World:
    """A log, and the batches that were appended to it."""

    def __init__(self, seed: int, max_value_bytes: int, cleanup_policy: str) -> None:
        self.rng = Random(seed)
        self.max_value_bytes = max_value_bytes
        self.configs = {
            "cleanup_policy": frozenset({cleanup_policy}),
            "segment_bytes": 30 * max_value_bytes,
            "index_interval_bytes": self.rng.choice([0, 3 * max_value_bytes]),
            "delete_retention_ms": 1000,
        }
        self.disk = new_disk()
        self.log = open_log(self.disk, **self.configs)
        self.batches: list[bytes] = []
        self.leader_epoch = 1
        self.now_ms = NOW
        self.cleaned_to = 0

    @property
    def headers(self) -> list[Header]:
        return [batch.header(data) for data in self.batches]

    @property
    def end_offset(self) -> int:
        return batch.header(self.batches[-1]).next_offset if self.batches else 0

    def batches_of(self, producer_id: int) -> list[bytes]:
        pairs = zip(self.headers, self.batches, strict=True)
        return [data for head, data in pairs if head.producer_id == producer_id and not head.is_control]

    def transactions(self) -> tuple[dict[int, int], list[tuple[int, int, int]]]:
        """Return the first offset of each producer's open transaction, and (producer, first, last) of aborted ones."""
        first_offsets, aborted = {}, []
        for head, data in zip(self.headers, self.batches, strict=True):
            if head.is_control:
                first_offset = first_offsets.pop(head.producer_id)
                if next(body.of_batch(data)).key[-1] == ABORT:
                    aborted.append((head.producer_id, first_offset, head.base_offset))
            elif head.producer_id in TRANSACTIONAL_PRODUCERS:
                first_offsets.setdefault(head.producer_id, head.base_offset)
        return first_offsets, aborted

    def produce(self, batch_count: int) -> None:
        for _ in range(batch_count):
            producer_id = self.rng.choice([NO_PRODUCER, IDEMPOTENT_PRODUCER, *TRANSACTIONAL_PRODUCERS])
            self._append(self._next_batch(producer_id), AppendOrigin.CLIENT)
            if producer_id in TRANSACTIONAL_PRODUCERS and self.rng.random() < 0.5:
                self.end_transaction(producer_id)

    def end_transaction(self, producer_id: int) -> None:
        self._append(marker(producer_id, self.rng.choice([ABORT, COMMIT]), at=self.now_ms), AppendOrigin.COORDINATOR)

    def _next_batch(self, producer_id: int) -> bytes:
        rng = self.rng
        records = random_records(rng, rng.randint(1, 4), self.now_ms, max_value_bytes=self.max_value_bytes, keys=KEYS)
        codec = rng.choice([batch.NONE, batch.NONE, batch.LZ4])
        if producer_id == NO_PRODUCER:
            return build.build(records, codec=codec)
        return build.build(
            records,
            codec=codec,
            producer_id=producer_id,
            producer_epoch=0,
            base_sequence=sum(batch.header(data).count for data in self.batches_of(producer_id)),
            transactional=producer_id in TRANSACTIONAL_PRODUCERS,
        )

    def _append(self, data: bytes, origin: AppendOrigin) -> None:
        """Append a batch as the leader or as a follower."""
        self.now_ms += 100
        self.leader_epoch += self.rng.random() < 0.1
        stored = stamped(data, self.end_offset, self.leader_epoch)
        if self.rng.random() < 0.5:
            self.log.append(data, self.leader_epoch, self.now_ms, origin=origin)
        else:
            self.log.append_as_follower(stored, self.now_ms)
        self.batches.append(stored)

    def truncate(self) -> None:
        offset = self.rng.randint(self.end_offset * 2 // 3, self.end_offset)
        self.log.truncate_to(offset)
        self.batches = [data for data in self.batches if batch.header(data).next_offset <= offset]

    def kill(self) -> None:
        self._reopen(clean=False)

    def restart(self) -> None:
        self._reopen(clean=True)

    def lose_derived_files(self) -> None:
        self.log.close()
        suffix = self.rng.choice([file_names.INDEX, file_names.TIME_INDEX, file_names.SNAPSHOT])
        for name in self.disk.list(self.log.path):
            if name.endswith(suffix):
                self.disk.remove(f"{self.log.path}/{name}")
        self._reopen(clean=False)

    def _reopen(self, *, clean: bool) -> None:
        """With few open files, segments also drop their indexes from memory."""
        files = OpenFiles(self.disk, limit=self.rng.choice([1, 100]))
        self.log = reopened(self.log, self.disk, clean=clean, files=files, timestamp_ms=self.now_ms, **self.configs)

    def compact(self) -> None:
        self.log.roll(self.now_ms)
        self.log.hw = self.log.leo
        errors = []
        compaction = CompactionRound(self.log, self.cleaned_to, self.now_ms, RoundLimits(1 << 20, math.inf), "one")
        compaction.begin(InlineWorkers(self.disk), errors.append)
        assert errors == [None]
        self.cleaned_to = compaction.cleaned_to


def stamped(data: bytes, base_offset: int, leader_epoch: int) -> bytes:
    copy = bytearray(data)
    batch.stamp(copy, 0, base_offset, leader_epoch)
    return bytes(copy)


def aborted_transactions(log: PartitionLog, start: int, end: int) -> list[tuple[int, int, int]]:
    return [(txn.producer_id, txn.first_offset, txn.last_offset) for txn in log.aborted_transactions(start, end)]


def check_reads(world: World) -> None:
    log = world.log
    assert log.leo == world.end_offset
    assert content(log) == b"".join(world.batches)
    for data in world.rng.choices(world.batches, k=5):
        head = batch.header(data)
        offset = world.rng.randint(head.base_offset, head.last_offset)
        assert bytes(log.read(offset, 1, log.leo).data) == data
    epoch_starts = {head.partition_leader_epoch: head.base_offset for head in reversed(world.headers)}
    assert log.epochs.entries == sorted(epoch_starts.items())


def check_timestamps(world: World) -> None:
    records = [
        FoundOffset(record.timestamp, record.offset, batch.header(data).partition_leader_epoch)
        for data in world.batches
        for record in body.of_batch(data)
    ]
    assert world.log.largest_timestamp() == max(records).timestamp
    for timestamp, _, _ in [max(records), *world.rng.choices(records, k=10)]:
        assert at_time(world.log, timestamp) == next(record for record in records if record.timestamp >= timestamp)


def check_producers(world: World) -> None:
    log = world.log
    first_offsets, aborted = world.transactions()
    assert log.lso(log.leo) == min(first_offsets.values(), default=log.leo)
    for start, end in [(0, log.leo), *(sorted(world.rng.sample(range(log.leo), 2)) for _ in range(5))]:
        overlapping = [(producer, first, last) for producer, first, last in aborted if first < end and last >= start]
        assert aborted_transactions(log, start, end) == overlapping
    for data in world.batches_of(IDEMPOTENT_PRODUCER)[-5:]:
        retry = log.append(stamped(data, 0, -1), world.leader_epoch, world.now_ms)
        assert (retry.duplicate, retry.base_offset) == (True, batch.header(data).base_offset)


@pytest.mark.parametrize(("seed", "max_value_bytes"), LOGS)
def test_restarts_and_truncations_keep_batches_timestamps_and_producer_state(seed: int, max_value_bytes: int) -> None:
    world = World(seed, max_value_bytes, "delete")
    world.produce(20)
    events = [world.kill, world.restart, world.truncate, world.lose_derived_files] * 2
    world.rng.shuffle(events)
    for event in [world.kill, *events]:
        world.produce(world.rng.choice([0, 3, 12]))
        event()
        for check in world.rng.sample([check_reads, check_timestamps, check_producers], 3):
            check(world)


def read_committed(data: bytes, aborted: list[tuple[int, int, int]]) -> list[Record]:
    records = []
    for position, _ in batch.headers(data):
        head = batch.verify(data, position)
        aborted_producers = {producer for producer, first, last in aborted if first <= head.base_offset <= last}
        if not head.is_control and head.producer_id not in aborted_producers:
            records += body.of_batch(data, position)
    return records


@pytest.mark.parametrize(("seed", "max_value_bytes"), LOGS)
def test_compaction_keeps_exactly_the_latest_committed_records_with_all_fields(seed: int, max_value_bytes: int) -> None:
    world = World(seed, max_value_bytes, "compact")
    for _ in range(3):
        world.produce(25)
        if world.rng.random() < 0.5:
            world.compact()  # transactions may be open
        for producer_id in world.transactions()[0]:
            world.end_transaction(producer_id)
        dirty_offset = world.cleaned_to
        world.compact()
        world.rng.choice([world.kill, world.restart, world.lose_derived_files])()

        committed = read_committed(b"".join(world.batches), world.transactions()[1])
        latest = sorted({record.key: record for record in committed}.values())
        old_tombstones = {record for record in latest if record.value is None and record.offset < dirty_offset}
        remaining = read_committed(content(world.log), aborted_transactions(world.log, 0, world.log.leo))
        assert remaining == [record for record in latest if record in remaining or record not in old_tombstones]
        assert world.log.lso(world.log.leo) == world.end_offset
