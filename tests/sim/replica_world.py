"""A seeded simulation of one partition, whose three replicas use the production logic and logs.

The network loses, repeats and reorders messages. Brokers are fenced, are killed and lose their page cache; metadata
reaches each broker with a delay.

    tally = run(seed)           # raises AssertionError on an anomaly; the same seed gives the same trace

The production Fetch handler serves the fetches, and the production controller code decides the ISR. There is no event
loop, and the clock advances only with the simulation's steps. Producers and consumers (tests/sim/replica_clients.py)
record what they see. Faults prefer the dangerous moments: just after an acknowledgement, during an ISR change, and
while a follower truncates its log. They then often leave only the replica with the shortest log electable. A crash may
fall between any two disk operations, and a message may arrive very late. At the end the history checker verifies that
no acknowledged record is lost or duplicated, and the logs must be identical.
"""

from collections.abc import Callable
from random import Random
from typing import Any

from kcli_protocol.errors import Rejected
from kcli_protocol.ids import NodeId
from kcli_protocol.messages.fetch import FetchPartition, FetchRequest, LeaderIdAndEpoch, PartitionData
from kcli_protocol.records import batch, body
from kcli_server.broker.partitions.partition import Partition, PartitionHost
from kcli_server.broker.requests.fetch_reader import FetchResult, Follower
from kcli_server.broker.staged_writes import StagedWrites
from kcli_server.log.log_owner import LogContext
from kcli_server.log.open_files import OpenFiles
from kcli_server.log.partition_log import PartitionLog
from kcli_server.model.log_configs import LogConfig
from kcli_server.replication.partition_follower import BackOff, Locate, Position
from kcli_server.replication.partition_leader import ProposeIsr
from tests.sim.disk import MemoryDisk
from tests.sim.inodes import Temper
from tests.sim.replica_clients import PLACE, Reader, Writer
from tests.sim.replica_controller import MAX_LAG_MS, NODES, TOPIC, Controller
from tests.sim.replica_parts import UNREGISTERED, Clock, Died, Replica
from tests.sim.replica_plots import Plots
from tests.sim.replica_troubles import Host, Message, Troubles
from tests.sim.story import no_trace
from tests.sim.tally import Tally
from tests.support.server_parts.logs import NoOwner
from tests.support.workloads import history
from tests.support.workloads.history import FINAL, Event

STEPS = 2_500
HEAL_ROUNDS = 400


