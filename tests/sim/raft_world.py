"""A seeded simulation of Raft nodes.

It has disks that lose unflushed data, a network that drops, duplicates and reorders messages (raft_wire.py), and
invariant checks (raft_judges.py).

A crash can occur between any two effects. The disk keeps the persisted state, the flushed log, and a random prefix of
the unflushed entries. The checks see all disks and logs, but not the internals of the Raft core.
"""

import heapq
import json
from collections.abc import Iterable, Iterator
from dataclasses import replace
from random import Random
from uuid import UUID

from kcli_protocol.errors import ErrorCode
from kcli_protocol.ids import DirectoryId, NodeId, RaftEpoch
from kcli_protocol.records import control
from kcli_server.raft import effects, events, rpc
from kcli_server.raft.log_view import LogView
from kcli_server.raft.raft_node import RaftNode
from kcli_server.raft.rpc import FetchedBatch, OffsetAndEpoch
from kcli_server.raft.voters import Endpoint, RaftPeer, ReplicaKey, Voter, VoterHistory, VoterSet
from tests.sim.raft_judges import Disk, Entry, Judges
from tests.sim.raft_wire import Weather, Wire

LONGEST_STEP = 64  # limit on the follow-up events of one event; more indicates an infinite loop
# A pending request: sender, destination, request, and the sender's incarnation.
Waiting = tuple[NodeId, RaftPeer, rpc.Request, RaftNode | None]


def key_of(node: int) -> ReplicaKey:
    return ReplicaKey(NodeId(node), DirectoryId(UUID(int=1000 + node)))


def voter_of(node: int) -> Voter:
    return Voter(key_of(node), (Endpoint("CONTROLLER", f"host{node}", 9000 + node),))


def peer_of(node: int) -> RaftPeer:
    return RaftPeer(NodeId(node), f"host{node}", 9000 + node)


def snapshot_bytes(history: VoterHistory, committed: list[Entry], end: int) -> bytes:
    """Encode a snapshot: all payloads below offset `end`, and the voter set at that offset."""
    version, voters = history.at(end)
    record = [] if voters is None else [part.hex() for part in control.encode(voters.record())]
    entries = [(entry.epoch, entry.payload) for entry in committed[:end]]
    return json.dumps([version, record, entries]).encode()


