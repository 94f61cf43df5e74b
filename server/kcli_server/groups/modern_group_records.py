"""The records of consumer, share and streams groups in __consumer_offsets. The table at the end has their numbers.

Each group type numbers its own record types, so the same classes can stand for the records of several group types.
Source: KIP-848, KIP-932, KIP-1071, KIP-1251 (assignment epochs), KIP-1263 (assignment timestamps).
"""

from collections.abc import Iterator, Sequence
from dataclasses import fields, is_dataclass
from typing import get_args
from uuid import UUID

from kcli_protocol.coordinator_schemas import schemas
from kcli_protocol.values import value_class
from kcli_server.model.coordination import Entry
from kcli_server.model.coordinator_records import RecordType, RecordTypes

# This topology epoch means that there is no topology, or that its topics are not ready.
NO_TOPOLOGY = -1
# This topology epoch means that the coordinator keeps no description.
NO_DESCRIPTION = -1


@value_class
class GroupKey:
    """The base of all keys: which group a record belongs to."""

    group_id: str


@value_class
class EpochKey(GroupKey):
    """The key of the group epoch record. Its tombstone removes the group."""


@value_class
class MemberKey(GroupKey):
    """The key of the record with a member's metadata and subscription."""

    member_id: str


@value_class
class TargetEpochKey(GroupKey):
    """The key of the record with the target assignment's epoch."""


@value_class
class TargetEpochValue:
    """The epoch of a target assignment, and the time in ms at which it was made."""

    assignment_epoch: int
    assignment_timestamp: int = 0


@value_class
class TargetKey(GroupKey):
    """The key of the record with a member's target assignment."""

    member_id: str


@value_class
class CurrentKey(GroupKey):
    """The key of the record with a member's current assignment."""

    member_id: str


# Values of both consumer and share groups


@value_class
class EpochValue:
    """The group epoch, and the hash of the subscribed topics at this epoch."""

    epoch: int
    metadata_hash: int = 0


@value_class
class Partitions:
    topic_id: UUID
    partitions: Sequence[int]


@value_class
class TargetValue:
    topic_partitions: Sequence[Partitions]


# Consumer groups


@value_class
class Protocol:
    name: str
    metadata: bytes


@value_class
class ClassicMember:
    """The JoinGroup session timeout and protocols of a consumer group member that uses the classic protocol."""

    session_timeout_ms: int = 0
    supported_protocols: Sequence[Protocol] = ()


# Apache Kafka reads a record without this field as a classic member whose session has ended, so null is written
# explicitly.
MISSING = ClassicMember()


@value_class
class ConsumerMemberValue:
    instance_id: str | None
    rack_id: str | None
    client_id: str
    client_host: str
    subscribed_topic_names: Sequence[str]
    subscribed_topic_regex: str | None
    rebalance_timeout_ms: int
    server_assignor: str | None
    classic_member_metadata: ClassicMember | None = MISSING


@value_class
class CurrentPartitions:
    """A member's current partitions of a topic, with the epoch in which it got each (empty in older logs)."""

    topic_id: UUID
    partitions: Sequence[int]
    assignment_epochs: Sequence[int] = ()


@value_class
class ConsumerCurrentValue:
    member_epoch: int
    previous_member_epoch: int
    state: int
    assigned_partitions: Sequence[CurrentPartitions]
    partitions_pending_revocation: Sequence[CurrentPartitions]


@value_class
class RegexKey(GroupKey):
    """The key of the record with the topics that a regular expression matches."""

    regular_expression: str


@value_class
class RegexValue:
    """The names of the matching topics, with the metadata version and the time (in ms) of their lookup."""

    topics: Sequence[str]
    version: int
    timestamp: int


# Share groups


@value_class
class ShareMemberValue:
    rack_id: str | None
    client_id: str
    client_host: str
    subscribed_topic_names: Sequence[str]


@value_class
class ShareCurrentValue:
    """A share group member's current assignment. `state` is always 0 (stable), as a member gets its target at once."""

    member_epoch: int
    previous_member_epoch: int
    state: int
    assigned_partitions: Sequence[Partitions]


@value_class
class StatesKey(GroupKey):
    """The key of the record that lists a share group's partitions with state at the share coordinator."""


@value_class
class StatesTopic:
    topic_id: UUID
    topic_name: str
    partitions: Sequence[int]


@value_class
class DeletingTopic:
    topic_id: UUID
    topic_name: str


@value_class
class StatesValue:
    """A share group's partitions whose share coordinator state is initializing, initialized, or being deleted."""

    initializing_topics: Sequence[StatesTopic]
    initialized_topics: Sequence[StatesTopic]
    deleting_topics: Sequence[DeletingTopic]


# Streams groups


@value_class
class Pair:
    key: str
    value: str


