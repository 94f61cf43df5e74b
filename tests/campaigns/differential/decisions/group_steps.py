"""Up to four consumers and an operator use one group on both coordinators.

After each step, the responses, the group's descriptions and its offsets are compared. If the state differs, both
coordinators load Apache Kafka's log, so that one difference does not cause the next.
"""

from collections.abc import Hashable, Iterable, Iterator, Mapping
from dataclasses import dataclass
from functools import cached_property
from random import Random
from typing import Any, NamedTuple
from unittest.mock import patch
from uuid import UUID

from kcli_protocol.ids import TopicIdPartition
from kcli_protocol.messages import offset_commit, offset_delete, offset_fetch, txn_offset_commit
from kcli_protocol.messages.delete_groups import DeleteGroupsRequest
from kcli_protocol.messages.leave_group import LeaveGroupRequest, MemberIdentity
from kcli_server.groups.consumer.consumer_assignors import ASSIGNORS
from kcli_server.groups.consumer.consumer_group_member import partitions_by_topic
from kcli_server.metadata.image import Topic
from tests.campaigns.differential.decisions.coordinators import GROUP, KafkaCoordinator, KcliCoordinator, LogRecord
from tests.campaigns.differential.decisions.group_consumers import (
    Application,
    ClassicConsumer,
    Consumer,
    ModernConsumer,
)
from tests.campaigns.differential.decisions.mismatches import Mismatch, find_mismatches
from tests.campaigns.differential.decisions.oracle import Oracle

# Each operation is a method of _World.
WEIGHTS = {
    "poll": 60,
    "commit": 8,
    "commit_in_transaction": 3,
    "end_transaction": 3,
    "fetch_offsets": 2,
    "subscribe": 2,
    "close": 3,
    "crash": 2,
    "wait": 8,
    "change_topic": 2,
    "fail_over": 1,
    "reset_offsets": 1,
    "delete_offsets": 1,
    "delete_group": 1,
    "remove_member": 0.5,
}
WAIT_WEIGHTS = {3_000: 8, 11_000: 4, 29_000: 1, 70_000: 1}  # by milliseconds
POLICY_WEIGHTS = {"bidirectional": 6, "upgrade": 1, "downgrade": 1, "disabled": 1}
NO_MEMBER = (-1, "", None)  # the epoch, the member id and the instance id in a tool's commit
RESPONSE_LOSS = 0.03

View = dict[str, Any]


class HiddenState(NamedTuple):
    """What no response shows of kcli's group. It is not compared, but says whether a known difference applies."""

    pending_ids: frozenset[str]
    revoking_ids: frozenset[str]
    regex_matches: frozenset[tuple[str, frozenset[str]]]
    has_open_transaction: bool
    has_stale_hash: bool
    is_initial_rebalance: bool

    @classmethod
    def of(cls, kcli: KcliCoordinator) -> HiddenState:
        members = getattr(kcli.group, "members", {}).values()
        return cls(
            pending_ids=frozenset(getattr(kcli.group, "pending_member_ids", ())),
            revoking_ids=frozenset(member.member_id for member in members if getattr(member, "revoking", None)),
            regex_matches=frozenset(getattr(kcli.group, "resolved_regexes", {}).items()),
            has_open_transaction=kcli.has_open_transaction,
            has_stale_hash=kcli.has_stale_hash,
            is_initial_rebalance=getattr(kcli.group, "is_initial_rebalance", False),
        )


