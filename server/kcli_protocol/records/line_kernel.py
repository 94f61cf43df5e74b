# cython: boundscheck=True, nonecheck=True, wraparound=False, annotation_typing=False, infer_types=False
# cython: auto_pickle=False, binding=False
"""The loops over the bytes of a producer's input: finding lines, fields and long numbers, and hashing keys.

This is a kernel (see `kcli_protocol.kernels`), and its C types are in line_kernel.pxd. It notes where lines and fields
are, and leaves them in the input, from which `record_kernel.BatchFiller` copies them to batches.
Source: MurmurHash2 by Austin Appleby (public domain).
"""

from collections.abc import Iterator, Sequence
from typing import Any

_IS_COMPILED = not __file__.endswith((".py", ".pyc"))
_NULL = -1  # the size of a null field
_FIRST_LINES = 64  # for which `find_lines` has room at first
_DIGITS_TO_ZEROS = bytes.maketrans(b"123456789.", b"0000000000")
_WORD = 0xFFFFFFFF
_MURMUR_SEED = 0x9747B28C
_MURMUR_MIXER = 0x5BD1E995


class Spans(Sequence[Any]):
    """A sequence of parts of `data`, each of which is bytes or None. They become objects only when one is accessed.

    starts, sizes  views of 64-bit numbers. A part that is None has the size -1
    """

    def __init__(self, data: bytes, starts: memoryview, sizes: memoryview) -> None:
        self.data = data
        self.starts = starts
        self.sizes = sizes
        self._parts: list[bytes | None] | None = None

    def __len__(self) -> int:
        return len(self.sizes)

    def __getitem__(self, index: Any) -> Any:
        return self._list()[index]

    def __iter__(self) -> Iterator[Any]:
        return iter(self._list())

    def _list(self) -> list[bytes | None]:
        if self._parts is None:
            self._parts = _parts(self.data, self.starts, self.sizes)
        return self._parts


def split_lines(data: bytes, delimiter: bytes, beginning: bytes = b"") -> tuple[Sequence[bytes], bytes]:
    """Return the lines that end with the delimiter, and the bytes after them.

    beginning  the part of the first line that precedes `data`. No delimiter may start in it
    """
    if _IS_COMPILED:
        return find_lines(beginning + data, delimiter)
    lines = data.split(delimiter)  # an interpreted loop costs more than these objects
    lines[0] = beginning + lines[0]
    return lines, lines.pop()


def find_lines(data: bytes, delimiter: bytes) -> tuple[Spans, bytes]:
    """Like `split_lines`, but never create an object for a line."""
    if not delimiter:
        raise ValueError("the delimiter is empty")
    start_view = _numbers(_FIRST_LINES)
    size_view = _numbers(_FIRST_LINES)
    starts = start_view
    sizes = size_view
    count = start = 0
    while (end := _find(data, delimiter, start, len(data))) >= 0:
        if count == len(starts):  # counting the lines first would cost more than this search
            start_view = _doubled(start_view)
            size_view = _doubled(size_view)
            starts = start_view
            sizes = size_view
        starts[count] = start
        sizes[count] = end - start
        count += 1
        start = end + len(delimiter)
    return Spans(data, start_view[:count], size_view[:count]), data[start:]


def split_pairs(lines: Sequence[bytes], separator: bytes) -> tuple[Sequence[bytes], Sequence[bytes]] | None:
    """Return the parts of the lines before and after their first separator, or None if a line has none."""
    if not isinstance(lines, Spans):
        return _split_objects(lines, separator)
    data = lines.data
    starts = lines.starts
    sizes = lines.sizes
    count = len(lines)
    keys = Spans(data, lines.starts, _numbers(count))
    values = Spans(data, _numbers(count), _numbers(count))
    key_sizes = keys.sizes
    value_starts = values.starts
    value_sizes = values.sizes
    separator_size = len(separator)
    for index in range(count):
        start = starts[index]
        end = start + sizes[index]
        at = _find(data, separator, start, end)
        if at < 0:
            return None
        key_sizes[index] = at - start
        value_starts[index] = at + separator_size
        value_sizes[index] = end - at - separator_size
    return keys, values


def _split_objects(lines: Sequence[bytes], separator: bytes) -> tuple[list[bytes], list[bytes]] | None:
    keys = []
    values = []
    for line in lines:
        key, found_separator, value = line.partition(separator)
        if not found_separator:
            return None
        keys.append(key)
        values.append(value)
    return keys, values


def with_nulls(fields: Sequence[bytes], marker: bytes) -> Sequence[bytes | None]:
    """Return the fields, with None in place of each that equals `marker`."""
    if not isinstance(fields, Spans):
        return [None if field == marker else field for field in fields]
    data = fields.data
    starts = fields.starts
    sizes = fields.sizes
    result = Spans(data, fields.starts, _numbers(len(fields)))
    new_sizes = result.sizes
    for index in range(len(fields)):
        size = sizes[index]
        is_marker = size == len(marker) and _find(data, marker, starts[index], starts[index] + size) >= 0
        new_sizes[index] = _NULL if is_marker else size
    return result


