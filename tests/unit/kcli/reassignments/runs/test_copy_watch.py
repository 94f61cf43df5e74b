"""How a running reassignment reacts to replica sizes over time."""

import pytest

from kcli.client.model import Broker, Partition, TopicPartition
from kcli.client.model.moves import ANY, LogDirectory, ReassignmentPlan, StoredReplica, TargetReplicas
from kcli.reassignments import journal
from kcli.reassignments.runs.apply_options import ApplyOptions
from kcli.reassignments.throttles.throttle_configs import LEADER_RATE
from tests.support.fake_admin.world import World
from tests.support.running.operator import Operator

MB = 1_000_000
KEY, BROKERS = TopicPartition("orders", 0), (1, 2, 3)


class BusyCluster(World):
    """Broker 1 leads a partition that grows by 2 MB/s. Broker 2 follows it, and broker 3 copies it at the throttle."""

    def __init__(self, home, **options):
        super().__init__()
        self.brokers = {broker: Broker(broker, f"host{broker}", 9092) for broker in BROKERS}
        self.add("orders", [Partition(0, 1, (1, 2), (1, 2))])
        self.sizes, self.now_ms = {1: 5000 * MB, 2: 5000 * MB, 3: 0}, 0
        self.operator = Operator(self, home)
        self.operator.apply(ReassignmentPlan((TargetReplicas(*KEY, BROKERS, (ANY,) * 3),)), ApplyOptions(**options))
        self.operator.step(self.now_ms)
        self.operator.step(self.now_ms)
        self.operator.output.clear()

    @property
    def rate(self):
        return int(self.configs["3"][LEADER_RATE])

    def set_rate(self, rate):
        with self.operator.machine():
            [entry] = journal.recent_entries(self.describe_cluster().id)
            journal.record_throttle(entry.id, rate)
        self.operator.step(self.now_ms)

    def describe_log_dirs(self, brokers, partitions=None):
        return {
            broker: (LogDirectory("/data", 0, (StoredReplica(*KEY, self.sizes[broker], 0, False),)),)
            for broker in brokers
        }

    def step(self, *, follower_rate=2 * MB):
        """Advance five seconds, run one round to measure and one to act, and return the throttle in MB/s."""
        self.now_ms += 5000
        for broker, rate in zip(BROKERS, (2 * MB, follower_rate, self.rate), strict=True):
            self.sizes[broker] += 5 * rate
        self.operator.step(self.now_ms)
        self.operator.step(self.now_ms)
        return self.rate // MB


def test_an_automatic_throttle_rises_until_a_follower_lags(tmp_path):
    cluster = BusyCluster(tmp_path, throttle="auto")
    assert [cluster.step(), cluster.step(), cluster.step(follower_rate=MB), cluster.step()] == [15, 22, 11, 11]
    assert cluster.operator.output == [
        "The throttle is now 15.0 MB/s.",
        "The throttle is now 22.5 MB/s.",
        "Other replicas lag. The throttle is now 11.2 MB/s.",
    ]


@pytest.mark.parametrize("megabytes", [80, 15])
def test_automatic_throttle_never_overwrites_a_rate_set_by_the_user(megabytes, tmp_path):
    cluster = BusyCluster(tmp_path, throttle="auto")
    assert cluster.step() == 15
    cluster.set_rate(megabytes * MB)
    assert [cluster.step(), cluster.step(follower_rate=0)] == [megabytes, megabytes]


def test_move_that_cannot_finish_warns_once_and_recovers_with_a_higher_throttle(tmp_path):
    cluster = BusyCluster(tmp_path, throttle=MB, watch=True)
    for _ in range(8):
        cluster.step()
    assert cluster.operator.output[-1].endswith("falling behind")
    cluster.set_rate(3 * MB)
    for _ in range(4):
        cluster.step()
    assert cluster.operator.output[-1].endswith("3.0 MB/s, 1h 23m left")
    assert [line for line in cluster.operator.output if "copied" not in line] == [
        "Warning: the reassignment cannot finish at a throttle of 1.0 MB/s: orders-0 grows by 2.0 MB/s. "
        "Use a throttle of 8MB or more.",
        "To raise the throttle, run in another terminal: kcli reassign throttle 8MB",
        "The throttle was set to 3.0 MB/s by another command.",
    ]
