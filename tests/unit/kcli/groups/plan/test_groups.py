"""Filters for groups and partitions, and the positions of groups."""

import pytest

from kcli.client.model import Broker, Partition, Topic, TopicPartition
from kcli.client.model.groups import CommittedOffset, Group, GroupMember, PartitionProgress
from kcli.errors import UsageError
from kcli.groups.plan import groups


@pytest.mark.parametrize(
    ("text", "expected"),
    [("stable", {"Stable"}), (" STABLE , empty ", {"Stable", "Empty"}), ("dead,", {"Dead"})],
)
def test_group_states_are_parsed_case_insensitively(text: str, expected: set[str]) -> None:
    assert groups.parse_states(text) == expected


@pytest.mark.parametrize("text", ["bogus", " ", "stable,,empty", "stable bogus"])
def test_unknown_group_state_is_rejected(text: str) -> None:
    with pytest.raises(UsageError, match="Invalid state list"):
        groups.parse_states(text)


def test_an_empty_list_of_states_filters_nothing() -> None:
    """As in Kafka's tool, because Java splits "," into an empty list."""
    assert groups.parse_states(",") == set(groups.STATES)


def test_topic_argument_selects_all_or_the_listed_partitions() -> None:
    assert groups.parse_scopes(["t", "u:2,0,2"]) == (("t", None), ("u", (2, 0)))
    partitions = tuple(Partition(index, 1, (1,), (1,)) for index in range(2))
    scopes = groups.parse_scopes(["t", "u:5", "t:1"])
    assert groups.partitions_in(scopes, [Topic("t", "", partitions)]) == (("t", 0), ("t", 1), ("u", 5))


@pytest.mark.parametrize(
    ("text", "complaint"),
    [
        ("t:x", "Invalid partition 'x' specified in topic arg 't:x''"),
        ("t:1,", "Invalid partition '' specified in topic arg 't:1,''"),
        ("t:", "Invalid topic arg 't:', expected topic name and partitions"),
        ("t:1:2", "Invalid topic arg 't:1:2', expected topic name and partitions"),
    ],
)
def test_invalid_partition_in_topic_argument_is_rejected(text: str, complaint: str) -> None:
    with pytest.raises(UsageError) as rejected:
        groups.parse_scopes([text])
    assert rejected.value.message == complaint


def test_group_describe_lists_members_with_most_partitions_first_and_unassigned_last() -> None:
    few = GroupMember("a", None, "c", "h", (TopicPartition("t", 2),))
    many = GroupMember("b", None, "c", "h", (TopicPartition("t", 0), TopicPartition("t", 1)))
    idle = GroupMember("c", None, "c", "h", ())
    group = Group("g", "Classic", "Stable", "range", (few, idle, many), Broker(1, "h", 1))
    committed = {TopicPartition("t", 1): CommittedOffset(4), TopicPartition("u", 0): CommittedOffset(9)}
    progress = groups.partition_progress(group, committed, {TopicPartition("t", 0): 5, TopicPartition("t", 1): 6})
    assert progress == (
        PartitionProgress("t", 0, None, 5, many),
        PartitionProgress("t", 1, CommittedOffset(4), 6, many),
        PartitionProgress("t", 2, None, None, few),
        PartitionProgress("u", 0, CommittedOffset(9), None, None),
    )
    assert [partition.lag for partition in progress] == [None, 2, None, None]
