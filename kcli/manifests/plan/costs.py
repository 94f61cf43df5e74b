"""What changes of topics cost: deleted records, copied bytes, affected groups. Unknown is never shown as nothing."""

from collections.abc import Iterable, Mapping, Sequence
from typing import NamedTuple

from kcli.client.model import Setting, TopicPartition
from kcli.errors import few_of
from kcli.manifests.model import Change, Cost, Step, Values
from kcli.manifests.notation.values import UNLIMITED, short_value
from kcli.reassignments.model import ReplicaLayout, Replicas
from kcli.report import printable
from kcli.text.units import count_of, format_size
from kcli.topics.plan.retention import RETENTION, RetentionLimits, shorter_limits

POLICY, RETENTION_MS, RETENTION_BYTES = RETENTION
# The settings of brokers that RETENTION comes from, with the factor to its unit; later ones take precedence.
BROKER_SOURCES = {
    "log.cleanup.policy": (POLICY, None),
    "log.retention.bytes": (RETENTION_BYTES, 1),
    "log.retention.hours": (RETENTION_MS, 3_600_000),
    "log.retention.minutes": (RETENTION_MS, 60_000),
    "log.retention.ms": (RETENTION_MS, 1),
}
BROKER_RETENTION = tuple(BROKER_SOURCES)


class RetentionLoss(NamedTuple):
    """How a change makes a topic keep less.

    limits      those that are lower than before
    is_unknown  whether a value that decides is not known
    """

    limits: RetentionLimits
    starts_compaction: bool
    is_unknown: bool


def default_retention(broker_settings: Iterable[Setting]) -> dict[str, str]:
    """The values of RETENTION for topics that do not set them."""
    values = {setting.name: setting.value for setting in broker_settings if setting.value is not None}
    return {
        name: values[source] if factor is None else str(int(values[source]) * factor)
        for source, (name, factor) in BROKER_SOURCES.items()
        if source in values
    }


def retention_loss(change: Change, before: Values, defaults: Values) -> RetentionLoss | None:
    """How new settings let brokers delete records, or None if they do not. `before` has the values in effect."""
    changed = {
        name: defaults.get(name) if new is None else new for name, new in change.new.items() if name in RETENTION
    }
    after = {**before, **changed}
    starts_compaction = "compact" in (after.get(POLICY) or "") and "compact" not in before.get(POLICY, "")
    loss = RetentionLoss(shorter_limits(before, after), starts_compaction, None in changed.values())
    return None if loss == ((None, None), False, False) else loss


def of_retention(loss: RetentionLoss, expired: int | None) -> Cost:
    """The cost of a lower retention. `expired` counts the records older than the new limit, if that is known."""
    notes = []
    if loss.limits.ms is not None:
        count = "an unknown number" if expired is None else expired
        age = short_value(RETENTION_MS, str(loss.limits.ms))
        notes.append(f"brokers delete records that are older than {age}: {count} now")
    if loss.limits.bytes is not None:
        notes.append(f"brokers delete the oldest records of partitions larger than {format_size(loss.limits.bytes)}")
    if loss.starts_compaction:
        notes.append("brokers keep only the last record of each key, and reject records without a key")
    if loss.is_unknown:
        notes.append("the brokers' default applies, which is unknown: they may delete records")
    records = expired if loss == ((loss.limits.ms, None), False, False) else None
    return Cost(records != 0, records, notes=tuple(notes))


def of_broker_settings(change: Change) -> Cost:
    """Topics inherit their retention from the brokers."""

    def keeps_records(name: str) -> bool:
        old = change.old[name] or ""
        new = change.new[name] or ""
        return new == UNLIMITED or (old.isdecimal() and new.isdecimal() and int(new) >= int(old))

    if all(keeps_records(name) for name in change.new if name in BROKER_SOURCES):
        return Cost()
    return Cost(deletes_records=True, notes=("all topics without a retention override may lose records",))


def of_moves(layout: ReplicaLayout, moves: Mapping[TopicPartition, Replicas]) -> dict[str, Cost]:
    """The cost for each topic."""
    by_topic = dict[str, list[TopicPartition]]()
    for key in moves:
        by_topic.setdefault(key.topic, []).append(key)
    costs = {}
    for topic, keys in by_topic.items():
        copies = {key: count for key in keys if (count := len({*moves[key]} - {*layout.partitions[key]}))}
        is_known = copies.keys() <= layout.sizes.keys()
        size = sum(layout.sizes[key] * count for key, count in copies.items()) if is_known else None
        amount = "an unknown number of bytes" if size is None else format_size(size)
        notes = [f"copies {amount} to {count_of(sum(copies.values()), 'new replica')}"] if copies else []
        if offline := sorted({broker for key in keys for broker in layout.partitions[key]} - layout.brokers.keys()):
            notes.append(f"drops its replicas on offline brokers: {few_of(offline)}")
        costs[topic] = Cost(bytes_to_copy=size, notes=tuple(notes))
    return costs


def of_disruption(change: Change, records: int | None, groups: Sequence[str]) -> Cost:
    """The cost of deleting a topic, or of adding partitions to it, while `groups` read it."""
    readers = (f"read now by: {printable(few_of(groups))}",) if groups else ()
    if change.step == Step.ADD_PARTITIONS:
        note = "keys may map to different partitions; this cannot be undone"
        return Cost(groups=tuple(groups), notes=(note, *readers))
    amount = "an unknown number of records" if records is None else count_of(records, "record")
    return Cost(records != 0, records, groups=tuple(groups), notes=(f"deletes {amount}", *readers))
