"""python -m tests.campaigns.kafka_releases [VERSION...]: throttled reassignments on releases of Apache Kafka.

On each release, kcli applies a plan while the receiving broker restarts, drains that broker, and rolls the drain back.
The throttle is measured on the brokers' segment files, so the result depends on nothing that kcli reports.
Kafka does not promise to keep the leading zeros that mark a throttle as kcli's, so each release must store them, and a
marked throttle of the leader alone, and of the follower alone, must hold a copy back.
It also lowers a replication factor and cancels a move just after a broker has crashed, and cancels or redirects a move
whose original replica lags (`unfenced_broker`).
On the KRaft releases, it then plays the maintenance guides (`maintenance_guides`), and on the newest one the table of
states (`cluster_states`), whose drains need cordons.
It uses a TLS listener of the oldest release, and wrong rules of --connect-to on the others (`bad_links`).
Last, on the KRaft releases, kcli, Java and librdkafka continue from one another's commits (`shared_groups`).
"""

import argparse
import json
import os
import sys
import tempfile
import threading
import traceback
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import suppress
from itertools import combinations
from pathlib import Path
from time import monotonic
from typing import NamedTuple, Self

from kcli.client.model import ConfigChange, ConfigResource
from kcli.printing import print_result
from kcli.reassignments.throttles.throttle_configs import FOLLOWER_RATE, FOLLOWERS, LEADER_RATE, LEADERS
from kcli.text.units import format_size
from tests.campaigns import maintenance_guides
from tests.campaigns.bad_links.releases import check_links
from tests.campaigns.cluster_states import apache_kafka
from tests.campaigns.shared_groups import check_commits
from tests.campaigns.unfenced_broker import check_lagging_original, check_unfenced_broker
from tests.support.apache_kafka.kafka_releases import RELEASES, ZOOKEEPER_RELEASE, ReleaseCluster
from tests.support.servers.broker import RunningKcli
from tests.support.shards import add_shard_option
from tests.support.waiting import SLOW_STEP_S, until
from tests.support.workloads.clients import consume, produce

TOPIC = "orders"
FIRST_REPLICAS = [(0, 1), (1, 0), (0, 1), (1, 0)]
PLANNED_REPLICAS = [(0, 2), (2, 0), (0, 2), (2, 0)]
RECEIVER = 2
RECORDS = 500
RECORD_BYTES = 10_000
TOTAL_BYTES = len(FIRST_REPLICAS) * RECORDS * RECORD_BYTES
THROTTLE = 400_000
PERMANENT_RATE = "77000000"
# A broker enforces the mean rate over its quota window, and checks it only before a fetch. So it may be ahead of the
# throttle by one window, and one fetch of each partition. Both are smaller here than by default, to measure closely.
QUOTA_WINDOW_S = 3
FETCH_BYTES = 100_000
MAX_BURST_BYTES = QUOTA_WINDOW_S * THROTTLE + len(FIRST_REPLICAS) * FETCH_BYTES
# A KRaft broker fetches more than that just after its start. Each of the two leaders has an unused window by then.
MAX_BURST_AFTER_RESTART_BYTES = MAX_BURST_BYTES + QUOTA_WINDOW_S * THROTTLE
BROKER_CONFIGS = {"replication.quota.window.num": str(QUOTA_WINDOW_S), "replica.fetch.max.bytes": str(FETCH_BYTES)}
SAMPLE_S = 0.25
COMMAND_S = 600
METADATA_S = 30


class Sample(NamedTuple):
    seconds: float
    received: Counter[int]  # the bytes that each broker has copied so far


