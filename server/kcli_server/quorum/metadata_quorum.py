"""MetadataQuorum: one node's part in the metadata quorum, which is the raft core with its log and its files.

The core decides (kcli_server/raft); this class executes its effects, each completely and in order, before the next
step. Committed records are read back from the log, replayed into an image, and published, in steps if there are many.

An append counts only once it is on disk, in a leader as in a follower. The sync runs in a thread, and records appended
meanwhile share the next sync. Snapshots are written and loaded in the background, and the core is notified at the end.
`handle_replica_request` handles requests of other nodes, and `raft_peers` sends this node's requests.

Source: KIP-595, KIP-630.
"""

import asyncio
import logging
from collections import deque
from collections.abc import Callable, Generator, Iterator, Sequence
from dataclasses import replace
from functools import partial
from typing import Any, Protocol

from kcli_protocol.buffers import Buffer
from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import RaftEpoch
from kcli_protocol.records import batch, body, build, control
from kcli_server.background.loop_turns import run_in_steps
from kcli_server.log.partition_log import AppendOrigin, PartitionLog
from kcli_server.log.sync import sync_all
from kcli_server.metadata.delta import Delta, InconsistentRecord
from kcli_server.metadata.image import Image
from kcli_server.metadata.loader import TURN_RECORDS, MetadataLoader, Published
from kcli_server.metadata.record_format import decode
from kcli_server.net.node_client import NodeTraffic
from kcli_server.ports import Clock
from kcli_server.quorum.metadata_snapshots import CorruptSnapshot, SnapshotId, reading
from kcli_server.quorum.promised_end import PromisedEnd
from kcli_server.quorum.quorum_warnings import QuorumWarnings
from kcli_server.quorum.raft_peers import OnEvent, RaftPeers
from kcli_server.quorum.snapshot_generator import SnapshotGenerator
from kcli_server.raft import effects, events, request_messages, response_messages, rpc
from kcli_server.raft.election_state import format_state
from kcli_server.raft.raft_node import RaftNode
from kcli_server.raft.rpc import OffsetAndEpoch
from kcli_server.raft.voters import VoterSet

logger = logging.getLogger(__name__)

QUORUM_STATE = "quorum-state"
READ_BYTES = 1 << 20
# A follower truncates its log only in response to a fetch, and a fetch waits until everything before it is on disk. So
# no flush reports records that were truncated meanwhile, and replaced by others.
NOT_FLUSHING = "the log is not truncated while it is being flushed"
RESIGN_TIMEOUT_MS = 500  # how long a stopping node waits until the other nodes know that it has resigned


class QuorumListener(Protocol):
    """The callbacks through which the metadata quorum notifies its node of commits, leadership changes and failures."""

    def publish(self, delta: Delta, image: Image) -> None:
        """Handle a committed metadata change, given as a delta and the resulting image."""
        ...

    def lead(self) -> None:
        """Called when this node leads the quorum, and has published everything that earlier leaders committed."""
        ...

    def follow(self) -> None:
        """Called when this node does not lead the quorum: another node does, or the leader is unknown."""
        ...

    def broken(self, error: BaseException) -> None:
        """Called when the metadata log cannot be written or read, so that the node cannot continue."""
        ...


class PendingRequest:
    """Another node's request and the future for its response. The Raft core uses it as a Token, by identity."""

    __slots__ = ("message", "response")

    def __init__(self, message: Any) -> None:
        self.message = message
        self.response: asyncio.Future[Any] = asyncio.get_running_loop().create_future()


