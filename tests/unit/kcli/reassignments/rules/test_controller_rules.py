"""What the controllers of Kafka's releases do with a reassignment. Broker 3 is down, 4 cordoned, and 5 unregistered."""

import pytest

from kcli.reassignments.model import Release
from kcli.reassignments.rules.controller_rules import Controller, find_obstacle, release_of

RELEASES = (Release.ZOOKEEPER, Release.KRAFT_3, Release.KRAFT_4_3, Release.KRAFT_4_4, Release.UNKNOWN)


def outcome(release, replicas, target):
    controller = Controller(release, alive={0, 1, 2, 4}, cordoned={4}, unregistered={5})
    obstacle = find_obstacle(controller, replicas, target)
    return "ends" if obstacle is None else "rejected" if obstacle.is_rejected else "waits"


@pytest.mark.parametrize(
    ("replicas", "target", "outcomes"),
    [
        pytest.param((0, 1), (0, 2), "ends ends ends ends ends", id="all are alive"),
        pytest.param((0, 1, 3), (1, 3, 0), "ends ends ends ends ends", id="a new order beside a dead broker"),
        pytest.param((0, 3), (0, 1), "ends ends ends ends ends", id="a dead broker is replaced"),
        pytest.param((0, 1), (0, 3), "rejected waits waits waits waits", id="a dead broker is added"),
        pytest.param((0, 3), (1, 3), "waits waits ends ends waits", id="a dead broker stays"),
        pytest.param((0, 1, 3), (1, 3), "waits waits waits waits waits", id="it stays while the factor shrinks"),
        pytest.param((0, 4), (1, 4), "rejected rejected ends rejected rejected", id="a cordoned broker stays"),
        pytest.param((0, 4), (0, 1), "ends ends ends ends ends", id="a cordoned broker is replaced"),
        pytest.param((0, 1, 5), (1, 0, 5), "ends rejected rejected rejected rejected", id="an unregistered one stays"),
    ],
)
def test_reassignment_outcome_depends_on_the_controller_release(replicas, target, outcomes):
    assert [outcome(release, replicas, target) for release in RELEASES] == outcomes.split()


def test_cordoned_broker_is_reported_before_a_dead_one_as_blocking_a_reassignment():
    controller = Controller(Release.KRAFT_4_4, alive={0, 4}, cordoned={4})
    assert str(find_obstacle(controller, (0, 4), (3, 4))) == "broker 4 is cordoned"


@pytest.mark.parametrize(
    ("finalized", "highest", "release"),
    [
        (0, 0, Release.ZOOKEEPER),
        (0, 21, Release.ZOOKEEPER),
        (21, 21, Release.KRAFT_3),
        (29, 29, Release.KRAFT_3),
        (21, 30, Release.KRAFT_4_3),
        (30, 31, Release.KRAFT_4_3),
        (21, 33, Release.KRAFT_4_4),
    ],
)
def test_kafka_release_is_derived_from_the_highest_supported_metadata_version(finalized, highest, release):
    assert release_of(finalized_level=finalized, highest_level=highest) is release
