"""Manifests at a broker that still lists the old and the new replicas of a move that has ended."""

import pytest

from kcli.client.model import Partition

APPLY = ("apply", "kafka.yaml", "--yes", "--interval", "1")


def replicas(place, topic):
    return [{*partition.replicas} for partition in place.world.topics[topic].partitions]


@pytest.fixture
def ended_move(place):
    """The move of t-0 from brokers 1,2 to 1,3 has ended, but only the other brokers know that."""
    place.script("topic t 1:132:12\ntopic other 1:1:1")
    moved = place.world.topics["t"]._replace(partitions=(Partition(0, 1, (1, 3), (1, 3)),))
    place.world.describe_topics_at = lambda broker, names: [
        moved if topic.name == "t" else topic for topic in place.world.describe_topics(names)
    ]
    return place


def test_a_manifest_does_not_move_a_partition_back(ended_move):
    ended_move.write("topics: {t: {replicas: 2}}")
    _, error, code = ended_move.manifest(*APPLY)
    assert ("The brokers disagree about the replicas of t-0" in error, code) == (True, 1)
    assert (replicas(ended_move, "t"), ended_move.world.moves) == ([{1, 2, 3}], {})


@pytest.mark.parametrize(("factor", "changes"), [(2, 0), (3, 1)])
def test_the_replication_factor_comes_from_the_broker_with_the_newer_leader_epoch(place, factor, changes):
    place.world.add("t", [Partition(0, 1, (1, 3, 2), (1, 2), leader_epoch=4)])
    moved = place.world.topics["t"]._replace(partitions=(Partition(0, 1, (1, 3), (1, 3), leader_epoch=5),))
    place.world.describe_topics_at = lambda broker, names: [moved]
    place.write(f"topics: {{t: {{replicas: {factor}}}}}")
    data = place.data(*APPLY)
    assert (len(data["changes"]), data["outcome"]) == (changes, "refused" if changes else "done")


def test_an_ended_move_blocks_no_other_topic(ended_move):
    ended_move.write("topics: {other: {replicas: 2}}")
    assert (ended_move.manifest(*APPLY)[2], len(replicas(ended_move, "other")[0])) == (0, 2)


def test_a_dead_replica_that_all_brokers_list_can_be_dropped(place):
    place.script("topic t 1:124:12")
    place.write("topics: {t: {replicas: 2}}")
    assert (place.manifest(*APPLY)[2], replicas(place, "t")) == (0, [{1, 2}])


def test_the_replicas_of_healthy_partitions_are_read_from_one_broker(place):
    place.script("topic t 1:12:12")
    asked = []
    place.world.describe_topics_at = lambda broker, names: asked.append(broker) or []
    place.write("topics: {t: {replicas: 2}}")
    assert (place.manifest("diff", "kafka.yaml")[2], asked) == (0, [])
