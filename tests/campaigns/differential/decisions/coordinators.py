"""The GroupCoordinatorShard of Apache Kafka and that of kcli behind one interface, with one group, in virtual time.

Each operation runs on Apache Kafka first. Where a coordinator is free to choose, kcli is then given Kafka's choice:
a new member id, the order in which members become the group leader, and the target assignment.
"""

import re
from collections.abc import Hashable, Mapping, Sequence
from dataclasses import replace
from functools import lru_cache
from itertools import combinations
from typing import Any, NamedTuple

from kcli_protocol import api
from kcli_protocol.consumer_protocol import read_assignment
from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.messages.consumer_group_describe import ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse
from kcli_protocol.messages.delete_groups import DeleteGroupsResponse
from kcli_protocol.messages.describe_groups import DescribeGroupsRequest, DescribeGroupsResponse
from kcli_protocol.messages.offset_fetch import OffsetFetchRequest, OffsetFetchRequestGroup, OffsetFetchResponse
from kcli_server.groups.classic.classic_group import ClassicGroup
from kcli_server.groups.classic.classic_group_requests import JoinGroupCaller
from kcli_server.groups.consumer.consumer_assignors import assign_uniformly
from kcli_server.groups.consumer.consumer_group import ConsumerGroup, hash_of_topics
from kcli_server.groups.consumer.consumer_group_heartbeat import HeartbeatCaller
from kcli_server.groups.consumer.consumer_group_update import ResolveRegexes
from kcli_server.groups.group_configs import ConsumerConfig, GroupConfig
from kcli_server.groups.group_coordinator_shard import GroupCoordinatorShard
from kcli_server.groups.modern_group_records import CONSUMER_TYPES, EpochValue
from kcli_server.metadata import metadata_records, record_format
from kcli_server.metadata.image import Topic
from kcli_server.model.coordination import Cancel, Decision, Entry, Now, Respond, Timer
from tests.campaigns.differential.decisions.mismatches import to_plain
from tests.campaigns.differential.decisions.oracle import Lines, Oracle, api_of

GROUP = "g"
START_MS = 1_000_000
NO_PRODUCER = -1
RETENTION_MINUTES = 1
RETENTION_CHECK_MS = 17_011  # odd numbers keep timers from being due at the same time, when their order is arbitrary
# These are sent after each operation. Their names serve as their tokens.
QUERIES = {
    "classic": DescribeGroupsRequest([GROUP]),
    "consumer": ConsumerGroupDescribeRequest([GROUP]),
    "offsets": OffsetFetchRequest(groups=[OffsetFetchRequestGroup(GROUP, topics=None)], require_stable=True),
}

Response = dict[str, Any]


class LogRecord(NamedTuple):
    """A record of __consumer_offsets. A transaction marker has no key, and the value 1 for a commit."""

    producer_id: int
    key: bytes | None
    value: bytes | None

    @classmethod
    def parse(cls, text: str) -> LogRecord:
        producer_id, *parts = text.split(":")
        return cls(int(producer_id), *(None if part == "-" else bytes.fromhex(part) for part in parts))

    def __str__(self) -> str:
        return ":".join([str(self.producer_id), *("-" if part is None else part.hex() for part in self[1:])])


@lru_cache(maxsize=64)
def _decode(api_key: int, version: int, data: bytes) -> Response:
    """Decode a response without the heartbeat interval, which kcli shortens on purpose."""
    return _normalize(to_plain(api.decode_response(api_key, version, data), ["heartbeat_interval_ms"]))


def _normalize(value: Any, field: str = "") -> Any:
    """Sort lists, and decode assignments. Reduce errors to their codes, as an outer layer fills in the rest."""
    if isinstance(value, bytes) and field.endswith("assignment"):
        return _normalize(
            [
                entry._asdict() | {"partitions": [*entry.partitions]}
                for entry in read_assignment(value).assigned_partitions
            ]
        )
    if isinstance(value, list):
        return sorted(map(_normalize, value), key=repr)
    if not isinstance(value, dict):
        return value
    if value.get("error_code") == ErrorCode.MEMBER_ID_REQUIRED:
        return {"error_code": value["error_code"], "member_id": value["member_id"]}
    if value.get("error_code"):
        return {"error_code": value["error_code"]}
    return {name: _normalize(item, name) for name, item in value.items()}


