"""Reading or counting fetched records: both give what a consumer would see, and reject what it would reject."""

import random
from typing import Any, NamedTuple

import pytest

from kcli.client.consumer.fetch_request import FetchedPartition
from kcli.client.consumer.fetched_counts import FetchedCount, Receive, count_partition, record_bytes
from kcli.client.pipeline.decoding import Corrupt
from kcli.client.pipeline.encoding import OpenBatch
from kcli_protocol.records.batch import CONTROL, TRANSACTIONAL
from kcli_protocol.records.body import record
from tests.support.thorough import seeds

ALL = 1 << 62


class Written(NamedTuple):
    """A generated record batch, and the facts that the tests expect of it."""

    base: int
    sizes: list[tuple[int, int]]  # for each record: the size of its key and value, and its total size
    data: bytes
    marker: bool = False
    aborted: bool = False


def _batch(rng: random.Random, base: int, producer: int, marker: bool, aborted: bool) -> Written:
    batch, sizes = OpenBatch(1000), []
    alike = rng.random() < 0.5
    for number in range(1 if marker else rng.choice([1, 5, 70])):
        key = rng.randbytes(rng.randrange(5)) if not alike and rng.random() < 0.5 else None
        value = rng.randbytes(100 if alike else rng.choice([0, 20, 100, 300]))
        headers = [("h", b"v")] if not alike and rng.random() < 0.1 else []
        batch.add(key, value, headers, 1000 + number // 20)
        sizes.append((len(key or b"") + len(value), len(record(number, number // 20, key, value, headers))))
    attributes = TRANSACTIONAL * (producer >= 0) | CONTROL * marker
    closed = batch.close(0 if marker else rng.randrange(5) * rng.randrange(2))
    data = bytearray(b"".join(closed.pieces((producer, 0, 0), attributes)))
    data[:8] = base.to_bytes(8, "big")
    return Written(base, sizes, bytes(data), marker, aborted)


def _log(rng: random.Random) -> tuple[list[Written], list[tuple[int, int]]]:
    """Return batches of two transactional producers and one plain producer, and the aborted transactions."""
    log: list[Written] = []
    aborted: list[tuple[int, int]] = []
    pending: dict[int, bool] = {}  # by producer: whether its transaction will be aborted
    offset = rng.randrange(1000)
    for _ in range(30):
        producer, marker = rng.choice([-1, -1, 1, 2]), False
        if producer in pending and rng.random() < 0.5:
            marker = True
        elif producer >= 0 and producer not in pending:
            pending[producer] = rng.random() < 0.5
            if pending[producer]:
                aborted.append((producer, offset))
        ends = pending.pop(producer) if marker else pending.get(producer, False)
        log.append(_batch(rng, offset, producer, marker, ends))
        offset += len(log[-1].sizes)
    return log, aborted


def _sum(batches: list[list[tuple[int, int]]]) -> FetchedCount:
    records = [record for batch in batches for record in batch]
    return FetchedCount(
        len(records), sum(size for size, _ in records), len(batches), sum(whole for _, whole in records)
    )


@pytest.mark.parametrize("receive", [None, record_bytes], ids=["counted", "created"])
@pytest.mark.parametrize("committed", [True, False])
@pytest.mark.parametrize("seed", seeds(8, thorough=40))
def test_record_count_of_a_fetch_includes_only_records_that_a_consumer_would_see(
    seed: int, committed: bool, receive: Receive | None
) -> None:
    rng = random.Random(seed)
    log, aborted = _log(rng)
    cut = rng.choice([0, 1, 50])  # brokers may truncate the last batch
    data = b"".join(written.data for written in log)
    whole = log[:-1] if cut else log
    start = log[0].base + rng.randrange(len(log[0].sizes))
    shown = [written for written in whole if not written.marker and not (committed and written.aborted)]
    seen = [written.sizes[max(start - written.base, 0) :] for written in shown]
    fetched = FetchedPartition("t", 0, 0, 0, 0, 0, tuple(aborted), memoryview(data)[: len(data) - cut])
    count, position = count_partition(fetched, start, ALL, committed=committed, check=True, receive=receive)
    assert count == _sum(seen)
    assert position == whole[-1].base + len(whole[-1].sizes)
    enough = rng.randint(1, max(count.records, 1))
    last = next((n for n in range(len(seen)) if sum(map(len, seen[: n + 1])) >= enough), None)
    if last is not None:
        part, position = count_partition(fetched, start, enough, committed=committed, check=True, receive=receive)
        assert part == _sum(seen[: last + 1])
        assert position == shown[last].base + len(shown[last].sizes)


@pytest.mark.parametrize("codec", range(5))
def test_receive_callback_gets_all_record_fields(codec: int) -> None:
    """`receive` gets records as an application does: offset, timestamp, key, value and headers."""
    batch = OpenBatch(1000)
    batch.add(b"k", b"v", [("h", b"x")], 1007)
    batch.add(None, None, [], 1009)
    data = b"".join(batch.close(codec).pieces())
    received = []

    def receive(records: Any) -> int:
        received.extend(
            (record.offset, record.timestamp, record.key, record.value, list(record.headers)) for record in records
        )
        return 0

    fetched = FetchedPartition("t", 0, 0, 0, 0, 0, (), memoryview(data))
    count_partition(fetched, 0, ALL, committed=False, check=True, receive=receive)
    assert received == [(0, 1007, b"k", b"v", [("h", b"x")]), (1, 1009, None, None, [])]


@pytest.mark.parametrize("codec", range(5))
def test_changed_byte_in_a_batch_is_reported_as_crc_mismatch(codec: int) -> None:
    batch = OpenBatch(1000)
    batch.add_values([b"x" * 100] * 20, [100] * 20, 1000)
    data = bytearray(b"".join(batch.close(codec).pieces()))
    data[-1] ^= 1
    fetched = FetchedPartition("t", 3, 0, 0, 0, 0, (), memoryview(data))
    with pytest.raises(Corrupt) as failure:
        count_partition(fetched, 0, ALL, committed=False, check=True)
    assert failure.value.message == "The batch at offset 0 of t-3 is corrupt: its CRC does not match its bytes"
