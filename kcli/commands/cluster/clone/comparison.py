"""Compares a stopped local cluster with the source: which topics are new, and where each partition continues."""

from collections import defaultdict
from collections.abc import Callable

from kcli import formats
from kcli.client import Admin
from kcli.cluster.offline.stopped_cluster import StoppedCluster
from kcli.commands.cluster.clone import plan, render, source_cluster
from kcli.commands.cluster.clone.plan import Clone, ClonedTopic, Conflict, Request
from kcli.commands.cluster.clone.source_cluster import Selection
from kcli.common.ranges.offset_range import Bounds, Key, OffsetRange
from kcli.common.ranges.source import RangeSource
from kcli.errors import few_of
from kcli.model import ZERO_ID, Topic
from kcli.model.offsets import LATEST


class Comparison:
    """Changes nothing. Raises Failure.

    topics           of the clone after this run
    new, continued   the topics of this run, as they are at the source
    local_records    by partition, the offset from which on records are to be discarded
    conflicts        the names of the topics and partitions that are left as they are
    """

    def __init__(
        self, local: StoppedCluster, clone: Clone, selection: Selection, notice: Callable[[str], None]
    ) -> None:
        self._local, self._notice = local, notice
        self.topics = dict(clone.topics)
        self.new: list[Topic] = []
        self.continued: list[Topic] = []
        self.local_records: dict[Key, int] = {}
        self.conflicts: dict[Conflict, list[str]] = defaultdict(list)
        for name, source in selection.topics.items():
            self._compare_topic(name, source, is_requested=name in selection.requested)

    def _compare_topic(self, name: str, source: Topic | None, *, is_requested: bool) -> None:
        cloned, local = self.topics.get(name), self._local.topic(name)
        if cloned is not None and local is not None:
            if conflict := plan.topic_conflict(cloned, local.id, source):
                self.conflicts[conflict].append(name)
            elif source is not None:
                self.continued.append(source)
        elif not is_requested:
            del self.topics[name]
            self._notice(f"Topic {name} was deleted in the local cluster, so it is not pulled any more.")
        elif source is None:
            self.conflicts[Conflict.MISSING_AT_SOURCE].append(name)
        elif local is not None and not (local.id == source.id and self._is_empty(name, local.partitions)):
            self.conflicts[Conflict.OTHER_LOCAL_TOPIC].append(name)
        else:  # an empty topic with the id of the source is from a run that was interrupted before clone.json
            local_id = formats.new_id() if source.id == ZERO_ID else source.id
            self.topics[name] = ClonedTopic(local_id, source.id, plan.first_local_epoch(source))
            self.new.append(source)

    def _is_empty(self, topic: str, partitions: int) -> bool:
        return all(self._local.describe_log((topic, index)).end == 0 for index in range(partitions))

    def ranges(self, admin: Admin, source: RangeSource, request: Request) -> list[OffsetRange]:
        """What to read: the requested part of new topics, and what follows the local ends of the others."""
        new_keys = [(topic.name, partition.id) for topic in self.new for partition in topic.partitions]
        ranges = source.resolve(new_keys, request.bounds)
        if self.continued and (request.bounds.since_ms, request.bounds.last) != (None, None):
            names = few_of([topic.name for topic in self.continued])
            self._notice(
                f"The clone has {names} already, and continues at its end: --since and --last do not apply.\n"
                "For earlier records, wipe the cluster and clone again, or use another --dir."
            )
        positions = self._positions(admin, source, discard_local=request.discard_local)
        for part in source.resolve(list(positions), Bounds(until_ms=request.bounds.until_ms)):
            ranges.append(part._replace(start=positions[part.key], end=max(part.end, positions[part.key])))
        return sorted(ranges)

    def _positions(self, admin: Admin, source: RangeSource, *, discard_local: bool) -> dict[Key, int]:
        """The next offset of each continued partition that has no conflict."""
        positions, last_records = {}, {}
        for key in ((topic.name, partition.id) for topic in self.continued for partition in topic.partitions):
            cloned, local = self.topics[key[0]], self._local.topic(key[0])
            positions[key] = cloned.partitions[key[1]].start if key[1] < len(cloned.partitions) else 0
            if local is None or key[1] >= local.partitions:
                continue
            log = self._local.describe_log(key)
            local_offset = plan.first_local_offset(cloned, key[1], self._local.leader_epoch(key), log.epochs, log.end)
            if local_offset is not None and not discard_local:
                self.conflicts[Conflict.LOCAL_RECORDS].append(render.from_offset(key, local_offset))
                del positions[key]
                continue
            if local_offset is not None:
                self.local_records[key] = local_offset
            end = log.end if local_offset is None else local_offset
            positions[key] = max(positions[key], end)
            if last_record := self._local.last_record(key, before=end):
                last_records[key] = last_record
        ends = source.offsets(dict.fromkeys(positions, LATEST), committed=False)
        truncated = {key for key, position in positions.items() if ends[key] < position}
        for key in sorted(truncated | source_cluster.truncated_partitions(admin, last_records)):
            self.conflicts[Conflict.TRUNCATED_AT_SOURCE].append(f"{key[0]}-{key[1]}")
            self.local_records.pop(key, None)
            del positions[key]
        return positions