def size_range(fields: Sequence[bytes | None]) -> tuple[int, int]:
    """Return the smallest and the largest size of the fields. None has the size -1, and so has a missing field."""
    if not fields:
        return _NULL, _NULL
    sizes = fields.sizes if isinstance(fields, Spans) else _sizes(fields)
    if not _IS_COMPILED:
        return min(sizes), max(sizes)
    smallest = largest = sizes[0]
    for index in range(len(fields)):
        size = sizes[index]
        if size < smallest:
            smallest = size
        elif size > largest:
            largest = size
    return smallest, largest


def has_digit_run(data: bytes, size: int) -> bool:
    """Return whether `size` bytes in a row are digits or decimal points."""
    if not _IS_COMPILED:  # this is much faster than `re`
        return b"0" * size in data.translate(_DIGITS_TO_ZEROS)
    start = 0
    while size <= len(data) - start:
        at = start + size - 1  # from the end, since any other byte rules out all runs that include it
        while at >= start and (0x30 <= data[at] <= 0x39 or data[at] == 0x2E):
            at -= 1
        if at < start:
            return True
        start = at + 1
    return False


def _numbers(count: int) -> memoryview:
    return memoryview(bytearray(8 * count)).cast("q")


def _doubled(numbers: memoryview) -> memoryview:
    return memoryview(bytearray(numbers) * 2).cast("q")


def _sizes(fields: Sequence[bytes | None]) -> memoryview:
    result = _numbers(len(fields))
    sizes = result
    for index, field in enumerate(fields):
        sizes[index] = _NULL if field is None else len(field)
    return result


def _parts(data: bytes, starts: memoryview, sizes: memoryview) -> list[bytes | None]:
    parts: list[bytes | None] = []
    raw = data
    for index in range(len(sizes)):
        start = starts[index]
        size = sizes[index]
        if size == _NULL:
            parts.append(None)
        else:
            if _IS_COMPILED:
                _check_part(data, start, start + size)
            parts.append(raw[start : start + size])
    return parts


def _check_part(data: bytes, start: int, end: int) -> None:
    """C reads `raw` without Cython's checks, so this check must come first."""
    if not 0 <= start <= end <= len(data):
        raise IndexError("the part is outside the data")


def _find(data: bytes, needle: bytes, start: int, end: int) -> int:
    """Like `data.find(needle, start, end)`. In C, a call of that method costs more than the search of a line."""
    if not (_IS_COMPILED and needle):
        return data.find(needle, start, end)
    _check_part(data, start, end)
    raw = data
    first_byte = needle[0]
    while start + 32 <= end:  # C compilers compare such a block at once, if its size is a literal
        matches = 0
        for offset in range(32):
            matches |= raw[start + offset] == first_byte
        if matches:
            break
        start += 32
    for at in range(start, end - len(needle) + 1):
        if raw[at] == first_byte:
            for offset in range(1, len(needle)):
                if raw[at + offset] != needle[offset]:
                    return data.find(needle, at + 1, end)  # its time is linear, however the needle repeats itself
            return at
    return -1


def murmur2(key: bytes) -> int:
    """Return the unsigned 32-bit hash that Kafka's Java producer uses for a key."""
    return _murmur2(key, 0, len(key))


def murmur2_partitions(keys: Sequence[bytes], partition_count: int) -> list[int]:
    """Return the partition of each key, as Kafka's Java producer chooses it: the hash without its sign bit."""
    if not _IS_COMPILED:  # a hash then takes far longer than a lookup
        partitions = {key: _partition(key, 0, len(key), partition_count) for key in set(keys)}
        return list(map(partitions.__getitem__, keys))
    if not isinstance(keys, Spans):
        return [_partition(key, 0, len(key), partition_count) for key in keys]
    data = keys.data
    starts = keys.starts
    sizes = keys.sizes
    numbers = []
    for index in range(len(keys)):
        start = starts[index]
        numbers.append(_partition(data, start, start + sizes[index], partition_count))
    return numbers


def _partition(data: bytes, start: int, end: int, partition_count: int) -> int:
    return (_murmur2(data, start, end) & 0x7FFFFFFF) % partition_count


def _murmur2(data: bytes, at: int, end: int) -> int:
    state = (_MURMUR_SEED ^ end - at) & _WORD
    while at + 4 <= end:
        word = data[at + 3]
        word = ((word << 8 | data[at + 2]) << 8 | data[at + 1]) << 8 | data[at]
        word = word * _MURMUR_MIXER & _WORD
        state = (state * _MURMUR_MIXER ^ (word ^ word >> 24) * _MURMUR_MIXER) & _WORD
        at += 4
    if at < end:
        word = 0
        for position in range(end - 1, at - 1, -1):
            word = word << 8 | data[position]
        state = (state ^ word) * _MURMUR_MIXER & _WORD
    state = (state ^ state >> 13) * _MURMUR_MIXER & _WORD
    return state ^ state >> 15
