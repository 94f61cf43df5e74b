"""A group coordinator shard in virtual time, without a broker: records replay at once, and timers are simulated.

Each request has a short method. The response of a waiting request is stored under the name of the request.
"""

from collections.abc import Hashable, Sequence
from typing import Any
from uuid import UUID

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import ZERO_UUID
from kcli_protocol.messages.heartbeat import HeartbeatRequest
from kcli_protocol.messages.join_group import JoinGroupRequest, JoinGroupRequestProtocol, JoinGroupResponse
from kcli_protocol.messages.leave_group import LeaveGroupRequest, MemberIdentity
from kcli_protocol.messages.offset_commit import (
    OffsetCommitRequest,
    OffsetCommitRequestPartition,
    OffsetCommitRequestTopic,
)
from kcli_protocol.messages.offset_fetch import OffsetFetchRequestGroup, OffsetFetchRequestTopics
from kcli_protocol.messages.sync_group import SyncGroupRequest, SyncGroupRequestAssignment
from kcli_server.groups.classic.classic_group_requests import JoinGroupCaller
from kcli_server.groups.group_configs import GroupConfig
from kcli_server.groups.group_coordinator_shard import GroupCoordinatorShard
from kcli_server.model.coordination import Cancel, Decision, Entry, Now, Respond, Timer

START_TIMESTAMP_MS = 1_000_000
RETRY_MS = 500
RANGE = (("range", b"\x00\x00\x00\x00\x00\x01\x00\x01t\xff\xff\xff\xff"),)  # subscribed to t


