"""What a recording shows of a request and of its response, as JSON values.

Nothing is shown unless it is known to be harmless. Numbers are harmless, as are strings whose field is in SHOWN_TEXTS,
and the value of a known config that is not a password. Of records, only the batch headers are read. Other bytes are
never shown, and neither are error messages, which may quote a value.
"""

import math
from collections.abc import Iterator
from contextlib import suppress
from typing import Any

from kcli_protocol.error_response import CODES
from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import uuid_text
from kcli_protocol.records import batch
from kcli_protocol.schema import Field, Struct
from kcli_server.interception.subjects import TopicNames
from kcli_server.model.configs.broker import DYNAMIC
from kcli_server.model.configs.definition import Type
from kcli_server.model.configs.group import CLIENT_METRICS, GROUP
from kcli_server.model.configs.topic import TOPIC

HIDDEN = "[hidden]"
SHOWN_TEXTS = frozenset({
    "client_software_name", "client_software_version", "cluster_id", "configuration_keys", "coordinator_keys",
    "entity_name", "entity_type", "feature", "group_id", "group_ids", "group_instance_id", "groups", "groups_names",
    "host", "host_filter", "instance_id", "key", "match", "mechanism", "member_id", "name", "owner_principal_name",
    "owner_principal_type", "path", "principal", "principal_filter", "principal_name", "principal_type", "process_id",
    "protocol_name", "protocol_type", "rack_id", "reason", "repartition_sink_topics", "resource_name",
    "resource_name_filter", "server_assignor", "sink_topic", "source_topic_regex", "source_topics", "state_filters",
    "states_filter", "stores", "subscribed_topic_names", "subscribed_topic_regex", "subtopology_id", "successors",
    "topic", "topic_name", "topic_names", "transactional_id", "transactional_id_pattern", "transactional_ids",
    "types_filter", "v3_and_below_transactional_id",
})  # fmt: skip
# Bytes fields whose size is shown. The size of other bytes fields could reveal the length of a password.
SHOWN_SIZES = frozenset({"assignment", "metadata", "metrics"})
TOPIC_NAME_FIELDS = ("name", "topic", "topic_name")
# The fields that identify an entry of a response. A partition's index is appended to its topic's name.
ENTRY_NAME_FIELDS = (*TOPIC_NAME_FIELDS, "group_id", "key", "transactional_id", "resource_name", "user", "feature")
PARTITION_FIELDS = ("index", "partition", "partition_index", "partition_id")


def describe_fields(struct: Struct, message: Any, topic_names: TopicNames) -> dict[str, Any]:
    """Return a request's fields in this version as JSON values. A topic given by id also gets its name."""
    fields: dict[str, Any] = {}
    for field in struct.fields:
        value = getattr(message, field.name)
        if field.array and value is not None:
            fields[field.name] = [_describe(field, message, element, topic_names) for element in value]
        else:
            fields[field.name] = _describe(field, message, value, topic_names)
    if "topic_id" in fields and message.topic_id in topic_names:
        name_field = next((name for name in TOPIC_NAME_FIELDS if hasattr(message, name)), "topic")
        return {name_field: None} | fields | {name_field: topic_names[message.topic_id]}
    return fields


def _describe(field: Field, message: Any, value: Any, topic_names: TopicNames) -> Any:
    if value is None:
        return None
    match field.type:
        case Struct():
            return describe_fields(field.type, value, topic_names)
        case "string":
            is_shown = field.name in SHOWN_TEXTS or not value or (field.name == "value" and _is_plain_config(message))
            return value if is_shown else HIDDEN
        case "bytes":
            return {"bytes": len(value)} if field.name in SHOWN_SIZES else HIDDEN
        case "records":
            return _describe_records(value)
        case "uuid":
            return uuid_text(value)
        case "float64":
            return value if math.isfinite(value) else str(value)
        case _:
            return value


def _is_plain_config(config: Any) -> bool:
    name = getattr(config, "name", "")
    configs = [table[name] for table in (TOPIC, DYNAMIC, GROUP, CLIENT_METRICS) if name in table]
    return bool(configs) and all(config.type != Type.PASSWORD for config in configs)


def _describe_records(records: bytes) -> dict[str, Any]:
    """Describe produced records by their size and batch header, if any. A producer may send one batch per partition."""
    description: dict[str, Any] = {"bytes": len(records)}
    with suppress(Rejected, StopIteration):
        _, header = next(batch.headers(records))
        if header.magic == batch.MAGIC:
            description |= {
                "count": header.count,
                "codec": batch.CODECS[header.codec] if header.codec < len(batch.CODECS) else "unknown",
                "producer_id": header.producer_id,
                "producer_epoch": header.producer_epoch,
                "base_sequence": header.base_sequence,
            }
    return description


def describe_errors(struct: Struct, response: Any, topic_names: TopicNames) -> dict[str, list[str]]:
    """Map each error name in a response to the entries that have it: {"OFFSET_OUT_OF_RANGE": ["orders-0"]}."""
    errors: dict[str, list[str]] = {}
    for code, entry_name in _errors(struct, response, topic_names, ""):
        errors.setdefault(ErrorCode(code).name, []).extend([entry_name] if entry_name else [])
    return errors


def _errors(struct: Struct, entry: Any, topic_names: TopicNames, entry_name: str) -> Iterator[tuple[int, str]]:
    for field in struct.fields:
        value = getattr(entry, field.name)
        if field.name in ENTRY_NAME_FIELDS and value:
            entry_name = value
        elif field.name == "topic_id" and value.int:
            entry_name = topic_names.get(value) or uuid_text(value)
        elif field.name in PARTITION_FIELDS:
            entry_name += f"-{value}"
    for field in struct.fields:
        value = getattr(entry, field.name)
        if field.name in (*CODES, "acknowledge_error_code") and value:
            yield value, entry_name
        elif field.array and isinstance(field.type, Struct):
            for inner_entry in value or ():
                yield from _errors(field.type, inner_entry, topic_names, entry_name)
