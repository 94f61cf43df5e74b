"""Why a group cannot begin."""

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
def test_a_group_is_kept_where_java_puts_it(group: str, partition: int) -> None:
    """Utils.abs("app".hashCode()) % 50, and so on; "polygenelubricants" has the hash that has no absolute value."""
    assert partition_for(group, 50) == partition


@pytest.mark.parametrize("message", [None, "", "COORDINATOR_NOT_AVAILABLE", "The coordinator is not available."])
def test_a_message_that_says_no_more_than_the_code_is_none(message: str | None) -> None:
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
def test_offline_partitions_of_the_offsets_topic_explain_the_error(leaders: tuple[int, ...], reason: str) -> None:
    assert explain("g", 15, topology(*leaders)) == reason
