"""What an original and its copy have in common, by which `kcli copy` recognizes its records. No I/O."""

from collections.abc import Iterator
from contextlib import suppress

from kcli.client.consumer.fetched_chunks import FetchedChunk
from kcli.client.pipeline.decoding import Corrupt
from kcli.copying import schema_ids
from kcli.records.plan.record_filter import RecordFilter, UndecidedRecord
from kcli_protocol.records.fast_reader import FastRecord, as_record


def candidates(chunk: FetchedChunk, record_filter: RecordFilter) -> Iterator[FastRecord]:
    """Yield the records that the filter may select. A batch that cannot be decoded is skipped, as the copy skips it."""
    if (records := record_filter.candidates_of_chunk(chunk)) is not None:
        yield from records
        return
    for batch in chunk.batches():
        with suppress(Corrupt):
            yield from record_filter.candidates_of_batch(batch)


def selectable(chunk: FetchedChunk, record_filter: RecordFilter) -> list[FastRecord]:
    """Return the records that the filter selects, or may select once the registry responds."""
    records = candidates(chunk, record_filter)
    if record_filter.selects_all:
        return list(records)
    return [record for record in records if _may_select(record_filter, chunk.topic, record)]


def _may_select(record_filter: RecordFilter, topic: str, record: FastRecord) -> bool:
    try:
        return record_filter.selects(record, topic)
    except UndecidedRecord:
        return True


def comparable(record: FastRecord, *, changes_ids: bool) -> FastRecord:
    """Return the record without its schema IDs, if the copy changes them."""
    return schema_ids.without_ids(as_record(record)) if changes_ids else record


def content_hash(record: FastRecord, *, with_timestamp: bool) -> int:
    """Hash all fields of a record, except its offset. The result is valid only within this process."""
    return hash((record.timestamp if with_timestamp else None, record.key, record.value, *record.headers))
