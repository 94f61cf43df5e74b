"""The client's view of partition leaders follows the newest metadata from any broker."""

from uuid import UUID

import pytest

from kcli.client.pipeline.topology import Leader, Topology
from kcli_protocol.messages.metadata import (
    MetadataResponse,
    MetadataResponseBroker,
    MetadataResponsePartition,
    MetadataResponseTopic,
)

NODES = (MetadataResponseBroker(1, "one", 9092), MetadataResponseBroker(2, "two", 9092))


def metadata_of(leader: int, epoch: int, *, identity: int = 1, name: str = "t") -> MetadataResponse:
    partitions = (MetadataResponsePartition(0, 0, leader, epoch),)
    topic = MetadataResponseTopic(0, name, UUID(int=identity), False, partitions)
    return MetadataResponse(brokers=NODES, topics=(topic,))


def known(*responses: MetadataResponse, whole: bool = False) -> Topology:
    topology = Topology()
    for response in responses:
        topology.update(response, whole=whole)
    return topology


def test_leader_is_returned_only_for_known_partitions() -> None:
    assert known(metadata_of(1, 5)).leader("t", 0) == Leader(1, 5)
    assert known(metadata_of(1, 5)).leader("t", 1) is None
    assert known(metadata_of(1, 5)).leader("u", 0) is None


def test_metadata_with_an_older_leader_epoch_is_ignored() -> None:
    assert known(metadata_of(1, 5), metadata_of(2, 4)).leader("t", 0) == Leader(1, 5)
    assert known(metadata_of(1, 5), metadata_of(2, 6)).leader("t", 0) == Leader(2, 6)


def test_recreated_topic_may_have_a_lower_leader_epoch() -> None:
    assert known(metadata_of(1, 5), metadata_of(2, 0, identity=2)).leader("t", 0) == Leader(2, 0)


def test_latest_metadata_wins_if_brokers_report_no_leader_epoch() -> None:
    assert known(metadata_of(1, -1), metadata_of(2, -1)).leader("t", 0) == Leader(2, -1)


def test_leader_missing_from_the_broker_list_is_none() -> None:
    assert known(metadata_of(-1, 5)).leader("t", 0) is None
    assert known(metadata_of(3, 5)).leader("t", 0) is None


def test_partial_metadata_update_keeps_other_topics() -> None:
    responses = metadata_of(1, 5), metadata_of(1, 5, name="u")
    assert set(known(*responses).topics) == {"t", "u"}
    assert set(known(*responses, whole=True).topics) == {"u"}


def test_topic_error_in_metadata_keeps_the_known_leader() -> None:
    response = MetadataResponse(brokers=NODES, topics=(MetadataResponseTopic(5, "t", UUID(int=1)),))
    topology = known(metadata_of(1, 5), response)
    assert (topology.leader("t", 0), topology.topics["t"].error) == (Leader(1, 5), 5)


@pytest.mark.parametrize(("first_id", "second_id", "count"), [(1, 1, 2), (1, 2, 1), (0, 0, 1)])
def test_only_a_topic_that_may_have_been_recreated_loses_partitions(first_id: int, second_id: int, count: int) -> None:
    larger = metadata_of(1, 5, identity=first_id)
    larger.topics[0].partitions = (MetadataResponsePartition(0, 0, 1, 5), MetadataResponsePartition(0, 1, 2, 0))
    assert len(known(larger, metadata_of(1, 5, identity=second_id)).topics["t"].leaders) == count
