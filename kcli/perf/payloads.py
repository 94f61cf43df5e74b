"""The values and keys of the records of a run: random letters, lines of a file, or increasing numbers.

New random bytes for each record would cost more than sending it. Random values consist of the letters A to Z, as in
Kafka's tool. A few thousand values are created before the run and sent in turn, starting at a random value. With
compression, values are slices at random positions of a large pool: they rarely overlap within a batch, so codecs find
no more repetitions than in Kafka's payloads.

With a seed, values and random keys match Kafka's tool, which draws each key after its value. Letters are slow to draw
in this way, so they are drawn before the run, for as many records as can be drawn in a second. After that the values
repeat, and the keys continue with other random numbers.
"""

import os
import random
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import NamedTuple

from kcli.client.pipeline.encoding import Headers, RecordChunk
from kcli.errors import ConfigurationError, Failure
from kcli.perf.java_random import SplittableRandom
from kcli.perf.plan import split_payloads

RECORD_BYTES = 1000
RUN_ID_BYTES = 4
POOL_BYTES = 1 << 20
WIDE_POOL_BYTES = 1 << 24
# The values that are generated before a run.
PREPARED_BYTES = 1 << 20
MAX_PREPARED = 4096
MIN_PREPARED = 8

MAX_PREPARED_BYTES = 1 << 27  # the limit on their total size, which overrides the minimum count for large values
MAX_RECORD_BYTES = 1 << 30
_LETTERS = bytes(65 + value % 26 for value in range(256))

DRAWN_BYTES = 1 << 24  # letters that are drawn before a run with a seed
DRAWN_RECORD = 32  # a record costs as much as this many letters

Values = Callable[[int, int], list[bytes]]  # (index of the first record, count) -> values


class Payloads(NamedTuple):
    """The generator of a benchmark's record values, with their `size` (None if it varies) and `largest` size.

    keys  generates the keys of the same records, called after `values`; None if records have no keys
    mean  the mean size if sizes vary and it is known
    """

    values: Values
    size: int | None
    largest: int
    keys: Values | None = None
    mean: float | None = None

    def chunk(self, first: int, values: list[bytes], headers: Headers) -> RecordChunk:
        """Build records from `values`, with generated keys and the same `headers`.

        `first` is the first record's index.
        """
        keys = self.keys(first, len(values)) if self.keys else ()
        return RecordChunk(values, keys, [headers] * len(values) if headers else ())


def new_run_id() -> bytes:
    """Return a random id, which tells a run's result and records from those of other runs."""
    return os.urandom(RUN_ID_BYTES)


