"""Members of a share group in a simulated cluster: they fetch, accept, release and reject records, or die.

All responses that the members receive go into one Ledger, which checks the invariants. A member reads one partition, so
that it has one share session.
"""

import asyncio
from collections.abc import Callable
from dataclasses import dataclass, field
from random import Random
from uuid import UUID

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages.find_coordinator import FindCoordinatorRequest
from kcli_protocol.messages.share_fetch import (
    AcknowledgementBatch,
    FetchPartition,
    FetchTopic,
    ShareFetchRequest,
    ShareFetchResponse,
)
from kcli_protocol.messages.share_group_heartbeat import ShareGroupHeartbeatRequest
from tests.sim.actors import Place
from tests.sim.client import Broken, Client

ACCEPT, RELEASE, REJECT = 1, 2, 3
LOCK_MS, LIMIT = 1_000, 10
KINDS = (*(ACCEPT,) * 16, *(RELEASE,) * 3, REJECT)
Held = tuple[int, int]  # first and last offset


@dataclass
class Ledger:
    """The state of the records of one partition, according to the responses that members got.

    written    offsets that were acknowledged to a producer
    done       accepted or rejected, and the broker confirmed the acknowledgement
    attempted  a member sent an accept or reject, which may or may not have taken effect
    rejected   done by rejection; maybe_rejected also has the rejections without a response
    delivered  the highest delivery count that a member saw, by offset
    """

    written: set[int] = field(default_factory=set)
    done: set[int] = field(default_factory=set)
    attempted: set[int] = field(default_factory=set)
    rejected: set[int] = field(default_factory=set)
    maybe_rejected: set[int] = field(default_factory=set)
    delivered: dict[int, int] = field(default_factory=dict)

    def given(self, first: int, last: int, count: int, done_before: set[int]) -> None:
        """Record a delivery, and check that it has no offset of `done_before`, the records already known to be done."""
        assert 0 < count <= LIMIT, f"{first}-{last} is delivered for the {count}th time"
        for offset in range(first, last + 1):
            assert offset not in done_before, f"{offset} is done, and is delivered again"
            self.delivered[offset] = max(self.delivered.get(offset, 0), count)

    def says(self, first: int, last: int, kind: int) -> None:
        self.attempted.update(range(first, last + 1))
        if kind == REJECT:
            self.maybe_rejected.update(range(first, last + 1))

    def holds(self, first: int, last: int, kind: int) -> None:
        if kind == REJECT:
            self.rejected.update(range(first, last + 1))
        for offset in range(first, last + 1):
            assert offset not in self.done, f"{offset} is accepted or rejected twice"
            self.done.add(offset)

    @property
    def waits(self) -> list[int]:
        """The offsets that a member has yet to accept or reject.

        Records with a high delivery count are left out: the broker may have archived them after deliveries whose
        responses were lost.
        """
        settled = self.done | self.attempted
        return sorted(offset for offset in self.written - settled if self.delivered.get(offset, 0) < LIMIT // 2)


class ShareMember:
    """A share consumer. `find` returns a client for a broker id (-1: any broker), `lead` for the partition leader."""

    def __init__(
        self,
        name: str,
        place: Place,
        topic_id: UUID,
        ledger: Ledger,
        rng: Random,
        find: Callable[[int], Client],
        lead: Callable[[], Client],
    ) -> None:
        self._name, self._place, self._topic_id, self._ledger = name, place, topic_id, ledger
        self._rng, self._find, self._lead = rng, find, lead
        self._lives = 0
        self.stopping = self.behaving = False

    async def run(self) -> None:
        while not self.stopping:
            self._lives += 1
            leader = self._lead()
            leader.use_newest(ApiKey.SHARE_FETCH)
            try:
                await self._live(f"{self._name}.{self._lives}", leader)
            except Broken:
                pass  # every response that arrived is already in the ledger
            finally:
                leader.disconnect()
            await asyncio.sleep(self._rng.uniform(0.05, 0.5))

    async def _live(self, member_id: str, leader: Client) -> None:
        """Fetch and acknowledge in one share session until an error, a simulated death or the end. Raises Broken."""
        held, epoch = list[Held](), 0
        while not self.stopping:
            if epoch % 8 == 0:
                await self._report(member_id)
            if not self.behaving and self._rng.random() < 0.05:
                if self._rng.random() < 0.5:
                    return  # the member dies while it holds acquired records
                await asyncio.sleep(self._rng.uniform(0.5, 2) * LOCK_MS / 1000)
            kinds = [self._kind() for _ in held]
            response = await self._fetch(leader, member_id, epoch, held, kinds)
            if response.error_code or any(
                partition.error_code for topic in response.responses for partition in topic.partitions
            ):
                return
            partitions = [partition for topic in response.responses for partition in topic.partitions]
            held = [
                (record.first_offset, record.last_offset)
                for partition in partitions
                for record in partition.acquired_records
            ]
            epoch += 1

    def _kind(self) -> int:
        return ACCEPT if self.behaving else self._rng.choice(KINDS)

    async def _report(self, member_id: str) -> None:
        """Send a heartbeat, which also creates the state of the partitions. Raises Broken."""
        any_broker = self._find(-1)
        try:
            any_broker.use_newest(ApiKey.FIND_COORDINATOR)
            response = await any_broker.call(
                ApiKey.FIND_COORDINATOR, FindCoordinatorRequest(coordinator_keys=["workers"])
            )
        finally:
            any_broker.disconnect()
        if response.coordinators[0].error_code:
            raise Broken("there is no coordinator")
        coordinator = self._find(response.coordinators[0].node_id)
        try:
            coordinator.use_newest(ApiKey.SHARE_GROUP_HEARTBEAT)
            request = ShareGroupHeartbeatRequest("workers", member_id, 0, None, [self._place.topic])
            await coordinator.call(ApiKey.SHARE_GROUP_HEARTBEAT, request)
        finally:
            coordinator.disconnect()

    async def _fetch(
        self, leader: Client, member_id: str, epoch: int, held: list[Held], kinds: list[int]
    ) -> ShareFetchResponse:
        """Acknowledge the acquired records and fetch more. Raises Broken."""
        ledger, acknowledgements = self._ledger, list(zip(held, kinds, strict=True))
        now = asyncio.get_running_loop().time
        sent_s, done_when_sent = now(), set(ledger.done)

        def on_response(response: ShareFetchResponse) -> None:
            partitions = [partition for topic in response.responses for partition in topic.partitions]
            if not response.error_code and not any(partition.acknowledge_error_code for partition in partitions):
                for (first, last), kind in acknowledgements:
                    if kind != RELEASE:
                        ledger.holds(first, last, kind)
            # A cut link can delay a response until its locks have expired and other members have finished its records.
            is_outdated = (now() - sent_s) * 1000 > LOCK_MS
            for acquired in [record for partition in partitions for record in partition.acquired_records]:
                ledger.given(
                    acquired.first_offset,
                    acquired.last_offset,
                    acquired.delivery_count,
                    done_when_sent if is_outdated else ledger.done,
                )

        for (first, last), kind in acknowledgements:
            if kind != RELEASE:
                ledger.says(first, last, kind)
        batches = [AcknowledgementBatch(first, last, [kind]) for (first, last), kind in acknowledgements]
        topics = (
            [FetchTopic(self._topic_id, [FetchPartition(self._place.index, batches)])] if batches or not epoch else []
        )
        max_records = self._rng.choice((3, 20))
        request = ShareFetchRequest(
            "workers", member_id, epoch, 300, 1, 1 << 20, max_records, max_records, topics=topics
        )
        response: ShareFetchResponse = await leader.call(ApiKey.SHARE_FETCH, request, on_response)
        if response.error_code == ErrorCode.SHARE_SESSION_NOT_FOUND:
            raise Broken("another leader")
        return response
