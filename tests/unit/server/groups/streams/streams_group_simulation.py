"""Streams groups in virtual time: members that behave like Kafka Streams, and a topology that counts words."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.messages.streams_group_heartbeat import (
    CopartitionGroup,
    KeyValue,
    StreamsGroupHeartbeatRequest,
    Subtopology,
    TaskIds,
    TopicInfo,
    Topology,
)
from kcli_server.groups.consumer.consumer_group_heartbeat import HeartbeatCaller
from kcli_server.groups.streams.streams_group import StreamsGroup, to_task_copies
from kcli_server.groups.streams.streams_group_heartbeat import StreamsHeartbeatResult
from kcli_server.groups.streams.tasks import Role, TaskCopies, by_subtopology
from tests.unit.server.groups.consumer.consumer_group_simulation import ConsumerGroupSimulation

# Lines are split into words, which are repartitioned and counted in a store with a changelog topic.
WORDS, TOTALS = TopicInfo("words"), TopicInfo("totals", topic_configs=[KeyValue("cleanup.policy", "compact")])
WORD_COUNT = Topology(
    0,
    [
        Subtopology("0", source_topics=["lines"], repartition_sink_topics=["words"]),
        Subtopology(
            "1",
            repartition_source_topics=[WORDS],
            state_changelog_topics=[TOTALS],
            copartition_groups=[CopartitionGroup(repartition_source_topics=[0])],
        ),
    ],
)


@dataclass
class StreamsThread:
    """A simulated stream thread. `owned` has the task copies that it runs, `assigned` those of its last assignment."""

    name: str
    process: str
    epoch: int = 0
    owned: TaskCopies = frozenset()
    assigned: TaskCopies = frozenset()


class StreamsGroupSimulation(ConsumerGroupSimulation):
    """A simulated streams group. With `creates_topics`, missing internal topics exist by the next heartbeat."""

    creates_topics = True

    def __init__(self, *args: Any, **topics: int) -> None:
        super().__init__(*args, **topics)
        self.threads: dict[str, StreamsThread] = {}

    @property
    def streams_group(self) -> StreamsGroup:
        group = self.shard.groups["g"]
        assert isinstance(group, StreamsGroup)
        return group

    def streams_heartbeat(self, member_id: str, epoch: int, **fields: Any) -> StreamsHeartbeatResult:
        request = StreamsGroupHeartbeatRequest("g", member_id, epoch, **fields)
        result = self.apply(self.shard.streams_group_heartbeat(request, HeartbeatCaller("c", "/1.2.3.4", ""), self.now))
        for topic in result.missing_topics if self.creates_topics else ():
            self.set_partition_count(topic.name, topic.num_partitions)
        return result

    def streams_heartbeat_error(self, member_id: str, epoch: int, **fields: Any) -> ErrorCode:
        try:
            self.streams_heartbeat(member_id, epoch, **fields)
        except Rejected as e:
            return e.code
        return ErrorCode.NONE

    def add_thread(self, name: str, process: str = "", **fields: Any) -> StreamsThread:
        thread = self.threads[name] = StreamsThread(name, process or name)
        self.poll_thread(thread, **fields)
        return thread

    def poll_thread(self, thread: StreamsThread, *, revoke: bool = True, **fields: Any) -> StreamsHeartbeatResult:
        """Send one heartbeat. With `revoke`, drop unassigned tasks at once; the next heartbeat reports that."""
        if thread.epoch == 0:
            thread.owned = thread.assigned = frozenset()
            fields = {
                "topology": WORD_COUNT,
                "rebalance_timeout_ms": 60_000,
                "process_id": thread.process,
            } | fields
        result = self.streams_heartbeat(thread.name, thread.epoch, **task_fields(thread.owned), **fields)
        thread.epoch = result.response.member_epoch
        task_lists = (result.response.active_tasks, result.response.standby_tasks, result.response.warmup_tasks)
        if None not in task_lists:
            thread.assigned = to_task_copies((role, ids or ()) for role, ids in zip(Role, task_lists, strict=True))
        thread.owned = thread.assigned if revoke else thread.owned | thread.assigned
        return result

    def run_thread_rounds(self, rounds: int = 8) -> None:
        for _ in range(rounds):
            for thread in list(self.threads.values()):
                self.poll_thread(thread)
            self.advance_ms(1_000)

    def running_tasks(self) -> dict[str, str]:
        """Return each member's tasks: `a1_0` is the active copy of task 0 of subtopology 1, `s1_0` a standby."""
        return {
            name: " ".join(f"{'as'[role]}{task.subtopology}_{task.partition}" for role, task in sorted(thread.owned))
            for name, thread in sorted(self.threads.items())
        }


def task_fields(owned: TaskCopies) -> dict[str, Sequence[TaskIds]]:
    names = ("active_tasks", "standby_tasks", "warmup_tasks")
    return {
        name: [TaskIds(*subtopology_tasks) for subtopology_tasks in by_subtopology(owned, role).items()]
        for name, role in zip(names, Role, strict=True)
    }
