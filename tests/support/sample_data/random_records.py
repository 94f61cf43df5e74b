"""Seeded records in which every field varies."""

from collections.abc import Sequence
from random import Random

from kcli_protocol.records.batch import Record

HEADERS = [(), (("trace", b"1"),), (("trace", None), ("ä", b""), ("trace", b"2"))]


def random_records(
    rng: Random,
    count: int,
    around_ms: int,
    *,
    first_offset: int = 0,
    max_value_bytes: int = 100,
    keys: Sequence[bytes | None] = (None, b"", b"a", b"b", b"c"),
) -> list[Record]:
    """Return records with consecutive offsets and unordered timestamps. Some of their values are null."""
    return [
        Record(
            offset,
            around_ms + rng.randrange(-500, 500),
            rng.choice(keys),
            rng.randbytes(rng.randrange(max_value_bytes)) if rng.random() < 0.8 else None,
            rng.choice(HEADERS),
        )
        for offset in range(first_offset, first_offset + count)
    ]
