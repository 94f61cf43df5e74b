"""Counting the bytes of a batch and reading its records must have the same result, also for invalid data."""

import random
from types import SimpleNamespace

import pytest

from kcli.client.consumer.fetched_counts import count_partition, record_bytes
from kcli.client.pipeline.decoding import Corrupt
from kcli_protocol.records import build
from kcli_protocol.records.batch import Header
from kcli_protocol.records.body import record
from tests.support.thorough import seeds


def data_size(records: bytes, count: int, receive=None) -> int | None:
    """Return the bytes that a performance tool counts in a batch of these records, or None if it is corrupt."""
    batch = build.assemble(Header(0, 0, 0, 2, 0, 0, count - 1, 0, 0, -1, -1, -1, count), records)
    fetched = SimpleNamespace(topic="t", partition=0, records=memoryview(batch), aborted=())
    try:
        return count_partition(fetched, 0, count, committed=False, check=True, receive=receive)[0].bytes
    except Corrupt:
        return None


def random_records(rng: random.Random) -> list[bytes]:
    """Return random records in runs of the same layout, as is typical in batches."""
    records: list[bytes] = []
    for _ in range(rng.randrange(1, 4)):
        size, key_size = rng.choice([None, 0, 1, 63, 64, 200, 9000]), rng.choice([None, None, 0, 3])
        headers, time_delta = [("h", b"v")] if rng.random() < 0.1 else [], rng.choice([0, 100])
        for _ in range(rng.choice([1, 3, 10, 100])):
            key, value = (None if length is None else rng.randbytes(length) for length in (key_size, size))
            records.append(record(len(records), time_delta, key, value, headers))
    return records


@pytest.mark.parametrize("seed", seeds(12, thorough=60))
def test_batch_data_size_is_the_same_with_and_without_decoding_even_if_corrupt(seed: int) -> None:
    rng = random.Random(seed)
    records = random_records(rng)
    data, count = b"".join(records), len(records)
    assert data_size(data, count) == data_size(data, count, record_bytes)
    corrupt = bytearray(data)
    corrupt[rng.randrange(len(records[0]) if seed % 2 else len(data))] ^= 1 << rng.randrange(8)
    assert data_size(bytes(corrupt), count) == data_size(bytes(corrupt), count, record_bytes)


def test_batch_with_wrong_record_count_is_corrupt() -> None:
    records = b"".join(record(index, 0, None, b"x", ()) for index in range(10))
    assert [data_size(records, count) for count in (10, 10, 9, 11)] == [10, 10, None, None]


def test_headers_do_not_count_as_data() -> None:
    plain = b"".join(record(index, 0, None, b"x" * 14, ()) for index in range(100))
    headed = b"".join(record(index, 0, None, b"x" * 10, [("h", b"v")]) for index in range(100))
    assert len(plain) == len(headed)
    assert [data_size(data, 100) for data in (plain, headed)] == [1400, 1000]
