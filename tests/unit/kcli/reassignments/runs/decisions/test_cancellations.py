"""Which partitions a cancellation would take below min.insync.replicas."""

import pytest

from kcli.client.model import Partition, Reassignment, TopicPartition
from kcli.reassignments.runs.decisions.cancellations import below_min_isr_if_cancelled

MOVE = Reassignment("t", 0, replicas=(2, 3, 0, 1), adding=(2, 3), removing=(0, 1))


@pytest.mark.parametrize(
    ("isr", "min_isr", "is_endangered"),
    [
        pytest.param((0, 2), {"t": 2}, True, id="a new replica is needed"),
        pytest.param((0, 1, 2), {"t": 2}, False, id="the original replicas suffice"),
        pytest.param((0,), {"t": 2}, False, id="the partition is below it already"),
        pytest.param((0, 1, 2), {}, True, id="it is unknown and the ISR shrinks"),
        pytest.param((0, 1), {}, False, id="it is unknown and the ISR stays"),
    ],
)
def test_cancellation_endangers_a_partition_that_may_need_a_new_replica_for_min_isr(isr, min_isr, is_endangered):
    partitions = {TopicPartition("t", 0): Partition(0, leader=0, replicas=MOVE.replicas, isr=isr)}
    assert below_min_isr_if_cancelled([MOVE], partitions, min_isr) == ([*partitions] if is_endangered else [])
