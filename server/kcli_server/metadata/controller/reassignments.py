"""AlterPartitionReassignments and ListPartitionReassignments: moving replicas to other brokers.

A reassignment first adds replicas: the partition has the requested replicas, followed by those that will be removed.
When all new replicas are in sync, the ISR change that reports this also removes the old ones
(`leader_election.change_partition`). Cancelling a reassignment restores the original replicas.

A second reassignment of a moving partition behaves as in Apache Kafka: replicas that are still being added count as
present, and an empty list of replicas to add or to remove does not replace the earlier one. So a request for the
original replicas leaves a replica both added and removed, and never ends. Tools have to cancel first.

Source: KIP-455, KIP-860 (the replication factor), KIP-858 (directories), KIP-966 (ELR); the error messages are Kafka's.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from functools import cached_property

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import DirectoryId, NodeId
from kcli_protocol.messages.alter_partition_reassignments import (
    AlterPartitionReassignmentsRequest,
    AlterPartitionReassignmentsResponse,
    ReassignablePartition,
    ReassignablePartitionResponse,
    ReassignableTopicResponse,
)
from kcli_protocol.messages.list_partition_reassignments import (
    ListPartitionReassignmentsRequest,
    ListPartitionReassignmentsResponse,
    OngoingPartitionReassignment,
    OngoingTopicReassignment,
)
from kcli_server.metadata.configs_lookup import StaticConfigs
from kcli_server.metadata.controller.controller_result import MAX_RECORDS_PER_REQUEST, ControllerResult
from kcli_server.metadata.controller.leader_election import (
    Election,
    ElectionRules,
    TargetReplicas,
    change_partition,
    election_rules,
    is_online,
    leadership_check,
)
from kcli_server.metadata.controller.new_partitions import check_assignment
from kcli_server.metadata.controller.replica_placement import new_directory
from kcli_server.metadata.delta import apply_partition_change
from kcli_server.metadata.image import Image, Partition, PartitionEntry, Topic
from kcli_server.metadata.metadata_records import PartitionChangeRecord


def alter_reassignments(
    image: Image,
    static: StaticConfigs,
    request: AlterPartitionReassignmentsRequest,
    max_changes: int = MAX_RECORDS_PER_REQUEST,
) -> ControllerResult[AlterPartitionReassignmentsResponse]:
    """Start, replace or (replicas null) cancel reassignments; each partition succeeds or fails independently.

    max_changes  how many partitions may change

    Per-partition errors: INVALID_REPLICATION_FACTOR, INVALID_REPLICA_ASSIGNMENT, NO_REASSIGNMENT_IN_PROGRESS,
    POLICY_VIOLATION, UNKNOWN_TOPIC_OR_PARTITION.
    """
    records: list[PartitionChangeRecord] = []
    responses = []
    allows_other_factor = request.allow_replication_factor_change
    for topic_request in request.topics:
        name = topic_request.name
        topic = image.topics.get(name)
        rules = _TopicRules(image, static, name)
        changed_partitions: dict[int, Partition] = {}  # a request may list a partition twice
        results = []
        for requested in topic_request.partitions:
            index = requested.partition_index
            try:
                if topic is None:
                    raise Rejected(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, f"Unable to find a topic named {name}.")
                partition = changed_partitions.get(index) or topic.partitions.get(index)
                if partition is None:
                    raise Rejected(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, f"Unable to find partition {name}:{index}.")
                entry = PartitionEntry(topic, index, partition)
                record = _reassign(image, entry, requested, rules, allows_other_factor=allows_other_factor)
                if record is not None and len(records) >= max_changes:
                    raise Rejected(ErrorCode.POLICY_VIOLATION, "Unable to perform excessively large batch operation.")
            except Rejected as error:
                results.append(ReassignablePartitionResponse(index, error.code, error.message))
                continue
            if record is not None:
                records.append(record)
                changed_partitions[index] = apply_partition_change(partition, record)
            results.append(ReassignablePartitionResponse(index, ErrorCode.NONE, None))
        responses.append(ReassignableTopicResponse(name, results))
    response = AlterPartitionReassignmentsResponse(
        allow_replication_factor_change=allows_other_factor, error_message=None, responses=responses
    )
    return ControllerResult(tuple(records), response)


def _reassign(
    image: Image,
    entry: PartitionEntry,
    request: ReassignablePartition,
    rules: _TopicRules,
    *,
    allows_other_factor: bool,
) -> PartitionChangeRecord | None:
    """Return the record that starts or cancels a partition's reassignment, or None if nothing changes.

    Raises Rejected.
    """
    topic, index, partition = entry
    if request.replicas is None:
        return _cancel(entry, rules.for_partition(partition))
    check_assignment(image, request.replicas, None)
    if not allows_other_factor:
        _check_replication_factor(partition, request.replicas)
    requested = tuple(map(NodeId, request.replicas))
    if _is_complete(image, partition, requested):
        return None
    target = _target_replicas(image, partition, requested)
    partition_rules = rules.for_partition(partition, Election.ONLINE)
    return change_partition(
        topic.topic_id, index, partition=partition, isr=partition.isr, rules=partition_rules, target=target
    )


class _TopicRules:
    """A topic's election rules, computed lazily, because possibly none of its thousands of partitions needs them."""

    def __init__(self, image: Image, static: StaticConfigs, topic: str) -> None:
        self._image = image
        self._static = static
        self._topic = topic

    @cached_property
    def _shared(self) -> ElectionRules:
        return election_rules(self._image, self._static, self._topic)

    def for_partition(self, partition: Partition, election: Election | None = None) -> ElectionRules:
        """Return the leader election rules for one partition.

        Without `election`, the topic's configs decide the election type.
        """
        can_lead = leadership_check(self._image, partition)
        return replace(self._shared, can_lead=can_lead, election=election or self._shared.election)


