"""Well-behaved consumers of both group protocols. They act on Apache Kafka's responses."""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from random import Random
from uuid import UUID

from kcli_protocol import consumer_protocol
from kcli_protocol.errors import ErrorCode
from kcli_protocol.ids import TopicIdPartition
from kcli_protocol.messages.consumer_group_heartbeat import ConsumerGroupHeartbeatRequest, TopicPartitions
from kcli_protocol.messages.heartbeat import HeartbeatRequest
from kcli_protocol.messages.join_group import JoinGroupRequest, JoinGroupRequestProtocol
from kcli_protocol.messages.leave_group import LeaveGroupRequest, MemberIdentity
from kcli_protocol.messages.sync_group import SyncGroupRequest, SyncGroupRequestAssignment
from kcli_server.groups.consumer.consumer_group_member import partitions_by_topic
from kcli_server.groups.reconciliation import JOIN_EPOCH, LEAVE_EPOCH, STATIC_LEAVE_EPOCH
from kcli_server.metadata.image import Topic
from tests.campaigns.differential.decisions.coordinators import GROUP, Response, partitions_of

NO_GENERATION = -1
ASSIGNOR = "roundrobin"
CONSUMER_PROTOCOL_VERSION = 3
SUBSCRIPTIONS = (["t"], ["u"], ["t", "u"])
REGEXES = ("t.*", ".*", "x.*")


@dataclass
class Application:
    """What the consumers of a seed have in common. `topic_names` includes deleted topics."""

    rng: Random
    static_count: int
    is_cooperative: bool
    uses_regexes: bool
    is_unstable: bool  # its consumers crash often, and all but the first have short sessions
    rebalance_timeout_ms: int
    topics: Mapping[str, Topic] = field(default_factory=dict)
    topic_names: dict[UUID, str] = field(default_factory=dict)


class Consumer:
    """A consumer process. A restarted one has the same `slot`, which determines its instance id and its timeouts.

    assigned  the partitions of its latest assignment
    owned     the partitions that it reads
    """

    first_epoch: int

    def __init__(self, application: Application, slot: int, member_id: str = "") -> None:
        self.application = application
        self.slot = slot
        self.member_id = member_id
        self.instance_id = f"i{slot}" if slot < application.static_count else None
        self.subscription = ["t"]
        self._lose_partitions()

    def _lose_partitions(self) -> None:
        self.epoch = self.first_epoch
        self.assigned: frozenset[TopicIdPartition] = frozenset()
        self.owned = self.assigned


class ClassicConsumer(Consumer):
    first_epoch = NO_GENERATION

    def __init__(self, application: Application, slot: int) -> None:
        super().__init__(application, slot)
        self.next_request = self._join
        self._members: list[Response] = []  # only the leader knows them

    def subscribe(self) -> None:
        self.subscription = self.application.rng.choice(SUBSCRIPTIONS)
        self.next_request = self._join

    def leave_request(self) -> LeaveGroupRequest | None:
        if self.instance_id or not self.member_id:
            return None
        return LeaveGroupRequest(GROUP, members=[MemberIdentity(self.member_id)])

    def receive(self, response: Response) -> None:
        code = response["error_code"]
        if code == ErrorCode.MEMBER_ID_REQUIRED:
            self.member_id = response["member_id"]
        elif code:
            self.next_request = self._join
            if code != ErrorCode.REBALANCE_IN_PROGRESS:
                self._lose_partitions()
                self.member_id = self.member_id if code == ErrorCode.ILLEGAL_GENERATION else ""
        elif self.next_request == self._join:
            self.member_id = response["member_id"]
            self.epoch = response["generation_id"]
            self._members = [] if response["skip_assignment"] else response["members"]
            self.next_request = self._sync
        elif self.next_request == self._sync:
            topics = self.application.topics
            entries = [entry for entry in response["assignment"] if entry["topic"] in topics]
            self.assigned = frozenset(
                (topics[entry["topic"]].topic_id, index) for entry in entries for index in entry["partitions"]
            )
            self.next_request = self._join if self.owned - self.assigned else self._heartbeat
            self.owned |= self.assigned

    def _join(self) -> JoinGroupRequest:
        self.owned = self.owned & self.assigned if self.application.is_cooperative else frozenset()
        owned = [
            consumer_protocol.TopicPartition(self.application.topic_names[topic_id], indexes)
            for topic_id, indexes in partitions_by_topic(self.owned).items()
        ]
        subscription = consumer_protocol.Subscription(self.subscription, owned_partitions=owned)
        metadata = consumer_protocol.encode(subscription, CONSUMER_PROTOCOL_VERSION)
        return JoinGroupRequest(
            GROUP,
            session_timeout_ms=(7_000 if self.application.is_unstable and self.slot else 40_000) + 103 * self.slot,
            rebalance_timeout_ms=self.application.rebalance_timeout_ms + 107 * self.slot,
            member_id=self.member_id,
            group_instance_id=self.instance_id,
            protocol_type="consumer",
            protocols=[JoinGroupRequestProtocol(ASSIGNOR, metadata)],
        )

    def _sync(self) -> SyncGroupRequest:
        assignments = [*_assign(self._members, self.application.topics)]
        return SyncGroupRequest(GROUP, self.epoch, self.member_id, self.instance_id, "consumer", ASSIGNOR, assignments)

    def _heartbeat(self) -> HeartbeatRequest:
        return HeartbeatRequest(GROUP, self.epoch, self.member_id, self.instance_id)