@value_class
class StreamsEpochValue:
    """The epoch of a streams group, and what it was based on.

    metadata_hash                      the hash of the topology's topics at this epoch
    validated_topology_epoch           the epoch of the topology, if its topics existed and fitted it
    last_assignment_configs            the configs that the assignor uses
    stored_description_topology_epoch  the topology epoch whose description the coordinator keeps; -2 if uncertain
    failed_description_topology_epoch  the topology epoch whose description a Kafka plugin rejected permanently
    """

    epoch: int
    metadata_hash: int
    validated_topology_epoch: int = NO_TOPOLOGY
    last_assignment_configs: Sequence[Pair] = ()
    stored_description_topology_epoch: int = NO_DESCRIPTION
    failed_description_topology_epoch: int = NO_DESCRIPTION


@value_class
class TopologyKey(GroupKey):
    """The key of the record with a streams group's topology."""


@value_class
class TopicInfo:
    """A Streams internal topic; its partition count and replication factor are 0 if unspecified."""

    name: str
    partitions: int = 0
    replication_factor: int = 0
    topic_configs: Sequence[Pair] = ()


@value_class
class CopartitionGroup:
    """Topics that need the same number of partitions, as indexes into the lists of the subtopology."""

    source_topics: Sequence[int] = ()
    source_topic_regex: Sequence[int] = ()
    repartition_source_topics: Sequence[int] = ()


@value_class
class Subtopology:
    subtopology_id: str
    source_topics: Sequence[str] = ()
    source_topic_regex: Sequence[str] = ()
    state_changelog_topics: Sequence[TopicInfo] = ()
    repartition_sink_topics: Sequence[str] = ()
    repartition_source_topics: Sequence[TopicInfo] = ()
    copartition_groups: Sequence[CopartitionGroup] = ()


@value_class
class TopologyValue:
    epoch: int
    subtopologies: Sequence[Subtopology]


@value_class
class Endpoint:
    host: str
    port: int


@value_class
class StreamsMemberValue:
    instance_id: str | None
    rack_id: str | None
    client_id: str
    client_host: str
    rebalance_timeout_ms: int
    topology_epoch: int
    process_id: str
    user_endpoint: Endpoint | None
    client_tags: Sequence[Pair]


@value_class
class TargetTasks:
    subtopology_id: str
    partitions: Sequence[int]


@value_class
class StreamsTargetValue:
    active_tasks: Sequence[TargetTasks]
    standby_tasks: Sequence[TargetTasks]
    warmup_tasks: Sequence[TargetTasks]


@value_class
class CurrentTasks:
    """A streams group member's current tasks in one subtopology.

    `assignment_epochs` has the epoch in which each task was assigned, and is set only for active tasks.
    """

    subtopology_id: str
    partitions: Sequence[int]
    assignment_epochs: Sequence[int] = ()


@value_class
class StreamsCurrentValue:
    member_epoch: int
    previous_member_epoch: int
    state: int
    active_tasks: Sequence[CurrentTasks]
    standby_tasks: Sequence[CurrentTasks]
    warmup_tasks: Sequence[CurrentTasks]
    active_tasks_pending_revocation: Sequence[CurrentTasks]
    standby_tasks_pending_revocation: Sequence[CurrentTasks]
    warmup_tasks_pending_revocation: Sequence[CurrentTasks]


def member_tombstones(types: RecordTypes, group_id: str, member_id: str) -> list[Entry]:
    """The records that remove a member, in the order that Apache Kafka requires."""
    keys = (CurrentKey(group_id, member_id), TargetKey(group_id, member_id), MemberKey(group_id, member_id))
    return [types.entry(key, None) for key in keys]


def _structs_in(struct: type) -> Iterator[tuple[str, type]]:
    """The dataclasses inside a value at any depth, each with the name of the field that holds it."""
    for field in fields(struct):
        for inner in (field.type, *get_args(field.type)):
            if isinstance(inner, type) and is_dataclass(inner):
                yield field.name, inner
                yield from _structs_in(inner)


def _record_types(*definitions: tuple[int, type[GroupKey], type]) -> RecordTypes:
    schema_of = schemas("GROUPS")
    return RecordTypes(
        *(
            RecordType(number, key, value, schema_of[number], nested=dict(_structs_in(value)))
            for number, key, value in definitions
        )
    )


CONSUMER_TYPES = _record_types(
    (3, EpochKey, EpochValue),
    (5, MemberKey, ConsumerMemberValue),
    (6, TargetEpochKey, TargetEpochValue),
    (7, TargetKey, TargetValue),
    (8, CurrentKey, ConsumerCurrentValue),
    (16, RegexKey, RegexValue),
)
SHARE_TYPES = _record_types(
    (10, MemberKey, ShareMemberValue),
    (11, EpochKey, EpochValue),
    (12, TargetEpochKey, TargetEpochValue),
    (13, TargetKey, TargetValue),
    (14, CurrentKey, ShareCurrentValue),
    (15, StatesKey, StatesValue),
)
STREAMS_TYPES = _record_types(
    (17, EpochKey, StreamsEpochValue),
    (19, MemberKey, StreamsMemberValue),
    (20, TargetEpochKey, TargetEpochValue),
    (21, TargetKey, StreamsTargetValue),
    (22, CurrentKey, StreamsCurrentValue),
    (23, TopologyKey, TopologyValue),
)
