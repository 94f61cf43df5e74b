"""Explanations of why a group's coordinator is unavailable."""

import pytest

from kcli.client.consumer.group.coordinator_errors import coordinator_message, explain
from kcli.client.pipeline.topology import Topology
from kcli_protocol.hashing import partition_for
from kcli_protocol.messages.metadata import (
    MetadataResponse,
    MetadataResponseBroker,
    MetadataResponsePartition,
    MetadataResponseTopic,
)


@pytest.mark.parametrize(
    ("group", "partition"),
    [("g", 3), ("app", 1), ("orders", 31), ("größe", 7), ("", 0), ("\N{GRINNING FACE}", 49), ("polygenelubricants", 0)],
)
def test_offsets_topic_partition_of_a_group_matches_java(group: str, partition: int) -> None:
    """Java computes Utils.abs(group.hashCode()) % 50; "polygenelubricants" hashes to Integer.MIN_VALUE."""
    assert partition_for(group, 50) == partition


@pytest.mark.parametrize("message", [None, "", "COORDINATOR_NOT_AVAILABLE", "The coordinator is not available."])
def test_coordinator_error_message_is_omitted_if_it_only_repeats_the_error_code(message: str | None) -> None:
    assert coordinator_message(15, message) is None
    assert coordinator_message(15, "because") == "because"


def topology(*leaders: int) -> Topology:
    topology = Topology()
    partitions = tuple(MetadataResponsePartition(0, index, leader, 0) for index, leader in enumerate(leaders))
    topic = MetadataResponseTopic(0 if leaders else 3, "__consumer_offsets", is_internal=True, partitions=partitions)
    topology.update(MetadataResponse(brokers=(MetadataResponseBroker(1, "a", 1),), topics=(topic,)), whole=False)
    return topology


@pytest.mark.parametrize(
    ("leaders", "reason"),
    [
        (
            (),
            "the topic __consumer_offsets does not exist. Creating it requires as many brokers as "
            "offsets.topic.replication.factor (default: 3), but 1 broker is alive",
        ),
        ((1, -1), "__consumer_offsets-1, which stores this group, has no leader"),
        ((-1, 1), "The coordinator is not available."),
    ],
)
def test_offline_offsets_partitions_explain_coordinator_not_available(leaders: tuple[int, ...], reason: str) -> None:
    assert explain("g", 15, topology(*leaders)) == reason
