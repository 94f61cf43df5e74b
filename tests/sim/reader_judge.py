"""The properties of the reader world: a group prints each surviving record once, and commits only what it has printed.

A member that resumes at an offset which a truncated log has lost skips the new records before it, or finds it out of
range. It must warn of all these records, and of no others. As the manual says, it cannot do that if the commit has no
leader epoch: in this world, if a transaction has made it, or the coordinator accepts no topic ids.
"""

import re
from collections import Counter, defaultdict
from collections.abc import Collection, Mapping
from typing import NamedTuple

from kcli.client.consumer.topic_subscription import TopicSelection
from kcli.client.model import TopicPartition
from tests.sim.reader_topics import Topics

BEYOND_THE_END = 1_000_000
LOSS_WARNING = re.compile(r"(\S+)-(\d+) has lost its records from offset (\d+) on, unless .* committed offset (\d+) ")


class LossWarning(NamedTuple):
    partition: TopicPartition
    offsets: range
    truncation_count: int  # of all partitions, before the warning
    is_true: bool  # whether the log was truncated at the first offset, and the group has not read the new record there


def selects(selection: TopicSelection, topic: str) -> bool:
    return bool(selection.include.fullmatch(topic)) if selection.include else topic in selection.topics


class Judge:
    def __init__(self, topics: Topics, *, has_epochs: bool) -> None:
        self._topics = topics
        self._has_epochs = has_epochs
        self._transaction_offsets = defaultdict[TopicPartition, set[int]](set)
        self.warnings: list[LossWarning] = []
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
        self._transaction_offsets[partition].add(offset)
        self.printed.update([line for line in self._topics.logs[partition][:offset] if line not in self.printed])

    def on_notice(self, text: str) -> None:
        if match := LOSS_WARNING.match(text):
            partition = TopicPartition(match[1], int(match[2]))
            offsets = range(int(match[3]), int(match[4]))
            is_lost = any(lost.start == offsets.start for lost in self._losses(partition))
            is_read = any(line in self.printed for line in self._topics.logs[partition][offsets.start :])
            self.warnings.append(
                LossWarning(partition, offsets, len(self._topics.truncations), is_lost and not is_read)
            )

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

    def check_warnings(self) -> None:
        false_warnings = [warning for warning in self.warnings if not warning.is_true]
        assert self.has_lost_members or not false_warnings, f"nothing was skipped: {false_warnings}"

    def check_repeats(self) -> None:
        may_be_reset = {
            partition
            for partition, starts in self.start_offsets.items()
            if BEYOND_THE_END in starts or self._skipped_for_lack_of_epochs(partition, starts)
        }
        may_be_reset |= {warning.partition for warning in self.warnings}
        partition_of = self._topics.partition_of
        twice = [line for line, count in self.printed.items() if count > 1 and partition_of[line] not in may_be_reset]
        assert self.has_lost_members or not twice, f"printed twice: {self.describe(twice)}"

    def describe(self, lines: Collection[bytes]) -> str:
        counts = Counter(self._topics.partition_of[line] for line in lines)
        return ", ".join(f"{count} records of {partition}" for partition, count in sorted(counts.items()))

    def _unprinted(self, partition: TopicPartition, starts: Collection[int], end: int | None = None) -> list[bytes]:
        left_out = self._skipped_for_lack_of_epochs(partition, starts) | self._skipped_with_warning(partition)
        log = self._topics.logs[partition][:end]
        return [line for offset, line in enumerate(log) if line not in self.printed and offset not in left_out]

    def _skipped_for_lack_of_epochs(self, partition: TopicPartition, starts: Collection[int]) -> set[int]:
        if self._has_epochs:
            starts = self._transaction_offsets[partition].intersection(starts)
        losses = self._losses(partition)
        return {
            offset
            for index, lost in enumerate(losses)
            for start in starts
            if start - 1 in lost
            for offset in range(min(later.start for later in losses[index:]), start)
        }

    def _skipped_with_warning(self, partition: TopicPartition) -> set[int]:
        """A warning does not cover the records that a later truncation puts at its offsets.

        The exception is a truncation at its first offset, after which a member would only repeat the same words.
        """
        return {
            offset
            for warning in self.warnings
            if warning.partition == partition
            for offset in warning.offsets
            if all(
                offset < lost.start or lost.start == warning.offsets.start
                for lost in self._losses(partition, first=warning.truncation_count)
            )
        }

    def _losses(self, partition: TopicPartition, first: int = 0) -> list[range]:
        return [lost for truncated, lost in self._topics.truncations[first:] if truncated == partition]
