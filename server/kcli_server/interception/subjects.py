"""What a request is about: its topics, partitions, groups and transactional ids, found through its schema.

A request is a tree of entries. A *subject* has the values on the path to one innermost entry, for example {"group":
"billing", "topic": "orders", "partition": 0}. A request without entries has one subject.
"""

from collections.abc import Callable, Iterator, Mapping
from dataclasses import replace
from functools import cache
from typing import Any

from kcli_protocol import api as wire
from kcli_protocol.ids import TopicId
from kcli_protocol.schema import Field, Struct
from kcli_server.model.configs.definition import ResourceType

Subject = Mapping[str, object]
TopicNames = Mapping[TopicId, str]

TOPIC, PARTITION, GROUP, TRANSACTIONAL_ID = KINDS = "topic", "partition", "group", "transactional_id"
# The arrays whose entries are subjects. Other arrays hold details, such as configs, or a session's forgotten topics.
ENTRY_ARRAYS = frozenset({
    "coordinator_keys", "dirs", "group_ids", "groups", "groups_names", "markers", "partition_data", "partition_indexes",
    "partitions", "resources", "topic_data", "topic_names", "topic_partitions", "topics", "transactional_ids",
    "transactions", "v3_and_below_topics",
})  # fmt: skip
# A member lists its partitions only when they have changed, so its heartbeats are not about them.
WITHOUT_ENTRIES = frozenset({"ConsumerGroupHeartbeatRequest"})
# The kind of value that a field has, or each element of an array.
FIELD_KINDS = {
    name: kind
    for kind, names in {
        TOPIC: "name topic topic_name topic_names topic_id",
        PARTITION: "index partition partition_index partition_indexes partitions",
        GROUP: "group_id group_ids groups groups_names",
        TRANSACTIONAL_ID: "transactional_id transactional_ids v3_and_below_transactional_id",
    }.items()
    for name in names.split()
}
_COORDINATOR_KINDS = "key_type", {0: GROUP, 1: TRANSACTIONAL_ID}
# Fields whose kind depends on another field of their struct: that field's name, and the kind for each of its values.
TYPED_FIELDS: Mapping[str, tuple[str, Mapping[int, str]]] = {
    "key": _COORDINATOR_KINDS,
    "coordinator_keys": _COORDINATOR_KINDS,
    "resource_name": ("resource_type", {ResourceType.TOPIC: TOPIC, ResourceType.GROUP: GROUP}),
}


def subject_kinds(api_key: int) -> frozenset[str]:
    """Return which of topic, partition, group and transactional id any version of an API's requests can refer to."""
    oldest, newest = wire.served_versions(api_key)
    structs = (wire.request_struct(api_key, version) for version in range(oldest, newest + 1))
    return frozenset(kind for struct in structs for kind in _kinds(struct))


def subjects(struct: Struct, message: Any, topic_names: TopicNames) -> list[Subject]:
    """List the topics, partitions, groups and transactional ids of a request, in order. An unknown topic id is None."""
    all_subjects: list[Subject] = []

    def note(subject: Subject) -> bool:
        all_subjects.append(subject)
        return False

    keep_entries(struct, message, topic_names, note)
    return all_subjects


def keep_entries(
    struct: Struct,
    message: Any,
    topic_names: TopicNames,
    is_kept: Callable[[Subject], bool],
    outer: Subject | None = None,
) -> Any | None:
    """Return a copy of a request with only the entries for which `is_kept` is true, or None if none remain.

    outer  the values of the entries that enclose `message`, if it is a nested entry
    """
    subject = dict(outer or {})
    for field in struct.fields:
        if not field.array:
            subject |= _value(field, message, getattr(message, field.name), topic_names)
    remaining = {}
    for field in _entry_arrays(struct):
        if not (entries := getattr(message, field.name)):
            continue
        if isinstance(field.type, Struct):
            pruned = (keep_entries(field.type, entry, topic_names, is_kept, subject) for entry in entries)
            remaining[field.name] = [entry for entry in pruned if entry is not None]
        else:
            remaining[field.name] = [
                entry for entry in entries if is_kept(subject | _value(field, message, entry, topic_names))
            ]
    if not remaining:
        return message if is_kept(subject) else None
    return replace(message, **remaining) if any(remaining.values()) else None


def without_entries(struct: Struct, message: Any) -> Any:
    return replace(message, **{field.name: () for field in _entry_arrays(struct)})


def _value(field: Field, message: Any, value: Any, topic_names: TopicNames) -> dict[str, object]:
    """Return the field's value keyed by its kind (topic, partition, group, transactional id), or {} if it has none."""
    if field.name in TYPED_FIELDS:
        type_field, kinds = TYPED_FIELDS[field.name]
        kind = kinds.get(getattr(message, type_field))
    else:
        kind = FIELD_KINDS.get(field.name)
    if kind is None or value is None or value == "":
        return {}
    if field.type == "uuid":
        return {kind: topic_names.get(value)} if value.int else {}
    return {kind: value}


@cache
def _entry_arrays(struct: Struct) -> tuple[Field, ...]:
    if struct.name in WITHOUT_ENTRIES:
        return ()
    return tuple(field for field in struct.fields if field.array and field.name in ENTRY_ARRAYS)


def _kinds(struct: Struct) -> Iterator[str]:
    for field in struct.fields:
        if isinstance(field.type, Struct):
            yield from _kinds(field.type) if field in _entry_arrays(struct) else ()
        elif field.name in TYPED_FIELDS:
            yield from TYPED_FIELDS[field.name][1].values()
        elif field.name in FIELD_KINDS:
            yield FIELD_KINDS[field.name]
