"""Wait until a group of a local cluster, of any type, is stable, or has consumed the records of its topics."""

from collections.abc import Collection, Iterator, Mapping

from kcli.client.admin import Admin
from kcli.client.model import TopicPartition
from kcli.client.pipeline.decoding import FetchedBatch
from kcli.client.transport.deadlines import SILENCE_LIMIT_MS
from kcli.cluster.local_cluster import LocalCluster
from kcli.cluster.obstacles import Obstacle, wait_for
from kcli.cluster.own_client import connect_to_running
from kcli.cluster.partition_progress import end_offsets, finished_offsets
from kcli.errors import BrokerError, Failure, few_of
from kcli.groups.plan import waiting as plan
from kcli.groups.plan.waiting import GroupState, LogEntry
from kcli.text.units import count_of
from kcli_protocol.errors import ErrorCode
from kcli_protocol.records import batch, body, control
from kcli_protocol.special_timestamps import EARLIEST

# A request to a paused node must not take up the whole wait.
TIMEOUTS = dict.fromkeys(("request.timeout.ms", "default.api.timeout.ms"), str(SILENCE_LIMIT_MS))
POLLING_ADVICE = "Consumers only join, rebalance and commit while they poll. Check that the application is running."


def wait_for_group(cluster: LocalCluster, group: str, members: int | None, timeout_s: float) -> GroupState:
    """Wait until a group is stable, and each partition of its topics has an owner. Raises Failure with its state.

    members  the required number of members; None: at least one; 0: the group has to be empty
    """
    if members is not None and (not isinstance(members, int) or members < 0):
        raise Failure(f"A group cannot have {members!r} members.")

    def check() -> GroupState:
        state = _describe(admin, group)
        if obstacle := plan.obstacle_to_stability(state, members):
            raise Obstacle(obstacle)
        if obstacle := plan.obstacle_in_assignment(state, _subscribed_partitions(admin, state)):
            raise Obstacle(obstacle)
        return state

    goal = "stable" if members is None else f"stable with {count_of(members, 'member')}" if members else "empty"
    with connect_to_running(cluster, TIMEOUTS) as admin:
        return wait_for(check, f"Group '{group}' is not {goal}", timeout_s, POLLING_ADVICE)


def wait_until_consumed(
    cluster: LocalCluster, group: str, topics: Collection[str], timeout_s: float
) -> dict[TopicPartition, int]:
    """Wait until a group has committed all records that its topics have now. Returns the end offsets.

    topics  if empty, the topics with committed offsets of the group and the topics assigned to its members
    raises  Failure, which lists the partitions that are not consumed
    """
    with connect_to_running(cluster, TIMEOUTS) as admin:
        consumption = _Consumption(cluster, admin, group, topics)
        return wait_for(consumption.check, f"Group '{group}' has not consumed all records", timeout_s, POLLING_ADVICE)


def _describe(admin: Admin, group: str) -> GroupState:
    """Describe a consumer, share or streams group. Raises Obstacle if the group does not exist."""
    for describe in admin.describe_groups, admin.describe_share_groups, admin.describe_streams_groups:
        try:
            description = describe([group])[group]
        except BrokerError as error:
            description = error
        if not isinstance(description, BrokerError):
            return plan.state_of(description)
        if description.code not in (ErrorCode.GROUP_ID_NOT_FOUND, ErrorCode.UNSUPPORTED_VERSION):
            raise description
    others = [listing.id for listing in admin.list_groups({})]
    raise Obstacle(f"there is no such group, only {few_of(others)}" if others else "there is no such group")


def _subscribed_partitions(admin: Admin, state: GroupState) -> list[TopicPartition]:
    """The partitions of the existing topics to which members subscribe."""
    if not state.subscribed_topics and not state.subscribed_regexes:
        return []
    topics = {topic.name: topic for topic in admin.describe_topics()}
    names = topics.keys() & state.subscribed_topics
    for regex in state.subscribed_regexes:
        # This import is slow, and few groups need it.
        from kcli_protocol.re2_patterns import Regex

        names.update(Regex(regex).matching(topics))
    return [TopicPartition(name, index) for name in sorted(names) for index in range(len(topics[name].partitions))]