class World(Wire, Judges):
    """A simulated Raft quorum of `voters` initial voters and `observers` fetch-only nodes.

    With `dynamic`, the voter set is stored in the log and can change.

    corruption  sometimes one disk loses written records; no other disk does before these are restored
    """

    def __init__(
        self,
        seed: int,
        weather: Weather,
        voters: int,
        observers: int = 0,
        *,
        dynamic: bool = False,
        snapshots: bool = True,
        corruption: bool = False,
    ) -> None:
        Wire.__init__(self, Random(seed), weather, [NodeId(node) for node in range(1, voters + observers + 1)])
        self.initial = VoterSet(voter_of(node) for node in range(1, voters + 1))
        self.dynamic, self.snapshots, self.corruption = dynamic, snapshots, corruption
        self.losses = 0
        Judges.__init__(self, self.ids)
        self.crashes = 0
        self.tokens: dict[int, Waiting] = {}
        self.deadlines: dict[NodeId, int] = {}
        self.voter_change_responses: list[rpc.ChangeVotersResponse] = []
        for node in self.ids:
            self.start(node)

    # Time.

    def run(self, until_ms: int) -> None:
        """Run all events up to `until_ms`, in the order of their times."""
        while True:
            due = min([(until_ms, NodeId(0)), *((time, node) for node, time in self.deadlines.items())])
            if self.heap and self.heap[0][0] <= min(due[0], until_ms):
                self.now_ms, _, callback = heapq.heappop(self.heap)
                callback()
            elif due[0] < until_ms:
                self.now_ms = max(self.now_ms, due[0])
                self.step(due[1], events.Ticked())
            else:
                self.now_ms = until_ms
                return

    # Running one node and executing its effects.

    def start(self, node: NodeId) -> None:
        """Start a node from its disk."""
        disk = self.disks[node]
        disk.flushed = len(disk.entries)
        history = VoterHistory(self.initial, int(self.dynamic))
        if disk.start:
            latest = max(disk.snapshots)
            first = min(snapshot for snapshot in disk.snapshots if snapshot.offset == disk.start)
            self.load(history, first, disk.snapshots[first])
            assert latest.offset >= disk.start
        for offset, entry in enumerate(disk.entries, disk.start):
            if entry.record is not None:
                history.add(offset, entry.record)
        log = LogView(
            start_offset=disk.start,
            end_offset=disk.end,
            epochs=epochs_of(disk),
            snapshots=disk.snapshots,
            promised=disk.promised,
        )
        assert log.is_whole or disk.corrupt, f"node {node} misses records that it never had"
        self.nodes[node] = RaftNode(
            key_of(node),
            disk.state,
            log,
            history,
            jitter=self.rng.randrange,
            config=self.weather.configs,
            bootstrap=[RaftPeer(NodeId(-2 - i), f"host{n}", 9000 + n) for i, n in enumerate(self.initial.ids)],
            endpoints=(Endpoint("CONTROLLER", f"host{node}", 9000 + node),),
        )
        self.step(node, events.Started())

    @staticmethod
    def load(history: VoterHistory, snapshot: OffsetAndEpoch, data: bytes) -> tuple[int, VoterSet | None]:
        version, record, _ = json.loads(data)
        voters = None
        if record:
            control_record = control.decode(bytes.fromhex(record[0]), bytes.fromhex(record[1]))
            assert isinstance(control_record, control.Voters)
            voters = VoterSet.of(control_record)
        history.reset(snapshot.offset, version, voters)
        return version, voters

    def crash(self, node: NodeId) -> None:
        """Crash a node: it keeps only its disk, without some of the unflushed data."""
        disk = self.disks[node]
        disk.cut(disk.start + self.rng.randint(disk.flushed, len(disk.entries)))
        disk.unfinished = b""
        if self.corruption and not self.calm and self.rng.random() < 0.5:
            self.lose(disk)
        self.nodes[node] = None
        self.crashes += 1
        self.deadlines.pop(node, None)
        self.later(self.rng.randrange(self.weather.down_ms), lambda: self.start(node))

    def lose(self, disk: Disk) -> None:
        """Drop a random suffix of a written log. Only one disk is corrupt at a time, so that the quorum can recover."""
        for node, node_disk in self.disks.items():
            quorum = self.nodes.get(node)
            is_complete = quorum is not None and quorum.log.is_whole
            if is_complete and node_disk.start + node_disk.flushed >= len(self.committed):
                node_disk.corrupt.clear()
        first_offset = max([disk.start, *(snapshot.offset for snapshot in disk.snapshots)])
        if not any(other.corrupt for other in self.disks.values()) and first_offset < disk.end:
            end = self.rng.randrange(first_offset, disk.end)
            disk.corrupt = dict(enumerate(disk.entries[end - disk.start :], end))
            disk.cut(end)
            self.losses += 1

    def step(self, node: NodeId, event: events.Event) -> None:
        todo: list[events.Event] = [event]
        steps = 0
        while todo and (quorum := self.nodes[node]) is not None:
            steps += 1
            assert steps < LONGEST_STEP, f"node {node} runs in a circle"
            for effect in quorum.step(todo.pop(0), self.now_ms):
                if not self.calm and self.rng.random() < self.weather.crash:
                    return self.crash(node)
                todo += self.do(node, quorum, effect)
            if quorum.next_deadline_ms is not None:
                self.deadlines[node] = quorum.next_deadline_ms
            else:
                self.deadlines.pop(node, None)
        return None

    def do(self, node: NodeId, quorum: RaftNode, effect: effects.Effect) -> Iterator[events.Event]:
        disk = self.disks[node]
        match effect:
            case effects.Persist(state):
                assert state.epoch >= disk.state.epoch
                disk.state = state
            case effects.Promise(end):
                disk.promised = end
            case effects.Send(peer, request):
                self.send(node, peer, request)
            case effects.Respond(token, response):
                self.respond(node, token, response)
            case effects.AppendControl(controls, base_offset, epoch):
                assert base_offset == disk.end
                self.judge_change(disk, controls, epoch)
                disk.entries += [Entry(epoch, -1, record) for record in controls]
                self.flush_later(node, quorum)
            case effects.AppendFetched(records, base_offset, end_offset):
                assert base_offset == disk.end
                disk.entries += records  # type: ignore[arg-type]  # entries, where Kafka carries bytes
                assert disk.end == end_offset
                self.flush_later(node, quorum)
            case effects.Truncate(end_offset):
                assert disk.start + disk.flushed == disk.end, "the log is cut while it is being flushed"
                disk.cut(end_offset, self.count)
            case effects.StoreSnapshot(_, position, data):
                disk.store(position, bytes(data))
            case effects.LoadSnapshot(snapshot):
                self.load_later(node, quorum, snapshot)
            case effects.InstallSnapshot(snapshot):
                yield self.install(disk, snapshot)
            case effects.HwAdvanced() | effects.Lead():
                self.judge(node, quorum, effect)

    def judge(self, node: NodeId, quorum: RaftNode, effect: effects.HwAdvanced | effects.Lead) -> None:
        if isinstance(effect, effects.Lead):
            self.judge_leader(node, effect.epoch)
        else:
            self.judge_commit(node, quorum, effect.offset)

    def install(self, disk: Disk, snapshot: OffsetAndEpoch) -> events.Event:
        data = disk.unfinished
        entries = [tuple(entry) for entry in json.loads(data)[2]]
        assert entries == [(entry.epoch, entry.payload) for entry in self.committed[: snapshot.offset]]
        disk.snapshots, disk.start, disk.entries, disk.flushed = {snapshot: data}, snapshot.offset, [], 0
        version, voters = self.load(VoterHistory(self.initial), snapshot, data)
        return events.SnapshotInstalled(snapshot, version, voters)

    def load_later(self, node: NodeId, quorum: RaftNode, snapshot: OffsetAndEpoch) -> None:
        """Complete a snapshot load after a delay, which sometimes exceeds the election timeout."""
        disk, fetched = self.disks[node], self.disks[node].fetched

        def loaded() -> None:
            if self.nodes[node] is quorum and disk.fetched == fetched:
                self.step(node, events.SnapshotLoaded(snapshot))

        self.later(self.rng.randrange(20 if self.rng.random() < 0.8 else self.weather.slow_flush_ms), loaded)

    def flush_later(self, node: NodeId, quorum: RaftNode) -> None:
        """Complete a log flush after a delay; it covers only the entries that existed when it began."""
        disk, end, number = self.disks[node], self.disks[node].end, self.count

        def flushed() -> None:
            # A flush that began before a truncation has nothing left to do.
            if self.nodes[node] is quorum and number >= disk.cut_at:
                assert end <= disk.end, "the log was cut while it was being flushed"
                disk.flushed = max(disk.flushed, end - disk.start)
                self.step(node, events.Flushed(end))

        self.later(self.rng.randrange(20 if self.rng.random() < 0.8 else self.weather.slow_flush_ms), flushed)

    def send(self, source: NodeId, peer: RaftPeer, request: rpc.Request) -> None:
        target = NodeId(peer.port - 9000)
        self.judge_request(source, request)
        sender = self.nodes[source]

        def lost() -> None:
            if self.nodes[source] is sender and sender is not None:
                self.step(source, events.RequestFailed(peer, request))

        def deliver() -> None:
            if self.nodes.get(target) is None:
                lost()
            elif isinstance(request, rpc.SupportRequest):
                self.reply(target, (source, peer, request, sender), rpc.SupportResponse(ErrorCode.NONE, 0, 1))
            else:
                self.count += 1
                self.tokens[self.count] = (source, peer, request, sender)
                self.step(target, events.RequestReceived(self.count, request))

        self.carry(source, target, deliver, lost)

    def respond(self, node: NodeId, token: object, response: rpc.Response) -> None:
        assert isinstance(token, int)
        pending = self.tokens.pop(token, None)
        assert response_epoch(response) <= self.disks[node].state.epoch, "an epoch was shown before it was on disk"
        if pending is not None and isinstance(response, rpc.VoteResponse) and response.granted:
            self.judge_vote(node, pending[2])
        if isinstance(response, rpc.ChangeVotersResponse):
            self.voter_change_responses.append(response)
        if pending is None:
            return
        disk = self.disks[node]
        if isinstance(response, rpc.FetchResponse) and response.read_from >= 0:
            response = self.read(disk, response)
        if isinstance(response, rpc.FetchSnapshotResponse) and response.error is ErrorCode.NONE:
            data = disk.snapshots[response.snapshot]
            piece = data[response.position :][: self.rng.randint(1, 4000)]
            response = replace(response, size=len(data), data=piece)
        self.reply(node, pending, response)

    def reply(self, node: NodeId, pending: Waiting, response: rpc.Response) -> None:
        source, peer, request, sender = pending

        def deliver() -> None:
            if self.nodes[source] is sender:
                self.step(source, events.ResponseReceived(peer, request, response))

        self.carry(node, source, deliver)

    def read(self, disk: Disk, response: rpc.FetchResponse) -> rpc.FetchResponse:
        """Fill a fetch response with a random, often small, number of entries, one per batch."""
        first = response.read_from - disk.start
        count = min(self.rng.choice((1, 1, 3, 100)), response.read_to - response.read_from)
        entries = disk.entries[first : first + count]
        batches = tuple(
            FetchedBatch(offset, offset + 1, e.epoch, () if e.record is None else ((offset, e.record),))
            for offset, e in enumerate(entries, response.read_from)
        )
        return replace(response, batches=batches, records=entries, read_from=-1, read_to=-1)  # type: ignore[arg-type]

    # What users and administrators do.

    def append(self, node: NodeId, count: int) -> None:
        """Append records at a node that believes that it is the leader."""
        quorum, disk = self.nodes[node], self.disks[node]
        assert quorum is not None
        disk.entries += [Entry(quorum.epoch, self.rng.getrandbits(30)) for _ in range(count)]
        self.step(node, events.Appended(disk.end))
        self.flush_later(node, quorum)

    def take_snapshot(self, node: NodeId) -> None:
        quorum, disk = self.nodes[node], self.disks[node]
        if quorum is None:
            return
        end = quorum.high_watermark
        if end > disk.start + 5:
            snapshot = OffsetAndEpoch(end, disk.entries[end - 1 - disk.start].epoch)
            disk.snapshots[snapshot] = snapshot_bytes(quorum.history, self.committed, end)
            self.step(node, events.SnapshotTaken(snapshot))
            if self.rng.random() < 0.7 and self.nodes[node] is quorum:
                disk.entries, disk.flushed = disk.entries[end - disk.start :], disk.flushed - (end - disk.start)
                disk.start = end
                disk.snapshots = {snapshot: disk.snapshots[snapshot]}
                self.step(node, events.LogStartMoved(end))

    def change_voters(self, node: NodeId) -> None:
        quorum = self.nodes[node]
        assert quorum is not None
        other = self.rng.choice(self.ids)
        self.count += 1
        if other in quorum.voters.ids:
            voter = quorum.voters.get(other)
            assert voter is not None
            if len(quorum.voters) > 1:
                self.step(node, events.RequestReceived(self.count, rpc.RemoveVoterRequest(voter.key)))
        else:
            self.step(
                node,
                events.RequestReceived(
                    self.count, rpc.AddVoterRequest(voter_of(other), 2 * self.weather.configs.fetch_timeout_ms)
                ),
            )

    def inject_random_event(self) -> None:
        """Perform a random append, voter change, network partition or repair, crash, resignation or snapshot."""
        draw = self.rng.random()
        leading = self.leading()
        if self.dynamic and leading and self.rng.random() < 0.1:
            self.change_voters(self.rng.choice(leading))
        elif draw < 0.55 and leading:
            self.append(self.rng.choice(leading), self.rng.randint(1, 4))
        elif draw < 0.65:
            self.partition()
        elif draw < 0.75:
            self.cut.clear()
        elif draw < 0.83:
            node = self.rng.choice(leading or self.ids) if self.rng.random() < 0.6 else self.rng.choice(self.ids)
            if self.nodes[node] is not None:
                self.crash(node)
        elif draw < 0.86 and leading:
            self.step(self.rng.choice(leading), events.Resign())
        elif draw < 0.93 and self.snapshots:
            self.take_snapshot(self.rng.choice(self.ids))


def response_epoch(response: rpc.Response) -> int:
    return 0 if isinstance(response, rpc.SupportResponse) else response.epoch


def epochs_of(disk: Disk) -> Iterable[tuple[RaftEpoch, int]]:
    last = None
    for offset, entry in enumerate(disk.entries, disk.start):
        if entry.epoch != last:
            last = entry.epoch
            yield entry.epoch, offset
