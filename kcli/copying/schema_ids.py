"""Finds and replaces the ids and GUIDs of schemas in a record. Pure."""

from typing import NamedTuple

from kcli.records.serialization import KEY, VALUE, framing
from kcli.records.serialization.framing import Frame
from kcli_protocol.records.batch import Record


class SchemaUse(NamedTuple):
    """A schema id or GUID, with the source topic and the record part (key or value) that refers to it.

    The topic determines the schema registry context of the id.
    """

    topic: str
    part: str
    schema_id: int | str


class Registered(NamedTuple):
    """The id of a registered schema, and its GUID if the registry has GUIDs."""

    id: int
    guid: str | None


def data_of(record: Record, part: str) -> bytes | None:
    return record.key if part == KEY else record.value


def frame_of(record: Record, part: str) -> Frame | None:
    data = data_of(record, part)
    return None if data is None else framing.frame_of(data, record.headers, part)


def without_ids(record: Record) -> Record:
    """Return a form of the record that is equal to that of its copy with other schema ids."""
    for part in (KEY, VALUE):
        if frame := frame_of(record, part):
            record = with_schema(record, part, frame, Registered(0, None))
    return record


def with_schema(record: Record, part: str, frame: Frame, registered: Registered) -> Record:
    """Return the record with the schema id or GUID of its key or value replaced by that of `registered`.

    The payload and the Protobuf message indexes are unchanged.
    """
    if frame.header_indexes is None:
        data = framing.prefix(registered.id) + frame.body
        return record._replace(key=data) if part == KEY else record._replace(value=data)
    if isinstance(frame.schema_id, int):
        previous, new = framing.prefix(frame.schema_id), framing.prefix(registered.id)
    else:
        previous = framing.header_value(frame.schema_id)
        new = framing.header_value(registered.guid) if registered.guid else framing.prefix(registered.id)
    old_header = framing.HEADERS[part], previous + frame.header_indexes
    new_header = framing.HEADERS[part], new + frame.header_indexes
    return record._replace(headers=tuple(new_header if header == old_header else header for header in record.headers))
