"""Which replicas of reassignments count as out of sync, over several polls."""

import pytest

from kcli.client.model import TopicPartition
from kcli.monitor.new_replicas import with_new_replicas
from kcli.monitor.state import Disk
from tests.unit.kcli.monitor.polls import poll

AT_REST = "topic t 1:12:12"
MOVING = "topic t 1:132:12\nmove t 0 +3 -2"
RETARGETED = "topic t 1:1423:12\nmove t 0 +4 -2 -3"
UNLISTED = "topic t 1:132:12"  # the move has ended after the metadata was read
DISKS = dict.fromkeys((1, 2, 3, 4), (Disk("/data", 0, None, None, 0, 0),))


def missing_after(polls):
    previous = None
    for current in polls:
        previous = with_new_replicas(previous, current)
    return {str(partition): brokers for partition, brokers in previous.missing_replicas().items()}


@pytest.mark.parametrize(
    ("states", "missing"),
    [
        pytest.param([MOVING, RETARGETED, RETARGETED], {}, id="another target"),
        pytest.param([RETARGETED, RETARGETED], {}, id="another target before the first poll"),
        pytest.param(["topic t 1:142:1\nmove t 0 +4 -2"], {"t-0": {2}}, id="a failure before the first poll"),
        pytest.param([MOVING, UNLISTED], {}, id="a move ends during a poll"),
        pytest.param([AT_REST, UNLISTED], {}, id="a move is never listed"),
        pytest.param([AT_REST, UNLISTED, RETARGETED], {}, id="a move is listed only with its second target"),
        pytest.param(["topic u 1:12:12", "topic t 1:12:1"], {"t-0": {2}}, id="a new topic"),
        pytest.param([AT_REST, UNLISTED, UNLISTED], {"t-0": {3}}, id="a replica stays out of sync without a move"),
        pytest.param([MOVING, UNLISTED, UNLISTED], {"t-0": {3}}, id="a replica stays out of sync after its move"),
        pytest.param([MOVING, "topic t 1:1423:1\nmove t 0 +4 -23"], {"t-0": {2}}, id="an original replica fails"),
        pytest.param(["topic t 1:123:123", RETARGETED], {"t-0": {3}}, id="a replica fails as its move begins"),
    ],
)
def test_a_new_replica_is_not_out_of_sync_during_its_move(tmp_path, states, missing):
    assert missing_after(poll(tmp_path, f"broker 1 2 3 4\n{state}") for state in states) == missing


@pytest.mark.parametrize(
    ("sizes", "disks", "missing"),
    [
        pytest.param([(5, 0), (5, 0), (5, 0), (5, 0)], DISKS, {"t-0": {3}, "t-1": {3}}, id="both hang"),
        pytest.param([(5, 0), (6, 0), (7, 0), (8, 0)], DISKS, {}, id="one waits for the other"),
        pytest.param([(5, 0), (5, 0), (6, 0), (6, 0)], DISKS, {}, id="a pause"),
        pytest.param([(5, 0), (5, 0), (5, 0), (5, 0), (5, 1)], DISKS, {}, id="they continue"),
        pytest.param([(5, 0), (5, 0), (5, 0), (5, 0)], {}, {}, id="the sizes are unknown"),
    ],
)
def test_a_move_is_out_of_sync_if_nothing_is_copied_for_two_minutes(tmp_path, sizes, disks, missing):
    moving = poll(tmp_path, "broker 1 2 3\ntopic t 1:132:12 1:132:12\nmove t 0 +3 -2\nmove t 1 +3 -2")
    replicas = [(TopicPartition("t", index), 3) for index in (0, 1)]
    polls = (
        moving._replace(clock_ms=60_000 * minute, disks=disks, copied=dict(zip(replicas, copied, strict=True)))
        for minute, copied in enumerate(sizes)
    )
    assert missing_after(polls) == missing


@pytest.mark.parametrize("silent_minute", [3, 4])
def test_a_move_keeps_hanging_if_its_broker_once_reports_no_sizes(tmp_path, silent_minute):
    moving = poll(tmp_path, f"broker 1 2 3\n{MOVING}")
    measured = moving._replace(disks=DISKS, copied={(TopicPartition("t", 0), 3): 5})
    silent = moving._replace(disks={}, copied={})
    polls = (
        (silent if minute == silent_minute else measured)._replace(clock_ms=60_000 * minute) for minute in range(5)
    )
    assert missing_after(polls) == {"t-0": {3}}


def test_the_time_that_a_new_replica_was_in_sync_does_not_count_as_hanging(tmp_path):
    polls = (
        poll(tmp_path, f"broker 1 2 3 4\ntopic t 1:3412:{isr}\nmove t 0 +3 +4 -1 -2", 60_000 * minute)._replace(
            disks=DISKS, copied={(TopicPartition("t", 0), 4): minute}
        )
        for minute, isr in enumerate(["123", "123", "123", "12"])
    )
    assert missing_after(polls) == {}


def test_a_new_replica_is_out_of_sync_if_its_broker_is_not_listed(tmp_path):
    moving = poll(tmp_path, f"broker 1 2 3\n{MOVING}")
    cluster = moving.cluster._replace(brokers=moving.cluster.brokers[:2])
    assert missing_after([moving._replace(cluster=cluster)]) == {"t-0": {3}}