def random_letters(size: int, largest: int = 0, *, seed: int = 0, wide: bool = False) -> Payloads:
    """Payloads of `size` random letters, or of a uniformly random size from `size` to `largest`.

    With `wide`, they are cut from a larger pool, so that a compression codec does not find them repeated.
    """
    rng = random.Random(seed)
    max_size = max(size, largest)
    last_start = (WIDE_POOL_BYTES if wide else POOL_BYTES) - 1
    size_of_pool = last_start + max_size
    random_bytes = rng.randbytes(min(size_of_pool, WIDE_POOL_BYTES)).translate(_LETTERS)
    pool = (random_bytes * -(-size_of_pool // len(random_bytes)))[:size_of_pool]  # codecs do not look back this far

    def starts(count: int) -> Sequence[int]:
        return [start & last_start for start in memoryview(rng.randbytes(4 * count)).cast("I")]

    def slices(first: int, count: int) -> list[bytes]:
        return [pool[start : start + size] for start in starts(count)]

    def from_prepared(first: int, count: int) -> list[bytes]:
        start = int(rng.random() * len(prepared_values))
        values = prepared_values[start : start + count]
        while len(values) < count:
            values += prepared_values[: count - len(values)]
        return values

    def of_random_sizes(first: int, count: int) -> list[bytes]:
        sizes = [size + int((max_size + 1 - size) * rng.random()) for _ in range(count)]
        return [pool[start : start + length] for start, length in zip(starts(count), sizes, strict=True)]

    if largest > size:
        return Payloads(of_random_sizes, None, max_size, mean=(size + max_size) / 2)
    min_count = max(1, min(MIN_PREPARED, MAX_PREPARED_BYTES // max(size, 1)))
    prepared_values = [] if wide else slices(0, max(min_count, min(MAX_PREPARED, PREPARED_BYTES // max(size, 1))))
    return Payloads(slices if wide else from_prepared, size, size)


def drawn_letters(size: int, records: int, seed: int, key_range: int = 0) -> Payloads:
    """Return the random A-Z payloads that Kafka's perf tool generates for `seed`.

    If `key_range` is set, the payloads have random keys below `key_range`.
    """
    rng = SplittableRandom(seed)
    draw_keys = random_keys(rng, key_range) if key_range else None
    drawn_values = list[bytes]()
    drawn_keys = list[bytes]()
    for _ in range(min(records, DRAWN_BYTES // (size + DRAWN_RECORD) + 1)):
        drawn_values.append(rng.letters(size))
        if draw_keys:
            drawn_keys += draw_keys(0, 1)

    def values(first: int, count: int) -> list[bytes]:
        start = first % len(drawn_values)
        values = drawn_values[start : start + count]
        while len(values) < count:
            values += drawn_values[: count - len(values)]
        return values

    def keys(first: int, count: int) -> list[bytes]:
        assert draw_keys, "there are keys"
        keys = drawn_keys[first : first + count]
        return keys + draw_keys(0, count - len(keys))

    return Payloads(values, size, size, keys if key_range else None)


def read_pieces(path: str, delimiter: str) -> list[bytes]:
    """Read a payload file and split it at the delimiter. Raises ConfigurationError, Failure.

    Bytes that are not UTF-8 are sent unchanged; Kafka's tool replaces them by question marks (U+FFFD).
    """
    try:
        text = Path(path).read_bytes().decode(errors="surrogateescape")
    except FileNotFoundError:
        text = ""
    except OSError as error:
        raise ConfigurationError(f"Cannot read {path}: {error.strerror}") from error
    if not text:
        raise Failure("File does not exist or empty file provided.", "--payload-file needs a text file with payloads.")
    pieces = [piece.encode(errors="surrogateescape") for piece in split_payloads(text, delimiter)]
    if not pieces:
        raise Failure(f"{path} contains only delimiters", "--payload-delimiter separates the payloads.")
    return pieces


def drawn_pieces(pieces: Sequence[bytes], seed: int, key_range: int = 0) -> Payloads:
    """Return payloads that pick from `pieces` in the same order as Kafka's tool with this seed.

    With `key_range`, the records have random keys below that number.
    """
    rng = SplittableRandom(seed)
    draw_keys = random_keys(rng, key_range) if key_range else None
    drawn_keys: list[bytes] = []

    def values(first: int, count: int) -> list[bytes]:
        if draw_keys is None:
            return [pieces[index] for index in rng.numbers(len(pieces), count)]
        values = []
        drawn_keys.clear()
        for _ in range(count):
            values.append(pieces[rng.numbers(len(pieces), 1)[0]])
            drawn_keys.extend(draw_keys(0, 1))
        return values

    largest = max(map(len, pieces))
    mean = sum(map(len, pieces)) / len(pieces)
    return Payloads(values, None, largest, (lambda first, count: drawn_keys.copy()) if key_range else None, mean)


def rising_numbers(total: int, start: int = 0) -> Payloads:
    """Return payloads in which each record's value is its sequence number in decimal, counting from `start`."""
    return Payloads(
        lambda first, count: [b"%d" % index for index in range(start + first, start + first + count)],
        None,
        len(str(start + total)),
    )


def random_keys(rng: SplittableRandom, key_range: int) -> Values:
    """Random numbers below `key_range`, as decimal text."""
    return lambda first, count: [b"%d" % number for number in rng.numbers(key_range, count)]


def keys_in_turn(key_range: int, start: int = 0, pattern: bytes = b"%d") -> Values:
    """Return a key generator that cycles through the numbers below `key_range`, beginning at `start`."""
    return lambda first, count: [pattern % (index % key_range) for index in range(start + first, start + first + count)]