class ClassicGroupSimulation:
    """Drives a group coordinator shard with classic group requests in virtual time.

    `log` has (entry, producer id) for everything that was appended.
    """

    def __init__(self, config: GroupConfig | None = None) -> None:
        self.configs = config or GroupConfig()
        self.now_ms = 0
        self.log: list[tuple[Entry | bool, int]] = []
        self.responses: dict[int, Any] = {}
        self.tokens: dict[str, int] = {}  # names of waiting requests -> token
        self.ids = 0
        self.append_error: Rejected | None = None  # the next append fails with this error
        self.restart()

    @property
    def now(self) -> Now:
        return Now(self.now_ms, START_TIMESTAMP_MS + self.now_ms)

    def create_shard(self) -> GroupCoordinatorShard:
        return GroupCoordinatorShard(self.configs)

    def restart(self) -> None:
        """Load the log into a new shard, as another broker does. Waiting requests are lost."""
        self.shard = self.create_shard()
        self.timers: dict[Hashable, int] = {}
        for offset, (entry, producer_id) in enumerate(self.log):
            if isinstance(entry, bool):
                self.shard.on_transaction_end(producer_id, entry)
            else:
                self.shard.replay(entry, offset, producer_id)
        self.apply(self.shard.on_loaded(self.now))

    def apply[R](self, decision: Decision[R]) -> R:
        producer_id = -1 if decision.producer is None else decision.producer.id
        error, self.append_error = (self.append_error, None) if decision.records else (None, self.append_error)
        for entry in decision.records if error is None else ():
            self.log.append((entry, producer_id))
            self.shard.replay(entry, len(self.log) - 1, producer_id)
        for effect in decision.effects:
            match effect:
                case Timer(key, at_ms, stay):
                    self.timers[key] = self.timers.get(key, at_ms) if stay else at_ms
                case Cancel(key, if_recorded):
                    if error is None or not if_recorded:
                        self.timers.pop(key, None)
                case Respond(token, response):
                    assert token not in self.responses, "answered twice"
                    self.responses[token] = response if error is None else error
        if error is not None:
            raise error
        return decision.response

    def end_transaction(self, producer_id: int, *, commit: bool) -> None:
        self.log.append((commit, producer_id))
        self.shard.on_transaction_end(producer_id, commit)

    def advance_ms(self, ms: int) -> None:
        """Advance the clock, and run the timers that are due, in order."""
        end = self.now_ms + ms
        while due := [(at, str(key), key) for key, at in self.timers.items() if at <= end]:
            at, _, key = min(due)
            del self.timers[key]
            self.now_ms = max(self.now_ms, at)
            try:
                self.apply(self.shard.on_timer(key, self.now))
            except Rejected:
                self.timers[key] = self.now_ms + RETRY_MS  # as the broker does
        self.now_ms = end

    # members

    def join(
        self,
        name: str,
        member_id: str = "",
        *,
        instance: str | None = None,
        group: str = "g",
        protocols: Sequence[tuple[str, bytes]] = RANGE,
        protocol_type: str = "consumer",
        session_ms: int = 10_000,
        rebalance_ms: int = 60_000,
        version: int = 9,
    ) -> JoinGroupResponse | None:
        """Send a JoinGroup request.

        Return its response, or None if it waits; `response_of(name)` then returns it later.
        """
        self.ids += 1
        token = self.tokens[name] = self.ids
        protocol_list = [JoinGroupRequestProtocol(*protocol) for protocol in protocols]
        request = JoinGroupRequest(group, session_ms, rebalance_ms, member_id, instance, protocol_type, protocol_list)
        caller = JoinGroupCaller("c", "/1.2.3.4", f"{instance or 'c'}-{token}", version)
        return self.apply(self.shard.join_group(request, caller, self.now, token))

    def join_new_member(self, name: str, **fields: Any) -> str:
        """Join as a new member: get an id first, then join with it. Returns the member id."""
        first = self.join(f"{name}?", **fields)
        assert first is not None
        assert first.error_code == ErrorCode.MEMBER_ID_REQUIRED
        assert self.join(name, first.member_id, **fields) is None
        return first.member_id

    def sync(
        self, name: str, member_id: str, generation: int, given: dict[str, bytes] | None = None, **fields: Any
    ) -> Any:
        self.ids += 1
        token = self.tokens[name] = self.ids
        assignment_list = [SyncGroupRequestAssignment(*assignment) for assignment in (given or {}).items()]
        request = SyncGroupRequest("g", generation, member_id, assignments=assignment_list, **fields)
        return self.apply(self.shard.sync_group(request, self.now, token))

    def response_of(self, name: str) -> Any:
        """The response to a request that had to wait; None while it waits."""
        return self.responses.get(self.tokens[name])

    def heartbeat(self, member_id: str, generation: int, instance: str | None = None) -> ErrorCode:
        try:
            response = self.apply(
                self.shard.classic_group_heartbeat(HeartbeatRequest("g", generation, member_id, instance), self.now)
            )
        except Rejected as e:
            return e.code
        return ErrorCode(response.error_code)

    def leave(self, *members: tuple[str, str | None], group: str = "g") -> list[ErrorCode]:
        request = LeaveGroupRequest(group, members=[MemberIdentity(*member) for member in members])
        response = self.apply(self.shard.leave_group(request, self.now))
        return [ErrorCode(member.error_code) for member in response.members]

    def start_stable_group(self, *names: str, **fields: Any) -> list[str]:
        """Create a stable group. The first member leads, and each assignment is the name of its member."""
        ids = [self.join_new_member(name, **fields) for name in names]
        self.advance_ms(self.configs.initial_rebalance_delay_ms)
        while self.response_of(names[0]) is None:
            self.advance_ms(self.configs.initial_rebalance_delay_ms)
        generation = self.response_of(names[0]).generation_id
        assignments = {id_: name.encode() for id_, name in zip(ids, names, strict=True)}
        for name, id_ in zip(names[1:], ids[1:], strict=True):
            self.sync(f"{name} syncs", id_, generation)
        self.sync(f"{names[0]} syncs", ids[0], generation, assignments)
        return ids

    # offsets

    def commit(
        self,
        offset: int,
        member_id: str = "",
        generation: int = -1,
        *,
        group: str = "g",
        topic: str = "t",
        metadata: str = "",
        retention_ms: int = -1,
        version: int = 9,
        instance: str | None = None,
        topic_id: UUID = ZERO_UUID,
    ) -> ErrorCode:
        partitions = [OffsetCommitRequestPartition(0, offset, 3, metadata)]
        topics = [OffsetCommitRequestTopic(topic, topic_id, partitions)]
        request = OffsetCommitRequest(group, generation, member_id, instance, retention_ms, topics)
        try:
            response = self.apply(self.shard.commit_offsets(request, version, self.now))
        except Rejected as e:
            return e.code
        return ErrorCode(response.topics[0].partitions[0].error_code)

    def fetch_offset(
        self, topic: str = "t", group: str = "g", *, require_stable: bool = False, topic_id: UUID = ZERO_UUID
    ) -> Any:
        """Return the committed offset of the topic's partition 0, or the error code."""
        request = OffsetFetchRequestGroup(group, topics=[OffsetFetchRequestTopics(topic, topic_id, [0])])
        partition = self.shard.fetch_offsets(request, require_stable=require_stable).topics[0].partitions[0]
        return ErrorCode(partition.error_code) if partition.error_code else partition.committed_offset
