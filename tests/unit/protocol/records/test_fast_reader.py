"""Reading records in lists, and filtering records out of batches."""

from random import Random

import pytest

from kcli_protocol.records import batch, body, build, compression, fast_reader, filtering
from kcli_protocol.records.batch import HEADER_SIZE, Record
from kcli_protocol.records.fast_reader import LIST_SIZE

NOW = 1_700_000_000_000


def random_records(rng: Random, count: int) -> list[Record]:
    def text() -> bytes | None:
        return None if rng.random() < 0.1 else rng.randbytes(rng.choice([0, 3, 63, 64, 200, 9000]))

    headers = [(), (), (("name", b"x"), ("none", None)), (("\udcff", b""),)]
    return [Record(n, NOW + rng.randrange(-99, 9999), text(), text(), rng.choice(headers)) for n in range(count)]


def body_of(data: bytes) -> bytes:
    return compression.decompress(batch.header(data).codec, data[HEADER_SIZE:])


def read_records(data: bytes) -> list[tuple[int, int, bytes | None, bytes | None]]:
    head = batch.header(data)
    read = body.reader(body_of(data), head)
    return [(record.offset, record.timestamp, record.key, record.value) for record in read]


@pytest.mark.parametrize("count", [LIST_SIZE - 1, LIST_SIZE, LIST_SIZE + 1, 2 * LIST_SIZE, 3 * LIST_SIZE + 1])
def test_records_of_a_large_batch_are_returned_in_lists_of_limited_length(count: int) -> None:
    data = build.build([Record(n, NOW + n, b"k", b"") for n in range(count)])
    parts = [len(part) for part in fast_reader.record_lists(body_of(data), batch.header(data))]
    assert (sum(parts), max(parts)) == (count, min(count, LIST_SIZE))
    assert read_records(data) == [(n, NOW + n, b"k", b"") for n in range(count)]


def test_record_lists_are_shorter_for_large_records() -> None:
    data = build.build([Record(n, NOW, None, bytes(10_000)) for n in range(20)])
    parts = [len(part) for part in fast_reader.record_lists(body_of(data), batch.header(data))]
    assert parts == [6, 6, 6, 2]


@pytest.mark.parametrize("codec", range(5))
def test_a_batch_can_be_read_with_its_header(codec: int) -> None:
    log = build.build(random_records(Random(codec), 5), codec=codec) * 2
    data = memoryview(log)[len(log) // 2 :]
    read = [record for part in fast_reader.record_lists_of_batch(data, batch.header(data)) for record in part]
    assert [record.key for record in read] == [record.key for record in body.of_batch(data)]


def test_record_without_a_timestamp_is_read_with_timestamp_minus_one() -> None:
    assert read_records(build.build([Record(0, -1, b"k", b"v")])) == [(0, -1, b"k", b"v")]


@pytest.mark.parametrize("horizon_ms", [None, NOW + 86_400_000])
def test_a_filtered_batch_equals_one_built_from_the_remaining_records(horizon_ms: int | None) -> None:
    for seed in range(60):
        rng = Random(seed)
        records = random_records(rng, 6)
        options = {"codec": rng.choice([0, 4]), "timestamp_type": rng.choice([0, 0, 1]), "base_offset": 7}
        data = build.build(records, **options)
        head, read = batch.header(data), list(body.of_batch(data))
        stays = bytes(rng.randrange(2) for _ in records)
        remaining = [record for record, stay in zip(read, stays, strict=True) if stay]
        if not remaining:
            continue
        filtered = filtering.filter_records(head, body_of(data), stays, horizon_ms)
        assert batch.verify(filtered).last_offset == head.last_offset
        assert list(body.of_batch(filtered)) == remaining
        assert filtered == build.rebuild(head, remaining, delete_horizon_ms=horizon_ms) or options["timestamp_type"]


@pytest.mark.parametrize("horizon_ms", [None, 1_000_000])
def test_filtering_handles_length_varints_of_one_to_three_bytes(horizon_ms: int | None) -> None:
    sizes = [*range(200), *range(8_170, 8_200)]
    records = [batch.Record(offset, 5, b"k", bytes(size), ()) for offset, size in enumerate(sizes)]
    data = build.build(records)
    head = batch.header(data)
    filtered = filtering.filter_records(head, body_of(data), b"\0\1" * (len(sizes) // 2), horizon_ms)
    assert filtered == build.rebuild(head, records[1::2], delete_horizon_ms=horizon_ms)
