"""The fast batch reader gives the same result as the checked reader, or leaves the batch to the checked reader."""

import random

import pytest

from kcli.logs import checked_records, record_spans
from kcli.logs.batches import SegmentBatch, read_batches
from kcli_protocol.records import build
from kcli_protocol.records.batch import Record
from tests.support.thorough import seeds


def random_record(rng: random.Random) -> Record:
    def some() -> bytes | None:
        return rng.choice((None, b"", rng.randbytes(rng.choice((1, 63, 64, 127, 128, 9000)))))

    headers = tuple((rng.choice(("", "h", "größe")), some()) for _ in range(rng.choice((0, 0, 0, 1, 3))))
    return Record(
        0, 1_700_000_000_000 + rng.choice((0, 63, -64, 64, 8191, 8192, -9000, 10**9)), some(), some(), headers
    )


def batches(data: bytes) -> list[SegmentBatch]:
    return list(read_batches(lambda position, size: data[position : position + size], len(data), "f"))


@pytest.mark.parametrize("seed", seeds(8, thorough=40))
def test_fast_batch_parser_returns_the_same_records_as_the_validating_parser(seed: int) -> None:
    rng = random.Random(seed)
    (batch,) = batches(build.build([random_record(rng) for _ in range(rng.choice((1, 2, 70)))], base_sequence=5))
    head = batch.head()
    data = checked_records.decompressed_records(batch, head)
    quick = [
        (
            head.base_offset + delta,
            head.base_timestamp + when,
            data[a:b] if b >= a else None,
            data[c:d] if d >= c else None,
        )
        for delta, when, a, b, c, d, _ in record_spans.find_spans(data, head.count)
    ]
    assert quick == [record[:4] for record in checked_records.read_records(data, head)]


@pytest.mark.parametrize("seed", seeds(40, thorough=200))
def test_a_batch_that_passes_the_quick_check_can_be_decoded(seed: int) -> None:
    rng = random.Random(seed)
    (batch,) = batches(build.build([random_record(rng) for _ in range(3)]))
    head = batch.head()
    data = bytearray(checked_records.decompressed_records(batch, head))
    data[rng.randrange(min(len(data), 40))] = rng.randrange(256)
    try:
        spans = record_spans.find_spans(bytes(data), head.count)
    except record_spans.NeedsCheckedRead, IndexError:
        return
    assert len(list(checked_records.read_records(bytes(data), head))) == len(spans)
