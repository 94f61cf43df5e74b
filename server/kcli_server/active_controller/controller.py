"""ActiveController: processes requests against the newest metadata, and responds once the records are committed.

The committed image is what every node has replayed. The tail image is ahead of it by the records that this controller
has appended and the quorum has not committed yet. Decisions read the tail, so that each one sees the one before. A
response is sent only after the commit. A controller that loses the leadership drops the tail: with immutable images
that is one assignment, and every waiting request is rejected with NOT_CONTROLLER.

Source: KIP-631.
"""

import asyncio
import logging
from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from dataclasses import replace
from functools import partial
from typing import Any

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import NO_LEADER, NodeId
from kcli_server.background.loop_turns import ENTRIES_PER_TURN, LoopTurns
from kcli_server.metadata.controller.controller_result import ControllerResult
from kcli_server.metadata.delta import Delta
from kcli_server.metadata.image import Image
from kcli_server.metadata.metadata_records import BeginTransactionRecord, EndTransactionRecord, NoOpRecord, Record
from kcli_server.metadata.record_format import encode
from kcli_server.model.duration_histogram import DurationHistogram
from kcli_server.ports import Clock
from kcli_server.quorum.metadata_quorum import MetadataQuorum
from kcli_server.raft.raft_node import QuorumDescription
from kcli_server.raft.voters import RaftPeer, Voter
from kcli_server.shared_futures import result_of

logger = logging.getLogger(__name__)

FRAMES = (BeginTransactionRecord, EndTransactionRecord)
ENTRIES_PER_PIECE = 100
RECORDS_PER_TURN = 500  # records encoded per event loop iteration


