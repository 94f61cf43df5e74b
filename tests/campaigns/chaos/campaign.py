"""A campaign: runs a real cluster under load with random faults, and checks all guarantees at the end.

    report = Campaign(Plan(seconds=60), directory, seed=7, say=print).run()

During the campaign, clients record histories. Afterwards the cluster is healed, and must be in sync within 30 s. It is
then read from start to end, checked (tests/support/workloads/history.py) and stopped cleanly, and its replicas' bytes
are compared.
"""

import json
import threading
from collections.abc import Callable
from dataclasses import dataclass, field
from datetime import UTC, datetime
from pathlib import Path
from random import Random
from time import monotonic, monotonic_ns, time_ns

from tests.campaigns.chaos import administrator, faults, gaps, replicas
from tests.campaigns.chaos.administrator import Administrator
from tests.campaigns.chaos.faults import Fault, Kind
from tests.campaigns.chaos.health import Health, complaints, grown
from tests.campaigns.chaos.power import FragileNode
from tests.support.servers.broker import Broker
from tests.support.servers.cluster import Cluster, View
from tests.support.servers.nodes import SMALL_INTERNAL_TOPICS, Node
from tests.support.waiting import SLOW_STEP_S, until
from tests.support.workloads.clients import create_topic
from tests.support.workloads.history import Anomaly
from tests.support.workloads.workload import ReaderHangs, Workload

TOPIC, METADATA = "chaos", "__cluster_metadata-0"
PARTITIONS, REPLICAS, MIN_ISR = 12, 3, 2
PRODUCERS, RATE, VALUE_BYTES, MAX_UNACKNOWLEDGED = 3, 300, 200, 20_000
FAULTS_A_MINUTE, RECORDS_A_SECOND = 60 / 9, 300_000 / 540  # below these rates, a run is inconclusive
HEAL_S, CALM_S, BACK_S = 30, 60, 90
CALM = 0.7  # the fraction of faults that first wait for the cluster to be in sync
FLOWS_S = 0.3
AFTER_S = 10  # how long after a fault's end an acknowledgement gap is still attributed to it
PROPERTIES = {"log.segment.bytes": "1048576", "default.replication.factor": str(REPLICAS), **SMALL_INTERNAL_TOPICS}
COMPACTING = {
    "log.cleanup.policy": "compact",
    "log.cleaner.min.cleanable.ratio": "0",
    "log.cleaner.backoff.ms": "200",
    "log.roll.ms": "1000",
}
QUIET_S = 2  # for the final high watermark to reach the followers


@dataclass(frozen=True)
class Plan:
    """The parameters of a chaos campaign.

    `min_faults` and `min_records` are the minimums for a conclusive run; if None, they are derived from `seconds`. With
    `min_faults` set, the run continues until it has reached both.
    """

    seconds: float = 60
    brokers: int = 3
    controllers: int = 0
    kinds: tuple[Kind, ...] = ("kill", "stop", "pause")
    min_faults: int | None = None
    min_records: int | None = None
    partitions: int = PARTITIONS
    pace: float = 1.0  # scales the nodes' downtime and the time between faults
    rate: int = RATE  # records per second of each producer
    compacted: bool = False  # every record has a unique key, so compaction may remove none

    @property
    def floors(self) -> tuple[int, int]:
        """The minimum numbers of faults and of acknowledged records for a conclusive run."""
        by_time = int(FAULTS_A_MINUTE * self.seconds / 60), int(RECORDS_A_SECOND * self.seconds)
        return (
            by_time[0] if self.min_faults is None else self.min_faults,
            by_time[1] if self.min_records is None else self.min_records,
        )


@dataclass
class Report:
    faults: list[Fault] = field(default_factory=list)
    acknowledged: int = 0
    anomalies: list[Anomaly] = field(default_factory=list)
    gaps: dict[str, list[float]] = field(default_factory=dict)
    slowest_admin_s: float = 0.0
    client_fault: str = ""  # a known fault of librdkafka that has spoiled the run

    def void(self, plan: Plan) -> str:
        """Return why the run is inconclusive, or "" if it is conclusive."""
        if self.client_fault:
            return self.client_fault
        count, records = plan.floors
        if len(self.faults) < count or self.acknowledged < records:
            return f"{len(self.faults)} faults of {count}, {self.acknowledged} acknowledged records of {records}"
        return ""


