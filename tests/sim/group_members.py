"""Members of a consumer group in a simulated cluster: they join, read, commit, leave, pause and die.

A member follows the classic protocol as Kafka's clients do: a coordinator that goes away is looked for again, and the
generation is kept until somebody says that it is over. What each owned, delivered and committed goes into one Ledger,
which knows what may not be.
"""

import asyncio
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, field
from random import Random
from typing import Any

from kcli_protocol import consumer_protocol as embedded
from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages.find_coordinator import FindCoordinatorRequest
from kcli_protocol.messages.heartbeat import HeartbeatRequest
from kcli_protocol.messages.join_group import JoinGroupRequest, JoinGroupRequestProtocol, JoinGroupResponse
from kcli_protocol.messages.leave_group import LeaveGroupRequest, MemberIdentity
from kcli_protocol.messages.offset_commit import (
    OffsetCommitRequest,
    OffsetCommitRequestPartition,
    OffsetCommitRequestTopic,
)
from kcli_protocol.messages.offset_fetch import OffsetFetchRequest, OffsetFetchRequestGroup, OffsetFetchRequestTopics
from kcli_protocol.messages.sync_group import SyncGroupRequest, SyncGroupRequestAssignment
from tests.sim.actors import Place
from tests.sim.client import Broken, Client

SESSION_MS, REBALANCE_MS, HEARTBEAT_S = 3_000, 4_000, 0.3
NEWEST_BY_NAME = 9  # of OffsetCommit and OffsetFetch: later versions name topics by id
LOST = (ErrorCode.NOT_COORDINATOR, ErrorCode.COORDINATOR_NOT_AVAILABLE, ErrorCode.COORDINATOR_LOAD_IN_PROGRESS)


class Refused(Exception):
    def __init__(self, code: int) -> None:
        super().__init__(ErrorCode(code).name)
        self.code = ErrorCode(code)


@dataclass
class Ledger:
    """What all members of one group did, by generation.

    They begin anew when nobody was left and the next one speaks the other protocol. So a partition has two owners in a
    generation only if the former one is still told that it is in it.

    members   all that there ever were
    ousted    when another one was given what a member had in a generation
    sent      how far anybody ever asked to commit
    acked     (generation, offset) of each acknowledged commit
    heard     called at the moment at which a commit is acknowledged
    """

    heard: Callable[[], None]

    members: list["Member"] = field(default_factory=list)
    owners: dict[tuple[int, Place], str] = field(default_factory=dict)
    ousted: dict[tuple[str, int, Place], int] = field(default_factory=dict)
    time: int = 0  # counts what was told to members
    sent: dict[Place, int] = field(default_factory=dict)
    acked: dict[Place, list[tuple[int, int]]] = field(default_factory=dict)
    commits: int = 0
    generations: set[int] = field(default_factory=set)

    def owns(self, member: str, generation: int, places: Sequence[Place]) -> None:
        self.generations.add(generation)
        self.time += 1
        for place in places:
            owner = self.owners.get((generation, place), member)
            self.owners[generation, place] = member
            if owner != member:
                self.ousted.setdefault((owner, generation, place), self.time)

    def reads(self, reader: "Member", places: Iterable[Place]) -> None:
        """A member got partitions. No other member whose session may still be valid may read them."""
        now = asyncio.get_running_loop().time()
        for other in self.members:
            shared = set() if other is reader else other.owned.intersection(places)
            lasts = other.in_session_s + SESSION_MS / 1000 > now
            assert not (shared and lasts), f"{sorted(shared)} are read by {other.name} and by {reader.name}"

    def is_in(self, member: str, generation: int, places: Iterable[Place], asked: int) -> None:
        """A member learnt its generation and partitions. asked: when it sent the request."""
        for place in places:
            since = self.ousted.get((member, generation, place), asked)
            assert since >= asked, f"{place} has two owners in generation {generation}: {member}, and one more"

    def least(self, place: Place, generation: int) -> int:
        """The lowest committed offset that the owner of a partition in this generation may find."""
        return max((offset for of, offset in self.acked.get(place, ()) if of <= generation), default=-1)

    def found(self, place: Place, offset: int, least: int) -> None:
        assert offset >= least, f"{place}: {offset} is committed, and {least} was acknowledged before"
        assert offset <= self.sent.get(place, -1), f"{place}: {offset} is committed, and nobody asked for that"

    def committed(self, place: Place, generation: int, offset: int) -> None:
        self.acked.setdefault(place, []).append((generation, offset))
        self.commits += 1


