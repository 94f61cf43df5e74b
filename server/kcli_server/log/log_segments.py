"""The segments of one log, oldest first; the last one is active."""

from bisect import bisect_right
from collections.abc import Iterable, Iterator

from kcli_server.log.log_segment import LogSegment


class LogSegments:
    __slots__ = ("_all", "_bases", "active")

    def __init__(self, segments: Iterable[LogSegment]) -> None:
        self._all = list(segments)
        self._bases = [segment.base for segment in self._all]
        self.active = self._all[-1]

    def __len__(self) -> int:
        return len(self._all)

    def __iter__(self) -> Iterator[LogSegment]:
        return iter(self._all)

    def __getitem__(self, at: int) -> LogSegment:
        return self._all[at]

    def floor(self, offset: int) -> int:
        """Return the index of the segment that contains `offset`, or 0 if the offset precedes all segments."""
        return max(0, bisect_right(self._bases, offset) - 1)

    def end_of(self, at: int, leo: int) -> int:
        """Return the exclusive end offset of the segment at index `at`."""
        return self._bases[at + 1] if at + 1 < len(self._bases) else leo

    def add(self, segment: LogSegment) -> None:
        """Append `segment` as the active segment."""
        self._all.append(segment)
        self._bases.append(segment.base)
        self.active = segment

    def remove(self, segment: LogSegment) -> None:
        at = self._all.index(segment)
        del self._all[at]
        del self._bases[at]
        if self._all:
            self.active = self._all[-1]

    def replace(self, old: list[LogSegment], new: LogSegment) -> None:
        """Replace the adjacent segments `old` with the segment `new`."""
        at = self._all.index(old[0])
        self._all[at : at + len(old)] = [new]
        self._bases = [segment.base for segment in self._all]
        self.active = self._all[-1]

    @property
    def size(self) -> int:
        return sum(segment.size for segment in self._all)
