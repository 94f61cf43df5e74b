"""Where a group member stops with `--until latest`: at the end offset that each partition had when it was assigned."""

from collections.abc import Mapping
from itertools import filterfalse

from kcli.client.consumer.fetched_chunks import FetchedChunk
from kcli.client.consumer.fetcher import Fetcher
from kcli.client.consumer.group.group_reader import GroupReader
from kcli.client.consumer.offset_lookup import OffsetLookup
from kcli.client.model import TopicPartition
from kcli.client.pipeline.network import FOREVER_MS
from kcli_protocol.special_timestamps import LATEST


class Backlog:
    def __init__(self, member: GroupReader, fetcher: Fetcher) -> None:
        self._member = member
        self._fetcher = fetcher
        self._lookups: dict[TopicPartition, OffsetLookup] = {}
        self._incomplete: list[OffsetLookup] = []
        self._maybe_unread: list[TopicPartition] = []

    def look_up_ends(self) -> float:
        """Request the end offsets that are still unknown; return when to call this again, in ms. Raises Failure."""
        if len(self._member.seen) > len(self._lookups):
            # A former leader would report an old end.
            new_partitions = [*filterfalse(self._fetcher.doubts_leader, self._member.seen - self._lookups.keys())]
            lookup = self._fetcher.start_lookup(dict.fromkeys(new_partitions, LATEST))
            self._lookups |= dict.fromkeys(new_partitions, lookup)
            self._incomplete.append(lookup)
        self._incomplete = [lookup for lookup in self._incomplete if lookup.missing]
        return min((lookup.request_missing() for lookup in self._incomplete), default=FOREVER_MS)

    def limit(self, chunk: FetchedChunk) -> None:
        """Trim `chunk` to the partition's end offset for --until latest.

        This keeps later records from being printed or committed.

        If the end offset is not known yet, the chunk was fetched before the lookup and needs no trimming.
        """
        if (end := self._end(chunk.topic_partition)) is not None:
            # The end of a printed chunk is committed, and another member may have committed a later offset.
            chunk.end = min(chunk.end, max(end, self._member.position(chunk.topic_partition)))

    def unread(self) -> set[TopicPartition]:
        """Return the assigned partitions that have not yet been printed up to their end offset."""
        return set(filter(self._is_unread, self._member.assignment))

    def reached(self, offsets: Mapping[TopicPartition, int]) -> set[TopicPartition]:
        """Return the partitions whose end offsets are known, and not beyond these offsets."""
        return {tp for tp, offset in offsets.items() if (end := self._end(tp)) is not None and offset >= end}

    def any_unread(self) -> TopicPartition | None:
        """Return one of the `unread` partitions. All are checked only when those of the last check have been read."""
        while self._maybe_unread and not self._is_unread(self._maybe_unread[-1]):
            self._maybe_unread.pop()
        if not self._maybe_unread:
            self._maybe_unread = [*self.unread()]
        return self._maybe_unread[-1] if self._maybe_unread else None

    def _is_unread(self, partition: TopicPartition) -> bool:
        if partition not in self._member.assignment:
            return False
        if self._fetcher.awaits_commit_check(partition):  # even a group at the end may have missed records
            return True
        end = self._end(partition)
        position = self._member.position(partition)
        # An offset beyond the end is valid if another member has read newer records. Only a Fetch can tell.
        return end is None or position < end or (position > end and self._fetcher.may_be_out_of_range(partition))

    def _end(self, partition: TopicPartition) -> int | None:
        lookup = self._lookups.get(partition)
        return lookup.found[partition].offset if lookup and partition in lookup.found else None