class Member:
    """find: returns a client for any broker, or for the broker with this id."""

    def __init__(
        self, name: str, group: str, places: Sequence[Place], ledger: Ledger, rng: Random, find: Callable[[int], Client]
    ) -> None:
        self.name, self.group, self.places, self.ledger, self.rng, self._find = name, group, places, ledger, rng, find
        self.member_id, self.generation = "", -1
        self.positions: dict[Place, int] = {}
        self.stopping = self.behaving = self.dead = False
        self.in_session_s = -SESSION_MS / 1000  # when it sent the last request that renewed its session
        self._client: Client | None = None
        ledger.members.append(self)

    @property
    def owned(self) -> frozenset[Place]:
        return frozenset(self.positions)

    def die(self) -> None:
        """Stop without leaving the group."""
        self._lose_coordinator()
        self.dead, self.positions = True, {}

    async def run(self) -> None:
        while not (self.stopping or self.dead):
            try:
                await self._join()
                await self._work()
            except Broken:
                self._lose_coordinator()
            except Refused as refused:
                self._heed(refused.code)
            await asyncio.sleep(self.rng.uniform(0.02, 0.2))
        self._lose_coordinator()

    def _heed(self, code: ErrorCode) -> None:
        if code in LOST:
            self._lose_coordinator()
        elif code is ErrorCode.UNKNOWN_MEMBER_ID:
            self.member_id = ""
        if code not in LOST:
            self.generation, self.positions = -1, {}

    def _lose_coordinator(self) -> None:
        if self._client is not None:
            self._client.disconnect()
            self._client = None

    async def _call(self, key: int, request: Any) -> Any:
        """Send a request to the coordinator. Raises Broken, and Refused for an error of the whole request."""
        if self.dead:
            raise Broken("dead")
        if self._client is None:
            await self._find_coordinator()
        assert self._client is not None
        answer = await self._client.call(key, request)
        code = getattr(answer, "error_code", 0)
        if code and code != ErrorCode.MEMBER_ID_REQUIRED:
            raise Refused(code)
        return answer

    async def _find_coordinator(self) -> None:
        anybody = self._find(-1)
        try:
            anybody.use_newest(ApiKey.FIND_COORDINATOR)
            answer = await anybody.call(ApiKey.FIND_COORDINATOR, FindCoordinatorRequest(coordinator_keys=[self.group]))
        finally:
            anybody.disconnect()
        row = answer.coordinators[0]
        if row.error_code:
            raise Refused(row.error_code)
        self._client = client = self._find(row.node_id)
        heartbeats = (ApiKey.HEARTBEAT, ApiKey.CONSUMER_GROUP_HEARTBEAT, ApiKey.STREAMS_GROUP_HEARTBEAT)
        for key in (ApiKey.JOIN_GROUP, ApiKey.SYNC_GROUP, ApiKey.LEAVE_GROUP, *heartbeats):
            client.use_newest(key)
        client.use(ApiKey.OFFSET_COMMIT, NEWEST_BY_NAME)
        client.use(ApiKey.OFFSET_FETCH, NEWEST_BY_NAME)

    # one life in one generation

    async def _join(self) -> None:
        if self.generation >= 0:
            return  # only the coordinator was lost
        topics = sorted({place.topic for place in self.places})
        protocols = [JoinGroupRequestProtocol("range", embedded.encode(embedded.Subscription(topics), 1))]
        while True:
            request = JoinGroupRequest(
                self.group, SESSION_MS, REBALANCE_MS, self.member_id, None, "consumer", protocols
            )
            answer: JoinGroupResponse = await self._call(ApiKey.JOIN_GROUP, request)
            self.member_id = answer.member_id
            if answer.error_code != ErrorCode.MEMBER_ID_REQUIRED:
                break
        given = []
        if answer.leader == self.member_id:
            ids = sorted(row.member_id for row in answer.members)
            given = [SyncGroupRequestAssignment(id_, _dealt(self.places[at :: len(ids)])) for at, id_ in enumerate(ids)]
        sync = SyncGroupRequest(self.group, answer.generation_id, self.member_id, None, "consumer", "range", given)
        mine = embedded.read_assignment((await self._call(ApiKey.SYNC_GROUP, sync)).assignment).assigned_partitions
        assigned = {(row.topic, index) for row in mine for index in row.partitions}
        places = [place for place in self.places if (place.topic, place.index) in assigned]
        self.ledger.owns(self.member_id, answer.generation_id, places)
        self.ledger.reads(self, places)
        await self._read_positions(answer.generation_id, places)
        self.generation = answer.generation_id

    async def _read_positions(self, generation: int, places: Sequence[Place]) -> None:
        least = {place: self.ledger.least(place, generation) for place in places}
        topics = [OffsetFetchRequestTopics(place.topic, partition_indexes=[place.index]) for place in places]
        group_request = OffsetFetchRequestGroup(self.group, None, -1, topics)
        answer = await self._call(ApiKey.OFFSET_FETCH, OffsetFetchRequest(groups=[group_request], require_stable=True))
        if answer.groups[0].error_code:
            raise Refused(answer.groups[0].error_code)
        positions = {}
        for place, topic in zip(places, answer.groups[0].topics, strict=True):
            offset = topic.partitions[0].committed_offset
            self.ledger.found(place, offset, least[place])
            positions[place] = max(offset, 0)
        self.positions = positions

    async def _work(self) -> None:
        while not (self.stopping or self.dead):
            await asyncio.sleep(self.rng.uniform(0.5, 1) * HEARTBEAT_S)
            if not self.behaving and self.rng.random() < 0.02:
                await self._misbehave()
                return
            if self.positions and self.rng.random() < 0.7:
                await self._commit()
            sent_at, beat = self.ledger.time, HeartbeatRequest(self.group, self.generation, self.member_id)
            sent_s = asyncio.get_running_loop().time()
            await self._call(ApiKey.HEARTBEAT, beat)
            self.in_session_s = sent_s
            self.ledger.is_in(self.member_id, self.generation, self.positions, sent_at)

    async def _commit(self) -> None:
        for place in self.positions:
            self.positions[place] += self.rng.randint(0, 9)
            self.ledger.sent[place] = max(self.ledger.sent.get(place, -1), self.positions[place])
        committed, generation = dict(self.positions), self.generation
        topics = [
            OffsetCommitRequestTopic(place.topic, partitions=[OffsetCommitRequestPartition(place.index, offset)])
            for place, offset in committed.items()
        ]
        request = OffsetCommitRequest(self.group, generation, self.member_id, topics=topics)
        answer = await self._call(ApiKey.OFFSET_COMMIT, request)
        codes = {
            (topic.name, row.partition_index): row.error_code for topic in answer.topics for row in topic.partitions
        }
        for place, offset in committed.items():
            if codes[place.topic, place.index]:
                raise Refused(codes[place.topic, place.index])
            self.ledger.committed(place, generation, offset)
        self.ledger.heard()

    async def _leave(self) -> None:
        self.positions = {}
        await self._call(ApiKey.LEAVE_GROUP, LeaveGroupRequest(self.group, members=[MemberIdentity(self.member_id)]))

    async def _misbehave(self) -> None:
        """Leave, die without leaving, or pause; some pauses are longer than the session timeout."""
        what = self.rng.choice(["leave", "die", "pause", "pause"])
        if what == "pause":
            await asyncio.sleep(self.rng.uniform(0.5, 2 * SESSION_MS / 1000))
            return
        try:
            if what == "leave":
                await self._leave()
        finally:  # whoever leaves is gone, whether the coordinator has heard of it or not
            self._lose_coordinator()
            self.member_id, self.generation, self.positions = "", -1, {}
        await asyncio.sleep(self.rng.uniform(0.1, 3))


def _dealt(places: Sequence[Place]) -> bytes:
    rows = [embedded.TopicPartition(place.topic, [place.index]) for place in places]
    return embedded.encode(embedded.Assignment(rows), 1)
