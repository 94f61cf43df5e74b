"""The known leaders: the newest metadata of any broker."""

from uuid import UUID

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


def known(*answers: MetadataResponse, whole: bool = False) -> Topology:
    topology = Topology()
    for answer in answers:
        topology.update(answer, whole=whole)
    return topology


def test_a_leader_is_known() -> None:
    assert known(metadata_of(1, 5)).leader("t", 0) == Leader(1, 5)
    assert known(metadata_of(1, 5)).leader("t", 1) is None
    assert known(metadata_of(1, 5)).leader("u", 0) is None


def test_a_broker_that_lags_behind_does_not_bring_an_old_leader_back() -> None:
    assert known(metadata_of(1, 5), metadata_of(2, 4)).leader("t", 0) == Leader(1, 5)
    assert known(metadata_of(1, 5), metadata_of(2, 6)).leader("t", 0) == Leader(2, 6)


def test_a_topic_that_was_made_anew_has_new_epochs() -> None:
    assert known(metadata_of(1, 5), metadata_of(2, 0, identity=2)).leader("t", 0) == Leader(2, 0)


def test_old_brokers_tell_no_epochs() -> None:
    assert known(metadata_of(1, -1), metadata_of(2, -1)).leader("t", 0) == Leader(2, -1)


def test_a_leader_that_is_no_node_is_none() -> None:
    assert known(metadata_of(-1, 5)).leader("t", 0) is None
    assert known(metadata_of(3, 5)).leader("t", 0) is None


def test_topics_that_were_not_asked_about_stay() -> None:
    answers = metadata_of(1, 5), metadata_of(1, 5, name="u")
    assert set(known(*answers).topics) == {"t", "u"}
    assert set(known(*answers, whole=True).topics) == {"u"}


def test_an_error_does_not_make_a_topic_forgotten() -> None:
    response = MetadataResponse(brokers=NODES, topics=(MetadataResponseTopic(5, "t", UUID(int=1)),))
    found = known(metadata_of(1, 5), response)
    assert (found.leader("t", 0), found.topics["t"].error) == (Leader(1, 5), 5)