def _is_complete(image: Image, partition: Partition, requested: tuple[NodeId, ...]) -> bool:
    """Return whether a reassignment has nothing to do.

    True if the partition has the requested replicas, all in sync, and an active leader.
    """
    return (
        partition.replicas == requested
        and not is_reassigning(partition)
        and len(partition.isr) == len(requested)
        and not partition.elr
        and not partition.last_known_elr
        and image.is_active(partition.leader)
        and is_online(image, partition, partition.leader)
    )


def is_reassigning(partition: Partition) -> bool:
    return bool(partition.adding_replicas or partition.removing_replicas)


def _check_replication_factor(partition: Partition, replicas: Sequence[int]) -> None:
    """Check that a reassignment keeps the replication factor. Raises Rejected(INVALID_REPLICATION_FACTOR)."""
    factor = len({*partition.replicas} - {*partition.removing_replicas})
    if factor != len(replicas):
        raise Rejected(
            ErrorCode.INVALID_REPLICATION_FACTOR,
            f"The replication factor is changed from {factor} to {len(replicas)}",
        )


def _target_replicas(image: Image, partition: Partition, requested: tuple[NodeId, ...]) -> TargetReplicas:
    """Return the requested replicas in their order, followed by the replicas to remove, sorted by broker id."""
    removing = tuple(sorted({*partition.replicas} - {*requested}))
    replicas = (*requested, *removing)
    return TargetReplicas(
        replicas,
        tuple(_directories(image, partition, replicas)),
        adding=tuple(sorted({*requested} - {*partition.replicas})) or partition.adding_replicas,
        removing=removing or partition.removing_replicas,
    )


def _directories(image: Image, partition: Partition, replicas: Iterable[NodeId]) -> Iterator[DirectoryId]:
    for replica in replicas:
        is_existing = replica in partition.replicas
        yield partition.directory(replica) if is_existing else new_directory(image, replica)


def _cancel(entry: PartitionEntry, rules: ElectionRules) -> PartitionChangeRecord | None:
    """Restore the original replicas. Raises Rejected: there is no reassignment, or no original replica is in sync."""
    topic, index, partition = entry
    if not is_reassigning(partition):
        raise Rejected(ErrorCode.NO_REASSIGNMENT_IN_PROGRESS)
    target = TargetReplicas.of(partition).without(partition.adding_replicas)
    if not target.replicas:
        raise Rejected(
            ErrorCode.INVALID_REPLICA_ASSIGNMENT,
            "Invalid replica assignment: addingReplicas contains all replicas.",
        )
    isr = tuple(replica for replica in partition.isr if replica in target.replicas)
    if not isr and not (rules.elr_enabled and {*partition.elr} & {*target.replicas}):
        if rules.election is not Election.UNCLEAN:
            raise Rejected(
                ErrorCode.INVALID_REPLICA_ASSIGNMENT,
                f"Unable to revert partition assignment for {topic.name}:{index} because it would require an unclean "
                "leader election.",
            )
        isr = target.replicas[:1]
    return change_partition(topic.topic_id, index, partition, isr, rules, target)


def list_reassignments(image: Image, request: ListPartitionReassignmentsRequest) -> ListPartitionReassignmentsResponse:
    """List the ongoing reassignments of the requested partitions, or of all partitions if `topics` is null."""
    if request.topics is None:
        requested = ((name, sorted(topic.partitions)) for name, topic in image.topics.items())
    else:
        requested = ((topic.name, list(topic.partition_indexes)) for topic in request.topics)
    topics = []
    for name, indexes in requested:
        topic = image.topics.get(name)
        reassignments = [] if topic is None else [*_ongoing_reassignments(topic, indexes)]
        if reassignments:
            topics.append(OngoingTopicReassignment(name, reassignments))
    return ListPartitionReassignmentsResponse(error_message=None, topics=topics)


def _ongoing_reassignments(topic: Topic, indexes: Iterable[int]) -> Iterator[OngoingPartitionReassignment]:
    for index in indexes:
        partition = topic.partitions.get(index)
        if partition is not None and is_reassigning(partition):
            yield OngoingPartitionReassignment(
                index, partition.replicas, partition.adding_replicas, partition.removing_replicas
            )
