"""What a run does about the sizes of replicas, as time passes."""

import click
import pytest

from kcli.client.model import Broker, Partition
from kcli.client.model.moves import LogDirectory, StoredReplica
from kcli.reassignments.copy_watch import CopyWatch
from kcli.reassignments.plan.auto_throttle import AutoThrottle
from kcli.reassignments.plan.copies import Copy
from kcli.reassignments.plan.next_batch import Decision, RunState
from kcli.reassignments.plan.throttles import LEADER_RATE
from kcli.reassignments.run_throttle import RunThrottle
from kcli.reassignments.throttles import set_rates
from tests.support.world import World

MB = 1_000_000
KEY, BROKERS = ("orders", 0), (1, 2, 3)


class BusyCluster(World):
    """Broker 1 leads a partition that grows by 2 MB/s. Broker 2 follows it, and broker 3 copies it at the throttle."""

    def __init__(self, throttle):
        super().__init__()
        self.brokers = {broker: Broker(broker, f"host{broker}", 9092) for broker in BROKERS}
        self.add("orders", [Partition(0, 1, BROKERS, (1, 2))])
        self.sizes, self.now_ms = {1: 5000 * MB, 2: 5000 * MB, 3: 0}, 0
        run_throttle = RunThrottle(self, BROKERS)
        run_throttle.begin(throttle, BROKERS)
        self.watch = CopyWatch(self, run_throttle, {KEY: self.sizes[1]}, is_shown=False)
        self.look()

    @property
    def rate(self):
        return int(self.settings["3"][LEADER_RATE])

    def describe_log_dirs(self, broker):
        return (LogDirectory("/data", 0, (StoredReplica(*KEY, self.sizes[broker], 0, False),)),)

    def look(self):
        copies = {KEY: Copy(KEY, 1, frozenset({3}), followers=1)}
        self.watch.look(lambda: copies, Decision(RunState(()), moving=(KEY,)), self.describe_topics(), self.now_ms)

    def step(self, *, follower_rate=2 * MB):
        """Let five seconds pass. Returns the throttle in MB/s."""
        self.now_ms += 5000
        for broker, rate in zip(BROKERS, (2 * MB, follower_rate, self.rate), strict=True):
            self.sizes[broker] += 5 * rate
        self.look()
        return self.rate // MB


@pytest.fixture(autouse=True)
def command_context():
    with click.Context(click.Command("apply")):
        yield


def test_an_automatic_throttle_rises_until_a_follower_lags(capsys):
    cluster = BusyCluster(AutoThrottle(20 * MB))
    assert [cluster.step(), cluster.step(), cluster.step(follower_rate=MB), cluster.step()] == [30, 45, 22, 22]
    assert capsys.readouterr().err.splitlines() == [
        "The throttle is 30.0 MB/s now.",
        "The throttle is 45.0 MB/s now.",
        "Other replicas lag. The throttle is 22.5 MB/s now.",
    ]


@pytest.mark.parametrize("megabytes", [80, 30])
def test_an_automatic_throttle_never_overwrites_the_rate_of_the_user(megabytes):
    cluster = BusyCluster(AutoThrottle(20 * MB))
    assert cluster.step() == 30
    set_rates(cluster, BROKERS, megabytes * MB, BROKERS)
    assert [cluster.step(), cluster.step(follower_rate=0)] == [megabytes, megabytes]


def test_a_move_that_cannot_end_is_named_once_and_no_more_after_the_throttle_was_raised(capsys):
    cluster = BusyCluster(MB)
    for _ in range(8):
        cluster.step()
    assert cluster.watch.progress.falling_behind
    set_rates(cluster, BROKERS, 3 * MB, BROKERS)
    for _ in range(3):
        cluster.step()
    assert cluster.watch.progress[4:] == (3 * MB, 5025, False)
    assert capsys.readouterr().err.splitlines() == [
        "Warning: this can never end at a throttle of 1.0 MB/s: orders-0 grows by 2.0 MB/s. "
        "Use a throttle of 8MB or more.",
        "To raise the throttle, run in another terminal: kcli reassign throttle 8MB",
        "The throttle has been set to 3.0 MB/s from elsewhere.",
    ]
