"""Group members that send the requests of a test script to a broker, and print the responses.

    a joins                      JoinGroup; sent twice if the member first has to get its member id
    a asks to join ; a hears     the same, when the response has to wait for others
    a syncs a=0,1 b=2            SyncGroup, with the partitions that it assigns as the leader
    a beats ; a leaves           Heartbeat, LeaveGroup
    x enters ; x reports ; x exits   ConsumerGroupHeartbeat: with epoch 0, with its epoch and what it has, with -1
    a commits 5 ; a fetches      OffsetCommit and OffsetFetch of partition 0, with the member's id and epoch
    list ; describe ; owners     the groups; one of them, and what each member has; whether each partition has one owner
    delete ; forget              DeleteGroups; OffsetDelete of partition 0

Further words set fields: `group=g topics=t,u id=... epoch=... version=...`; `''` is an empty string. Member ids are
printed as member names, and partitions as a count, because coordinators are free to choose both.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Any
from uuid import UUID

from kcli_protocol import consumer_protocol as embedded
from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages import consumer_group_heartbeat as modern
from kcli_protocol.messages.consumer_group_describe import ConsumerGroupDescribeRequest
from kcli_protocol.messages.delete_groups import DeleteGroupsRequest
from kcli_protocol.messages.describe_groups import DescribeGroupsRequest
from kcli_protocol.messages.find_coordinator import FindCoordinatorRequest
from kcli_protocol.messages.heartbeat import HeartbeatRequest
from kcli_protocol.messages.join_group import JoinGroupRequest, JoinGroupRequestProtocol
from kcli_protocol.messages.leave_group import LeaveGroupRequest, MemberIdentity
from kcli_protocol.messages.list_groups import ListGroupsRequest
from kcli_protocol.messages.metadata import MetadataRequest, MetadataRequestTopic
from kcli_protocol.messages.offset_commit import (
    OffsetCommitRequest,
    OffsetCommitRequestPartition,
    OffsetCommitRequestTopic,
)
from kcli_protocol.messages.offset_delete import (
    OffsetDeleteRequest,
    OffsetDeleteRequestPartition,
    OffsetDeleteRequestTopic,
)
from kcli_protocol.messages.offset_fetch import OffsetFetchRequest, OffsetFetchRequestGroup, OffsetFetchRequestTopics
from kcli_protocol.messages.sync_group import SyncGroupRequest, SyncGroupRequestAssignment
from tests.support.waiting import until
from tests.support.workloads.raw_client import WAIT_S, RawClient

WAITS = "it waits"
NEWEST_BY_NAME = 9  # of OffsetCommit and OffsetFetch: later versions identify topics by id
Words = Mapping[str, str]
Place = tuple[str, int]


@dataclass
class Member:
    name: str
    client: RawClient
    member_id: str = ""
    epoch: int = -1  # or generation
    owned: frozenset[Place] = frozenset()
    joining: JoinGroupRequest | None = None
    versions: dict[str, int] = field(default_factory=dict)


class Dialogue:
    """Runs one test script against one broker. `topics` maps the existing topics to their partition counts."""

    def __init__(self, bootstrap: str, topics: Mapping[str, int], prefix: str = "") -> None:
        """`prefix` is prepended to group ids, so that several dialogues can share a broker."""
        self._bootstrap, self._topics, self._prefix = bootstrap, topics, prefix
        self._members: dict[str, Member] = {}
        self._anybody = RawClient(bootstrap)
        self._ids: dict[UUID, str] = {}
        until(self._coordinated, WAIT_S, "a coordinator of groups")

    def _coordinated(self) -> bool:
        self._anybody.call(FindCoordinatorRequest(coordinator_keys=[self._prefix]))
        (group,) = self._anybody.call(DescribeGroupsRequest([self._prefix])).groups
        return group.error_code not in (ErrorCode.NOT_COORDINATOR, ErrorCode.COORDINATOR_LOAD_IN_PROGRESS)

    def close(self) -> None:
        for member in self._members.values():
            member.client.__exit__(None, None, None)
        self._anybody.__exit__(None, None, None)

    def __call__(self, command: str) -> str:
        return "\n".join(self._say(line) for line in command.splitlines())

    def _say(self, line: str) -> str:
        words = line.split()
        options = {name: "" if value == "''" else value for name, _, value in (w.partition("=") for w in words[1:])}
        tools: Mapping[str, Callable[[Words], str]] = {
            "list": self._list,
            "describe": self._describe,
            "owners": self._owners,
            "delete": self._delete,
            "forget": self._forget,
        }
        if words[0] in tools:
            return tools[words[0]](options)
        member = self._members.get(words[0])
        if member is None:
            member = self._members[words[0]] = Member(words[0], RawClient(self._bootstrap, words[0]))
        verb: Callable[[Member, Words], str] = getattr(self, f"_{words[1]}")
        return verb(member, options)

    # requests of classic protocol members

    def _joins(self, member: Member, options: Words) -> str:
        return self._ask(member, options) or self._hears(member, options)

    def _asks(self, member: Member, options: Words) -> str:
        rejected = self._ask(member, options)
        if not rejected and "once" not in options:
            until(lambda: self._rebalances(options), WAIT_S, f"the group of {member.name} to rebalance")
        return rejected or WAITS

    def _rebalances(self, options: Words) -> bool:
        (group,) = self._anybody.call(DescribeGroupsRequest([self._group(options)])).groups
        return bool(group.group_state in ("PreparingRebalance", "CompletingRebalance"))

    def _ask(self, member: Member, options: Words) -> str:
        """Send JoinGroup, and return the error if the request is rejected at once.

        A new member first gets its member id.
        """
        protocols = []
        for number, name in enumerate(options.get("with", "range").split(",")):
            owned = _by_topic(member.owned) if name.startswith("cooperative") else ()
            topics = [topic for topic in options.get("topics", "t").split(",") if topic]
            subscription = embedded.Subscription(topics, owned_partitions=owned, generation_id=member.epoch)
            data = embedded.encode(subscription, 3 - number) if "garbage" not in options else b"\x00"
            protocols.append(JoinGroupRequestProtocol(name, data))
        member.joining = JoinGroupRequest(
            self._group(options),
            int(options.get("session", "45000")),
            int(options.get("rebalance", "60000")),
            options.get("id", member.member_id),
            options.get("instance"),
            options.get("type", "consumer"),
            protocols,
        )
        version = int(options.get("version", "9"))
        member.client.send(member.joining, version)
        if not member.joining.member_id and "instance" not in options and version > 3 and "once" not in options:
            first = member.client.receive()
            if first.error_code != ErrorCode.MEMBER_ID_REQUIRED:
                return _error_name(first.error_code)
            member.joining.member_id = member.member_id = first.member_id
            member.client.send(member.joining, version)
        return ""

    def _hears(self, member: Member, options: Words) -> str:
        """Wait for the member's pending JoinGroup or SyncGroup response, and describe it."""
        response = member.client.receive()
        if not hasattr(response, "members"):
            return self._synced(member, response)
        if response.error_code:
            return f"{_error_name(response.error_code)}, member id {'given' if response.member_id else 'empty'}"
        member.member_id, member.epoch = response.member_id, response.generation_id
        leads = f"leads {len(response.members)}" if response.members else f"leader {self._name(response.leader)}"
        return f"generation {response.generation_id}, {response.protocol_type} {response.protocol_name}, {leads}"

    def _syncs(self, member: Member, options: Words) -> str:
        dealt = [
            SyncGroupRequestAssignment(self._members[name].member_id, _encode_assignment(places))
            for name, places in options.items()
            if name in self._members
        ]
        request = SyncGroupRequest(
            self._group(options),
            int(options.get("epoch", member.epoch)),
            options.get("id", member.member_id),
            options.get("instance"),
            options.get("type", "consumer"),
            options.get("with", "range"),
            dealt,
        )
        member.client.send(request)
        return WAITS if "wait" in options else self._synced(member, member.client.receive())

    def _synced(self, member: Member, response: Any) -> str:
        if response.error_code:
            return _error_name(response.error_code)
        topics = embedded.read_assignment(response.assignment).assigned_partitions
        member.owned = frozenset((topic.topic, index) for topic in topics for index in topic.partitions)
        return f"{response.protocol_type} {response.protocol_name}, {_count(member.owned)}"

    def _beats(self, member: Member, options: Words) -> str:
        epoch, id_ = int(options.get("epoch", member.epoch)), options.get("id", member.member_id)
        code = member.client.call(
            HeartbeatRequest(self._group(options), epoch, id_, options.get("instance"))
        ).error_code
        if code in (ErrorCode.UNKNOWN_MEMBER_ID, ErrorCode.FENCED_INSTANCE_ID):
            member.owned = frozenset()
        return _error_name(code)

    def _leaves(self, member: Member, options: Words) -> str:
        identity = MemberIdentity(options.get("id", member.member_id), options.get("instance"))
        response = member.client.call(LeaveGroupRequest(self._group(options), members=[identity]))
        member.owned = frozenset()
        return ", ".join(
            [_error_name(response.error_code), *(_error_name(result.error_code) for result in response.members)]
        )

    # requests of consumer protocol members (KIP-848)

    def _enters(self, member: Member, options: Words) -> str:
        member.member_id, member.epoch, member.owned = member.name, 0, frozenset()
        return self._report(member, options, 0, full=True)

    def _reports(self, member: Member, options: Words) -> str:
        return self._report(member, options, int(options.get("epoch", member.epoch)), full="full" in options)

    def _exits(self, member: Member, options: Words) -> str:
        report = self._report(member, options, -2 if "instance" in options else -1, full=False)
        member.owned = frozenset()
        return report

    def _report(self, member: Member, options: Words, epoch: int, *, full: bool) -> str:
        ids = {name: id_ for id_, name in self._names().items()}
        owned = [modern.TopicPartitions(ids[entry.topic], entry.partitions) for entry in _by_topic(member.owned)]
        topics = [topic for topic in options.get("topics", "t").split(",") if topic]
        request = modern.ConsumerGroupHeartbeatRequest(
            self._group(options),
            options.get("id", member.name),
            epoch,
            options.get("instance"),
            rebalance_timeout_ms=60_000 if full else -1,
            subscribed_topic_names=topics if full or "topics" in options else None,
            subscribed_topic_regex=options.get("regex"),
            server_assignor=options.get("assignor"),
            topic_partitions=owned if epoch >= 0 else None,
        )
        response = member.client.call(request)
        if response.error_code:
            member.owned = frozenset()
            return f"{_error_name(response.error_code)}: {response.error_message}"
        member.epoch = response.member_epoch
        if response.assignment is not None:
            names = self._names()
            assigned = response.assignment.topic_partitions
            member.owned = frozenset((names[entry.topic_id], index) for entry in assigned for index in entry.partitions)
        return f"epoch {response.member_epoch}, {_count(member.owned)}"

    # offsets

    def _commits(self, member: Member, options: Words) -> str:
        offset = next(int(word) for word in options if word.isdigit())
        partitions = [OffsetCommitRequestPartition(0, offset)]
        request = OffsetCommitRequest(
            self._group(options),
            int(options.get("epoch", member.epoch)),
            options.get("id", member.member_id),
            group_instance_id=options.get("instance"),
            topics=[OffsetCommitRequestTopic("t", partitions=partitions)],
        )
        response = member.client.call(request, int(options.get("version", NEWEST_BY_NAME)))
        return _error_name(response.topics[0].partitions[0].error_code)

    def _fetches(self, member: Member, options: Words) -> str:
        id_, epoch = options.get("id", member.member_id) or None, int(options.get("epoch", member.epoch))
        topics = [OffsetFetchRequestTopics("t", partition_indexes=[0])]
        group_request = OffsetFetchRequestGroup(self._group(options), id_, epoch, topics)
        result = member.client.call(OffsetFetchRequest(groups=[group_request]), NEWEST_BY_NAME).groups[0]
        return (
            _error_name(result.error_code)
            if result.error_code
            else str(result.topics[0].partitions[0].committed_offset)
        )

    # requests of admin tools

    def _list(self, options: Words) -> str:
        groups = self._anybody.call(ListGroupsRequest()).groups
        mine = [group for group in groups if group.group_id.startswith(self._prefix)]
        descriptions = (
            f"{group.group_id.removeprefix(self._prefix)}: {group.group_type} {group.group_state}, "
            f"{group.protocol_type!r}"
            for group in mine
        )
        return "\n".join(sorted(descriptions))

    def _describe(self, options: Words) -> str:
        group = self._group(options)
        (classic,) = self._anybody.call(DescribeGroupsRequest([group])).groups
        if not classic.error_code:
            members = sorted(f"{self._name(member.member_id)}: {member.client_id}" for member in classic.members)
            head = f"classic {classic.group_state} {classic.protocol_type} {classic.protocol_data}".rstrip()
            return "\n".join([head, *members])
        (described,) = self._anybody.call(ConsumerGroupDescribeRequest([group])).groups
        if described.error_code:
            errors = [f"{_error_name(result.error_code)}: {result.error_message}" for result in (classic, described)]
            return "\n".join(errors).replace(group, group.removeprefix(self._prefix))
        head = (
            f"consumer {described.group_state}, epoch {described.group_epoch}, assignment {described.assignment_epoch}"
        )
        members = sorted(
            f"{self._name(member.member_id)}: type {member.member_type}, epoch {member.member_epoch}, subscribed to"
            f" {','.join(member.subscribed_topic_names)}, has {_parts(member.assignment)}, shall have"
            f" {_parts(member.target_assignment)}"
            for member in described.members
        )
        return "\n".join([head, *members])

    def _delete(self, options: Words) -> str:
        (result,) = self._anybody.call(DeleteGroupsRequest([self._group(options)])).results
        return _error_name(result.error_code)

    def _forget(self, options: Words) -> str:
        topic = OffsetDeleteRequestTopic(options.get("topics", "t"), [OffsetDeleteRequestPartition(0)])
        response = self._anybody.call(OffsetDeleteRequest(self._group(options), [topic]))
        return _error_name(response.error_code or response.topics[0].partitions[0].error_code)

    def _owners(self, options: Words) -> str:
        owned = [place for member in self._members.values() for place in member.owned]
        twice = {place for place in owned if owned.count(place) > 1}
        everything = {(topic, index) for topic, count in self._topics.items() for index in range(count)}
        return f"{len(everything - set(owned))} without one, {len(twice)} with two"

    def _names(self) -> dict[UUID, str]:
        if not self._ids:
            topics = [MetadataRequestTopic(name=name) for name in self._topics]
            described = self._anybody.call(MetadataRequest(topics)).topics
            self._ids = {topic.topic_id: topic.name for topic in described}
        return self._ids

    def _group(self, options: Words) -> str:
        name = options.get("group", "g")
        return f"{self._prefix}{name}" if name.strip() else name

    def _name(self, member_id: str) -> str:
        names = {member.member_id: member.name for member in self._members.values()}
        return names.get(member_id, "nobody" if not member_id else "somebody")


def _error_name(code: int) -> str:
    return ErrorCode(code).name


def _by_topic(places: frozenset[Place]) -> list[embedded.TopicPartition]:
    topics = sorted({topic for topic, _ in places})
    return [embedded.TopicPartition(topic, sorted(i for name, i in places if name == topic)) for topic in topics]


def _encode_assignment(places: str) -> bytes:
    """Encode an assignment of partitions of topic t, given like `0,1`."""
    topics = [embedded.TopicPartition("t", [int(index) for index in places.split(",") if index])]
    return embedded.encode(embedded.Assignment(topics), 3)


def _count(places: frozenset[Place]) -> str:
    return f"{len(places)} partition{'s'[: len(places) != 1]}"


def _parts(assignment: Any) -> int:
    return sum(len(topic.partitions) for topic in assignment.topic_partitions)
