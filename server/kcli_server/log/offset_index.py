"""The sparse offset index of a segment: where a batch begins, for about one batch in every index.interval.bytes.

An entry is (last offset of a batch, relative to the segment's base; position of that batch). In memory two arrays of
32-bit numbers; in the `.index` file pairs of big-endian int32, which is Kafka's own format. Apache Kafka preallocates
the file and cuts it at the roll: trailing zeros are not entries.
"""

import sys
from array import array
from bisect import bisect_left, bisect_right

ENTRY_BYTES = 8
NO_ENTRY = -1, 0


class OffsetIndex:
    __slots__ = ("offsets", "positions", "saved")

    def __init__(self) -> None:
        self.offsets = array("i")
        self.positions = array("i")
        self.saved = 0  # how many entries the file holds

    def __len__(self) -> int:
        return len(self.offsets)

    def add(self, relative_offset: int, position: int) -> None:
        self.offsets.append(relative_offset)
        self.positions.append(position)

    def before(self, relative_offset: int) -> int:
        """Return the file position from which to scan for an offset: that of the nearest earlier index entry, or 0."""
        return self.entry_before(relative_offset)[1]

    def entry_before(self, relative_offset: int) -> tuple[int, int]:
        """Return the last entry (offset, position) of a batch that ends at or before the offset, or NO_ENTRY."""
        at = bisect_right(self.offsets, relative_offset)
        return (self.offsets[at - 1], self.positions[at - 1]) if at else NO_ENTRY

    def forget(self, relative_offset: int, count: int) -> None:
        """Remove `count` corrupt entries: the one that `entry_before` returns, and those before it."""
        end = bisect_right(self.offsets, relative_offset)
        start = max(0, end - count)
        del self.offsets[start:end]
        del self.positions[start:end]
        self.saved = min(self.saved, start)

    def last_within(self, relative_offset: int, position: int) -> tuple[int, int]:
        """Return the last entry whose offset is below `relative_offset` and whose position is at most `position`.

        The entry is (offset, position), or NO_ENTRY if no entry qualifies.
        """
        at = min(bisect_left(self.offsets, relative_offset), bisect_right(self.positions, position))
        return (self.offsets[at - 1], self.positions[at - 1]) if at else NO_ENTRY

    def count_below(self, relative_offset: int) -> int:
        """Count the entries whose offset is below `relative_offset`."""
        return bisect_left(self.offsets, relative_offset)

    def truncate(self, position: int) -> None:
        """Remove the entries of batches that begin at or after `position`."""
        keep = bisect_left(self.positions, position)
        del self.offsets[keep:]
        del self.positions[keep:]
        self.saved = min(self.saved, keep)

    def unsaved(self) -> bytes:
        """Encode the entries that are not yet in the `.index` file."""
        count = len(self.offsets) - self.saved
        pairs = array("i", bytes(ENTRY_BYTES * count))
        pairs[0::2] = self.offsets[self.saved :]
        pairs[1::2] = self.positions[self.saved :]
        return _big_endian(pairs).tobytes()


def parse(data: bytes, log_size: int) -> OffsetIndex:
    """Parse an `.index` file. Raises ValueError if its length or its last entry is invalid."""
    if len(data) % ENTRY_BYTES:
        raise ValueError(f"an offset index of {len(data)} bytes has a torn entry")
    data = data[: -(-len(data.rstrip(b"\0")) // ENTRY_BYTES) * ENTRY_BYTES]
    pairs = _big_endian(array("i", data))
    index = OffsetIndex()
    index.offsets, index.positions = pairs[0::2], pairs[1::2]
    keep = len(index.offsets)
    # Only the first batch begins at position 0, so such an entry is preallocated space.
    while keep and index.positions[keep - 1] == 0:
        keep -= 1
    del index.offsets[keep:]
    del index.positions[keep:]
    index.saved = keep
    if keep and not (index.offsets[-1] >= 0 and 0 < index.positions[-1] < log_size):
        raise ValueError(f"an offset index points to {index.positions[-1]} in a segment of {log_size} bytes")
    return index


def _big_endian(pairs: array[int]) -> array[int]:
    if sys.byteorder == "little":
        pairs.byteswap()
    return pairs
