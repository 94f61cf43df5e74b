"""Ordinary batches are staged by a fast path; its results are compared with the normal path."""

from random import Random
from typing import Any

import pytest

from kcli_protocol.buffers import Buffer
from kcli_protocol.errors import Rejected
from kcli_protocol.records import batch, build
from kcli_protocol.records.batch import Record
from kcli_server.fast_paths.fetched_batches import checked
from kcli_server.fast_paths.produce_batches import place
from kcli_server.log.batch_validator import validator_for
from kcli_server.log.partition_log import AppendOrigin, PartitionLog
from tests.support.damage import damaged
from tests.support.logs import NOW, content, new_disk, open_log, records
from tests.support.thorough import seeds

SETTINGS: dict[str, dict[str, Any]] = {
    "defaults": {},
    "small segments": {"segment_bytes": 2000},
    "short segments": {"segment_ms": 50},
    "small batches": {"max_message_bytes": 300},
    "few index entries": {"segment_index_bytes": 48, "index_interval_bytes": 0},
    "strict times": {"message_timestamp_before_max_ms": 40, "message_timestamp_after_max_ms": 40},
    "append time": {"message_timestamp_type": "LogAppendTime"},
    "compacted": {"cleanup_policy": frozenset({"compact"})},
    "recompressed": {"compression_type": "gzip"},
}


class Producers:
    """Makes batches that a client may send, some of which a broker must refuse."""

    def __init__(self, seed: int) -> None:
        self.rng = Random(seed)
        self._sequences = [0, 0, 0]
        self._last = bytes(records(1))

    def next(self) -> bytes:
        """Usually the next valid batch."""
        rng = self.rng
        odd = ["again", "gap", "old epoch", "new epoch", "transaction", "torn", "flipped", "broken"]
        fate = rng.choice(["good"] * 12 + odd)
        if fate == "again":
            return self._last
        options: dict[str, Any] = {"codec": rng.choice([0, 0, 0, *range(5)])}
        producer = rng.randrange(-1, len(self._sequences))
        count = rng.randint(1, 6)
        if producer >= 0 or fate == "transaction":
            sequence = self._sequences[producer] + (7 if fate == "gap" else 0)
            epoch = {"old epoch": 0, "new epoch": 2}.get(fate, 1)
            options |= {"producer_id": producer, "producer_epoch": epoch, "base_sequence": sequence}
            options["transactional"] = fate == "transaction" and rng.random() < 0.3
            self._sequences[producer] += count if fate == "good" else 0
        time = NOW + rng.randint(-60, 60)
        batch_records = [Record(0, time + each, None, rng.randbytes(rng.randint(0, 90))) for each in range(count)]
        data = bytearray(build.build(batch_records, **options))
        if fate == "torn":
            del data[rng.randrange(len(data)) :]
        elif fate == "broken":
            data = bytearray(damaged(bytes(data), more=b"?"))
        elif fate == "flipped":
            data[rng.randrange(len(data))] ^= 1 << rng.randrange(8)
        self._last = bytes(data)
        return self._last


def state(log: PartitionLog) -> Any:
    segments = [
        (segment.base, segment.size, segment.max_timestamp, list(segment.offsets.positions)) for segment in log.segments
    ]
    return log.leo, log.epochs.entries, log.producers.snapshot_entries(), segments


@pytest.mark.parametrize("settings", SETTINGS)
@pytest.mark.slow
def test_the_fast_path_leads_to_the_same_log(settings: str) -> None:
    short, tried_seeds = 0, seeds(8, thorough=24)
    for seed in tried_seeds:
        validator_for.cache_clear()  # so that there is time to look at all
        first, other = (open_log(new_disk(), **SETTINGS[settings]) for _ in range(2))
        producers = Producers(seed)
        for number in range(60):
            data, epoch = producers.next(), number // 25
            expected = _told(lambda: first.stage(bytearray(data), epoch, NOW).base_offset)  # noqa: B023
            bases = plainly(other, data, epoch=epoch)
            if bases:
                got, short = bases[0], short + 1
            else:
                got = _told(lambda: other.stage(bytearray(data), epoch, NOW).base_offset)  # noqa: B023
            assert (seed, number, got, state(other)) == (seed, number, expected, state(first))
            if number % 3 == 0:
                first.write()
                other.write()
        first.write()
        other.write()
        assert content(other) == content(first)
    assert (short > 9 * len(tried_seeds)) == (settings not in ("append time", "compacted", "recompressed"))


def test_a_run_goes_the_fast_path_up_to_the_first_batch_that_is_special() -> None:
    first, other = (open_log(new_disk()) for _ in range(2))
    corrupt = bytearray(records(1))
    corrupt[-1] ^= 1
    for log in (first, other):
        log.append(records(1), 0, NOW, origin=AppendOrigin.CLIENT)
    run = [bytes(records(2)), bytes(records(3)), bytes(corrupt), bytes(records(1))]
    assert plainly(first, *run) == [1, 3]
    for data in run[:2]:
        other.stage(bytearray(data), 0, NOW)
    for log in (first, other):
        log.write()
    assert (content(first), state(first)) == (content(other), state(other))


def plainly(log: PartitionLog, *batches: Buffer, epoch: int = 0) -> list[int]:
    """The result of the fast path for several batches in one buffer, with other bytes between them."""
    buffer, run = bytearray(), []
    for number, data in enumerate(batches):
        begin = len(buffer) + 5
        buffer += bytes(5) + data
        run.append((number, begin, len(buffer)))
    return log.stage_batches(place, memoryview(buffer), run, epoch, NOW)


def _told(stage: Any) -> Any:
    try:
        return stage()
    except Rejected as e:
        return e.code, e.message


def test_a_log_that_failed_takes_nothing_by_the_fast_path() -> None:
    log = open_log(new_disk())
    log.append(records(1), 0, NOW, origin=AppendOrigin.CLIENT)
    assert plainly(log, records(1)) == [1]
    assert plainly(log, bytes(batch.HEADER_SIZE - 1)) == []
    log.abandon()
    assert plainly(log, records(1)) == []


@pytest.mark.parametrize("settings", SETTINGS)
@pytest.mark.slow
def test_a_follower_that_looks_once_has_the_same_log_as_one_that_looks_closely(settings: str) -> None:
    short = 0
    for seed in range(8):
        leader, first, other = (open_log(new_disk(), **SETTINGS[settings]) for _ in range(3))
        producers, rng = Producers(seed), Random(seed)
        for number in range(60):
            data = producers.next()
            _told(lambda: leader.append(bytearray(data), number // 25, NOW))  # noqa: B023
            if rng.random() < 0.4 and first.leo < leader.leo:
                sent = bytearray(leader.read(first.leo, 100_000, leader.leo).data)
                if rng.random() < 0.2:
                    sent[rng.randrange(len(sent))] ^= 1 << rng.randrange(8)
                expected = _told(lambda: first.append_as_follower(sent, NOW))  # noqa: B023
                batches = checked(memoryview(sent), other.leo, other.epochs.latest)
                if batches:
                    got, short = other.append_checked(memoryview(sent), batches, NOW), short + 1
                else:
                    got = _told(lambda: other.append_as_follower(sent, NOW))  # noqa: B023
                assert (seed, number, got, state(other)) == (seed, number, expected, state(first))
                assert content(other) == content(first)
    assert (short > 30) == (settings not in ("append time", "compacted"))
