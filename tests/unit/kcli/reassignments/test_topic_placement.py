"""Placing new topics by their rules, without guessing or replacing what the user has chosen."""

from collections.abc import Sequence

import pytest

from kcli.client.model import ZERO_ID, Broker, CreatedTopic, NewTopic
from kcli.reassignments.model import PlacementRule
from kcli.reassignments.runs.policy import RulesFile
from kcli.reassignments.topic_placement import TopicPlacement, UnmetRule
from tests.support.fake_admin.world import World

RULE = PlacementRule("audit", brokers=(2, 3))


class WithoutDescribeConfigs(World):
    def create_topics(self, topics: Sequence[NewTopic], *, validate_only: bool = False) -> tuple[CreatedTopic, ...]:
        return tuple(CreatedTopic(topic.name, ZERO_ID, -1, -1) for topic in topics)


def test_unknown_default_counts_are_not_guessed() -> None:
    world = WithoutDescribeConfigs()
    world.brokers = {number: Broker(number, "host", 9092) for number in (1, 2, 3)}
    placement = TopicPlacement(world, RulesFile("rules.json", "prod", (RULE,)), {"audit": RULE})
    for topic in (NewTopic("audit", partitions=2), NewTopic("audit", replication_factor=1)):
        with pytest.raises(UnmetRule, match="do not report their default counts"):
            placement.place_topics([topic])
    (placed,) = placement.place_topics([NewTopic("audit", partitions=2, replication_factor=1)])
    assert isinstance(placed, NewTopic)
    assert sorted(placed.assignment) == [(2,), (3,)]


def test_a_topic_keeps_the_assignment_that_it_has() -> None:
    world = World()
    world.brokers = {number: Broker(number, "host", 9092) for number in (1, 2, 3)}
    placement = TopicPlacement(world, RulesFile("rules.json", "prod", (RULE,)), {"audit": RULE})
    topic = NewTopic("audit", assignment=((1,), (1,)))
    assert placement.place_topics([topic]) == [topic]