class ActiveController:
    """The KRaft controller of this node: it turns requests into metadata records, and appends them to the metadata log.

    It is `active` while it leads the quorum.
    """

    def __init__(self, quorum: MetadataQuorum, clock: Clock, max_idle_ms: int, *, ignores_case: bool = False) -> None:
        """Create the controller of this node.

        max_idle_ms   metadata.max.idle.interval.ms; 0 disables NoOpRecords
        ignores_case  whether the file system of this node ignores the case of names
        """
        self.ignores_case = ignores_case
        self._quorum = quorum
        self._clock = clock
        self._max_idle_ms = max_idle_ms
        self._loop_turns = LoopTurns()
        self._lock = asyncio.Lock()  # a decision is added to the tail before the next one reads it
        self._tail: Image | None = None
        self._noop_timer: asyncio.TimerHandle | None = None
        self._last: asyncio.Future[None] | None = None  # of this leadership; done when the tail is committed
        self._last_append_ms = 0
        self.appends = 0  # since the start
        self.commits = DurationHistogram()  # the time until they were committed

    @property
    def leader_id(self) -> NodeId:
        """The active controller, as far as this node knows; -1 for none."""
        leader = self._quorum.core.leader_id
        return NO_LEADER if leader is None else leader

    @property
    def leader_peer(self) -> RaftPeer | None:
        """The address of the active controller, as far as this node knows."""
        return self._quorum.core.leader_peer

    async def handle_replica_request(self, message: Any) -> Any:
        """Handle a Raft request from another replica of the metadata log. Raises Rejected."""
        return await self._quorum.handle_replica_request(message)

    @property
    def voters(self) -> tuple[Voter, ...]:
        return self._quorum.core.voters.voters

    def describe_quorum(self, now_ms: int) -> QuorumDescription | None:
        """The quorum as its leader sees it; None if this node is not the leader."""
        return self._quorum.core.describe(now_ms)

    @property
    def kraft_version(self) -> int:
        """The level of kraft.version, which is 1 if the voters are in the metadata log and 0 if they are configured."""
        return self._quorum.core.history.kraft_version

    def upgrade_rejection(self, version: int) -> str | None:
        """Return Kafka's message for why kraft.version cannot be upgraded to `version`, or None if it can."""
        return self._quorum.core.upgrade_rejection(version)

    def upgrade(self, version: int) -> None:
        """Upgrade kraft.version to `version`. Call it only from a function that was passed to `decide`.

        That function's response is held until the upgrade is committed.
        """
        self._last = self._quorum.upgrade(version)

    @property
    def active(self) -> bool:
        return self._tail is not None

    @property
    def image(self) -> Image:
        """Return the latest metadata image, including uncommitted records.

        Raises Rejected(NOT_CONTROLLER) unless this node is the active controller.
        """
        if self._tail is None:
            raise Rejected(ErrorCode.NOT_CONTROLLER)
        return self._tail

    async def lead(self, committed: Image, bootstrap: Sequence[Record]) -> None:
        """Become the active controller. If the log has no metadata yet, first append and commit `bootstrap`."""
        self._tail = committed
        self._last = None
        if bootstrap:
            async with self._lock:
                await self._append(bootstrap)
            await self._wait_for_commit()
        if self._max_idle_ms > 0:
            self._schedule_noop()

    def resign(self) -> None:
        self._tail = None
        if self._noop_timer is not None:
            self._noop_timer.cancel()
            self._noop_timer = None

    async def decide[R](self, decide: Callable[[Image], ControllerResult[R]]) -> R:
        """Call `decide` on the latest metadata image, and append the resulting records.

        Return the response of `decide` after the commit.

        Even a rejection or a response without records waits until the metadata that it read is committed.
        Raises Rejected if `decide` does, or with NOT_CONTROLLER if this node is not the leader, or loses leadership
        before the commit (only the next leader knows whether the records were committed).
        """
        try:
            async with self._lock:
                decision = decide(self.image)
                if decision.records:
                    await self._append(decision.records)
        except Rejected:
            await self._wait_for_commit()
            raise
        await self._wait_for_commit()
        return decision.response

    async def decide_in_turns[R](self, decisions: Iterable[Callable[[Image], ControllerResult[R]]]) -> list[R]:
        """Run one request's controller operations in order, yielding to the event loop between operations.

        Each operation's metadata records are a separate batch. The responses are returned once all batches are
        committed, because waiting for each commit would take many times as long. Raises Rejected like `decide`; earlier
        operations may still take effect.
        """
        responses: list[R] = []
        appended: list[asyncio.Future[None] | None] = []
        for decide in decisions:
            await self._loop_turns.next_turn()
            async with self._lock:
                decision = decide(self.image)
                if decision.records:
                    await self._append(decision.records)
                appended.append(self._last)
            responses.append(decision.response)
        for last in dict.fromkeys(appended):  # all of them: a change of leadership in between may have lost the first
            if last is not None:
                await result_of(last)
        return responses

    async def decide_by_entries[Request, R](
        self,
        decide: Callable[[Image, Request], ControllerResult[R]],
        request: Request,
        request_field: str,
        response_field: str,
        key: Callable[[Any], Hashable],
        max_entries: int = ENTRIES_PER_PIECE,
    ) -> R:
        """Split a large controller request's array into batches, run `decide` on each, and merge the responses.

        The entries must be independent of each other.

        request_field, response_field  the names of the request's array and of the response's array
        key                            returns an entry's subject; entries with the same subject stay in one batch
        max_entries                    entries per decision
        """
        entries = getattr(request, request_field)
        if len(entries) <= max_entries:
            return await self.decide(lambda image: decide(image, request))
        groups: dict[Hashable, list[Any]] = {}
        for at in range(0, len(entries), ENTRIES_PER_TURN):
            await self._loop_turns.next_turn()
            for entry in entries[at : at + ENTRIES_PER_TURN]:
                groups.setdefault(key(entry), []).append(entry)

        def piece(part: list[Any], image: Image) -> ControllerResult[R]:
            return decide(image, replace(request, **{request_field: part}))  # type: ignore[type-var]

        responses: list[Any] = await self.decide_in_turns(
            partial(piece, part) for part in _batches(groups.values(), max_entries)
        )
        results = [result for response in responses for result in getattr(response, response_field)]
        response: R = replace(responses[0], **{response_field: results})
        return response

    async def _wait_for_commit(self) -> None:
        """Wait until everything appended so far is committed. Raises Rejected(NOT_CONTROLLER) if leadership is lost."""
        if self._last is not None:
            # Many requests wait for one append: if one of them is cancelled, the others must still get the result.
            await result_of(self._last)

    async def _append(self, records: Sequence[Record]) -> None:
        """Replay `records` on the uncommitted metadata image, then append them to the log.

        If the replay fails, nothing is appended.
        """
        tail = self.image
        delta = Delta(tail)
        values = list[bytes]()
        for at in range(0, len(records), RECORDS_PER_TURN):
            if at:
                await self._loop_turns.next_turn()
            for record in records[at : at + RECORDS_PER_TURN]:
                if not isinstance(record, FRAMES):
                    delta.replay(record)
                values.append(encode(record, tail.metadata_version))
        if self._tail is not tail:
            raise Rejected(ErrorCode.NOT_CONTROLLER)
        self._append_encoded(delta, values)

    def _append_encoded(self, delta: Delta, values: Sequence[bytes]) -> None:
        last, self._last = self._quorum.append(values)
        self._tail = delta.image(last, self._quorum.core.epoch, self._clock.timestamp_ms())
        self._last_append_ms = began_ms = self._clock.now_ms()
        self.appends += 1
        self._last.add_done_callback(lambda _: self.commits.add(self._clock.now_ms() - began_ms))

    def _schedule_noop(self) -> None:
        self._noop_timer = asyncio.get_running_loop().call_later(self._max_idle_ms / 1000, self._append_noop)

    def _append_noop(self) -> None:
        """Append a NoOpRecord if the metadata log has been idle (KIP-835).

        The record lets observers tell that they are up to date.
        """
        try:
            if self._clock.now_ms() - self._last_append_ms >= self._max_idle_ms and not self._lock.locked():
                self._append_encoded(Delta(self.image), [encode(NoOpRecord(), self.image.metadata_version)])
        except Rejected as e:
            if e.code != ErrorCode.NOT_CONTROLLER:  # this node has just lost the leadership
                logger.error("the metadata log is not advancing: %s", e)  # the node was notified by the failed log
        else:
            self._schedule_noop()


def _batches(groups: Iterable[list[Any]], max_entries: int) -> Iterator[list[Any]]:
    """Merge groups into batches without splitting a group. A batch ends once it has at least `max_entries` entries."""
    piece: list[Any] = []
    for group in groups:
        piece += group
        if len(piece) >= max_entries:
            yield piece
            piece = []
    if piece:
        yield piece