class World:
    def __init__(self, seed: int, trace: Callable[[str], None] = no_trace) -> None:
        self.seed, self.rng, self.clock, self.trace = seed, Random(seed), Clock(), trace
        self.wire: list[Message] = []
        self.cut: set[tuple[Host, Host]] = set()
        self.retries: list[Callable[[], bool]] = []  # of ISR proposals that have no response yet
        self.replicas = {node: self._replica(node) for node in NODES}
        self.events: list[Event] = []
        self.tally = Tally()
        self.truncations = 0
        self.late: list[tuple[int, Message]] = []  # delayed messages, with their delivery times
        self.deaf: dict[NodeId, int] = {}  # brokers that receive no metadata, and until when
        self.lame: dict[NodeId, int] = {}  # brokers that do not fetch, and until when
        self.hot: NodeId | None = None  # the broker that has just reached a dangerous moment
        self.controller = Controller(self)
        self.troubles, self.plots = Troubles(self), Plots(self)
        rng = self.rng
        self.writers = [Writer(self, f"w{n}", n, rng.choice([1, 1, 3])) for n in range(rng.randint(1, 3))]
        self.readers = [Reader(self, f"r{n}") for n in range(2)]
        self.gusts = rng.choice([0.005, 0.01, 0.03])  # the probability of a fault in each step
        self.temper = rng.choice([0.0, 0.02, 0.05, 0.1])  # the probability of a fault at a dangerous moment
        self.segment_bytes = rng.choice([600, 2_000, 100_000])
        self.plotted = {rng.randrange(STEPS) for _ in range(rng.randint(0, 3))}
        for replica in self.replicas.values():
            self.controller.register(replica)
            self.controller.unfence(replica)
        self.controller.make_topic()
        for replica in self.replicas.values():
            self.start(replica)

    def _replica(self, node: NodeId) -> Replica:
        replica = Replica(node, MemoryDisk(self.clock.timestamp_ms, self.rng))

        def before(operation: str, path: str) -> None:
            if replica.fuse is not None:
                replica.fuse -= 1
                if replica.fuse <= 0:
                    self.tell(f"node {node} dies in {operation} {path.rpartition('/')[2]}")
                    raise Died(replica)

        replica.disk.before = before
        return replica

    def note(self, kind: Any, operation: Any, client: str, **fields: Any) -> None:
        last_ns = self.events[-1].time_ns if self.events else -1
        time_ns = max(self.clock.now * 1_000_000, last_ns + 1)
        self.events.append(Event(kind, operation, time_ns, client, PLACE, **fields))

    def tell(self, line: str) -> None:
        self.trace(f"{self.clock.now / 1000:.6f} {line}")

    @property
    def images(self) -> list[Any]:
        return self.controller.images

    def leader_by(self, index: int) -> NodeId:
        """Return the leader in the metadata image at `index`, or a random broker if there is no leader."""
        registration = self.images[index].partition(TOPIC, 0)
        leader = -1 if registration is None else registration.leader
        return NodeId(leader) if leader >= 0 else self.rng.choice(NODES)

    def leads_now(self, replica: Replica) -> bool:
        """Whether the replica leads in the controller's current epoch, and therefore has all committed records."""
        now, partition = self.controller.registration, replica.partition
        known = partition is not None and partition.leader is not None and partition.leader_epoch == now.leader_epoch
        return known and now.leader == replica.node

    # -- brokers

    def start(self, replica: Replica) -> None:
        log = PartitionLog.open(
            LogContext(OpenFiles(replica.disk.session()), NoOwner()),
            "/data/t-0",
            LogConfig(segment_bytes=self.segment_bytes),
            now_ms=self.clock.now,
            timestamp_ms=self.clock.timestamp_ms(),
            topic_id=TOPIC,
        )
        replica.writes, replica.acks = StagedWrites(), []
        replica.partition = Partition(
            "t",
            TOPIC,
            0,
            log,
            PartitionHost(
                self.clock, replica.writes, lambda partition, proposal: self.propose(replica, partition, proposal)
            ),
            hw=self.rng.randint(0, replica.hw),
        )
        self.tell(f"node {replica.node} starts with {log.leo} records, registered as {replica.epoch}")
        self.publish(replica, len(self.images) - 1)

    def publish(self, replica: Replica, index: int) -> None:
        replica.seen = index
        registration = self.images[index].partition(TOPIC, 0)
        partition = replica.partition
        assert partition is not None
        if registration is not None:
            led, leo = partition.leader is not None, partition.leo
            partition.become(registration, replica.node, 2, MAX_LAG_MS)
            if not led and partition.leader is not None:
                self.hot = replica.node
                self.tell(f"node {replica.node} leads epoch {partition.leader_epoch} from {leo}, hw {partition.hw}")
        self.settle(replica)

    def crash(self, replica: Replica, *, power: bool, temper: Temper | None = None) -> None:
        """Kill a broker; the controller learns of it at once or later."""
        assert replica.partition is not None
        replica.hw = max(replica.hw, replica.partition.hw)
        replica.partition.leader = replica.partition.follower = None  # a dead broker sends no responses
        self.tell(f"node {replica.node} {'loses power' if power else 'is killed'} at {replica.partition.log.leo}")
        replica.partition, replica.fuse, replica.clean = None, None, UNREGISTERED
        replica.disk.crash(self.rng, temper if power else Temper.KEEP)
        self.tally.kills += not power
        self.tally.power_cuts += power
        self.controller.fence(replica.node)

    def stop(self, replica: Replica) -> None:
        """Stop a broker cleanly: everything is on disk."""
        assert replica.partition is not None
        self.tell(f"node {replica.node} stops")
        replica.hw, replica.clean = max(replica.hw, replica.partition.hw), replica.epoch
        replica.partition.close()
        replica.partition.log.close()
        replica.partition, replica.fuse = None, None
        replica.disk.crash(self.rng, Temper.KEEP)
        self.controller.fence(replica.node)

    def settle(self, replica: Replica) -> None:
        """Acknowledge committed batches, as Produce does."""
        partition = replica.partition
        if partition is None or partition.leader is None:
            replica.acks = []
            return
        for pending_ack in list(replica.acks):
            offset, epoch, acknowledge = pending_ack
            if epoch != partition.leader_epoch:
                replica.acks.remove(pending_ack)
            elif partition.hw > offset and not partition.leader.below_min_isr:
                replica.acks.remove(pending_ack)
                acknowledge()

    def acked(self, replica: Replica) -> None:
        """Called when a broker sends an acknowledgement."""
        self.hot = replica.node

    # -- the wire

    def send(self, source: Host, target: Host, act: Callable[[], None]) -> None:
        self.wire.append((source, target, act))

    def propose(self, replica: Replica, partition: Partition, proposal: ProposeIsr) -> None:
        """Send the leader's ISR proposal, now or later, and retry until it gets a response or is outdated."""
        again = self.controller.proposal(replica, partition, proposal)
        self.hot = replica.node
        if self.rng.random() < 0.2 or again():
            self.retries.append(again)

    def retry(self) -> None:
        self.retries = [again for again in self.retries if again()]

    def deliver(self) -> None:
        at = self.rng.randrange(len(self.wire))
        self.wire[at], self.wire[-1] = self.wire[-1], self.wire[at]
        message = self.wire.pop()
        chance = self.rng.random()
        if chance < 0.08 or message[:2] in self.cut:
            self.tally.faults += 1
            return
        if chance < 0.16:
            self.tally.faults += 1
            self.wire.append(message)
        elif chance < 0.22:
            self.tally.faults += 1
            self.late.append((self.clock.now + self.rng.randint(10, 150), message))
            if chance < 0.19:
                return
        message[2]()

    def fetch(self, replica: Replica, max_bytes: int = 1_000) -> None:
        partition = replica.partition
        if partition is None or partition.follower is None:
            return
        core, at, leader = partition.follower, partition.follower.position, self.replicas[partition.leader_id]
        want = FetchPartition(
            0, at.leader_epoch, at.offset, at.last_fetched_epoch, partition.log_start_offset, max_bytes
        )
        epoch = replica.epoch

        def deliver_request() -> None:
            partition_data = self.serve(leader, replica.node, epoch, want)
            if partition_data is not None:
                self.send(leader.node, replica.node, lambda: deliver_response(partition_data))

        def deliver_response(partition_data: PartitionData) -> None:
            if replica.partition is not partition or partition.follower is not core:
                return
            before = partition.leo
            response = partition.handle_fetch_response(at, partition_data)
            if partition.leo < before:
                self.truncations += 1
                self.hot = replica.node
                self.tell(f"node {replica.node} cuts its log from {before} to {partition.leo}")
            if isinstance(response, Locate):
                self.locate(replica, partition, at, leader)
            assert not isinstance(response, BackOff) or partition_data.error_code, (
                f"stuck: {partition.log.epochs.entries}"
            )

        self.send(replica.node, leader.node, deliver_request)

    def serve(self, leader: Replica, node: NodeId, epoch: int, want: FetchPartition) -> PartitionData | None:
        if leader.partition is None:
            return None
        known = self.images[leader.seen].brokers.get(node)
        eligible = known is not None and known.active and known.epoch == epoch
        request = FetchRequest(replica_id=node, isolation_level=0)
        try:
            result = FetchResult(request, Follower(node, epoch, eligible))
            partition_data = result.read_partition(leader.partition, want, 1_000, minimum_one=True)
        except Rejected as e:
            return PartitionData(0, e.code, -1, current_leader=LeaderIdAndEpoch(), records=b"")
        self.settle(leader)
        partition_data.records = bytes(partition_data.records or b"")  # type: ignore[arg-type]
        return partition_data

    def locate(self, replica: Replica, partition: Partition, at: Position, leader: Replica) -> None:
        if leader.partition is not None and leader.partition.leader is not None:
            before = partition.leo
            partition.handle_leader_range(at, leader.partition.log_start_offset, leader.partition.leo)
            self.tell(f"node {replica.node} was out of range: from {before} to {partition.leo}")

    # -- simulation steps

    def step(self) -> None:
        now = self.clock.now = self.clock.now + 1
        rng = self.rng
        if self.late:
            self.wire += [message for due, message in self.late if due <= now]
            self.late = [delayed for delayed in self.late if delayed[0] > now]
        if now in self.plotted:
            self.plots.play()
        elif self.hot is not None and rng.random() < self.temper:
            self.troubles.ambush()
        self.advance(self.replicas[rng.choice(NODES)], rng.random())

    def advance(self, replica: Replica, chance: float) -> None:
        rng, now = self.rng, self.clock.now
        if chance < self.gusts:
            self.troubles.strike(replica)
        elif chance < 5 * self.gusts:
            self.troubles.recover()
        elif self.wire and rng.random() < 0.6:
            self.deliver()
        elif chance < 0.45:
            if self.lame.get(replica.node, 0) <= now:
                self.fetch(replica)
        elif chance < 0.6:
            rng.choice(self.writers).act()
        elif chance < 0.72:
            rng.choice(self.readers).act()
        elif chance < 0.92:
            hears = replica.partition is not None and self.deaf.get(replica.node, 0) <= now
            if hears and replica.seen < len(self.images) - 1:
                self.publish(replica, rng.randint(replica.seen + 1, len(self.images) - 1))
        else:
            if replica.partition is not None:
                replica.partition.tick(self.clock.now)
            self.retry()

    def rise(self, replica: Replica) -> None:
        self.controller.register(replica)
        self.start(replica)

    def safely(self, act: Callable[[], None]) -> None:
        """Call `act`; a broker that crashes in it stays down."""
        try:
            act()
        except Died as died:
            replica = died.replica
            replica.fuse = None
            if replica.partition is None:  # it died while it started
                replica.disk.crash(self.rng, Temper.KEEP)
            else:
                self.crash(replica, power=self.troubles.may_lose_power(replica) and self.rng.random() < 0.5)

    def run(self, steps: int = STEPS) -> Tally:
        for _ in range(steps):
            self.safely(self.step)
        self.heal()
        self.judge()
        self.tally.acknowledged = history.acknowledged(self.events)
        self.tally.read = sum(len(event.records) for event in self.events)
        self.tally.elections = self.controller.elections
        return self.tally

    def heal(self) -> None:
        """End all faults, and run until nothing changes any more."""
        self.cut.clear()
        self.late.clear()
        self.tell("heal")
        for replica in self.replicas.values():
            replica.fuse = None
            if replica.partition is None:
                self.rise(replica)
        for _ in range(HEAL_ROUNDS):
            self.clock.now += 1
            for replica in self.replicas.values():
                self.publish(replica, len(self.images) - 1)
                self.controller.unfence(replica)
                self.fetch(replica)
            self.controller.recover()
            for writer in self.writers:
                writer.act(may_begin=False)
            self.retry()
            under_way, self.wire = self.wire, []
            for _, _, act in under_way:
                act()
        assert all(writer.idle for writer in self.writers), "unanswered: a producer waits for ever"

    # -- final checks

    def judge(self) -> None:
        registration = self.controller.registration
        assert registration.leader >= 0, f"leaderless: {registration}"
        assert set(registration.isr) == set(NODES), f"under-replicated: {registration}"
        logs = {replica.node: self.content(replica) for replica in self.replicas.values()}
        log = logs[registration.leader]
        records = (
            (r.offset, bytes(r.value or b"").decode()) for at, _ in batch.headers(log) for r in body.of_batch(log, at)
        )
        self.note("ok", "poll", FINAL, records=tuple(records), start=0)
        anomalies = history.check(self.events)
        assert not anomalies, "\n".join(map(str, anomalies[:10]))
        assert all(replica_log == log for replica_log in logs.values()), (
            f"different-bytes: {[len(log) for log in logs.values()]}"
        )

    def content(self, replica: Replica) -> bytes:
        partition = replica.partition
        assert partition is not None
        assert partition.hw == partition.leo, f"uncommitted: node {replica.node} at {partition.hw} of {partition.leo}"
        data, offset = b"", partition.log_start_offset
        while offset < partition.hw:
            got = partition.read(offset, 1 << 20, partition.hw, minimum_one=True)
            data, offset = data + bytes(got.data), got.next_offset
        return data


def run(seed: int, steps: int = STEPS, trace: Callable[[str], None] = no_trace) -> Tally:
    """Run one simulation. Raises AssertionError, with the seed in a note."""
    world = World(seed, trace)
    try:
        return world.run(steps)
    except BaseException as e:
        e.add_note(f"in the replica world of seed {seed}, at step {world.clock.now}")
        raise
