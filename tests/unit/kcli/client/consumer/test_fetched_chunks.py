"""Splitting a Fetch response into chunks keeps every record from the position on, in any way of reading them."""

from itertools import pairwise
from random import Random

import pytest

from kcli.client.consumer.fetch_request import FetchedPartition
from kcli.client.consumer.fetched_chunks import CHUNK_BYTES, BatchRules, ChunkSplitter
from kcli.client.pipeline.decoding import last_header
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