@dataclass
class GroupStep:
    """One operation, and the view of each coordinator after it.

    name           the API of a request, or else the method of the coordinators
    request        the request, or the first argument of that method
    before         Apache Kafka's view before the step
    first_epochs   the epoch with which each member of a consumer group has joined
    replaced_ids   the new ids of the static members that have restarted in this generation of a classic group
    had_pending_id whether a member id was unused at any time in this rebalance of a classic group
    kafka_timers   the milliseconds until each timer that was set before the step; 0 if it fired in the step
    timer_origins  the request that has last set each of kcli's timers
    since_load_ms  the time since the coordinators loaded their logs
    """

    name: str
    request: Any
    token: int
    before: View
    kafka: View
    kcli: View
    kafka_exception: str
    hidden_before: HiddenState
    hidden_after: HiddenState
    first_epochs: Mapping[str, int]
    replaced_ids: frozenset[str]
    had_pending_id: bool
    kafka_timers: Mapping[Hashable, int]
    kcli_timers: Mapping[Hashable, int]
    timer_origins: Mapping[Hashable, Any]
    since_load_ms: int

    @cached_property
    def mismatches(self) -> list[Mismatch]:
        return [*find_mismatches(self.kafka, self.kcli)]

    def __str__(self) -> str:
        lines = [f"{self.name} {self.request} -> {self.kafka['responses']} {self.kafka_exception}"]
        if self.mismatches:
            lines += [
                f"before: {self.before[kind]}"
                for kind in ("classic", "consumer")
                if not self.before[kind]["error_code"]
            ]
            lines.append(f"timers: Apache Kafka {self.kafka_timers}, kcli {self.kcli_timers}")
        return "\n".join(lines)


def play(oracle: Oracle, seed: int) -> Iterator[GroupStep]:
    world = _World(oracle, seed)
    while True:
        with patch.dict(ASSIGNORS, uniform=world.kafka.assign):
            step = world.step()
        yield step


