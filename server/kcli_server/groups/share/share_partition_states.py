"""Tracks the partitions for which the share coordinator stores a share group's state, including its offsets.

The group coordinator records each change in two steps, before and after its request to the share coordinator: so it
never forgets a request that may have been carried out.

Source: KIP-932.
"""

from collections.abc import Collection
from uuid import UUID

from kcli_server.groups.decision_builder import DecisionBuilder
from kcli_server.groups.share.share_group import PartitionsByTopic, ShareGroup


def begin_initialization(group: ShareGroup, decision: DecisionBuilder, partitions: PartitionsByTopic) -> None:
    """Record that these partitions' share state is about to be initialized, or reinitialized if it exists."""
    initializing = merge_partitions(group.initializing, partitions)
    decision.records.append(group.states_record(initializing, group.initialized, group.deleting - partitions.keys()))


def end_initialization(
    group: ShareGroup, decision: DecisionBuilder, partitions: PartitionsByTopic, *, failed: bool
) -> None:
    """Record the result of initializing share state.

    A failed request is repeated when a member needs the partitions.
    """
    initialized = group.initialized if failed else merge_partitions(group.initialized, partitions)
    initializing = {
        topic_id: indexes - partitions.get(topic_id, frozenset()) for topic_id, indexes in group.initializing.items()
    }
    decision.records.append(group.states_record(initializing, initialized, group.deleting))


def begin_deletion(
    group: ShareGroup, decision: DecisionBuilder, topic_ids: Collection[UUID]
) -> dict[UUID, frozenset[int]]:
    """Record that these topics' share state is about to be deleted. Return the partitions that may have state."""
    existing = merge_partitions(group.initialized, group.initializing)
    all_partitions = {topic.topic_id: frozenset(topic.partitions) for topic in group.topics().values()}
    deleting = {}
    for topic_id in topic_ids:
        # An earlier request to delete these states may have succeeded for some partitions.
        partitions = (all_partitions if topic_id in group.deleting else existing).get(topic_id)
        if partitions:
            deleting[topic_id] = partitions
    if deleting:
        initializing = {id_: indexes for id_, indexes in group.initializing.items() if id_ not in deleting}
        initialized = {id_: indexes for id_, indexes in group.initialized.items() if id_ not in deleting}
        decision.records.append(group.states_record(initializing, initialized, group.deleting | deleting.keys()))
    return deleting


def end_deletion(group: ShareGroup, decision: DecisionBuilder, topic_ids: Collection[UUID]) -> None:
    """Record that the share coordinator has deleted the state of these topics."""
    deleting = group.deleting.difference(topic_ids)
    decision.records.append(group.states_record(group.initializing, group.initialized, deleting))


def merge_partitions(first: PartitionsByTopic, second: PartitionsByTopic) -> dict[UUID, frozenset[int]]:
    return {
        topic_id: first.get(topic_id, frozenset()) | second.get(topic_id, frozenset())
        for topic_id in {**first, **second}
    }
