"""Group members that send the requests of a text to a broker, and print the responses.

    a joins                      JoinGroup; a second time, where it is told its id first
    a asks to join ; a hears     the same, when the answer has to wait for others
    a syncs a=0,1 b=2            SyncGroup, with the partitions that it deals out as the leader
    a beats ; a leaves           Heartbeat, LeaveGroup
    x enters ; x reports ; x exits   ConsumerGroupHeartbeat: with epoch 0, with its epoch and what it has, with -1
    a commits 5 ; a fetches      OffsetCommit and OffsetFetch of partition 0, as the member that it is
    list ; describe ; owners     the groups; one of them, and what each member has; whether each partition has one owner
    delete ; forget              DeleteGroups; OffsetDelete of partition 0

Words behind are fields: `group=g topics=t,u id=... epoch=... version=...`; `''` is an empty text. Member ids are
printed as the names of their members, partitions as their number, since coordinators choose those as they like.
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
from tests.support.asking import WAIT_S, Asking
from tests.support.waiting import until

WAITS = "it waits"
NEWEST_BY_NAME = 9  # of OffsetCommit and OffsetFetch: later versions name topics by id
Words = Mapping[str, str]
Place = tuple[str, int]


@dataclass
class Member:
    name: str
    client: Asking
    member_id: str = ""
    epoch: int = -1  # or generation
    owned: frozenset[Place] = frozenset()
    joining: JoinGroupRequest | None = None
    versions: dict[str, int] = field(default_factory=dict)


class Dialogue:
    """One text with one broker. topics: name -> partitions, which are there."""

    def __init__(self, bootstrap: str, topics: Mapping[str, int], prefix: str = "") -> None:
        """prefix: of the groups' names, so that several dialogues may share a broker."""
        self._bootstrap, self._topics, self._prefix = bootstrap, topics, prefix
        self._members: dict[str, Member] = {}
        self._anybody = Asking(bootstrap)
        self._ids: dict[UUID, str] = {}
        until(self._coordinated, WAIT_S, "a coordinator of groups")

    def _coordinated(self) -> bool:
        self._anybody.ask(FindCoordinatorRequest(coordinator_keys=[self._prefix]))
        (row,) = self._anybody.ask(DescribeGroupsRequest([self._prefix])).groups
        return row.error_code not in (ErrorCode.NOT_COORDINATOR, ErrorCode.COORDINATOR_LOAD_IN_PROGRESS)

    def close(self) -> None:
        for member in self._members.values():
            member.client.__exit__(None, None, None)
        self._anybody.__exit__(None, None, None)

    def __call__(self, command: str) -> str:
        return "\n".join(self._say(line) for line in command.splitlines())

    def _say(self, line: str) -> str:
        words = line.split()
        given = {name: "" if value == "''" else value for name, _, value in (w.partition("=") for w in words[1:])}
        tools: Mapping[str, Callable[[Words], str]] = {
            "list": self._list,
            "describe": self._describe,
            "owners": self._owners,
            "delete": self._delete,
            "forget": self._forget,
        }
        if words[0] in tools:
            return tools[words[0]](given)
        member = self._members.get(words[0])
        if member is None:
            member = self._members[words[0]] = Member(words[0], Asking(self._bootstrap, words[0]))
        verb: Callable[[Member, Words], str] = getattr(self, f"_{words[1]}")
        return verb(member, given)

    # what members of the classic protocol say

    def _joins(self, member: Member, given: Words) -> str:
        return self._ask(member, given) or self._hears(member, given)

    def _asks(self, member: Member, given: Words) -> str:
        refused = self._ask(member, given)
        if not refused and "once" not in given:
            until(lambda: self._rebalances(given), WAIT_S, f"the group of {member.name} to rebalance")
        return refused or WAITS

    def _rebalances(self, given: Words) -> bool:
        (row,) = self._anybody.ask(DescribeGroupsRequest([self._group(given)])).groups
        return bool(row.group_state in ("PreparingRebalance", "CompletingRebalance"))

    def _ask(self, member: Member, given: Words) -> str:
        """Send JoinGroup; a new member first gets its member id. Returns the error if the request is refused at
        once.
        """
        protocols = []
        for number, name in enumerate(given.get("with", "range").split(",")):
            owned = _rows(member.owned) if name.startswith("cooperative") else ()
            topics = [topic for topic in given.get("topics", "t").split(",") if topic]
            subscription = embedded.Subscription(topics, owned_partitions=owned, generation_id=member.epoch)
            data = embedded.encode(subscription, 3 - number) if "garbage" not in given else b"\x00"
            protocols.append(JoinGroupRequestProtocol(name, data))
        member.joining = JoinGroupRequest(
            self._group(given),
            int(given.get("session", "45000")),
            int(given.get("rebalance", "60000")),
            given.get("id", member.member_id),
            given.get("instance"),
            given.get("type", "consumer"),
            protocols,
        )
        version = int(given.get("version", "9"))
        member.client.send(member.joining, version)
        if not member.joining.member_id and "instance" not in given and version > 3 and "once" not in given:
            first = member.client.hear()
            if first.error_code != ErrorCode.MEMBER_ID_REQUIRED:
                return _word(first.error_code)
            member.joining.member_id = member.member_id = first.member_id
            member.client.send(member.joining, version)
        return ""

    def _hears(self, member: Member, given: Words) -> str:
        """The response that the member waits for."""
        answer = member.client.hear()
        if not hasattr(answer, "members"):
            return self._synced(member, answer)
        if answer.error_code:
            return f"{_word(answer.error_code)}, member id {'given' if answer.member_id else 'empty'}"
        member.member_id, member.epoch = answer.member_id, answer.generation_id
        leads = f"leads {len(answer.members)}" if answer.members else f"leader {self._name(answer.leader)}"
        return f"generation {answer.generation_id}, {answer.protocol_type} {answer.protocol_name}, {leads}"

    def _syncs(self, member: Member, given: Words) -> str:
        dealt = [
            SyncGroupRequestAssignment(self._members[name].member_id, _dealt(places))
            for name, places in given.items()
            if name in self._members
        ]
        request = SyncGroupRequest(
            self._group(given),
            int(given.get("epoch", member.epoch)),
            given.get("id", member.member_id),
            given.get("instance"),
            given.get("type", "consumer"),
            given.get("with", "range"),
            dealt,
        )
        member.client.send(request)
        return WAITS if "wait" in given else self._synced(member, member.client.hear())

    def _synced(self, member: Member, answer: Any) -> str:
        if answer.error_code:
            return _word(answer.error_code)
        rows = embedded.read_assignment(answer.assignment).assigned_partitions
        member.owned = frozenset((row.topic, index) for row in rows for index in row.partitions)
        return f"{answer.protocol_type} {answer.protocol_name}, {_count(member.owned)}"

    def _beats(self, member: Member, given: Words) -> str:
        epoch, id_ = int(given.get("epoch", member.epoch)), given.get("id", member.member_id)
        code = member.client.ask(HeartbeatRequest(self._group(given), epoch, id_, given.get("instance"))).error_code
        if code in (ErrorCode.UNKNOWN_MEMBER_ID, ErrorCode.FENCED_INSTANCE_ID):
            member.owned = frozenset()
        return _word(code)

    def _leaves(self, member: Member, given: Words) -> str:
        row = MemberIdentity(given.get("id", member.member_id), given.get("instance"))
        answer = member.client.ask(LeaveGroupRequest(self._group(given), members=[row]))
        member.owned = frozenset()
        return ", ".join([_word(answer.error_code), *(_word(row.error_code) for row in answer.members)])

    # what members of the new protocol say

    def _enters(self, member: Member, given: Words) -> str:
        member.member_id, member.epoch, member.owned = member.name, 0, frozenset()
        return self._report(member, given, 0, full=True)

    def _reports(self, member: Member, given: Words) -> str:
        return self._report(member, given, int(given.get("epoch", member.epoch)), full="full" in given)

    def _exits(self, member: Member, given: Words) -> str:
        report = self._report(member, given, -2 if "instance" in given else -1, full=False)
        member.owned = frozenset()
        return report

    def _report(self, member: Member, given: Words, epoch: int, *, full: bool) -> str:
        ids = {name: id_ for id_, name in self._names().items()}
        owned = [modern.TopicPartitions(ids[row.topic], row.partitions) for row in _rows(member.owned)]
        topics = [topic for topic in given.get("topics", "t").split(",") if topic]
        request = modern.ConsumerGroupHeartbeatRequest(
            self._group(given),
            given.get("id", member.name),
            epoch,
            given.get("instance"),
            rebalance_timeout_ms=60_000 if full else -1,
            subscribed_topic_names=topics if full or "topics" in given else None,
            subscribed_topic_regex=given.get("regex"),
            server_assignor=given.get("assignor"),
            topic_partitions=owned if epoch >= 0 else None,
        )
        answer = member.client.ask(request)
        if answer.error_code:
            member.owned = frozenset()
            return f"{_word(answer.error_code)}: {answer.error_message}"
        member.epoch = answer.member_epoch
        if answer.assignment is not None:
            names = self._names()
            rows = answer.assignment.topic_partitions
            member.owned = frozenset((names[row.topic_id], index) for row in rows for index in row.partitions)
        return f"epoch {answer.member_epoch}, {_count(member.owned)}"

    # offsets

    def _commits(self, member: Member, given: Words) -> str:
        offset = next(int(word) for word in given if word.isdigit())
        rows = [OffsetCommitRequestPartition(0, offset)]
        request = OffsetCommitRequest(
            self._group(given),
            int(given.get("epoch", member.epoch)),
            given.get("id", member.member_id),
            group_instance_id=given.get("instance"),
            topics=[OffsetCommitRequestTopic("t", partitions=rows)],
        )
        answer = member.client.ask(request, int(given.get("version", NEWEST_BY_NAME)))
        return _word(answer.topics[0].partitions[0].error_code)

    def _fetches(self, member: Member, given: Words) -> str:
        id_, epoch = given.get("id", member.member_id) or None, int(given.get("epoch", member.epoch))
        topics = [OffsetFetchRequestTopics("t", partition_indexes=[0])]
        group_request = OffsetFetchRequestGroup(self._group(given), id_, epoch, topics)
        answer = member.client.ask(OffsetFetchRequest(groups=[group_request]), NEWEST_BY_NAME).groups[0]
        return _word(answer.error_code) if answer.error_code else str(answer.topics[0].partitions[0].committed_offset)

    # what tools ask

    def _list(self, given: Words) -> str:
        rows = self._anybody.ask(ListGroupsRequest()).groups
        mine = [row for row in rows if row.group_id.startswith(self._prefix)]
        descriptions = (
            f"{row.group_id.removeprefix(self._prefix)}: {row.group_type} {row.group_state}, {row.protocol_type!r}"
            for row in mine
        )
        return "\n".join(sorted(descriptions))

    def _describe(self, given: Words) -> str:
        group = self._group(given)
        (classic,) = self._anybody.ask(DescribeGroupsRequest([group])).groups
        if not classic.error_code:
            members = sorted(f"{self._name(row.member_id)}: {row.client_id}" for row in classic.members)
            head = f"classic {classic.group_state} {classic.protocol_type} {classic.protocol_data}".rstrip()
            return "\n".join([head, *members])
        (row,) = self._anybody.ask(ConsumerGroupDescribeRequest([group])).groups
        if row.error_code:
            errors = [f"{_word(each.error_code)}: {each.error_message}" for each in (classic, row)]
            return "\n".join(errors).replace(group, group.removeprefix(self._prefix))
        head = f"consumer {row.group_state}, epoch {row.group_epoch}, assignment {row.assignment_epoch}"
        members = sorted(
            f"{self._name(member.member_id)}: type {member.member_type}, epoch {member.member_epoch}, subscribed to"
            f" {','.join(member.subscribed_topic_names)}, has {_parts(member.assignment)}, shall have"
            f" {_parts(member.target_assignment)}"
            for member in row.members
        )
        return "\n".join([head, *members])

    def _delete(self, given: Words) -> str:
        (row,) = self._anybody.ask(DeleteGroupsRequest([self._group(given)])).results
        return _word(row.error_code)

    def _forget(self, given: Words) -> str:
        topic = OffsetDeleteRequestTopic(given.get("topics", "t"), [OffsetDeleteRequestPartition(0)])
        answer = self._anybody.ask(OffsetDeleteRequest(self._group(given), [topic]))
        return _word(answer.error_code or answer.topics[0].partitions[0].error_code)

    def _owners(self, given: Words) -> str:
        owned = [place for member in self._members.values() for place in member.owned]
        twice = {place for place in owned if owned.count(place) > 1}
        everything = {(topic, index) for topic, count in self._topics.items() for index in range(count)}
        return f"{len(everything - set(owned))} without one, {len(twice)} with two"

    def _names(self) -> dict[UUID, str]:
        if not self._ids:
            topics = [MetadataRequestTopic(name=name) for name in self._topics]
            rows = self._anybody.ask(MetadataRequest(topics)).topics
            self._ids = {row.topic_id: row.name for row in rows}
        return self._ids

    def _group(self, given: Words) -> str:
        name = given.get("group", "g")
        return f"{self._prefix}{name}" if name.strip() else name

    def _name(self, member_id: str) -> str:
        names = {member.member_id: member.name for member in self._members.values()}
        return names.get(member_id, "nobody" if not member_id else "somebody")


def _word(code: int) -> str:
    return ErrorCode(code).name


def _rows(places: frozenset[Place]) -> list[embedded.TopicPartition]:
    topics = sorted({topic for topic, _ in places})
    return [embedded.TopicPartition(topic, sorted(i for name, i in places if name == topic)) for topic in topics]


def _dealt(places: str) -> bytes:
    """Of t: `0,1`."""
    rows = [embedded.TopicPartition("t", [int(index) for index in places.split(",") if index])]
    return embedded.encode(embedded.Assignment(rows), 3)


def _count(places: frozenset[Place]) -> str:
    return f"{len(places)} partition{'s'[: len(places) != 1]}"


def _parts(assignment: Any) -> int:
    return sum(len(row.partitions) for row in assignment.topic_partitions)
