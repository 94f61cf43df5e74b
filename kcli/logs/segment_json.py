"""The records of a segment as JSON objects, one per line, with the same information as Kafka's tool."""

from collections.abc import Iterator
from typing import Any

from kcli.errors import Failure
from kcli.logs import checked_records, old_messages
from kcli.logs.batches import SegmentBatch, time_type
from kcli.logs.checked_records import DumpedRecord
from kcli.logs.content_formats import ContentFormat
from kcli.logs.corruption import CorruptFile, UnreadableBatch
from kcli.logs.internal_records import control_records
from kcli.logs.render import bytes_data
from kcli_protocol.records.batch import MAGIC, Header

NONE = -1


def record_objects(batch: SegmentBatch, path: str, contents: ContentFormat) -> Iterator[dict[str, Any]]:
    """Yield a JSON object for each record of a batch. Raises CorruptFile after the records before the invalid one."""
    try:
        if batch.magic < MAGIC:
            message = old_messages.read_message(bytes(batch.whole))
            for record in old_messages.message_records(message):
                yield _record(record, path, batch, message.time_type, contents)
            return
        header = batch.head()
        for record in checked_records.read_records(checked_records.decompressed_records(batch, header), header):
            yield _record(
                record, path, batch, time_type(header), None if header.is_control else contents
            ) | _batch_fields(header)
    except (UnreadableBatch, Failure) as error:
        raise CorruptFile(str(error), path, batch.position) from error


def _record(
    record: DumpedRecord, path: str, batch: SegmentBatch, time_type: str, contents: ContentFormat | None
) -> dict[str, Any]:
    fields: dict[str, Any] = {"file": path, "position": batch.position, "offset": record.offset}
    if record.timestamp_ms != NONE:
        fields |= {"timestamp": record.timestamp_ms, "timestamp_type": time_type}
    if contents is None:
        control = control_records.read_control_record(record.key, record.value)
        fields["control"] = {"type": control.name, "data": control.data}
    elif contents.is_text:
        fields |= bytes_data("key", record.key) | bytes_data("value", record.value)
    else:
        fields["key"], fields["value"] = (contents.decode_data or contents.decode)(record)
    if record.headers:
        fields["headers"] = [
            bytes_data("key", name) | bytes_data("value", header_value) for name, header_value in record.headers
        ]
    return fields


def _batch_fields(header: Header) -> dict[str, Any]:
    """Return the leader epoch and producer fields of a batch header, where set, for each record's JSON."""
    fields: dict[str, Any] = {}
    if header.partition_leader_epoch != NONE:
        fields["leader_epoch"] = header.partition_leader_epoch
    if header.producer_id != NONE:
        fields |= {"producer_id": header.producer_id, "producer_epoch": header.producer_epoch}
        fields["transactional"] = header.is_transactional
    return fields
