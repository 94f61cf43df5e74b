"""The check for topics that no client writes or reads. It never advises deletion: too much cannot be known."""

from collections.abc import Iterator

from kcli.doctor.model import NOTE, ByteSize, Fact, Finding, Snapshot
from kcli.doctor.plan.layout import are_sizes_known, replica_layout
from kcli.doctor.plan.naming import names

UNUSED_DAYS = 30
UNUSED_MS = UNUSED_DAYS * 86_400_000
UNKNOWN_READERS = (
    "Brokers do not report consumers without a group, and expire a group's offsets after a week by default."
)


def unused(snapshot: Snapshot) -> Iterator[Finding]:
    idle = [topic for topic in snapshot.topic_use if not topic.has_recent_records and not topic.has_readers]
    if old := {topic.name for topic in idle if topic.has_records}:
        message = "No consumer group, and no records in the last {days day}: {topics}."
        facts: dict[str, Fact] = {"days": UNUSED_DAYS, "topics": names(sorted(old))}
        if are_sizes_known(snapshot):
            layout = replica_layout(snapshot)
            sizes = (
                size * len(layout.partitions.get(partition, ()))
                for partition, size in layout.sizes.items()
                if partition.topic in old
            )
            message = f"{message} Their replicas use {{size}}."
            facts = {**facts, "size": ByteSize(sum(sizes))}
        advice = f"Ask their owners. {UNKNOWN_READERS} Producers can also set old timestamps."
        yield Finding("unused", NOTE, message, facts, advice)
    if emptied := [topic.name for topic in idle if topic.was_written and not topic.has_records]:
        message = "No consumer group, and all records have been deleted: {topics}."
        advice = f"A short retention can hide recent activity. {UNKNOWN_READERS}"
        yield Finding("unused", NOTE, message, {"topics": names(emptied)}, advice)
    if never_written := [topic.name for topic in idle if not topic.was_written]:
        message = "No consumer group, and never produced to: {topics}."
        advice = "They may be new: brokers do not report when a topic was created."
        yield Finding("unused", NOTE, message, {"topics": names(never_written)}, advice)
