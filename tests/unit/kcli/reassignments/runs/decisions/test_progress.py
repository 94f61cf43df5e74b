"""The progress of a plan while producers write."""

from kcli.client.model import TopicPartition
from kcli.client.model.moves import PlanProgress
from kcli.reassignments.rules.copies import Copy
from kcli.reassignments.runs.decisions.progress import ProgressMeter
from kcli.reassignments.throttles.auto_throttle import ReplicaSizes

MB = 1_000_000
A, B = TopicPartition("t", 0), TopicPartition("t", 1)
COPY = Copy(A, 1, frozenset({2}))


def record(meter, second, leader, follower):
    meter.record([COPY], [], ReplicaSizes(1000 * second, {(*A, 1): leader, (*A, 2): follower}))


def copied_for(seconds, *, written, copied):
    meter = ProgressMeter([COPY._replace(size=100 * MB)])
    for second in range(seconds + 1):
        record(meter, second, 100 * MB + second * written, second * copied)
    return meter


def test_remaining_time_includes_concurrent_writes():
    meter = copied_for(10, written=2 * MB, copied=6 * MB)
    assert meter.progress(6 * MB) == PlanProgress(0, 1, 60 * MB, 120 * MB, 6 * MB, 15)
    assert meter.copies == [COPY._replace(size=120 * MB, write_rate=2 * MB)]


def test_the_broker_with_the_most_left_to_copy_decides_the_time():
    slow = COPY._replace(size=100 * MB)
    fast = Copy(B, 3, frozenset({4}), size=90 * MB)
    meter = ProgressMeter([slow, fast])
    for second in range(11):
        sizes = {(*A, 1): 100 * MB, (*A, 2): second * MB, (*B, 3): 90 * MB, (*B, 4): 8 * second * MB}
        meter.record([slow, fast], [], ReplicaSizes(1000 * second, sizes))
    assert meter.progress(None)[4:6] == (9 * MB, 90)


def test_a_broker_that_waits_for_its_turn_keeps_its_speed():
    first = Copy(TopicPartition("t", 2), 1, frozenset({2}), size=20 * MB)
    second = Copy(B, 3, frozenset({4}), size=60 * MB)
    meter = ProgressMeter([first, second, COPY._replace(size=100 * MB)])
    for time_s in range(20):
        meter.record([first], [], ReplicaSizes(1000 * time_s, {("t", 2, 1): 20 * MB, ("t", 2, 2): time_s * MB}))
    for time_s in range(20, 61):
        sizes = ReplicaSizes(1000 * time_s, {(*B, 3): 60 * MB, (*B, 4): (time_s - 20) * MB})
        meter.record([second], [first.topic_partition], sizes)
    assert meter.progress(MB).seconds == 120


def test_remaining_time_uses_the_throttle_until_speed_is_measured():
    assert copied_for(0, written=0, copied=0).progress(2 * MB).seconds == 50


def test_reassignment_progress_counts_bytes_produced_since_the_move_began():
    meter = copied_for(100, written=2 * MB, copied=MB)
    assert meter.progress(MB) == PlanProgress(0, 1, 100 * MB, 300 * MB, MB, None, falling_behind=True)


def test_move_slower_than_producers_is_detected_sooner_if_the_throttle_is_the_cause():
    def is_known(seconds, throttle):
        return bool(copied_for(seconds, written=2 * MB, copied=MB).falling_behind(throttle))

    assert [is_known(seconds, MB) for seconds in (9, 10)] == [False, True]
    assert [is_known(seconds, None) for seconds in (29, 30)] == [False, True]


def test_a_pause_in_copying_is_not_falling_behind():
    assert copied_for(60, written=1000, copied=0).falling_behind(50_000) == []


def test_retention_does_not_lower_the_write_rate():
    meter = ProgressMeter([COPY._replace(size=100)])
    for second, size in ((0, 100), (5, 150), (10, 20), (15, 70), (20, 120)):
        record(meter, second, size, 0)
    assert meter.copies[0].write_rate == 10


def test_waiting_partitions_count_as_uncopied_and_finished_ones_as_copied():
    meter = ProgressMeter([COPY._replace(size=100), COPY._replace(topic_partition=B, size=50)])
    record(meter, 0, 120, 30)
    assert meter.progress(None) == PlanProgress(0, 2, 30, 170, None, None)
    meter.record([], [A], ReplicaSizes(1000, {}))
    assert meter.progress(None) == PlanProgress(1, 2, 120, 170, 90, 1)


def test_progress_keeps_the_last_sizes_if_the_leader_does_not_respond():
    meter = ProgressMeter([COPY._replace(size=100)])
    record(meter, 0, 120, 30)
    meter.record([COPY], [], ReplicaSizes(1000, {(*A, 2): 30}))
    assert meter.progress(None)[2:4] == (30, 120)


def test_progress_keeps_copied_bytes_if_the_new_replica_stops_responding():
    meter = copied_for(10, written=0, copied=6 * MB)
    meter.record([COPY], [], ReplicaSizes(11_000, {(*A, 1): 100 * MB}))
    assert meter.progress(None) == PlanProgress(0, 1, 60 * MB, 100 * MB, None, None)
    record(meter, 12, 100 * MB, 65 * MB)
    assert meter.progress(None) == PlanProgress(0, 1, 65 * MB, 100 * MB, 5 * MB, 7)


def test_a_copy_to_another_log_directory_is_complete_when_it_has_replaced_its_replica():
    partition, replica = TopicPartition("orders", 0), ("orders", 0, 2)
    copy = Copy(partition, 1, frozenset(), size=1000, relocating=frozenset({2}))
    meter = ProgressMeter([copy])
    copied = []
    for second, futures in enumerate([{}, {replica: 400}, {}]):
        meter.record([copy], (), ReplicaSizes(1000 * second, {(*partition, 1): 1000, replica: 1000}, futures))
        copied.append(meter.progress(None).copied)
    assert copied == [0, 400, 1000]
