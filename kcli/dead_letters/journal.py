"""Which dead-letter records were replayed from this machine (schemas/journal-dead-letters.schema.json)."""

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from typing import NamedTuple

from kcli.client.model import TopicPartition
from kcli.dead_letters.plan import OffsetSet, Position
from kcli.records.resumable.run_journal import RunJournal
from kcli.records.resumable.target_writer import WriteStart


class PendingWrite(NamedTuple):
    """The dead-letter records that are being sent to one partition of their origin topic, in order."""

    start: WriteStart
    positions: Sequence[Position]


class ReplayJournal:
    """The replay journal of one dead letter topic. Methods raise Failure.

    `pending` is empty unless a write is in progress or was interrupted.
    """

    def __init__(self, cluster_id: str | None, topic: str, topic_id: str) -> None:
        self.file = RunJournal("dead-letters", {"cluster": cluster_id, "topic": topic, "topicId": topic_id})
        self._replayed = defaultdict[int, OffsetSet](OffsetSet)
        self.pending: Mapping[TopicPartition, PendingWrite] = {}

    def load(self) -> None:
        document = self.file.load()
        if document is None:
            return
        self._replayed |= {entry["partition"]: OffsetSet(entry["bounds"]) for entry in document["replayed"]}
        self.pending = {
            TopicPartition(entry["topic"], entry["partition"]): PendingWrite(
                WriteStart(*entry["start"]), entry["letters"]
            )
            for entry in document["pending"]
        }

    def save(self) -> None:
        replayed = [{"partition": index, "bounds": offsets.bounds} for index, offsets in self._replayed.items()]
        pending = [
            {"topic": topic, "partition": partition, "start": write.start, "letters": write.positions}
            for (topic, partition), write in self.pending.items()
        ]
        self.file.save({"replayed": replayed, "pending": pending})

    @property
    def replayed_bounds(self) -> Mapping[int, Sequence[int]]:
        """A copy of what has been replayed, by partition."""
        return {partition: [*offsets.bounds] for partition, offsets in self._replayed.items() if offsets.bounds}

    def is_replayed(self, partition: int, offset: int) -> bool:
        return offset in self._replayed[partition]

    def end_write(self, arrived: Iterable[Position]) -> None:
        """Mark the dead-letter records at the `arrived` positions as replayed, and clear the pending write."""
        offsets = defaultdict[int, list[int]](list)
        for partition, offset in arrived:
            offsets[partition].append(offset)
        for partition, new_offsets in offsets.items():
            self._replayed[partition].add(new_offsets)
        self.pending = {}