class _World:
    """An operation returns a request, a method of the coordinators with its arguments, or None if it needs neither."""

    def __init__(self, oracle: Oracle, seed: int) -> None:
        self._rng = rng = Random(seed)
        self._application = Application(
            rng,
            static_count=rng.choice([0, 0, 2, 4]),
            is_cooperative=rng.random() < 0.5,
            is_unstable=seed % 15 == 3,
            uses_regexes=seed % 5 == 0,
            rebalance_timeout_ms=rng.choice([25_000, 60_000]),
        )
        self._weights = WEIGHTS | ({"crash": 20} if self._application.is_unstable else {})
        self._classic_share = (1, 0, 0.5)[seed % 3]
        self._varies_subscriptions = rng.random() < 0.5
        migration_policy = self._choose(POLICY_WEIGHTS)
        max_size = rng.choice([9, 9, 9, 2])
        self.kafka = KafkaCoordinator(oracle, seed, migration_policy, max_size)
        self.kcli = KcliCoordinator(self.kafka, migration_policy, max_size)
        self._step_number = 0  # also the token of the step's request, and the offset that it commits
        self._waiting_consumers: dict[int, Consumer] = {}  # by token
        self._first_epochs: dict[str, int] = {}
        self._replaced_ids: frozenset[str] = frozenset()
        self._timer_origins: dict[Hashable, Any] = {}
        self._had_pending_id = False
        self._wait_end_ms = 0
        self._load_time_ms = self.kcli.now.ms
        self._consumers = [self._new_consumer(slot) for slot in range(rng.randint(1, 4))]
        self._consumer = self._consumers[0]  # the one that acts in this step
        self._run(*self.change_topic("t"))

    def step(self) -> GroupStep:
        self._step_number += 1
        step = self._run(*self._next_call())
        self._remember(step)
        for token, response in sorted(step.kafka["responses"].items()):
            consumer = self._waiting_consumers.pop(token, None)
            if consumer and self._rng.random() >= RESPONSE_LOSS:
                consumer.receive(response)
        if step.mismatches:
            self._disconnect()
            self.kafka.fail_over()
            self.kcli.load_kafkas_log()
        return step

    def _remember(self, step: GroupStep) -> None:
        """Keep the causes of those known differences that appear only in a later step."""
        self._first_epochs = {
            member["member_id"]: self._first_epochs.get(member["member_id"], member["member_epoch"])
            for member in step.kafka["consumer"].get("members", ())
        }
        state = step.kafka["classic"].get("group_state")
        self._had_pending_id = state == "PreparingRebalance" and (
            self._had_pending_id or bool(step.hidden_after.pending_ids)
        )
        if state != "Stable":
            self._replaced_ids = frozenset()
        elif step.name == "JoinGroup" and step.request.group_instance_id and not step.request.member_id:
            self._replaced_ids |= {self.kafka.new_member_id}
        new_timers = [
            key for key, due_ms in self.kcli.timers.items() if due_ms - self.kcli.now.ms != step.kcli_timers.get(key)
        ]
        self._timer_origins = self._timer_origins | dict.fromkeys(new_timers, step.request)

    def _next_call(self) -> tuple[Any, ...]:
        while self._wait_end_ms <= self.kcli.now.ms:
            self._consumer = self._rng.choice(self._consumers)
            if result := getattr(self, self._choose(self._weights))():
                return result if isinstance(result, tuple) else ("send", result, self._step_number)
        # A wait stops at each timer of either coordinator, so that a difference appears together with its cause.
        return "advance_to", min(self._wait_end_ms, *self.kafka.timers.values(), *self.kcli.timers.values())

    def _run(self, method: str, *arguments: Any) -> GroupStep:
        now_ms = arguments[0] if method == "advance_to" else self.kcli.now.ms
        situation = {
            "before": self.kafka.take_view(),
            "first_epochs": self._first_epochs,
            "hidden_before": HiddenState.of(self.kcli),
            "replaced_ids": self._replaced_ids,
            "had_pending_id": self._had_pending_id,
            "timer_origins": self._timer_origins,
            "kafka_timers": {key: due_ms - now_ms for key, due_ms in self.kafka.timers.items()},
            "kcli_timers": {key: due_ms - now_ms for key, due_ms in self.kcli.timers.items()},
            "since_load_ms": now_ms - self._load_time_ms,
        }
        for coordinator in self.kafka, self.kcli:
            getattr(coordinator, method)(*arguments)
        return GroupStep(
            name=type(arguments[0]).__name__.removesuffix("Request") if method == "send" else method,
            request=arguments[0],
            token=self._step_number,
            kafka=self.kafka.take_view(),
            kcli=self.kcli.take_view(),
            kafka_exception=self.kafka.exception,
            hidden_after=HiddenState.of(self.kcli),
            **situation,
        )

    # -- consumers

    def poll(self) -> Any:
        if self._consumer in self._waiting_consumers.values():
            return None
        self._waiting_consumers[self._step_number] = self._consumer
        return self._consumer.next_request()

    def subscribe(self) -> None:
        if self._varies_subscriptions and self._consumer not in self._waiting_consumers.values():
            self._consumer.subscribe()

    def crash(self) -> None:
        self._consumers[self._consumer.slot] = self._new_consumer(self._consumer.slot)

    def close(self) -> Any:
        self.crash()
        return self._consumer.leave_request()

    def commit(self) -> Any:
        return self._commit_request(self._committing_member(), self._consumer.owned)

    def commit_in_transaction(self) -> Any:
        messages = txn_offset_commit
        topics = self._offsets(
            messages.TxnOffsetCommitRequestTopic, messages.TxnOffsetCommitRequestPartition, self._consumer.owned
        )
        member = NO_MEMBER if self._rng.random() < 0.2 else self._committing_member()
        return messages.TxnOffsetCommitRequest("x", GROUP, self._consumer.slot, 0, *member, topics) if topics else None

    def end_transaction(self) -> Any:
        return "end_transaction", LogRecord(self._consumer.slot, None, bytes([self._rng.random() < 0.7]))

    def fetch_offsets(self) -> Any:
        consumer = self._consumer
        topics = [
            offset_fetch.OffsetFetchRequestTopics(topic.name, topic.topic_id, [0, 1])
            for topic in self._application.topics.values()
        ]
        has_member_epoch = isinstance(consumer, ModernConsumer) and consumer.epoch > 0
        member = (consumer.member_id, consumer.epoch) if has_member_epoch else (None, -1)
        group = offset_fetch.OffsetFetchRequestGroup(GROUP, *member, topics)
        return offset_fetch.OffsetFetchRequest(groups=[group], require_stable=True)

    # -- the cluster and its operator

    def wait(self) -> None:
        self._wait_end_ms = self.kcli.now.ms + self._choose(WAIT_WEIGHTS) + self._rng.randrange(999)

    def change_topic(self, name: str = "") -> Any:
        """Create a topic, add a partition to it, or delete it."""
        name = name or self._rng.choice("tuu")
        topics = self._application.topics = dict(self._application.topics)
        previous = topics.pop(name, None)
        if previous is None:
            topics[name] = Topic(name, UUID(int=1000 + self._step_number), dict.fromkeys(range(3)))
            self._application.topic_names[topics[name].topic_id] = name
        elif self._rng.random() < 0.6:
            topics[name] = Topic(name, previous.topic_id, dict.fromkeys(range(len(previous.partitions) + 1)))
        return "change_topic", name, topics

    def fail_over(self) -> Any:
        self._disconnect()
        return "fail_over", self._rng.random()

    def reset_offsets(self) -> Any:
        return self._commit_request(NO_MEMBER, [(topic.topic_id, 0) for topic in self._application.topics.values()])

    def delete_offsets(self) -> Any:
        partitions = [offset_delete.OffsetDeleteRequestPartition(0)]
        topics = [offset_delete.OffsetDeleteRequestTopic(name, partitions) for name in self._application.topics]
        return offset_delete.OffsetDeleteRequest(GROUP, topics)

    def delete_group(self) -> Any:
        return DeleteGroupsRequest([GROUP])

    def remove_member(self) -> Any:
        instance_id = self._consumer.instance_id
        return instance_id and LeaveGroupRequest(GROUP, members=[MemberIdentity("", instance_id)])

    def _disconnect(self) -> None:
        self._waiting_consumers = {}
        self._load_time_ms = self.kcli.now.ms

    def _new_consumer(self, slot: int) -> Consumer:
        if self._rng.random() < self._classic_share:
            consumer = ClassicConsumer(self._application, slot)
        else:
            consumer = ModernConsumer(self._application, slot, f"m{slot}-{self._step_number}")
        if self._varies_subscriptions and self._rng.random() < 0.5:
            consumer.subscribe()
        return consumer

    def _committing_member(self) -> tuple[int, str, str | None]:
        """A heartbeat can overtake a commit, which then has an earlier epoch."""
        consumer = self._consumer
        is_overtaken = consumer.epoch > 2 and self._rng.random() < 0.2
        return consumer.epoch - is_overtaken, consumer.member_id, consumer.instance_id

    def _commit_request(self, member: tuple[int, str, str | None], partitions: Iterable[TopicIdPartition]) -> Any:
        topics = self._offsets(
            offset_commit.OffsetCommitRequestTopic, offset_commit.OffsetCommitRequestPartition, partitions
        )
        return offset_commit.OffsetCommitRequest(GROUP, *member, topics=topics) if topics else None

    def _offsets(self, topic_class: type, partition_class: type, partitions: Iterable[TopicIdPartition]) -> list[Any]:
        names = {topic.topic_id: topic.name for topic in self._application.topics.values()}
        return [
            topic_class(names[topic_id], topic_id, [partition_class(index, self._step_number) for index in indexes])
            for topic_id, indexes in partitions_by_topic(partitions).items()
            if topic_id in names
        ]

    def _choose(self, weights: Mapping[Any, float]) -> Any:
        return self._rng.choices([*weights], [*weights.values()])[0]
