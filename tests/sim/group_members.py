"""Members of a consumer group in a simulated cluster: they join, read, commit, leave, pause and die.

A member follows the classic protocol as Kafka's clients do: it looks up a lost coordinator again, and keeps its
generation until a response says that the generation has ended. What each member owned, delivered and committed is
recorded in one Ledger, which checks the invariants.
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
NEWEST_BY_NAME = 9  # the last version of OffsetCommit and OffsetFetch with topic names; later versions use ids
LOST = (ErrorCode.NOT_COORDINATOR, ErrorCode.COORDINATOR_NOT_AVAILABLE, ErrorCode.COORDINATOR_LOAD_IN_PROGRESS)


class BrokerError(Exception):
    def __init__(self, code: int) -> None:
        super().__init__(ErrorCode(code).name)
        self.code = ErrorCode(code)


@dataclass
class Ledger:
    """The history of all members of one group, by generation, with checks of its invariants.

    Generations restart when the group was empty and the next member uses the other protocol. So a partition has two
    owners in a generation only if the coordinator still confirms that generation to the previous owner.

    members   all members that have ever existed
    ousted    when a member's partition was assigned to another member in the same generation
    sent      the highest offset that any member has tried to commit, by partition
    acked     (generation, offset) of each acknowledged commit
    heard     called at the moment at which a commit is acknowledged
    """

    heard: Callable[[], None]

    members: list[Member] = field(default_factory=list)
    owners: dict[tuple[int, Place], str] = field(default_factory=dict)
    ousted: dict[tuple[str, int, Place], int] = field(default_factory=dict)
    time: int = 0  # a logical clock that counts the assignments sent to members
    sent: dict[Place, int] = field(default_factory=dict)
    acked: dict[Place, list[tuple[int, int]]] = field(default_factory=dict)
    commits: int = 0
    generations: set[int] = field(default_factory=set)

    def owns(self, member: str, generation: int, partitions: Sequence[Place]) -> None:
        self.generations.add(generation)
        self.time += 1
        for partition in partitions:
            owner = self.owners.get((generation, partition), member)
            self.owners[generation, partition] = member
            if owner != member:
                self.ousted.setdefault((owner, generation, partition), self.time)

    def reads(self, reader: Member, partitions: Iterable[Place]) -> None:
        """Record that `reader` got partitions, and assert that no other member whose session may be live has them."""
        now = asyncio.get_running_loop().time()
        for member in self.members:
            shared = set() if member is reader else member.owned.intersection(partitions)
            has_session = member.in_session_s + SESSION_MS / 1000 > now
            assert not (shared and has_session), f"{sorted(shared)} are read by {member.name} and by {reader.name}"

    def assert_sole_owner(self, member: str, generation: int, partitions: Iterable[Place], sent_at: int) -> None:
        """Assert that a member with a confirmed generation had not lost its partitions before `sent_at`.

        `sent_at` is the time of the member's request.
        """
        for partition in partitions:
            since = self.ousted.get((member, generation, partition), sent_at)
            assert since >= sent_at, f"{partition} has two owners in generation {generation}: {member}, and one more"

    def least(self, partition: Place, generation: int) -> int:
        """The lowest committed offset that the owner of a partition in this generation may find."""
        return max((offset for of, offset in self.acked.get(partition, ()) if of <= generation), default=-1)

    def found(self, partition: Place, offset: int, min_offset: int) -> None:
        assert offset >= min_offset, f"{partition}: {offset} is committed, and {min_offset} was acknowledged before"
        assert offset <= self.sent.get(partition, -1), f"{partition}: {offset} is committed, and nobody asked for that"

    def committed(self, partition: Place, generation: int, offset: int) -> None:
        self.acked.setdefault(partition, []).append((generation, offset))
        self.commits += 1


class Member:
    """A simulated classic group member.

    `find` returns a client for the broker with a given id, or for any broker (-1).
    """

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
            except BrokerError as error:
                self._handle_error(error.code)
            await asyncio.sleep(self.rng.uniform(0.02, 0.2))
        self._lose_coordinator()

    def _handle_error(self, code: ErrorCode) -> None:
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
        """Send a request to the coordinator. Raises Broken, and BrokerError for a top-level error code."""
        if self.dead:
            raise Broken("dead")
        if self._client is None:
            await self._find_coordinator()
        assert self._client is not None
        response = await self._client.call(key, request)
        code = getattr(response, "error_code", 0)
        if code and code != ErrorCode.MEMBER_ID_REQUIRED:
            raise BrokerError(code)
        return response

    async def _find_coordinator(self) -> None:
        bootstrap_client = self._find(-1)
        try:
            bootstrap_client.use_newest(ApiKey.FIND_COORDINATOR)
            response = await bootstrap_client.call(
                ApiKey.FIND_COORDINATOR, FindCoordinatorRequest(coordinator_keys=[self.group])
            )
        finally:
            bootstrap_client.disconnect()
        coordinator = response.coordinators[0]
        if coordinator.error_code:
            raise BrokerError(coordinator.error_code)
        self._client = client = self._find(coordinator.node_id)
        heartbeats = (ApiKey.HEARTBEAT, ApiKey.CONSUMER_GROUP_HEARTBEAT, ApiKey.STREAMS_GROUP_HEARTBEAT)
        for key in (ApiKey.JOIN_GROUP, ApiKey.SYNC_GROUP, ApiKey.LEAVE_GROUP, *heartbeats):
            client.use_newest(key)
        client.use(ApiKey.OFFSET_COMMIT, NEWEST_BY_NAME)
        client.use(ApiKey.OFFSET_FETCH, NEWEST_BY_NAME)

    # membership in one generation

    async def _join(self) -> None:
        if self.generation >= 0:
            return  # only the coordinator was lost
        topics = sorted({partition.topic for partition in self.places})
        protocols = [JoinGroupRequestProtocol("range", embedded.encode(embedded.Subscription(topics), 1))]
        while True:
            request = JoinGroupRequest(
                self.group, SESSION_MS, REBALANCE_MS, self.member_id, None, "consumer", protocols
            )
            response: JoinGroupResponse = await self._call(ApiKey.JOIN_GROUP, request)
            self.member_id = response.member_id
            if response.error_code != ErrorCode.MEMBER_ID_REQUIRED:
                break
        assignments = []
        if response.leader == self.member_id:
            ids = sorted(member.member_id for member in response.members)
            assignments = [
                SyncGroupRequestAssignment(id_, _encode_assignment(self.places[at :: len(ids)]))
                for at, id_ in enumerate(ids)
            ]
        sync = SyncGroupRequest(
            self.group, response.generation_id, self.member_id, None, "consumer", "range", assignments
        )
        mine = embedded.read_assignment((await self._call(ApiKey.SYNC_GROUP, sync)).assignment).assigned_partitions
        assigned = {(topic.topic, index) for topic in mine for index in topic.partitions}
        partitions = [partition for partition in self.places if (partition.topic, partition.index) in assigned]
        self.ledger.owns(self.member_id, response.generation_id, partitions)
        self.ledger.reads(self, partitions)
        await self._read_positions(response.generation_id, partitions)
        self.generation = response.generation_id

    async def _read_positions(self, generation: int, partitions: Sequence[Place]) -> None:
        min_offsets = {partition: self.ledger.least(partition, generation) for partition in partitions}
        topics = [
            OffsetFetchRequestTopics(partition.topic, partition_indexes=[partition.index]) for partition in partitions
        ]
        group_request = OffsetFetchRequestGroup(self.group, None, -1, topics)
        response = await self._call(
            ApiKey.OFFSET_FETCH, OffsetFetchRequest(groups=[group_request], require_stable=True)
        )
        if response.groups[0].error_code:
            raise BrokerError(response.groups[0].error_code)
        positions = {}
        for partition, topic in zip(partitions, response.groups[0].topics, strict=True):
            offset = topic.partitions[0].committed_offset
            self.ledger.found(partition, offset, min_offsets[partition])
            positions[partition] = max(offset, 0)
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
            self.ledger.assert_sole_owner(self.member_id, self.generation, self.positions, sent_at)

    async def _commit(self) -> None:
        for partition in self.positions:
            self.positions[partition] += self.rng.randint(0, 9)
            self.ledger.sent[partition] = max(self.ledger.sent.get(partition, -1), self.positions[partition])
        committed, generation = dict(self.positions), self.generation
        topics = [
            OffsetCommitRequestTopic(
                partition.topic, partitions=[OffsetCommitRequestPartition(partition.index, offset)]
            )
            for partition, offset in committed.items()
        ]
        request = OffsetCommitRequest(self.group, generation, self.member_id, topics=topics)
        response = await self._call(ApiKey.OFFSET_COMMIT, request)
        codes = {
            (topic.name, result.partition_index): result.error_code
            for topic in response.topics
            for result in topic.partitions
        }
        for partition, offset in committed.items():
            if codes[partition.topic, partition.index]:
                raise BrokerError(codes[partition.topic, partition.index])
            self.ledger.committed(partition, generation, offset)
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
        finally:  # a member that leaves is gone, whether or not the coordinator has received its request
            self._lose_coordinator()
            self.member_id, self.generation, self.positions = "", -1, {}
        await asyncio.sleep(self.rng.uniform(0.1, 3))


def _encode_assignment(partitions: Sequence[Place]) -> bytes:
    topic_partitions = [embedded.TopicPartition(partition.topic, [partition.index]) for partition in partitions]
    return embedded.encode(embedded.Assignment(topic_partitions), 1)