class Coordinator:
    """What both coordinators have.

    responses     the responses since the last view, by the tokens of their requests
    descriptions  the group in the latest responses to QUERIES
    timers        the time at which each timer is due
    """

    def __init__(self) -> None:
        self.log: list[LogRecord] = []
        self.topics: Mapping[str, Topic] = {}
        self.requests: dict[int | str, Any] = dict(QUERIES)
        self.responses: dict[int | str, Response] = {}
        self.descriptions: dict[int | str, Response] = {}
        self.timers: dict[Hashable, int] = {}

    def take_view(self) -> dict[str, Any]:
        view = {"responses": self.responses, **self.descriptions}
        self.responses = {}
        return view

    def _store_response(self, token: int | str, response: Response) -> None:
        if token in QUERIES:
            self.descriptions[token] = response["groups"][0] if "groups" in response else response
        else:
            self.responses[token] = response


class KafkaCoordinator(Coordinator):
    """Apache Kafka's coordinator.

    leader       the member id of a classic group's leader
    kcli_hashes  for each of Kafka's hashes of topic metadata, kcli's hash of the same topics
    """

    def __init__(self, oracle: Oracle, seed: int, migration_policy: str, max_size: int) -> None:
        super().__init__()
        self.leader = ""
        self.new_member_id = ""
        self.exception = ""
        self.kcli_hashes = {0: 0}
        self._oracle = oracle
        self._member_ids = {""}
        oracle.run("new", seed, START_MS, migration_policy, max_size, RETENTION_MINUTES, RETENTION_CHECK_MS)
        self.fail_over()

    def send(self, request: Any, token: int) -> None:
        self.requests[token] = request
        self._read(self._oracle.send(request, token), token)
        members = [member for group in self.descriptions.values() for member in group.get("members", ())]
        member_ids = {message.get("member_id") or "" for message in [*members, *self.responses.values()]}
        self.new_member_id = min(member_ids - self._member_ids, default="unused")
        self._member_ids |= member_ids

    def advance_to(self, time_ms: int) -> None:
        self._read(self._oracle.run("advance", time_ms))

    def end_transaction(self, marker: LogRecord) -> None:
        self.log.append(marker)
        self._read(self._oracle.run("marker", marker))

    def change_topic(self, name: str, topics: Mapping[str, Topic]) -> None:
        if topic := topics.get(name):
            records = [] if name in self.topics else [metadata_records.TopicRecord(name, topic.topic_id)]
            records += [
                metadata_records.PartitionRecord(index, topic.topic_id, (1,), (1,)) for index in topic.partitions
            ]
        else:
            records = [metadata_records.RemoveTopicRecord(self.topics[name].topic_id)]
        self.topics = topics
        self._read(self._oracle.run("metadata", *(record_format.encode_as(record, 0).hex() for record in records)))
        for count in range(len(topics)):
            for names in combinations(topics, count + 1):
                [[kafka_hash]] = self._oracle.run("hash", *names)
                self.kcli_hashes[int(kafka_hash)] = hash_of_topics(names, topics)

    def fail_over(self, compacted_share: float = 0) -> None:
        """Load the whole log: compaction, which only kcli's log gets, must not change the result."""
        self._read(self._oracle.run("load", *self.log))

    def assign(self, members: Mapping[str, Any], partition_counts: Mapping[Any, int]) -> Mapping[str, frozenset[Any]]:
        """An assignor for kcli, which returns Kafka's target assignment if Kafka has one for these members."""
        group = self.descriptions["consumer"]
        targets = {
            member["member_id"]: partitions_of(member["target_assignment"]) for member in group.get("members", ())
        }
        if group["error_code"] or targets.keys() != members.keys() or group["assignment_epoch"] != group["group_epoch"]:
            return assign_uniformly(members, partition_counts)
        return targets

    def _read(self, lines: Lines, token: int = 0) -> None:
        self.timers = {}
        self.leader = ""
        self.exception = ""
        for line in lines:
            match line:
                case ["record", record]:
                    self.log.append(LogRecord.parse(record))
                case ["error", code, *exception]:
                    self.responses[token] = {"error_code": int(code)}
                    self.exception = " ".join(exception)
                case ["leader", member_id]:
                    self.leader = member_id
                case ["timer", key, due_ms]:
                    self.timers[key] = int(due_ms)
                case ["response", name, data]:
                    request_token = name if name in QUERIES else int(name)
                    response = _decode(*api_of(self.requests[request_token]), bytes.fromhex(data))
                    self._store_response(request_token, response)
                case _:
                    raise ValueError(f"The oracle printed an unknown line: {line}")


