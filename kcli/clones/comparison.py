"""Compares a stopped local cluster with the source: which topics are new, and where each partition continues."""

from collections import defaultdict
from collections.abc import Callable, Iterator

from kcli import server_files
from kcli.client.admin import Admin
from kcli.client.model import ZERO_ID, Topic, TopicPartition
from kcli.clones import plan, render, source_cluster
from kcli.clones.plan import Clone, ClonedPartition, ClonedTopic, Conflict, Request
from kcli.clones.source_cluster import Selection
from kcli.cluster.offline.stopped_cluster import StoppedCluster
from kcli.errors import few_of
from kcli.records.ranges.offset_range import Bounds, Cut, OffsetRange
from kcli.records.ranges.source import RangeSource
from kcli_protocol.special_timestamps import LATEST


class Comparison:
    """The differences between a stopped clone and its source. Computing them changes nothing. Raises Failure.

    topics           the clone's topics after this run
    new, continued   the topics of this run, as they are at the source
    local_records    by partition, the first offset of the local records that are to be discarded
    cuts             the cuts of the partitions, after `ranges`
    conflicts        the names of the topics and partitions that are left as they are
    """

    def __init__(
        self, local: StoppedCluster, clone: Clone, selection: Selection, request: Request, notice: Callable[[str], None]
    ) -> None:
        self._local = local
        self._request = request
        self._notice = notice
        self.topics = dict(clone.topics)
        self.new: list[Topic] = []
        self.continued: list[Topic] = []
        self.cuts: list[Cut] = []
        self.local_records: dict[TopicPartition, int] = {}
        self.conflicts: dict[Conflict, list[str]] = defaultdict(list)
        for name, source in selection.topics.items():
            self._compare_topic(name, source, is_requested=name in selection.requested)

    def _compare_topic(self, name: str, source: Topic | None, *, is_requested: bool) -> None:
        cloned = self.topics.get(name)
        local = self._local.topic(name)
        if cloned is not None and local is not None:
            if conflict := plan.topic_conflict(cloned, local.id, source):
                self.conflicts[conflict].append(name)
            elif source is not None:
                self.continued.append(source)
        elif not is_requested:
            del self.topics[name]
            self._notice(f"Topic {name} was deleted in the local cluster, so it is no longer pulled.")
        elif source is None:
            self.conflicts[Conflict.MISSING_AT_SOURCE].append(name)
        elif local is not None and not (local.id == source.id and self._is_empty(name, local.partitions)):
            self.conflicts[Conflict.OTHER_LOCAL_TOPIC].append(name)
        else:  # an empty topic with the id of the source is from a run that was interrupted before clone.json
            local_id = server_files.new_id() if source.id == ZERO_ID else source.id
            partitions = (ClonedPartition(),) * len(source.partitions)
            bounds = self._request.bounds
            self.topics[name] = ClonedTopic(local_id, source.id, plan.first_local_epoch(source), partitions, bounds)
            self.new.append(source)

    def _is_empty(self, topic: str, partitions: int) -> bool:
        return all(self._local.describe_log(TopicPartition(topic, index)).end == 0 for index in range(partitions))

    def ranges(self, admin: Admin, source: RangeSource) -> list[OffsetRange]:
        """Return the offset ranges to copy from the source cluster to the clone.

        A new partition gets the range that the user selected; an already cloned partition resumes at its local end
        offset.
        """
        bounds = self._request.bounds
        if self.continued and (bounds.since_ms, bounds.from_offset, bounds.last) != (None, None, None):
            names = few_of([topic.name for topic in self.continued])
            options = "--since and --last" if bounds.from_offset is None else "--from-offset, --since and --last"
            self._notice(
                f"The clone already has {names} and only appends new records, so {options} do not apply.\nFor earlier "
                "records, wipe the cluster and clone again, or use another --dir."
            )
        positions = self._positions(admin, source)
        partitions_by_bounds = defaultdict[Bounds, list[TopicPartition]](list)
        for partition in positions:
            partitions_by_bounds[
                Bounds() if self._has_start(partition) else self.topics[partition.topic].bounds
            ].append(partition)
        ranges = []
        for own_bounds, partitions in partitions_by_bounds.items():
            with_ends = own_bounds._replace(until_ms=bounds.until_ms, until_offset=bounds.until_offset)
            for part, rest in source.cuts(partitions, with_ends):
                start = positions[part.topic_partition] if self._has_start(part.topic_partition) else part.start
                ranges.append(part._replace(start=start, end=max(start, part.end)))
                # The late records are compared with all that the clone has, and exclude those that it has.
                first = self.topics[part.topic].partition(part.partition).start
                whole = part._replace(start=min(part.end, part.start if first is None else first))
                self.cuts.append(Cut(whole, rest._replace(start=max(start, rest.start))))
        return sorted(ranges)

    def _has_start(self, partition: TopicPartition) -> bool:
        return self.topics[partition.topic].partition(partition.partition).start is not None

    def _partitions_with_leaders(self) -> Iterator[TopicPartition]:
        for topic in (*self.new, *self.continued):
            for partition in topic.partitions:
                if partition.leader is None:
                    self.conflicts[Conflict.NO_LEADER].append(f"{topic.name}-{partition.id}")
                else:
                    yield TopicPartition(topic.name, partition.id)

    def _positions(self, admin: Admin, source: RangeSource) -> dict[TopicPartition, int]:
        """Return the next source offset to copy for each partition; 0 if no start offset has been chosen yet.

        Partitions whose local log conflicts with the source are left out, and added to `conflicts`.
        """
        positions = {}
        last_records = {}
        for partition in self._partitions_with_leaders():
            cloned = self.topics[partition.topic]
            local = self._local.topic(partition.topic)
            positions[partition] = cloned.partition(partition.partition).start or 0
            if local is None or partition.partition >= local.partitions:
                continue
            log = self._local.describe_log(partition)
            local_offset = plan.first_local_offset(
                cloned, partition.partition, self._local.leader_epoch(partition), log.epochs, log.end
            )
            if local_offset is not None and not self._request.discard_local:
                self.conflicts[Conflict.LOCAL_RECORDS].append(render.from_offset(partition, local_offset))
                del positions[partition]
                continue
            if local_offset is not None:
                self.local_records[partition] = local_offset
            end = log.end if local_offset is None else local_offset
            positions[partition] = max(positions[partition], end)
            if last_record := self._local.last_record(partition, before=end):
                last_records[partition] = last_record
        ends = source.offsets(dict.fromkeys(positions, LATEST), committed=False)
        truncated = {partition for partition, position in positions.items() if ends[partition] < position}
        for partition in sorted(truncated | source_cluster.truncated_partitions(admin, last_records)):
            self.conflicts[Conflict.TRUNCATED_AT_SOURCE].append(str(partition))
            self.local_records.pop(partition, None)
            del positions[partition]
        return positions
