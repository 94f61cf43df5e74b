"""Chunks of tiny batches are packed in one pass. An interrupted round is packed again by batch, to equal bytes."""

import random

import pytest

from kcli.client.consumer.fetched_chunks import FetchedChunk
from kcli.client.pipeline import encoding
from kcli.copying import packing
from kcli.copying.plan import Route
from kcli.records.plan.record_filter import RecordFilter
from kcli_protocol.records.batch import GZIP, HEADER_SIZE, NONE, Record, header
from kcli_protocol.records.body import of_batch
from kcli_protocol.records.build import build, rebuild, restamp_append_time
from tests.support.thorough import seeds

OFFSET_DELTA_AT = HEADER_SIZE + 3  # in a short first record: after its length, attributes and timestamp delta
FLAWS = ("offset outside", "truncated", "overlap", "large", "odd header", "compacted")


def random_batch(rng: random.Random, offset: int, codec: int, flaw: str | None) -> bytearray:
    headers = [()] * 12 + [(("trace", b"1"), ("null", None))] if flaw != "odd header" else [(("\udcff", b""),)]
    records = [
        Record(
            index,
            rng.choice((-1, 0, *[1_790_000_000_000 + rng.randrange(-500, 500)] * 20)),
            rng.choice((None, b"", b"key")),
            rng.choice((None, b"", rng.randbytes(rng.randrange(30)))),
            rng.choice(headers),
        )
        for index in range(packing.FEW_RECORDS if flaw == "large" else rng.randint(1, 3))
    ]
    data = build(records, codec=codec, base_offset=max(offset - 1, 0) if flaw == "overlap" else offset)
    if flaw == "compacted":
        data = rebuild(header(data), list(of_batch(data))[-1:])
    result = bytearray(data)
    if flaw == "offset outside" and not codec:
        result[OFFSET_DELTA_AT] = rng.choice((1, 8, 100))  # in zigzag: -1, 4 and 50
    if flaw == "truncated":
        del result[-2:]
        result[8:12] = (len(result) - 12).to_bytes(4)
    return result


def random_chunk(rng: random.Random, partition: int, start: int) -> FetchedChunk:
    codec = rng.choice((NONE,) * 7 + (GZIP,))
    has_append_time = rng.random() < 0.1
    count = rng.randint(1, 12)
    flaws = {rng.choice((0, count - 1, rng.randrange(count))): rng.choice(FLAWS)} if rng.random() < 0.5 else {}
    chunk = FetchedChunk("a", partition, start, 0)
    for index in range(count):
        data = random_batch(rng, chunk.end, codec, flaws.get(index))
        if has_append_time:
            restamp_append_time(data, rng.randrange(1000))
        chunk.attributes = header(data).attributes
        chunk.add_run(memoryview(data))
        chunk.end = max(chunk.end, header(data).next_offset)
    if rng.random() < 0.15:
        chunk.start, chunk.end = chunk.start + rng.randrange(2), chunk.end - rng.randrange(2)
    return chunk


def outcome(sources: list, route: Route) -> tuple:
    packed = packing.pack(sources, {"a": route}, RecordFilter())
    origins = [
        packed.origins_of(target, dict.fromkeys(range(packing.record_count(batches)), ""))
        for target, batches in packed.batches.items()
    ]
    return packed.batches, origins, packed.unreadable


@pytest.mark.parametrize("seed", seeds(20, thorough=500))
def test_chunks_are_packed_like_their_batches(seed: int, monkeypatch: pytest.MonkeyPatch) -> None:
    rng = random.Random(seed)
    monkeypatch.setattr(encoding, "LISTED_BATCH_BYTES", rng.choice((100, 400, encoding.LISTED_BATCH_BYTES)))
    chunks = [random_chunk(rng, rng.randrange(2), 100 * index) for index in range(10)]
    route = Route("a", "b", 2, rng.choice((2, 2, 2, 3)), rng.choice((None, 300)))
    assert outcome(chunks, route) == outcome([batch for chunk in chunks for batch in chunk.batches()], route)


@pytest.mark.parametrize("offset_delta", [1, 2], ids=["before", "after"])
def test_a_record_whose_offset_is_outside_its_batch_is_copied(offset_delta: int) -> None:
    chunk = FetchedChunk("a", 0, 5, 0)
    for offset in range(5, 8):
        data = bytearray(build([Record(0, 1000, None, b"v")], base_offset=offset))
        data[OFFSET_DELTA_AT] = offset_delta
        chunk.add_run(memoryview(data))
    chunk.end = 8
    (batch,) = packing.pack([chunk], {"a": Route("a", "b", 1, 1)}, RecordFilter()).batches["b", 0]
    assert batch.count == 3