class _Consumption:
    """Checks whether a group has consumed its partitions up to the end offsets that they had at the first check."""

    def __init__(self, cluster: LocalCluster, admin: Admin, group: str, topics: Collection[str]) -> None:
        self._cluster = cluster
        self._admin = admin
        self._group = group
        self._topics = frozenset(topics)
        self._ends: dict[TopicPartition, int] = {}
        # Members of a share group finish records in any order. These are the ranges after the group's start offsets.
        self._finished: dict[TopicPartition, list[tuple[int, int]]] = {}

    def check(self) -> dict[TopicPartition, int]:
        """Return the end offsets once the group has consumed everything.

        Until then, raises Obstacle, BrokerError or Unreachable.
        """
        state = _describe(self._admin, self._group)
        positions = self._positions(state)
        partitions = self._partitions(self._topics or state.topics | {topic for topic, _ in positions})
        # Records that the group writes to its repartition topics count, too, so read their ends after the offsets.
        self._read_ends(
            [
                partition
                for partition in partitions
                if partition not in self._ends or partition.topic in state.repartition_topics
            ]
        )
        behind = [partition for partition in partitions if positions.get(partition, 0) < self._ends[partition]]
        obstacles = []
        for partition, start in self._start_offsets(behind).items():
            if obstacle := self._obstacle_from(partition, max(start, positions.get(partition, 0))):
                position = (
                    f"committed offset {positions[partition]}" if partition in positions else "no committed offset"
                )
                obstacles.append(f"{partition} {obstacle} ({position}, end offset {self._ends[partition]})")
        if obstacles:
            members = count_of(len(state.client_ids), "member")
            raise Obstacle(f"{few_of(obstacles, '; ')}; the group is {state.state} with {members}")
        # During a rebalance, the members may read topics that are not known yet.
        if state.client_ids and not self._topics:
            unknown = [
                partition for partition in _subscribed_partitions(self._admin, state) if partition not in self._ends
            ]
            if obstacle := plan.obstacle_to_stability(state, None) or plan.obstacle_in_assignment(state, unknown):
                raise Obstacle(obstacle)
        if not partitions:
            raise Obstacle("it has neither committed offsets nor members with partitions")
        return {partition: self._ends[partition] for partition in partitions}

    def _positions(self, state: GroupState) -> dict[TopicPartition, int]:
        """For each partition, the first offset that the group has not finished."""
        if state.is_share_group:
            starts = _unwrap(_unwrap(self._admin.list_share_group_offsets([self._group]))[self._group])
            offsets = {partition: start.offset for partition, start in starts.items() if start is not None}
            self._finished = finished_offsets(self._cluster, self._group, offsets)
            return {
                partition: plan.first_unfinished(offset, self._finished.get(partition, ()))
                for partition, offset in offsets.items()
            }
        committed = _unwrap(self._admin.list_group_offsets([self._group]))[self._group]
        return {partition: offset.offset for partition, offset in committed.items()}

    def _partitions(self, names: frozenset[str]) -> list[TopicPartition]:
        topics = self._admin.describe_topics(sorted(names)) if names else ()
        if missing := names - {topic.name for topic in topics}:
            raise Obstacle(f"there is no topic {few_of(sorted(missing))}")
        return [TopicPartition(topic.name, index) for topic in topics for index in range(len(topic.partitions))]

    def _read_ends(self, partitions: Collection[TopicPartition]) -> None:
        ends = end_offsets(self._cluster, {topic for topic, _ in partitions}) if partitions else {}
        self._ends |= {partition: ends[partition] for partition in partitions if partition in ends}
        if leaderless := [str(partition) for partition in partitions if partition not in ends]:
            raise Obstacle(f"no running node leads {few_of(leaderless)}")

    def _start_offsets(self, partitions: Collection[TopicPartition]) -> dict[TopicPartition, int]:
        positions = _unwrap(self._admin.list_offsets(dict.fromkeys(partitions, EARLIEST))) if partitions else {}
        return {partition: positions[partition].offset for partition in partitions}

    def _obstacle_from(self, partition: TopicPartition, offset: int) -> str | None:
        end = self._ends[partition]
        return plan.obstacle_in_log(
            self._entries(partition, offset, end), self._entries(partition, max(offset, end), None)
        )

    def _entries(self, partition: TopicPartition, offset: int, end: int | None) -> Iterator[LogEntry]:
        """Lazily read a partition's record batches from `offset` to `end`, or to the high watermark if it is None."""
        while end is None or offset < end:
            data = memoryview(_unwrap(self._admin.read_records([(partition, offset)]))[partition, offset])
            if len(data) < batch.HEADER_SIZE:
                # A log always keeps its last batch, so a missing batch before `end` is only waiting for replication.
                if end is not None:
                    yield LogEntry(1)
                return
            # Of a large batch only the beginning is read.
            for position, header in [*batch.headers(data)] or [(0, batch.header(data))]:
                if end is not None and header.base_offset >= end:
                    return
                offset = plan.first_unfinished(max(offset, header.base_offset), self._finished.get(partition, ()))
                yield _entry(FetchedBatch(*partition, header, data[position : position + header.size], offset))
                offset = header.next_offset


def _entry(fetched: FetchedBatch) -> LogEntry:
    header = fetched.head
    producer_id = header.producer_id if header.is_transactional else None
    if header.is_control:
        markers = [control.decode(record.key, record.value) for record in body.of_batch(fetched.data)]
        commits = next((marker.commit for marker in markers if isinstance(marker, control.EndTxn)), None)
        return LogEntry(0, producer_id, commits)
    if fetched.start >= fetched.end:
        return LogEntry(0, producer_id)
    return LogEntry(fetched.count if len(fetched.data) == header.size else header.count, producer_id)


def _unwrap[K, V](results: Mapping[K, V | BrokerError]) -> dict[K, V]:
    """Return the results of an admin call, or raise the first error among them."""
    values = {}
    for key, result in results.items():
        if isinstance(result, BrokerError):
            raise result
        values[key] = result
    return values
