"""Log messages for operators about partitions without a leader."""

from dataclasses import replace
from uuid import UUID

import pytest

from kcli_protocol.ids import LOST_DIR, NO_LEADER, BrokerEpoch, DirectoryId, LeaderEpoch, NodeId, TopicId
from kcli_server.metadata.controller.leaderless_partitions import describe_chosen_leaders, explain_leaderless
from kcli_server.metadata.image import Broker, Image, Partition, Topic

A, B, C = map(NodeId, (1, 2, 3))
TOPIC, DIR = TopicId(UUID(int=501)), DirectoryId(UUID(int=601))
GONE = Partition((A, B, C), (A,), NO_LEADER, LeaderEpoch(3), 7, (DIR,) * 3)


def image(*partitions: Partition, up: tuple[NodeId, ...] = (B, C)) -> Image:
    brokers = {
        node: Broker(node, BrokerEpoch(40 + node), UUID(int=node), (), (), None, node not in up, False, (DIR,))
        for node in (A, B, C)
    }
    topic = Topic("t", TOPIC, dict(enumerate(partitions)))
    return Image(brokers=brokers, topics={"t": topic}, topic_names={TOPIC: "t"})


@pytest.mark.parametrize(
    ("partition", "up", "line"),
    [
        (GONE, (B, C), "only broker 1 is guaranteed to have all records, and it is down; start it"),
        (
            replace(GONE, elr=(B,)),
            (C,),
            "only brokers 1, 2 are guaranteed to have all records, and they are down; start one of them",
        ),
        (
            replace(GONE, isr=(), last_known_elr=(A,)),
            (B,),
            "all replicas shut down uncleanly, and the one with the longest log will be elected; start brokers 1, 3",
        ),
        (
            replace(GONE, replicas=(A,), isr=(), directories=(DIR,)),
            (B, C),
            "only broker 1 is guaranteed to have all records, and it is down; start it",
        ),
        (
            replace(GONE, directories=(LOST_DIR, DIR, DIR)),
            (A, B, C),
            "its log directory on broker 1 has failed or is missing; bring it back, and restart the broker",
        ),
    ],
)
def test_leaderless_partition_log_line_gives_cause_and_remedy(
    partition: Partition, up: tuple[NodeId, ...], line: str
) -> None:
    assert explain_leaderless(image(partition, up=up), [(TOPIC, 0)]) == [f"no leader for t-0: {line}"]


def test_a_broker_that_shuts_down_is_reported_as_stopping() -> None:
    stopping = image(GONE, up=(A, B, C))
    stopping.brokers[A] = replace(stopping.brokers[A], in_controlled_shutdown=True)
    assert explain_leaderless(stopping, [(TOPIC, 0)]) == [
        "no leader for t-0: only broker 1 is guaranteed to have all records, and it is stopping"
    ]


def test_leaderless_partitions_with_the_same_cause_share_a_log_line() -> None:
    many = image(*[GONE] * 20_000)
    (line,) = explain_leaderless(many, [(TOPIC, index) for index in range(20_000)])
    assert line.startswith("no leader for t-0, t-1, t-10 and 19,997 more partitions: only broker 1 ")
    lines = describe_chosen_leaders(many, {(TOPIC, index): B for index in range(20_000)})
    assert lines.endswith("for t-0 (broker 2), t-1 (broker 2), t-10 (broker 2) and 19,997 more partitions")


def test_led_or_deleted_partitions_are_not_reported_as_leaderless() -> None:
    assert explain_leaderless(image(replace(GONE, leader=B)), [(TOPIC, 0), (TOPIC, 1), (TopicId(UUID(int=9)), 0)]) == []
