"""The rule for racks: a partition's replicas are spread over them as evenly as their brokers allow.

With more replicas than racks, counting the racks is not enough. Three replicas in one site and one in the other are in
as many racks as two and two, but lose their min.insync.replicas with the first site.
"""

from collections.abc import Hashable, Iterable, Sequence


def crowding(racks: Sequence[Hashable]) -> int:
    """Return the number of replica pairs that share a rack, given each replica's rack. An even spread minimizes it."""
    return sum(racks[:position].count(rack) for position, rack in enumerate(racks))


def even_counts(factor: int, rack_sizes: Iterable[int]) -> list[tuple[int, int]]:
    """Return each rack's (minimum, maximum) replica count for an evenly spread partition.

    `rack_sizes` gives the number of brokers in each rack.
    """
    sizes = [*rack_sizes]
    level = 0
    while level < factor and sum(min(size, level + 1) for size in sizes) <= factor:
        level += 1
    has_remainder = sum(min(size, level) for size in sizes) < factor
    return [(min(size, level), min(size, level + has_remainder)) for size in sizes]
