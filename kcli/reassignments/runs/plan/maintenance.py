"""Which brokers the journal knows to be demoted or drained."""

from collections.abc import Iterable, Set

from kcli.client.model.moves import ALL_LOG_DIRS, RecordedReassignment
from kcli.reassignments.model import ReplicaLayout

# For each broker, the entries that have demoted or drained it and were neither rolled back nor ended, the newest last.
EntriesByBroker = dict[int, list[RecordedReassignment]]


def demotion_entries(entries: Iterable[RecordedReassignment]) -> EntriesByBroker:
    return _by_broker((broker, entry) for entry in entries for broker in entry.demoted)


def drain_entries(entries: Iterable[RecordedReassignment]) -> EntriesByBroker:
    return _by_broker((broker, entry) for entry in entries for broker in entry.cordons)


def _by_broker(pairs: Iterable[tuple[int, RecordedReassignment]]) -> EntriesByBroker:
    by_broker = EntriesByBroker()
    for broker, entry in pairs:
        if broker not in entry.ended:
            by_broker.setdefault(broker, []).append(entry)
    return by_broker


def demoted_brokers(demotions: EntriesByBroker, layout: ReplicaLayout) -> frozenset[int]:
    return frozenset(
        broker
        for broker, entries in demotions.items()
        if any(not _leads_again(broker, entry, layout, demotions.keys()) for entry in entries)
    )


def _leads_again(broker: int, entry: RecordedReassignment, layout: ReplicaLayout, demoted: Set[int]) -> bool:
    """Return whether a demoted broker is again the preferred leader of most of its partitions.

    Then its demotion has been ended without this journal. A partition proves nothing if its brokers have changed, or if
    all of them are demoted: kcli's own plans may have had no other leader for it.
    """
    given_up = [
        target
        for target in entry.former
        if target.replicas[:1] == (broker,) and target.topic_partition in layout.partitions
    ]
    regained = [
        target
        for target in given_up
        if (replicas := layout.partitions[target.topic_partition])[:1] == (broker,)
        and {*replicas} == {*target.replicas}
        and not {*replicas} <= demoted
    ]
    return 2 * len(regained) > len(given_up)


def drained_brokers(drains: EntriesByBroker, layout: ReplicaLayout) -> frozenset[int]:
    """Return the live brokers that were drained without a cordon.

    For other brokers, the cordon itself marks the drain.
    """
    return frozenset(
        broker
        for broker, entries in drains.items()
        if broker in layout.brokers.keys() - layout.cordoned
        and all(broker not in entry.previous_cordons for entry in entries)
        and any(ALL_LOG_DIRS in entry.cordons[broker] and not _is_refilled(broker, entry, layout) for entry in entries)
    )


def _is_refilled(broker: int, entry: RecordedReassignment, layout: ReplicaLayout) -> bool:
    """Whether a drained broker has most of its replicas back, so that the drain was ended outside this journal.

    New topics do not count, since Kafka places them on every broker that has no cordon.
    """
    is_from_older_release = entry.topic_ids is None  # these entries have no outcome
    if entry.outcome != "done" and not is_from_older_release:
        return False
    topics = {target.topic for target in entry.former}
    present = sum(broker in replicas and partition.topic in topics for partition, replicas in layout.partitions.items())
    return 2 * present > sum(broker in target.replicas for target in entry.former)