class Campaign:
    def __init__(self, plan: Plan, directory: Path, seed: int, say: Callable[[str], None]) -> None:
        self.plan, self.directory, self.rng, self.say = plan, directory, Random(seed), say
        self.report = Report()
        self._never = threading.Event()
        self._over_ns = 0  # when the last fault had ended and all replicas were in sync
        compacting = COMPACTING if plan.compacted else {}
        self.cluster = Cluster(
            directory,
            brokers=plan.brokers,
            controllers=plan.controllers,
            properties=PROPERTIES | compacting,
            make=FragileNode if "power" in plan.kinds else Broker,
        )

    def run(self) -> Report:
        with self.cluster:
            create_topic(
                self.cluster.bootstrap, TOPIC, self.plan.partitions, REPLICAS, min_insync_replicas=str(MIN_ISR)
            )
            load = Workload(
                self.cluster.bootstrap, TOPIC, self.plan.partitions, PRODUCERS, VALUE_BYTES,
                rate=self.plan.rate, max_unacknowledged=MAX_UNACKNOWLEDGED,
                configs={},  # librdkafka's own pauses between connections
            )  # fmt: skip
            admin = Administrator(self.cluster.bootstrap, Random(self.rng.random()))
            load.start()
            admin.start()
            try:
                until(lambda: load.acknowledged >= self.plan.rate, HEAL_S, "the first records")
                before = self._health()
                self._inject_faults(load)
                self._in_sync(HEAL_S, "at the end")
                self._over_ns = monotonic_ns()
                admin.stop()
                try:
                    load.stop()
                except ReaderHangs:
                    self.report.client_fault = "librdkafka's consumer hangs"
                self._judge(load, admin, before)
            except BaseException:
                admin.abandon()
                load.abandon()
                raise
            finally:
                self._save(load, admin)
        self._compare()
        self._attribute_duplicates()
        return self.report

    # -- fault injection

    def _inject_faults(self, load: Workload) -> None:
        deadline, (min_faults, min_records) = monotonic() + self.plan.seconds, self.plan.floors

        def is_enough() -> bool:
            if self.plan.min_faults is None:
                return monotonic() >= deadline
            return len(self.report.faults) >= min_faults and load.acknowledged >= min_records

        while not load.fatal and not is_enough():
            calm = self.rng.random() < CALM or self._wounded
            if calm:
                self._in_sync(CALM_S, "before the next fault")
                self._never.wait(self.rng.uniform(0.5, 1.5) * self.plan.pace)
                until(lambda: load.fatal or load.flows(FLOWS_S), CALM_S, "an acknowledgement of every partition")
            else:
                self._never.wait(self.rng.uniform(0, 2) * self.plan.pace)
            view = until(self.cluster.view, BACK_S, "a node that answers")
            assert view is not None
            fault = faults.draw(self.rng, self.plan.kinds, self.cluster, view, TOPIC)
            if fault.kind == "power" and not calm:
                continue
            fault.calm, fault.seconds = calm, fault.seconds * self.plan.pace
            self.report.faults.append(fault)
            self._inflict(fault)

    @property
    def _wounded(self) -> bool:
        """Whether the last fault was a power cut, so a node may still lack data and the next fault must wait."""
        return bool(self.report.faults) and self.report.faults[-1].kind == "power"

    def _inflict(self, fault: Fault) -> None:
        began = datetime.fromtimestamp(time_ns() / 1e9, UTC)
        fault.begun_ns = monotonic_ns()
        for node in fault.victims:
            self._down(fault, node)
        self._never.wait(fault.seconds)
        for node in fault.victims:
            if fault.kind == "pause":
                node.resume()
            else:
                node.launch()
        for node in fault.victims:
            node.wait_ready(BACK_S)
        fault.ended_ns = monotonic_ns()
        took = (fault.ended_ns - fault.begun_ns) / 1e9
        what = [fault, f"all back after {took:.1f} s", *fault.notes]
        self.say(f"{len(self.report.faults):3d} {began:%H:%M:%S.%f} {', '.join(map(str, what))}")
        for node in self.cluster.nodes:
            assert not node.ended, f"node {node.node_id} ended by itself:\n{node.log[-2000:]}"

    def _down(self, fault: Fault, node: Node) -> None:
        if fault.kind == "kill":
            node.kill()
        elif fault.kind == "pause":
            node.pause()
        elif fault.kind == "stop":
            code = node.stop()
            assert code == 0, f"node {node.node_id} stopped with {code}:\n{node.log[-2000:]}"
        else:
            assert isinstance(node, FragileNode)
            fault.notes.append(f"{node.cut_power(self.rng)} bytes lost")

    def _in_sync(self, seconds: float, when: str) -> None:
        """Wait until no partition is under-replicated."""
        lagging = ["nobody answers"]

        def is_in_sync() -> bool:
            view = self.cluster.view()
            lagging[:] = ["nobody answers"] if view is None else view.lagging
            return not lagging

        try:
            until(is_in_sync, seconds, "replicas in sync", SLOW_STEP_S)
        except TimeoutError:
            raise AssertionError(f"not in sync within {seconds} s, {when}:\n" + "\n".join(lagging[:20])) from None

    # -- verification

    def _judge(self, load: Workload, admin: Administrator, before: dict[int, Health]) -> None:
        report, anomalies = self.report, self.report.anomalies
        report.acknowledged = load.acknowledged
        anomalies += load.judge()
        anomalies += [Anomaly("lost-place", TOPIC, place) for place in load.lost_places]
        anomalies += [Anomaly("fatal-producer", TOPIC, error) for error in load.fatal]
        self._in_sync(HEAL_S, "after the load")
        view = self.cluster.view()
        assert view is not None
        anomalies += administrator.check(admin.events, {topic.name for topic in view.topics})
        anomalies += grown(before, self._health())
        self._measure(load, admin)
        self.view: View = view
        self._never.wait(QUIET_S)

    def _save(self, load: Workload, admin: Administrator) -> None:
        (self.directory / "history.jsonl").write_text("".join(event.json() + "\n" for event in list(load.events)))
        (self.directory / "admin.jsonl").write_text("".join(event.json() + "\n" for event in list(admin.events)))

    def _measure(self, load: Workload, admin: Administrator) -> None:
        times = gaps.acknowledgements(load.events)
        for number, fault in enumerate(self.report.faults):
            end = min(fault.ended_ns + AFTER_S * 10**9, self._over_ns)
            if number + 1 < len(self.report.faults):
                end = min(end, self.report.faults[number + 1].begun_ns)
            seconds, partition = gaps.longest(times, fault.begun_ns, end)
            slowest_s = admin.longest_s(fault.begun_ns, end)
            self.report.slowest_admin_s = max(self.report.slowest_admin_s, slowest_s)
            if fault.calm:
                self.report.gaps.setdefault(fault.name, []).append(seconds)
                if fault.name in gaps.ADMIN_AFTER:
                    self.report.gaps.setdefault(f"admin, {fault.name}", []).append(slowest_s)
                self.say(f"    fault {number + 1}, {fault}: nothing acknowledged for {seconds:.2f} s in {partition}")

    def _health(self) -> dict[int, Health]:
        return {node.node_id: Health.of(node.pid) for node in self.cluster.nodes}

    def _attribute_duplicates(self) -> None:
        """Blame the producer for the records that it has sent again with a new epoch: no broker can recognize them."""
        for duplicate in [anomaly for anomaly in self.report.anomalies if anomaly.name == "duplicate"]:
            offsets = json.loads(duplicate.what.rpartition(" at offsets ")[2])
            directories = [node.data / duplicate.partition for node in self.cluster.nodes]
            if any(len(replicas.producer_epochs(directory, offsets)) == len(offsets) for directory in directories):
                self.report.anomalies.remove(duplicate)
                self.report.client_fault = "librdkafka's producer has sent records again with a new epoch"

    def _compare(self) -> None:
        """Compare the files of the stopped nodes, and search their logs for errors."""
        anomalies = self.report.anomalies
        for topic in self.view.topics:
            for partition in topic.partitions:
                name = f"{topic.name}-{partition.id}"
                directories = [self.cluster.nodes[replica].data / name for replica in partition.replicas]
                anomalies += [
                    Anomaly("different-bytes", name, difference) for difference in replicas.differences(directories)
                ]
        quorum = [node.data / METADATA for node in self.cluster.controllers]
        anomalies += [Anomaly("forked-metadata", METADATA, fork) for fork in replicas.forks(quorum)]
        for node in self.cluster.nodes:
            anomalies += [Anomaly("unhandled", f"node {node.node_id}", complaint) for complaint in complaints(node.log)]
