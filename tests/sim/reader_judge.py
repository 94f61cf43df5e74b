"""The properties of the reader world: a group prints each surviving record once, and commits only what it has printed.

A member must stop rather than resume at an offset that a truncated log has lost, and must stop at no other. The world
then runs the reset that the member has printed. So a skipped record is a failure, unless the commit has no leader
epoch: in this world, if a transaction or a reset has made it.
"""

import re
from collections import Counter, defaultdict
from collections.abc import Collection, Mapping
from typing import NamedTuple

from kcli.client.consumer.topic_subscription import TopicSelection
from kcli.client.model import TopicPartition
from tests.sim.reader_topics import Topics

BEYOND_THE_END = 1_000_000
ADVISED_RESET = re.compile(r"groups reset g -t (\S+):(\d+) --to-offset (\d+)")


class Stop(NamedTuple):
    partition: TopicPartition
    lost_offset: int
    is_needed: bool  # whether the log was truncated at that offset, and the group has not read the new record there


def selects(selection: TopicSelection, topic: str) -> bool:
    return bool(selection.include.fullmatch(topic)) if selection.include else topic in selection.topics


class Judge:
    def __init__(self, topics: Topics) -> None:
        self._topics = topics
        self._offsets_without_epochs = defaultdict[TopicPartition, set[int]](set)
        self._with_transactions = set[TopicPartition]()
        self.stops: list[Stop] = []
        self.advised_resets: dict[TopicPartition, int] = {}  # that have yet to be run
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

    def on_transaction(self, partition: TopicPartition, offset: int) -> None:
        self._offsets_without_epochs[partition].add(offset)
        self._with_transactions.add(partition)
        self.printed.update([line for line in self._topics.logs[partition][:offset] if line not in self.printed])

    def on_notice(self, text: str) -> None:
        for topic, index, digits in ADVISED_RESET.findall(text):
            partition, offset = TopicPartition(topic, int(index)), int(digits)
            is_lost = any(lost.start == offset for lost in self._losses(partition))
            is_read = any(line in self.printed for line in self._topics.logs[partition][offset:])
            self.stops.append(Stop(partition, offset, is_lost and not is_read))
            self.advised_resets[partition] = offset

    def on_reset(self) -> None:
        for partition, offset in self.advised_resets.items():
            self._offsets_without_epochs[partition].add(offset)
        self.advised_resets = {}

    def unprinted(self, selections: Collection[TopicSelection]) -> set[bytes]:
        """Return the records of these topics that the group has yet to print."""
        return {
            line
            for partition in self._topics.logs
            if any(selects(selection, partition.topic) for selection in selections)
            for line in self._unprinted(partition, self.start_offsets[partition])
        }

    def check_commits(self, offsets: Mapping[TopicPartition, int], epochs: Mapping[TopicPartition, int]) -> None:
        """A commit with a leader epoch says nothing about the records of later epochs."""
        for partition, offset in offsets.items():
            if offset != BEYOND_THE_END:
                skipped = self._unprinted(partition, {offset, *self.start_offsets[partition]}, end=offset)
                if partition in epochs:
                    skipped = [line for line in skipped if self._topics.epoch_of[line] <= epochs[partition]]
                assert not skipped, f"committed, but not printed: {self.describe(skipped)}"

    def check_stops(self) -> None:
        needless_stops = [stop for stop in self.stops if not stop.is_needed]
        assert self.has_lost_members or not needless_stops, f"nothing would have been skipped: {needless_stops}"

    def check_repeats(self) -> None:
        may_be_reset = {
            partition
            for partition, starts in self.start_offsets.items()
            if BEYOND_THE_END in starts or self._skipped_for_lack_of_epochs(partition, starts)
        }
        may_be_reset |= self._with_transactions & {stop.partition for stop in self.stops}  # a reset can undo one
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
        starts = self._offsets_without_epochs[partition].intersection(starts)
        losses = self._losses(partition)
        return {
            offset
            for index, lost in enumerate(losses)
            for start in starts
            if start - 1 in lost
            for offset in range(min(later.start for later in losses[index:]), start)
        }

    def _losses(self, partition: TopicPartition) -> list[range]:
        return [lost for truncated, lost in self._topics.truncations if truncated == partition]