class MetadataQuorum:
    def __init__(
        self,
        core: RaftNode,
        log: PartitionLog,
        loader: MetadataLoader,
        snapshots: SnapshotGenerator,
        clock: Clock,
        node: QuorumListener,
        cluster_id: str,
        connect: Callable[[OnEvent], RaftPeers],
    ) -> None:
        """Connect the Raft state machine `core` to this node's metadata log, metadata image and peer connections.

        loader   has the image of the latest snapshot; later committed records are read from the log
        connect  creates the connections to other nodes; its argument processes the events from those connections
        """
        self.core = core
        self.log = log
        self._cluster_id, self._peers = cluster_id, connect(self._step)
        self._promised = PromisedEnd(log.files.disk, log.path)
        self._snapshots, self._warnings = snapshots, QuorumWarnings(core.me)
        self._loader = loader
        self._disk = log.files.disk
        self._clock = clock
        self._node = node
        self._committed = self._applied = loader.image.offset + 1  # the offset of the next record to apply
        self._applying: Generator[None] | None = None  # in steps, up to what is committed
        self._leadership_offset: int | None = None  # lead once this offset is applied
        self._pending_appends: deque[tuple[int, asyncio.Future[None]]] = deque()  # (last offset, done) of appends
        self._events: deque[events.Event] = deque()
        self._effects: deque[effects.Effect] = deque()  # of the last event, not executed yet
        self._stepping = self._closed = self._flushing = False
        self._durable_base: int | None = None  # of the newest segment whose file name is durable
        self._timer: asyncio.TimerHandle | None = None
        self._timer_due_ms: int | None = None  # when the timer is due
        self._writing: asyncio.Task[None] | None = None  # writes a snapshot
        self._loading: asyncio.Task[None] | None = None  # loads a snapshot from the leader
        self._loaded: tuple[Sequence[control.Control], Published] | None = None  # until the core has installed it

    @property
    def traffic(self) -> NodeTraffic:
        """The traffic of this node's requests to other nodes."""
        return self._peers.traffic

    @property
    def image(self) -> Image:
        """The cluster metadata as of the last committed record that this node has applied."""
        return self._loader.image

    def start(self) -> None:
        """Start the Raft core. A single voter leads when this returns, though its first record is not yet on disk."""
        self.log.flush()  # the core assumes that the log is on disk, which a killed process may not have done
        self._warnings.elected(self.core.history.electorate, self.core.voters.ids)
        self._step(events.Started())

    async def leave(self) -> None:
        """Resign as leader, and notify the other nodes, so that they need not wait for a timeout."""
        self._step(events.Stopping())
        await self._peers.wait_for_resignation(RESIGN_TIMEOUT_MS)

    def close(self) -> None:
        """Stop the Raft state machine and its background tasks, and reject pending appends. The log stays open."""
        self._step(events.Stopping())
        self._closed = True
        for task in (self._writing, self._loading):
            if task is not None:
                task.cancel()
        self._promised.close()
        self._peers.close()
        if self._timer is not None:
            self._timer.cancel()
        self._reject_pending_appends()

    async def handle_replica_request(self, message: Any) -> Any:
        """Pass another node's Raft request to the Raft state machine, and return the response message.

        Raises Rejected: INCONSISTENT_CLUSTER_ID, INVALID_REQUEST; BROKER_NOT_AVAILABLE while this node stops.
        """
        request = request_messages.of_message(message, self._cluster_id)
        if self._closed:
            raise Rejected(ErrorCode.BROKER_NOT_AVAILABLE)
        if isinstance(request, rpc.FetchRequest) and self.core.is_leader and request.replica.id >= 0:
            self._warnings.fetched(request.replica)
        if isinstance(request, rpc.BeginEpochRequest) and self.core.history.kraft_version == 0:
            self._warnings.began(request.leader_id, self.core.voters.ids)
        pending = PendingRequest(message)
        self._step(events.RequestReceived(pending, request))
        return await pending.response

    def append(self, values: Sequence[bytes]) -> tuple[int, asyncio.Future[None]]:
        """Append encoded records as one batch of this epoch; return the last offset, and a future, done at commit.

        Raises Rejected(NOT_CONTROLLER): this node does not lead.
        """
        if self._closed or not self.core.is_leader:
            raise Rejected(ErrorCode.NOT_CONTROLLER)
        timestamp_ms = self._clock.timestamp_ms()
        epoch = self.core.epoch
        data = build.build(
            [batch.Record(0, timestamp_ms, None, value) for value in values],
            base_offset=self.log.leo,
            leader_epoch=epoch,
        )
        last = self._append(data, epoch, timestamp_ms)
        committed: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        self._pending_appends.append((last, committed))
        self._step(events.Appended(last + 1))
        return last, committed

    def upgrade(self, version: int) -> asyncio.Future[None]:
        """Upgrade kraft.version, and return a future that completes when the upgrade is committed.

        The Raft state machine must already have approved the upgrade.
        """
        self._step(events.Upgrade(version))
        committed: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        self._pending_appends.append((self.log.leo - 1, committed))
        return committed

    def _append(self, data: bytes, epoch: int, timestamp_ms: int) -> int:
        """Append a batch to the metadata log and return its last offset.

        One flush covers all appends of this loop iteration.
        """
        appended = self.log.append(data, epoch, timestamp_ms, origin=AppendOrigin.RAFT_LEADER)
        self._flush_soon()
        return appended.last_offset

    def _flush_soon(self) -> None:
        if not self._flushing:
            self._flushing = True
            asyncio.get_running_loop().call_soon(self._flush)

    def _flush(self) -> None:
        """Sync the log: in a thread, unless a new segment's file name must be made durable too."""
        if self._closed:
            return
        end = self.log.leo
        if self.log.segments.active.base != self._durable_base:
            try:
                self.log.flush()
            except Rejected as e:
                self._node.broken(e)
                return
            self._durable_base = self.log.segments.active.base
            self._on_flushed(end)
        else:
            paths = [self.log.segments.active.log_path]
            syncing = asyncio.get_running_loop().run_in_executor(None, sync_all, self._disk, paths, ())
            syncing.add_done_callback(partial(self._on_synced, end))

    def _on_synced(self, end: int, syncing: asyncio.Future[None]) -> None:
        error = syncing.exception()
        if error is not None:
            self._node.broken(error)
        elif not self._closed:
            self._on_flushed(end)

    def _on_flushed(self, end: int) -> None:
        """Notify the Raft state machine that the log is flushed up to offset `end`; flush again if it has grown."""
        self._flushing = False
        if self.log.leo > end:
            self._flush_soon()
        self._step(events.Flushed(end))

    # Steps of the core

    def _step(self, event: events.Event) -> None:
        self._events.append(event)
        self._process_events()

    def _process_events(self, first: Callable[[], None] | None = None) -> None:
        """Call `first`, if given, then feed the queued events to the Raft state machine and execute its effects.

        Processing pauses while the log is being truncated: the state machine relies on the log's new end, and so may
        other nodes once they know it.
        """
        if self._stepping or self._closed:
            return
        self._stepping = True
        try:
            if first is not None:
                first()
            while self.log.truncation is None and (self._effects or self._events):
                if self._effects:
                    self._execute(self._effects.popleft())
                else:
                    self._effects.extend(self.core.step(self._events.popleft(), self._clock.now_ms()))
        except (OSError, Rejected, CorruptSnapshot, InconsistentRecord) as e:
            self._effects.clear()
            self._node.broken(e)
        finally:
            self._stepping = False
        if self.log.truncation is None:
            self._set_timer()

    def _set_timer(self) -> None:
        """Set a timer for the Raft state machine's next deadline, unless an earlier timer is already set.

        If the deadline moves later, as with each fetch, the old timer stays.
        """
        deadline, due = self.core.next_deadline_ms, self._timer_due_ms
        if deadline is not None and (due is None or deadline < due) and not self._closed:
            if self._timer is not None:
                self._timer.cancel()
            self._timer_due_ms, wait_s = deadline, max(deadline - self._clock.now_ms(), 0) / 1000
            self._timer = asyncio.get_running_loop().call_later(wait_s, self._on_timer)

    def _on_timer(self) -> None:
        self._timer_due_ms = None
        self._step(events.Ticked())

    def _execute(self, effect: effects.Effect) -> None:
        match effect:
            case effects.Persist(state):
                voters = self.core.voters.ids
                self._disk.replace(
                    f"{self.log.path}/{QUORUM_STATE}", format_state(state, voters, self.core.history.kraft_version)
                )
            case effects.Promise(end, lowered):
                self._promised.write(end, durably=lowered)
            case effects.AppendControl(controls, base_offset, epoch):
                timestamp_ms = self._clock.timestamp_ms()
                data = control.batch_of(
                    controls, base_offset=base_offset, leader_epoch=epoch, timestamp_ms=timestamp_ms
                )
                self._append(data, epoch, timestamp_ms)
            case effects.HwAdvanced(offset):
                self._committed = offset
                if self._applying is None:
                    self._applying = self._apply()
                    self._apply_next()
            case effects.Lead(_, start_offset):
                self._leadership_offset = start_offset
            case effects.Follow():
                self._leadership_offset = None
                self._reject_pending_appends()
                self._check_identity()
                self._node.follow()
            case _:
                self._execute_io(effect)

    def _execute_io(self, effect: effects.Effect) -> None:
        match effect:
            case effects.Send(peer, request):
                self._peers.send(peer, request)
            case effects.Respond(PendingRequest() as pending, response):
                self._respond(pending, response)
            case effects.AppendFetched(records):
                self.log.append_as_follower(records, self._clock.timestamp_ms())
                self._flush_soon()
            case effects.Truncate(end_offset):
                assert not self._flushing, NOT_FLUSHING
                self.log.truncate_to(end_offset, in_background=True)
                self._resume_after_truncation()
            case effects.StoreSnapshot(id_, position, data):
                if self._loading is not None:
                    self._loading.cancel()
                self._snapshots.store(SnapshotId(*id_), position, data)
            case effects.LoadSnapshot(id_):
                self._loading = asyncio.get_running_loop().create_task(self._load(SnapshotId(*id_)))
            case effects.InstallSnapshot(id_):
                self._install(SnapshotId(*id_))
            case _:
                raise AssertionError(f"{effect} is not an effect for the shell")

    # Requests of other nodes

    def _respond(self, pending: PendingRequest, response: rpc.Response) -> None:
        """Send a Raft response, first reading the log records or snapshot bytes that it must carry."""
        data: Buffer = b""
        size = 0
        match response:
            case rpc.FetchResponse(read_from=start, read_to=end) if start >= 0:
                data = self.log.read(start, READ_BYTES, end, minimum_one=True).data
            case rpc.FetchSnapshotResponse(ErrorCode.NONE, snapshot=snapshot, position=position):
                size, data = self._snapshots.piece(SnapshotId(*snapshot), position, READ_BYTES)
                if position >= size:
                    response = replace(response, error=ErrorCode.POSITION_OUT_OF_RANGE)
        if not pending.response.done():
            pending.response.set_result(response_messages.to_message(pending.message, response, data, size))

    async def _load(self, id_: SnapshotId) -> None:
        """Load a snapshot from the leader in the background: with many topics it takes a second."""
        try:
            data = await asyncio.get_running_loop().run_in_executor(None, self._snapshots.fetched, id_)
            snapshot = await run_in_steps(reading(data, id_.file_name))
            await run_in_steps(self._wait_until_applied())
            loaded = await run_in_steps(
                self._loader.load_snapshot(snapshot.records, id_.end_offset - 1, id_.epoch, snapshot.last_timestamp_ms)
            )
        except (OSError, CorruptSnapshot, InconsistentRecord) as e:
            self._node.broken(e)
            return
        self._loaded = snapshot.controls, loaded
        self._step(events.SnapshotLoaded(OffsetAndEpoch(id_.end_offset, RaftEpoch(id_.epoch))))
        self._loaded = None

    def _wait_until_applied(self) -> Generator[None]:
        """Yield until all committed records are applied. No more records are applied once a snapshot is loaded."""
        while self._applying is not None:
            yield

    def _install(self, id_: SnapshotId) -> None:
        """Replace the log and the image with the snapshot that was loaded from the leader."""
        assert not self._flushing, NOT_FLUSHING
        assert self._loaded is not None, "the core installs only what was loaded just now"
        controls, published = self._loaded
        self._snapshots.finish(id_)
        self.log.truncate_fully_and_start_at(id_.end_offset, self._clock.timestamp_ms(), in_background=True)
        self._resume_after_truncation()
        versions = [record.kraft_version for record in controls if isinstance(record, control.KRaftVersion)]
        voters = [VoterSet.of(record) for record in controls if isinstance(record, control.Voters)]
        installed = events.SnapshotInstalled(
            OffsetAndEpoch(id_.end_offset, RaftEpoch(id_.epoch)),
            versions[-1] if versions else 0,
            voters[-1] if voters else None,
        )
        self._events.appendleft(installed)
        self._applying = None
        self._applied = self._committed = self.log.hw = id_.end_offset
        self._loader.install_snapshot(published)
        self._node.publish(*published)

    def _resume_after_truncation(self) -> None:
        if self.log.truncation is not None:
            self.log.truncation.on_finished(self._process_events)

    def _reject_pending_appends(self) -> None:
        pending_appends, self._pending_appends = self._pending_appends, deque()
        for _, committed in pending_appends:
            if not committed.done():
                committed.set_exception(Rejected(ErrorCode.NOT_CONTROLLER))
                committed.exception()  # the waiting request may be cancelled

    # Applying committed records

    def _apply_next(self) -> None:
        """Apply the next batch of committed records, and schedule the following step."""
        if self._applying is None:
            return  # a snapshot was installed instead
        try:
            next(self._applying)
        except StopIteration:
            self._applying = None
        else:
            asyncio.get_running_loop().call_soon(self._process_events, self._apply_next)

    def _apply(self) -> Generator[None]:
        """Replay and publish what is committed, and complete the appends that wait for it."""
        turn_end = self._applied + TURN_RECORDS
        while self._applied < self._committed:
            data = self.log.read(self._applied, READ_BYTES, self._committed, minimum_one=True).data
            for at, head in batch.headers(data):
                yield from self._apply_batch(data, at, head)
                self._on_published(head.next_offset)
                if head.next_offset >= turn_end:
                    yield
                    turn_end = head.next_offset + TURN_RECORDS

    def _on_published(self, offset: int) -> None:
        """Complete the pending appends and finish becoming leader, once all metadata below `offset` is published."""
        self.log.hw = offset
        while self._pending_appends and self._pending_appends[0][0] < offset:
            _, committed = self._pending_appends.popleft()
            if not committed.done():
                committed.set_result(None)
        if self._leadership_offset is not None and offset > self._leadership_offset:
            self._leadership_offset = None
            self._node.lead()

    def maintain_snapshots(self) -> None:
        """Take a snapshot if one is due, and delete old snapshots and the records that they made unnecessary."""
        if self.log.truncation is not None:
            return
        try:
            self._maintain_snapshots()
        except (OSError, Rejected) as e:
            self._node.broken(e)

    def _maintain_snapshots(self) -> None:
        now_ms, timestamp_ms = self._clock.now_ms(), self._clock.timestamp_ms()
        is_complete = self.image.offset + 1 == self._applied  # not inside a transaction
        if is_complete and self._writing is None and not self._closed:
            snapshot = self._snapshots.take(self.image, self.core.history, now_ms, timestamp_ms)
            if snapshot is not None:
                self._writing = asyncio.get_running_loop().create_task(self._write(*snapshot))
        start = self._snapshots.expire(self.log.size, timestamp_ms)
        if start is not None and start > self.log.log_start_offset:
            self.log.advance_log_start(start)
            self._step(events.LogStartMoved(start))
        self.log.tick(now_ms, timestamp_ms, self.log.hw)  # deletes the segments below the start

    async def _write(self, id_: SnapshotId, pieces: Iterator[bytes]) -> None:
        """Write a snapshot in the background: with many topics it takes a second."""
        try:
            data = bytearray()
            for piece in pieces:
                data += piece
                await asyncio.sleep(0)
            await asyncio.get_running_loop().run_in_executor(None, self._snapshots.write, id_, bytes(data))
            if id_.end_offset > self.log.log_start_offset:
                self._step(events.SnapshotTaken(OffsetAndEpoch(id_.end_offset, RaftEpoch(id_.epoch))))
            else:  # a later one was installed from the leader
                self._snapshots.remove(id_)
        except OSError as e:
            self._node.broken(e)
        finally:
            self._writing = None

    def _apply_batch(self, data: Buffer, at: int, head: batch.Header) -> Generator[None]:
        epoch = head.partition_leader_epoch
        if head.is_control:
            self._read_controls(data, at, epoch)
            published = self._loader.load_batch(head.last_offset, epoch, head.max_timestamp, ())
        else:
            records = (decode(record.value or b"") for record in body.of_batch(data, at))
            published = yield from self._loader.replay_batch(head.base_offset, epoch, head.max_timestamp, records)
        self._applied = head.next_offset
        self._snapshots.applied(head.size)
        for delta, image in published:
            self._node.publish(delta, image)

    def _read_controls(self, data: Buffer, at: int, epoch: int) -> None:
        """Warn if a batch's LeaderChange or Voters control records contradict this node's voter config or identity."""
        for record in body.of_batch(data, at):
            control_record = control.decode(record.key, record.value)
            if (
                isinstance(control_record, control.LeaderChange)
                and control_record.version == 0
                and epoch == self.core.epoch
            ):
                self._warnings.led(control_record, self.core.voters.ids)
            elif isinstance(control_record, control.Voters):
                self._check_identity()

    def _check_identity(self) -> None:
        in_log = self.core.history.kraft_version > 0 and self.core.leader_id is not None
        self._warnings.voters(self.core.voters.get(self.core.me.id) if in_log else None)
