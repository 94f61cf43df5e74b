"""Another broker's metadata is believed only with a proof, or with a second witness."""

from uuid import UUID

import pytest

from kcli.client.pipeline.second_opinions import ClusterView, SecondOpinions, Verdict
from kcli.client.pipeline.topology import Leader, Topic, TopicView
from kcli_protocol.errors import ErrorCode

ONE, TWO, THREE = ("one", 9092), ("two", 9092), ("three", 9092)


def view(*epochs: int, topic_id: int = 1, error: int = 0, brokers=(ONE, TWO, THREE)) -> ClusterView:
    leaders = {partition: Leader(0, epoch) for partition, epoch in enumerate(epochs)}
    topic = TopicView(Topic("t", UUID(int=topic_id)), error, False, leaders)
    return ClusterView(dict(enumerate(brokers)), {"t": topic})


def verdicts(doubted: ClusterView, opinion: ClusterView, *brokers) -> list[Verdict]:
    opinions = SecondOpinions()
    return [opinions.weigh(doubted, opinion, broker) for broker in brokers]


@pytest.mark.parametrize(
    ("old", "new"),
    [(view(4), view(5)), (view(4), view(4, 0)), (view(error=ErrorCode.LEADER_NOT_AVAILABLE), view(0))],
    ids=["leader epoch", "partition count", "error"],
)
def test_a_proof_decides_against_any_number_of_brokers(old: ClusterView, new: ClusterView) -> None:
    assert verdicts(old, new, TWO) == [Verdict.NEWER]
    assert verdicts(new, old, TWO, THREE) == [Verdict.UNPROVEN, Verdict.UNPROVEN]
    assert verdicts(new, new, TWO) == [Verdict.SAME]


@pytest.mark.parametrize(
    ("doubted", "opinion"),
    [
        (view(4), view(5, topic_id=2)),
        (view(4, topic_id=0), view(5, topic_id=0)),
        (view(topic_id=0, error=ErrorCode.UNKNOWN_TOPIC_OR_PARTITION), view(0)),
        (view(4), view(4, brokers=(TWO, THREE))),
    ],
    ids=["another topic id", "no topic ids", "unknown topic", "other brokers"],
)
def test_other_differences_need_two_brokers(doubted: ClusterView, opinion: ClusterView) -> None:
    assert verdicts(doubted, opinion, TWO, TWO, THREE) == [Verdict.UNPROVEN, Verdict.UNPROVEN, Verdict.NEWER]


def test_the_only_broker_that_is_left_needs_no_witness() -> None:
    assert verdicts(view(4), view(0, topic_id=2, brokers=(TWO,)), TWO) == [Verdict.NEWER]


def test_a_broker_without_metadata_has_no_opinion() -> None:
    assert verdicts(view(4), ClusterView({}, {}), TWO) == [Verdict.UNPROVEN]