class CopyMeter:
    """Samples how the segment files of the topic grow, during a `with` block."""

    def __init__(self, cluster: ReleaseCluster) -> None:
        self._brokers = cluster.brokers
        self._sizes = dict(self._segment_sizes())
        self._stopped = threading.Event()
        self._thread = threading.Thread(target=self._sample_until_stopped)
        self.samples = [Sample(monotonic(), Counter())]

    def __enter__(self) -> Self:
        self._thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._stopped.set()
        self._thread.join()
        self._sample()

    @property
    def received(self) -> Counter[int]:
        return self.samples[-1].received

    def largest_burst(self) -> float:
        """The most bytes by which a broker was ahead of the throttle, over all intervals."""
        return max(
            end.received[broker] - start.received[broker] - THROTTLE * (end.seconds - start.seconds)
            for start, end in combinations(self.samples, 2)
            for broker in end.received
        )

    def _sample_until_stopped(self) -> None:
        while not self._stopped.wait(SAMPLE_S):
            self._sample()

    def _sample(self) -> None:
        sizes = dict(self._segment_sizes())
        received = self.received.copy()
        for (broker, path), size in sizes.items():
            received[broker] += max(0, size - self._sizes.get((broker, path), 0))
        self._sizes = sizes
        self.samples.append(Sample(monotonic(), received))

    def _segment_sizes(self) -> Iterator[tuple[tuple[int, Path], int]]:
        for broker in self._brokers:
            for partition in range(len(FIRST_REPLICAS)):
                path = broker.data / f"{TOPIC}-{partition}" / f"{0:020}.log"
                with suppress(FileNotFoundError):
                    yield (broker.node_id, path), path.stat().st_size


