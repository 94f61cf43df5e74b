"""The sparse time index of a segment: the largest timestamp so far, and the offset of the batch that has it.

An entry (timestamp, offset relative to the segment's base) is added with each entry of the offset index, if the
largest timestamp has grown since; one more when the segment is rolled or closed, so that the last entry holds the
largest timestamp of the whole segment. The `.timeindex` file has 12 bytes for each: int64, int32, big-endian.
"""

import sys
from array import array
from bisect import bisect_left, bisect_right

ENTRY_BYTES = 12
NO_TIMESTAMP = -1


class TimeIndex:
    __slots__ = ("offsets", "saved", "timestamps")

    def __init__(self) -> None:
        self.timestamps = array("q")
        self.offsets = array("i")
        self.saved = 0  # how many entries the file holds

    def __len__(self) -> int:
        return len(self.timestamps)

    @property
    def last(self) -> tuple[int, int]:
        """The last entry as (timestamp, relative offset); (-1, 0) if the index is empty."""
        return (self.timestamps[-1], self.offsets[-1]) if self.timestamps else (NO_TIMESTAMP, 0)

    def add(self, timestamp: int, relative_offset: int) -> None:
        """Add an entry if its timestamp is larger than the last one."""
        timestamps = self.timestamps
        if timestamp > (timestamps[-1] if timestamps else NO_TIMESTAMP):
            timestamps.append(timestamp)
            self.offsets.append(relative_offset)

    def before(self, timestamp: int) -> int:
        """Return a relative offset before which every batch is older than `timestamp`, or 0 if no entry qualifies."""
        at = bisect_right(self.timestamps, timestamp)
        # An entry's timestamp is first reached at its offset, so a search for an equal timestamp begins there.
        return self.offsets[at - 1] if at else 0

    def truncate(self, relative_offset: int) -> None:
        """Remove the entries at or after `relative_offset`."""
        keep = bisect_left(self.offsets, relative_offset)
        del self.timestamps[keep:]
        del self.offsets[keep:]
        self.saved = min(self.saved, keep)

    def unsaved(self) -> bytes:
        """Return the entries that are not yet in the `.timeindex` file, in the file's format."""
        data = bytearray(ENTRY_BYTES * (len(self.timestamps) - self.saved))
        first = 0
        for column in self.timestamps[self.saved :], self.offsets[self.saved :]:
            numbers, width = _big_endian(column).tobytes(), column.itemsize
            # Copy one byte position of all entries at once: entry by entry, a large index takes 50 ms.
            for at in range(width):
                data[first + at :: ENTRY_BYTES] = numbers[at::width]
            first += width
        return bytes(data)


def parse(data: bytes) -> TimeIndex:
    """Read a `.timeindex` file; trailing zeros are preallocated space.

    Raises ValueError if the length is not a multiple of the entry size, or the entries decrease.
    """
    if len(data) % ENTRY_BYTES:
        raise ValueError(f"a time index of {len(data)} bytes has a torn entry")
    index, first = TimeIndex(), 0
    index.saved = -(-len(data.rstrip(b"\0")) // ENTRY_BYTES)
    entries = data[: index.saved * ENTRY_BYTES]
    for column in index.timestamps, index.offsets:
        width = column.itemsize
        numbers = bytearray(index.saved * width)
        for at in range(width):
            numbers[at::width] = entries[first + at :: ENTRY_BYTES]
        column.frombytes(numbers)
        _big_endian(column)
        first += width
    if index.saved and (index.timestamps[-1] < index.timestamps[0] or index.offsets[-1] < 0):
        raise ValueError("a time index goes back")
    return index


def _big_endian(column: array[int]) -> array[int]:
    """Byte-swap the array in place unless this machine is big-endian, and return it."""
    if sys.byteorder == "little":
        column.byteswap()
    return column
