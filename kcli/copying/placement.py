"""Chooses the partitioner for the keys that cannot keep their partitions. Pure.

A key moves if the target has another partition count, or if a new schema id changes its bytes, and with them its hash.
Updates and tombstones reach a copied record only in the partition to which the target's producers send its key.
"""

from kcli.client.pipeline.client_configs import JAVA_PARTITIONER
from kcli.copying import render
from kcli.copying.journal import CopyState
from kcli.copying.plan import Route
from kcli.errors import ConfigurationError
from kcli.records.ranges.key_hash import KeyHash


def with_partitioner(route: Route, partitioner: str | None) -> Route:
    """Return the route whose keys are moved by `partitioner`. With None, it keeps its default."""
    if partitioner is None:
        return route
    return route._replace(partitioner=partitioner, moves_new_keys=not route.by_key and partitioner != "random")


def choose_partitioner(route: Route, source_hash: KeyHash, *, is_compacted: bool) -> str | None:
    """Return the partitioner for a user who has specified none; None if all keys are to keep their partitions.

    Raises ConfigurationError if the partition counts differ, and Java's hash may be wrong. Another hash is never chosen
    then, because topics are also copied for the sake of other producers.
    """
    if not route.by_key:
        return source_hash.partitioner if source_hash.fits else None
    may_be_javas = source_hash.partitioner == JAVA_PARTITIONER and (source_hash.fitting_keys or source_hash.fits)
    if not may_be_javas and (source_hash.is_convincing or is_compacted):
        raise ConfigurationError(*render.unknown_partitioner(route, source_hash))
    return JAVA_PARTITIONER


def is_placed(route: Route, earlier: CopyState, *, has_all_partitions: bool) -> bool:
    """Return whether earlier runs have settled where the keys go, by writing some of them.

    has_all_partitions  whether the copy reads all partitions, so that its journal shows how many the source had
    """
    if earlier.round and route.source in earlier.round.routes:
        return True
    # The oldest journals do not say which targets were written.
    has_written = route.target in {topic for topic, _ in earlier.written} if earlier.written else earlier.totals.records
    earlier_count = sum(topic == route.source for topic, _ in earlier.remaining)
    has_grown = route.by_key and has_all_partitions and earlier_count == route.target_partitions
    return bool(has_written) and (route.source in earlier.partitioners or not has_grown)


def earlier_partitioner(route: Route, earlier: CopyState) -> str | None:
    """Return the partitioner of earlier runs; None if they moved no keys, or if their journal does not say."""
    if route.source in earlier.partitioners:
        return earlier.partitioners[route.source]
    interrupted = earlier.round.routes.get(route.source) if earlier.round else None
    return interrupted.partitioner if interrupted and interrupted.by_key and route.by_key else None