class Campaign:
    def __init__(self, cluster: ReleaseCluster, directory: Path) -> None:
        self._cluster = cluster
        self._directory = directory

    def run(self) -> None:
        values = self._prepare(FIRST_REPLICAS, PLANNED_REPLICAS)
        self._reassign("apply", "plan.json", "--throttle", str(THROTTLE), restarts_receiver=True)
        self._expect(lambda: self._replicas() == PLANNED_REPLICAS, "the replicas of the plan")

        self._reassign("drain", str(RECEIVER), "--throttle", str(THROTTLE))
        self._expect(lambda: all(RECEIVER not in replicas for replicas in self._replicas()), "an empty broker")

        # A rollback has the throttle of the run that it undoes.
        self._reassign("rollback")
        self._expect(lambda: self._replicas() == PLANNED_REPLICAS, "the replicas from before the drain")
        self._expect(lambda: self._leaders() == [replicas[0] for replicas in PLANNED_REPLICAS], "the preferred leaders")

        for partition in range(len(FIRST_REPLICAS)):
            assert [record.value for record in consume(self._cluster.bootstrap, TOPIC, partition=partition)] == values

    def check_marks(self) -> None:
        self._prepare([(0,)] * len(FIRST_REPLICAS), [(0, 1)] * len(FIRST_REPLICAS))
        self._run("configs", "alter", "--broker", "1", "--add-config", f"{FOLLOWER_RATE}={PERMANENT_RATE}", "--yes")
        permanent = {("1", FOLLOWER_RATE): PERMANENT_RATE}
        self._expect(lambda: self._throttle_configs() == permanent, "the permanent rate")
        self._hold_back_without(LEADER_RATE, replaces_follower_rate=True)
        self._expect(lambda: self._throttle_configs() == permanent, "only the permanent rate to be left")
        self._run("reassign", "unthrottle")
        self._expect(lambda: not self._throttle_configs(), "all throttles to be cleared")
        self._hold_back_without(FOLLOWER_RATE, replaces_follower_rate=False)
        self._expect(lambda: not self._throttle_configs(), "all throttles to be cleared")

    def _hold_back_without(self, rate: str, *, replaces_follower_rate: bool) -> None:
        """Execute the plan, delete one of its two rates, measure the copy, and cancel it."""
        expected = {(broker, name): f"0{THROTTLE}" for broker in "01" for name in (LEADER_RATE, FOLLOWER_RATE)}
        if replaces_follower_rate:
            expected["1", FOLLOWER_RATE] = f"00{THROTTLE}"
        for name, broker in ((LEADERS, 0), (FOLLOWERS, 1)):
            expected[TOPIC, name] = ",".join(f"0{index}:{broker}" for index in range(len(FIRST_REPLICAS)))
        self._run("reassign", "execute", "plan.json", "--throttle", str(THROTTLE))
        self._expect(lambda: self._throttle_configs() == expected, "the throttles with their marks")
        with self._cluster.admin() as admin:
            deletion = [ConfigChange(rate, None, "delete")]
            errors = admin.incremental_alter_configs({ConfigResource("broker", broker): deletion for broker in "01"})
        assert not any(errors.values()), errors
        self._expect(lambda: all(name != rate for _, name in self._throttle_configs()), f"{rate} to be deleted")
        with CopyMeter(self._cluster) as meter:
            until(lambda: meter.received[1] > 2 * MAX_BURST_BYTES, COMMAND_S, "a part of the copy", SAMPLE_S)
        burst = meter.largest_burst()
        print_result(f"{self._cluster.version} without {rate}: at most {format_size(round(burst))} ahead of the mark")
        assert burst <= MAX_BURST_BYTES, f"the throttle allows a burst of only {format_size(MAX_BURST_BYTES)}"
        self._run("reassign", "cancel", "plan.json")
        self._expect(lambda: {*self._replicas()} == {(0,)}, "the replicas from before the plan")

    def _prepare(self, first: list[tuple[int, ...]], planned: list[tuple[int, ...]]) -> list[bytes]:
        """Create the topic, fill it, and write the plan. Return the values of each partition."""
        assignment = ",".join(":".join(map(str, replicas)) for replicas in first)
        self._run("topics", "--create", "--topic", TOPIC, "--replica-assignment", assignment)
        self._cluster.wait_until_in_sync()
        values = [os.urandom(RECORD_BYTES) for _ in range(RECORDS)]
        for partition in range(len(first)):
            # A broker returns whole batches, so a larger batch would exceed replica.fetch.max.bytes.
            sent = produce(
                self._cluster.bootstrap, TOPIC, values, partition=partition, config={"batch.size": FETCH_BYTES}
            )
            assert not sent.errors, {*sent.errors.values()}
        plan = [{"topic": TOPIC, "partition": index, "replicas": replicas} for index, replicas in enumerate(planned)]
        (self._directory / "plan.json").write_text(json.dumps({"version": 1, "partitions": plan}))
        return values

    def _run(self, *arguments: str) -> None:
        with self._start(*arguments) as command:
            _expect_success(command)

    def _reassign(self, *arguments: str, restarts_receiver: bool = False) -> None:
        with CopyMeter(self._cluster) as meter, self._start("reassign", *arguments, "--yes") as command:
            if restarts_receiver:
                self._restart_receiver(meter, command)
            _expect_success(command)
        seconds = meter.samples[-1].seconds - meter.samples[0].seconds
        most_received = max(meter.received.values())
        burst = meter.largest_burst()
        print_result(
            f"{self._cluster.version} {arguments[0]}: {format_size(most_received)} to one broker in {seconds:.0f} s, "
            f"{format_size(round(most_received / seconds))}/s; at most {format_size(round(burst))} ahead of "
            f"{format_size(THROTTLE)}/s"
        )
        assert meter.received.total() >= TOTAL_BYTES, f"only these bytes were measured: {meter.received}"
        max_burst = MAX_BURST_AFTER_RESTART_BYTES if restarts_receiver else MAX_BURST_BYTES
        assert burst <= max_burst, f"the throttle allows a burst of only {format_size(max_burst)}"
        self._expect(lambda: not self._throttle_configs(), "all throttles to be cleared")

    def _restart_receiver(self, meter: CopyMeter, command: RunningKcli) -> None:
        """Restart the receiving broker in mid-copy.

        At startup, the broker exits if it cannot parse the throttled replica lists.
        """
        until(
            lambda: meter.received[RECEIVER] > TOTAL_BYTES / 4 or command.process.poll() is not None,
            COMMAND_S,
            "a quarter of the copy",
            SAMPLE_S,
        )
        assert command.process.poll() is None, f"kcli has ended early:\n{(command.stdout + command.stderr).decode()}"
        assert self._throttle_configs(), "the copy is not throttled"
        self._cluster.brokers[RECEIVER].restart()

    def _start(self, *arguments: str) -> RunningKcli:
        return RunningKcli(
            *arguments,
            cwd=self._directory,
            KCLI_BOOTSTRAP_SERVER=self._cluster.bootstrap,
            XDG_STATE_HOME=str(self._directory),
        )

    def _expect(self, condition: Callable[[], bool], description: str) -> None:
        """Wait for a condition, because the broker that responds may not have the latest metadata yet."""
        until(condition, METADATA_S, description, SLOW_STEP_S)

    def _replicas(self) -> list[tuple[int, ...]]:
        with self._cluster.admin() as admin:
            return [partition.replicas for partition in admin.describe_topics([TOPIC])[0].partitions]

    def _leaders(self) -> list[int | None]:
        with self._cluster.admin() as admin:
            return [partition.leader for partition in admin.describe_topics([TOPIC])[0].partitions]

    def _throttle_configs(self) -> dict[tuple[str, str], str | None]:
        """Return the throttles by broker or topic, and by name. A synonym has a value as it is stored."""
        brokers = [ConfigResource("broker", str(broker.node_id)) for broker in self._cluster.brokers]
        with self._cluster.admin() as admin:
            configs_by_resource = admin.describe_configs([ConfigResource("topic", TOPIC), *brokers], synonyms=True)
        return {
            (resource.name, config.name): config.synonyms[0].value if config.synonyms else config.value
            for resource, configs in configs_by_resource.items()
            for config in configs
            if ".throttled." in config.name and config.source.startswith("DYNAMIC")
        }


