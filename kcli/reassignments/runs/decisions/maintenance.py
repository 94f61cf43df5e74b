"""Which brokers are demoted or drained.

The journal only withholds: such a broker gets nothing new, and keeps what it has. The cluster shows the end.
"""

from collections.abc import Collection, Iterable
from itertools import chain

from kcli.client.model import TopicPartition
from kcli.client.model.moves import ALL_LOG_DIRS, RecordedReassignment
from kcli.reassignments.model import ReplicaLayout
from kcli.reassignments.planner.demotion import given_up_leaders

# A broker is back in service with this part of its fair share, or of what it had before.
ABOUT_ITS_SHARE = 2 / 3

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
    members = demotions.keys() & (layout.brokers.keys() | layout.dead_brokers)
    return frozenset(broker for broker in members if not _leads_again(broker, demotions, layout))


def _leads_again(broker: int, demotions: EntriesByBroker, layout: ReplicaLayout) -> bool:
    # A partition proves nothing if only demoted brokers can lead it, or if another demotion has handed it over.
    handed_over = {partition for entry in chain(*demotions.values()) for partition in _gained_leaders(broker, entry)}
    hosted = {
        partition: replicas
        for partition, replicas in layout.partitions.items()
        if broker in replicas and not {*replicas} <= demotions.keys() and partition not in handed_over
    }
    led = [partition for partition, replicas in hosted.items() if replicas[0] == broker]
    fair_share = sum(1 / len(replicas) for replicas in hosted.values())
    return _has_share(led, fair_share, given_up_leaders(broker, _completed(demotions[broker])))


def _gained_leaders(broker: int, entry: RecordedReassignment) -> set[TopicPartition]:
    before, after = (
        {target.topic_partition for target in targets if broker in target.replicas[:1]}
        for targets in (entry.former, entry.plan)
    )
    return after - before


def drained_brokers(drains: EntriesByBroker, layout: ReplicaLayout) -> frozenset[int]:
    """Return the live brokers that were drained without a cordon. For the others, the cordon marks the drain."""
    return frozenset(
        broker
        for broker, entries in drains.items()
        if broker in layout.brokers.keys() - layout.cordoned
        and all(broker not in entry.previous_cordons for entry in entries)
        and any(ALL_LOG_DIRS in entry.cordons[broker] for entry in entries)
        and not _is_refilled(broker, entries, layout)
    )


def _is_refilled(broker: int, entries: Iterable[RecordedReassignment], layout: ReplicaLayout) -> bool:
    hosted = [partition for partition, replicas in layout.partitions.items() if broker in replicas]
    fair_share = sum(map(len, layout.partitions.values())) / len(layout.brokers)
    given_up = {
        target.topic_partition for entry in _completed(entries) for target in entry.former if broker in target.replicas
    }
    return _has_share(hosted, fair_share, given_up)


def _completed(entries: Iterable[RecordedReassignment]) -> list[RecordedReassignment]:
    """Return the entries whose plan was carried out. Those of old releases have neither topic ids nor an outcome."""
    return [entry for entry in entries if entry.outcome == "done" or entry.topic_ids is None]


def _has_share(present: Collection[TopicPartition], fair_share: float, given_up: Collection[TopicPartition]) -> bool:
    """Whether a broker has about its fair share, or about as much of the same topics as it has given up."""
    topics = {partition.topic for partition in given_up}
    regained = sum(partition.topic in topics for partition in present)
    return len(present) > ABOUT_ITS_SHARE * fair_share or regained > ABOUT_ITS_SHARE * len(given_up)
