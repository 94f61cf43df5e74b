"""Finds the records without a schema in a topic whose other records have one.

Such a record stops the deserializers of applications, but its JSON looks like that of a decoded record.
"""

from collections import defaultdict
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field
from itertools import islice

from kcli.text.units import count_of

MAX_NAMED = 3  # records, for the keys and for the values of each topic


@dataclass
class _Counts:
    """The counts of records. `places` has the partitions and offsets of the first ones without a schema."""

    decoded: int = 0
    undecodable: int = 0
    plain: int = 0
    places: list[tuple[int, int]] = field(default_factory=list)


class SchemaCensus:
    """Counts the keys and values that are not null. `part` is KEY or VALUE."""

    def __init__(self) -> None:
        self._counts = defaultdict[tuple[str, str], _Counts](_Counts)

    def add_framed(self, topic: str, part: str, decoded: int, undecodable: int) -> None:
        """Count those that name a schema. Binary numbers may seem to name one, and are then undecodable."""
        counts = self._counts[topic, part]
        counts.decoded += decoded
        counts.undecodable += undecodable

    def add_plain(
        self, topic: str, partition: int, part: str, count: int, offsets: Callable[[], Iterable[int]]
    ) -> None:
        """Count those that name no schema. Their offsets are requested only until enough are known."""
        counts = self._counts[topic, part]
        counts.plain += count
        if count and len(counts.places) < MAX_NAMED:
            counts.places += ((partition, offset) for offset in islice(offsets(), MAX_NAMED - len(counts.places)))

    def sentences(self) -> list[str]:
        return [_sentence(*key, counts) for key, counts in self._counts.items() if counts.decoded and counts.plain]


def _sentence(topic: str, part: str, counts: _Counts) -> str:
    total = count_of(counts.decoded + counts.undecodable + counts.plain, part)
    places = [f"{topic}-{partition}, offset {offset}" for partition, offset in counts.places]
    if counts.plain > len(places):
        places.append(f"and {counts.plain - len(places)} more")
    return f"{counts.plain} of {total} {'has' if counts.plain == 1 else 'have'} no schema: {'; '.join(places)}."