def _assign(members: Iterable[Response], topics: Mapping[str, Topic]) -> Iterator[SyncGroupRequestAssignment]:
    subscriptions = {
        member["member_id"]: consumer_protocol.read_subscription(member["metadata"]).topics for member in members
    }
    for member_id, names in subscriptions.items():
        partitions = []
        for name in sorted(topics.keys() & names):
            subscribers = [subscriber for subscriber in subscriptions if name in subscriptions[subscriber]]
            if indexes := [*topics[name].partitions][subscribers.index(member_id) :: len(subscribers)]:
                partitions.append(consumer_protocol.TopicPartition(name, indexes))
        assignment = consumer_protocol.encode(consumer_protocol.Assignment(partitions), CONSUMER_PROTOCOL_VERSION)
        yield SyncGroupRequestAssignment(member_id, assignment)


class ModernConsumer(Consumer):
    """A consumer of KIP-848. It sends only the fields that have changed, unless its last heartbeat failed."""

    first_epoch = JOIN_EPOCH

    def __init__(self, application: Application, slot: int, member_id: str) -> None:
        super().__init__(application, slot, member_id)
        self._regex = ""
        self._reported_partitions: frozenset[TopicIdPartition] | None = None

    def subscribe(self) -> None:
        rng = self.application.rng
        self._regex = rng.choice(REGEXES) if self.application.uses_regexes and rng.random() < 0.5 else ""
        self.subscription = [] if self._regex else rng.choice(SUBSCRIPTIONS)
        self._reported_partitions = None

    def next_request(self) -> ConsumerGroupHeartbeatRequest:
        if self.application.rng.random() < 0.7:  # otherwise its rebalance listener is still running
            self.owned = self.assigned
        request = ConsumerGroupHeartbeatRequest(GROUP, self.member_id, self.epoch, self.instance_id)
        if self._reported_partitions is None:
            request.rebalance_timeout_ms = self.application.rebalance_timeout_ms + 101 * (self.slot + 1)
            request.subscribed_topic_names = self.subscription
            request.subscribed_topic_regex = self._regex
        if self._reported_partitions != self.owned:
            request.topic_partitions = [TopicPartitions(*entry) for entry in partitions_by_topic(self.owned).items()]
        self._reported_partitions = None
        return request

    def leave_request(self) -> ConsumerGroupHeartbeatRequest:
        epoch = STATIC_LEAVE_EPOCH if self.instance_id else LEAVE_EPOCH
        return ConsumerGroupHeartbeatRequest(GROUP, self.member_id, epoch, self.instance_id)

    def receive(self, response: Response) -> None:
        if response["error_code"]:
            self._lose_partitions()
            return
        self.epoch = response["member_epoch"]
        self._reported_partitions = self.owned
        if response["assignment"]:
            self.assigned = partitions_of(response["assignment"])
