"""Splitting a Fetch response into chunks keeps every record from the position on, in any way of reading them."""

from itertools import pairwise
from random import Random

import pytest

from kcli.client.consumer.fetch_request import FetchedPartition
from kcli.client.consumer.fetched_chunks import CHUNK_BYTES, BatchRules, ChunkSplitter
from kcli.client.pipeline.decoding import Corrupt, last_header
from kcli_protocol.records.batch import LZ4, NONE, Record
from kcli_protocol.records.build import build
from tests.support.sample_data.random_records import random_records
from tests.support.thorough import seeds

BATCH_RECORDS = 3


@pytest.mark.parametrize("seed", seeds(5, thorough=50))
@pytest.mark.parametrize("max_value_bytes", [100, CHUNK_BYTES // 4], ids=["small", "large"])
@pytest.mark.parametrize("check_crcs", [True, False])
def test_chunks_have_the_records_of_all_complete_batches(seed: int, max_value_bytes: int, check_crcs: bool) -> None:
    rng = Random(seed)
    records = random_records(rng, 20 * BATCH_RECORDS, 5000, max_value_bytes=max_value_bytes)
    *batches, incomplete = [
        build(
            records[offset : offset + BATCH_RECORDS],
            base_offset=offset,
            leader_epoch=offset,
            codec=LZ4 if rng.random() < 0.2 else NONE,
        )
        for offset in range(0, len(records), BATCH_RECORDS)
    ]
    data = memoryview(b"".join(batches) + incomplete[: rng.choice([0, 20, -1])])
    start = rng.randrange(2 * BATCH_RECORDS)
    end = len(records) - BATCH_RECORDS
    fetched = FetchedPartition("t", 1, 0, -1, -1, 0, (), data)
    splitter = ChunkSplitter(fetched, start, BatchRules(committed=False, check_crcs=check_crcs))
    chunks = splitter.split()

    assert (last_header(data).next_offset, splitter.position, splitter.epoch) == (end, end, end - BATCH_RECORDS)
    assert (chunks[0].start, chunks[-1].end) == (start, end)
    assert all(earlier.end == later.start for earlier, later in pairwise(chunks))
    chunks[-1].end -= 1  # as a reader with an end offset does
    by_batch = [record for chunk in chunks for batch in chunk.batches() for record in batch.records()]
    by_chunk = [
        Record(record.offset, record.timestamp, record.key, record.value, tuple(record.headers))
        for chunk in chunks
        for record in chunk.records()
    ]
    assert by_batch == by_chunk == records[start : end - 1]


def split_up_to(high_watermark: int, offsets: list[int]) -> int:
    data = b"".join(build([Record(offset, 0, None, b"v")], base_offset=offset) for offset in offsets)
    fetched = FetchedPartition("t", 0, 0, high_watermark, high_watermark, 0, (), memoryview(data))
    chunks = ChunkSplitter(fetched, 0, BatchRules(committed=False, check_crcs=True)).split()
    return sum(batch.count for chunk in chunks for batch in chunk.batches())


@pytest.mark.parametrize("offsets", [[1 << 32, 1, 2], [0, 1 << 32, 2], [0, 1, 1 << 32]])
def test_a_base_offset_beyond_the_high_watermark_is_corrupt(offsets: list[int]) -> None:
    with pytest.raises(Corrupt, match="it has the base offset 4294967296"):
        split_up_to(3, offsets)


def test_batches_that_were_committed_during_the_fetch_are_intact() -> None:
    assert split_up_to(3, [0, 2, 3, 4, 5]) == 5