def partitions_of(assignment: Response) -> frozenset[Any]:
    """Return the (topic id, index) pairs of an assignment in the new protocol."""
    return frozenset(
        (topic["topic_id"], index) for topic in assignment["topic_partitions"] for index in topic["partitions"]
    )


class KcliCoordinator(Coordinator):
    def __init__(self, kafka: KafkaCoordinator, migration_policy: str, max_size: int) -> None:
        super().__init__()
        self.now = Now(START_MS, START_MS)
        self._kafka = kafka
        self._config = GroupConfig(
            max_size=max_size,
            retention_ms=RETENTION_MINUTES * 60_000,
            retention_check_interval_ms=RETENTION_CHECK_MS,
            consumer=ConsumerConfig(
                max_size,
                assignment_ms=0,
                upgrades=migration_policy in ("upgrade", "bidirectional"),
                downgrades=migration_policy in ("downgrade", "bidirectional"),
            ),
        )
        self._load([])

    @property
    def group(self) -> Any:
        return self._shard.groups.get(GROUP)

    @property
    def has_stale_hash(self) -> bool:
        """Whether the hash in a consumer group's epoch is not that of the topics to which its members subscribe."""
        group = self.group
        if not isinstance(group, ConsumerGroup):
            return False
        return group.metadata_hash != hash_of_topics(filter(group.is_subscribed_to, self.topics), self.topics)

    @property
    def has_open_transaction(self) -> bool:
        last_keys = {record.producer_id: record.key for record in self.log if record.producer_id != NO_PRODUCER}
        return any(last_keys.values())

    def take_view(self) -> dict[str, Any]:
        for name, request in QUERIES.items():
            self.send(request, name)
        return super().take_view()

    def send(self, request: Any, token: int | str) -> None:
        self.requests[token] = request
        self._prefer_kafkas_leader()
        was_consumer_group = isinstance(self.group, ConsumerGroup)
        try:
            self._respond(token, self._apply(self._decide(request, token)))
        except Rejected as error:
            self._store_response(token, {"error_code": int(error.code)})
        if was_consumer_group and isinstance(self.group, ClassicGroup) and self._kafka.leader in self.group.members:
            self.group.leader = self._kafka.leader  # it may be the member whose JoinGroup has caused the downgrade

    def advance_to(self, time_ms: int) -> None:
        """Run the timers that are due at this time. The caller does not skip an earlier timer."""
        self.now = Now(time_ms, time_ms)
        self._prefer_kafkas_leader()
        while self.timers[key := min(self.timers, key=self.timers.get)] <= time_ms:
            del self.timers[key]
            self._apply(self._shard.on_timer(key, self.now))

    def end_transaction(self, marker: LogRecord) -> None:
        self._append(marker)

    def change_topic(self, name: str, topics: Mapping[str, Topic]) -> None:
        previous_topics = self.topics
        self.topics = topics
        if name not in topics:
            self._apply(self._shard.on_topics_deleted({name: previous_topics[name].topic_id}, self.now))
        self._apply(self._shard.on_topics_changed({name}, self.now))
        self.advance_to(self.now.ms)

    def fail_over(self, compacted_share: float) -> None:
        """Compact the first part of the log, except for the keys that occur in transactions, and load it."""
        transactional_keys = {record.key for record in self.log if record.producer_id != NO_PRODUCER}
        compacted_part = self.log[: int(len(self.log) * compacted_share)]
        last_offsets = {
            record.key: offset for offset, record in enumerate(compacted_part) if record.key not in transactional_keys
        }
        self._load([record for offset, record in enumerate(self.log) if offset >= last_offsets.get(record.key, 0)])

    def load_kafkas_log(self) -> None:
        self._load([self._with_own_hash(record) for record in self._kafka.log])

    def _with_own_hash(self, record: LogRecord) -> LogRecord:
        """Replace Kafka's hash of the group's topics, which would look like a change of these topics."""
        match record.key and CONSUMER_TYPES.read(Entry(record.key, record.value)):
            case key, EpochValue() as value:
                own_value = replace(value, metadata_hash=self._kafka.kcli_hashes[value.metadata_hash])
                return LogRecord(record.producer_id, *CONSUMER_TYPES.entry(key, own_value))
        return record

    def _prefer_kafkas_leader(self) -> None:
        """Reorder the members: if a new leader is needed, kcli takes the first, and Kafka the first of a hash table."""
        leader = self._kafka.leader
        if self.group and leader in self.group.members:
            self.group.members = {leader: self.group.members[leader]} | self.group.members

    def _load(self, log: Sequence[LogRecord]) -> None:
        self._shard = GroupCoordinatorShard(self._config, lambda: self.topics)
        self.timers = {}
        self.log = []
        for record in log:
            self._append(record)
        self._apply(self._shard.on_loaded(self.now))

    def _append(self, record: LogRecord) -> None:
        self.log.append(record)
        if record.key is None:
            self._shard.on_transaction_end(record.producer_id, bool(record.value[0]))
        else:
            self._shard.replay(Entry(record.key, record.value), len(self.log), record.producer_id)

    def _respond(self, token: int | str, response: Any) -> None:
        if response is not None:
            key, version = api_of(self.requests[token])
            self._store_response(token, _decode(key, version, bytes(api.encode_response(key, version, response))))

    def _apply(self, decision: Decision[Any]) -> Any:
        for entry in decision.records:
            self._append(LogRecord(decision.producer.id if decision.producer else NO_PRODUCER, *entry))
        for effect in decision.effects:
            match effect:
                case Timer(key, at_ms, stay):
                    self.timers[key] = self.timers.get(key, at_ms) if stay else at_ms
                case Cancel(key):
                    self.timers.pop(key, None)
                case Respond(token, response):
                    self._respond(token, response)
                case ResolveRegexes(regexes=regexes, topic_changes=topic_changes):
                    matches = {regex: frozenset(filter(re.compile(regex).fullmatch, self.topics)) for regex in regexes}
                    self._apply(self._shard.on_regexes_resolved(GROUP, matches, topic_changes, self.now))
        return decision.response

    def _decide(self, request: Any, token: int | str) -> Decision[Any]:
        shard = self._shard
        _, version = api_of(request)
        caller = "client", "/127.0.0.1", self._kafka.new_member_id
        match type(request).__name__.removesuffix("Request"):
            case "JoinGroup":
                return shard.join_group(request, JoinGroupCaller(*caller, version), self.now, token)
            case "SyncGroup":
                return shard.sync_group(request, self.now, token)
            case "Heartbeat":
                return shard.classic_group_heartbeat(request, self.now)
            case "LeaveGroup":
                return shard.leave_group(request, self.now)
            case "ConsumerGroupHeartbeat":
                return shard.consumer_group_heartbeat(request, HeartbeatCaller(*caller), self.now)
            case "OffsetCommit":
                return shard.commit_offsets(request, version, self.now)
            case "TxnOffsetCommit":
                return shard.commit_offsets_in_transaction(request, version, self.now)
            case "OffsetDelete":
                return shard.delete_offsets(request, self.now)
            case "DeleteGroups":
                decision = shard.delete_groups([GROUP], self.now)
                return replace(decision, response=DeleteGroupsResponse(results=decision.response))
        return Decision((), self._query(request, version))

    def _query(self, request: Any, version: int) -> Any:
        if isinstance(request, DescribeGroupsRequest):
            return DescribeGroupsResponse(groups=[self._shard.describe_classic_group(GROUP, version)])
        if isinstance(request, ConsumerGroupDescribeRequest):
            return ConsumerGroupDescribeResponse(groups=[self._shard.describe_consumer_group(GROUP)])
        group = self._shard.fetch_offsets(request.groups[0], require_stable=request.require_stable)
        return OffsetFetchResponse(groups=[group])
