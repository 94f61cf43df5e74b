"""The properties of the reader world: a group prints each surviving record once, and commits only what it has printed.

One case is left out, as in the manual: commits have no leader epoch. So a member that resumes at an offset which a
truncated log has lost skips the new records before it, or finds it out of range.
"""

from collections import Counter, defaultdict
from collections.abc import Collection, Iterable, Mapping

from kcli.client.consumer.topic_subscription import TopicSelection
from kcli.client.model import TopicPartition
from tests.sim.reader_topics import Topics

BEYOND_THE_END = 1_000_000


def selects(selection: TopicSelection, topic: str) -> bool:
    return bool(selection.include.fullmatch(topic)) if selection.include else topic in selection.topics


class Judge:
    def __init__(self, topics: Topics) -> None:
        self._topics = topics
        self.printed = Counter[bytes]()  # or processed by a transaction
        self.start_offsets = defaultdict[TopicPartition, set[int]](set)  # where members have begun to read
        self.has_lost_members = False  # a coordinator has crashed, so they could not commit their last records

    def on_output(self, selection: TopicSelection, output: bytearray) -> None:
        """Take the complete lines out of a member's output."""
        *lines, output[:] = bytes(output).split(b"\n")
        assert all(line in self._topics.partition_of for line in lines), "a record was printed in part"
        for topic in {self._topics.partition_of[line].topic for line in lines}:
            assert selects(selection, topic), f"a member printed topic {topic}, which it has not selected"
        self.printed.update(lines)

    def on_transaction(self, lines: Iterable[bytes]) -> None:
        self.printed.update([line for line in lines if line not in self.printed])

    def unprinted(self, selections: Collection[TopicSelection]) -> set[bytes]:
        """Return the records of these topics that the group has yet to print."""
        return {
            line
            for partition in self._topics.logs
            if any(selects(selection, partition.topic) for selection in selections)
            for line in self._unprinted(partition, self.start_offsets[partition])
        }

    def check_commits(self, offsets: Mapping[TopicPartition, int]) -> None:
        for partition, offset in offsets.items():
            if offset != BEYOND_THE_END:
                skipped = self._unprinted(partition, {offset, *self.start_offsets[partition]}, end=offset)
                assert not skipped, f"committed, but not printed: {self.describe(skipped)}"

    def check_repeats(self) -> None:
        may_be_reset = {
            partition
            for partition, starts in self.start_offsets.items()
            if BEYOND_THE_END in starts or self._skipped_for_lack_of_epochs(partition, starts)
        }
        partition_of = self._topics.partition_of
        twice = [line for line, count in self.printed.items() if count > 1 and partition_of[line] not in may_be_reset]
        assert self.has_lost_members or not twice, f"printed twice: {self.describe(twice)}"

    def describe(self, lines: Collection[bytes]) -> str:
        counts = Counter(self._topics.partition_of[line] for line in lines)
        return ", ".join(f"{count} records of {partition}" for partition, count in sorted(counts.items()))

    def _unprinted(self, partition: TopicPartition, starts: Collection[int], end: int | None = None) -> list[bytes]:
        left_out = self._skipped_for_lack_of_epochs(partition, starts)
        log = self._topics.logs[partition][:end]
        return [line for offset, line in enumerate(log) if line not in self.printed and offset not in left_out]

    def _skipped_for_lack_of_epochs(self, partition: TopicPartition, starts: Collection[int]) -> set[int]:
        losses = [lost for truncated, lost in self._topics.truncations if truncated == partition]
        return {offset for lost in losses for start in starts if start - 1 in lost for offset in range(lost[0], start)}