def _expect_success(command: RunningKcli) -> None:
    result = command.wait(COMMAND_S)
    assert result.returncode == 0, f"kcli {' '.join(result.args)}:\n{(result.stdout + result.stderr).decode()}"


def play_guides(version: str, directory: Path, *, keeps_home: bool) -> None:
    with ReleaseCluster(version, directory, brokers=4, properties=maintenance_guides.BROKER_CONFIGS) as cluster:
        maintenance_guides.GuidePlayer(cluster.brokers, directory, keeps_home=keeps_home).play()
    print_result(f"{version}: the guides work with {'one home' if keeps_home else 'a new home for each line'}")


def check_throttle(version: str, directory: Path) -> None:
    directory.mkdir()
    with ReleaseCluster(version, directory, brokers=3, properties=BROKER_CONFIGS) as cluster:
        Campaign(cluster, directory).run()


def check_marks(version: str, directory: Path) -> None:
    directory.mkdir()
    with ReleaseCluster(version, directory, brokers=2, properties=BROKER_CONFIGS) as cluster:
        Campaign(cluster, directory).check_marks()


def check_guides(version: str, directory: Path) -> None:
    if version != ZOOKEEPER_RELEASE:
        play_guides(version, directory.with_name("one-home"), keeps_home=True)
        play_guides(version, directory.with_name("new-homes"), keeps_home=False)


def check_states(version: str, directory: Path) -> None:
    if version == RELEASES[-1]:
        assert not apache_kafka.play(version, directory), "the readers disagree"


CHECKS = {
    "throttle": check_throttle,
    "marks": check_marks,
    "fencing": check_unfenced_broker,
    "lagging": check_lagging_original,
    "guides": check_guides,
    "states": check_states,
    "links": check_links,
    "commits": check_commits,
}


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("versions", nargs="*", metavar="VERSION", default=RELEASES)
    parser.add_argument("--only", choices=CHECKS)
    add_shard_option(parser)
    options = parser.parse_args()
    cases = [(version, name) for version in options.versions for name in CHECKS if options.only in (None, name)]
    failures = []
    for version, name in options.shard.select(cases):
        with tempfile.TemporaryDirectory(prefix="kcli-releases-") as directory:
            try:
                CHECKS[name](version, Path(directory, name))
            except AssertionError, TimeoutError:
                traceback.print_exc()
                failures.append(
                    f"To repeat: {sys.executable} -m tests.campaigns.kafka_releases {version} --only {name}"
                )
    print_result("\n".join(failures) or "All checks passed.")
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
