"""What changes of topics cost: deleted records, copied bytes, affected groups. Unknown is never shown as nothing."""

from collections.abc import Mapping, Sequence

from kcli.changes.effects.plan import RETENTION_MS, Effect, Losses, total
from kcli.changes.effects.render import up_to
from kcli.client.model import TopicPartition
from kcli.errors import few_of
from kcli.manifests.model import Change, Cost, Step
from kcli.manifests.notation.values import short_value
from kcli.reassignments.model import ReplicaLayout, Replicas
from kcli.report import printable
from kcli.text.units import count_of, format_size


def of_losses(losses: Losses, *, names_topics: bool) -> Cost:
    """Summarize the records that a retention or compaction config change would delete, as a Cost.

    With `names_topics`, the notes list the affected topics.
    """
    topics = losses.topics.values()
    notes = [
        f"brokers delete records that are older than {short_value(RETENTION_MS, str(age_ms))}: {up_to(expired)} now"
        for age_ms, expired in losses.expired_by_age.items()
    ]
    notes += [
        f"brokers delete the oldest records of partitions larger than {format_size(size)}"
        for size in losses.size_limits
    ]
    if any(loss.change.starts_compaction for loss in topics):
        notes.append("brokers keep only the last record of each key, and reject records without a key")
    if any(loss.change.is_unknown for loss in topics):
        notes.append("the brokers' default applies, which is unknown: they may delete records")
    if names_topics and losses.affected_topics:
        notes.append(f"that affects {few_of(losses.affected_topics)}")
    if losses.has_unseen_topics:
        notes.append("topics that this user cannot see, or whose configs could not be read, may lose records")
    records = None if losses.has_unseen_topics else total(loss.lost_records for loss in topics)
    return Cost(losses.effect is not Effect.NONE, records, notes=tuple(notes)) if notes else Cost()


def of_moves(layout: ReplicaLayout, moves: Mapping[TopicPartition, Replicas], losses: Losses) -> dict[str, Cost]:
    """Return each topic's cost of these replica moves: the bytes to copy, and its `losses` on the new brokers."""
    by_topic = dict[str, list[TopicPartition]]()
    for partition in moves:
        by_topic.setdefault(partition.topic, []).append(partition)
    costs = {}
    for topic, partitions in by_topic.items():
        copies = {
            partition: count
            for partition in partitions
            if (count := len({*moves[partition]} - {*layout.partitions[partition]}))
        }
        is_known = copies.keys() <= layout.sizes.keys()
        size = sum(layout.sizes[partition] * count for partition, count in copies.items()) if is_known else None
        amount = "an unknown number of bytes" if size is None else format_size(size)
        notes = [f"copies {amount} to {count_of(sum(copies.values()), 'new replica')}"] if copies else []
        if offline := sorted(
            {broker for partition in partitions for broker in layout.partitions[partition]} - layout.brokers.keys()
        ):
            notes.append(f"drops its replicas on offline brokers: {few_of(offline)}")
        cost = (
            of_losses(Losses({topic: losses.topics[topic]}), names_topics=False) if topic in losses.topics else Cost()
        )
        costs[topic] = cost._replace(bytes_to_copy=size, notes=(*notes, *cost.notes))
    return costs


def of_disruption(change: Change, records: int | None, groups: Sequence[str], *, is_bound: bool) -> Cost:
    """The cost of deleting a topic, or of adding partitions to it, while `groups` read it."""
    readers = (f"read now by: {printable(few_of(groups))}",) if groups else ()
    if change.step == Step.ADD_PARTITIONS:
        note = "keys may map to different partitions; this cannot be undone"
        return Cost(groups=tuple(groups), notes=(note, *readers))
    amount = "an unknown number of records" if records is None else count_of(records, "record")
    note = f"deletes {'up to ' if is_bound else ''}{amount}"
    return Cost(records != 0, records, groups=tuple(groups), notes=(note, *readers), is_bound=is_bound)
