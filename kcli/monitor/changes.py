"""What changed between two polls: brokers, leaders, replicas in sync, topics, groups."""

from collections.abc import Collection
from typing import NamedTuple

from kcli.client.model import Partition, TopicPartition
from kcli.errors import few_of
from kcli.monitor.state import Poll

GOOD = "good"
NEUTRAL = "neutral"
BAD = "bad"
PartitionKey = tuple[TopicPartition, str]  # with the topic id, since a deleted and recreated topic is a different topic


class ClusterChange(NamedTuple):
    """An event that the monitor detected between two polls, such as a leader change. `tone` is GOOD, NEUTRAL or BAD.

    One event covers all partitions that changed in the same way. Then `names` has all of them, which `text`
    shortens, and `noun` and `what` are the other parts of that text.
    """

    at_ms: int
    tone: str
    text: str
    noun: str = ""
    what: str = ""
    names: tuple[str, ...] = ()

    def without(self, names: Collection[str]) -> list[ClusterChange]:
        """Return the event for the other names; nothing if none is left."""
        if not names:
            return [self]
        rest = [name for name in self.names if name not in names]
        return [change._replace(at_ms=self.at_ms) for change in _change(self.tone, self.what, self.noun, rest)]


Changes = list[ClusterChange]  # not yet with their time


def find_changes(before: Poll, after: Poll) -> list[ClusterChange]:
    changes = [*_brokers(before, after), *_topics(before, after), *_partitions(before, after), *_groups(before, after)]
    return [change._replace(at_ms=after.at_ms) for change in changes]


def _brokers(before: Poll, after: Poll) -> Changes:
    earlier = {*before.alive}
    later = {*after.alive}
    changes = [(BAD, f"Broker {broker} is down") for broker in sorted(earlier - later)]
    changes += [(GOOD, f"Broker {broker} is up") for broker in sorted(later - earlier)]
    old = before.quorum
    new = after.quorum
    if after.has_no_controller and not before.has_no_controller:
        changes.append((BAD, "The quorum is lost: no active controller responds"))
    elif before.has_no_controller and not after.has_no_controller:
        changes.append((GOOD, "The quorum has an active controller again"))
    elif old and new and old.leader != new.leader:
        changes.append((NEUTRAL, f"The active controller is {new.leader}, before it was {old.leader}"))
    return [ClusterChange(0, tone, text) for tone, text in changes]


def _topics(before: Poll, after: Poll) -> Changes:
    earlier = {(topic.name, topic.id): len(topic.partitions) for topic in before.topics}
    later = {(topic.name, topic.id): len(topic.partitions) for topic in after.topics}
    grown = sorted(topic[0] for topic in earlier.keys() & later.keys() if later[topic] > earlier[topic])
    return [
        *_change(NEUTRAL, "deleted", "Topic", sorted(name for name, _ in earlier.keys() - later.keys())),
        *_change(NEUTRAL, "created", "Topic", sorted(name for name, _ in later.keys() - earlier.keys())),
        *_change(NEUTRAL, "with more partitions", "Topic", grown),
    ]


def _partitions(before: Poll, after: Poll) -> Changes:
    earlier = _partitions_by_key(before)
    later = _partitions_by_key(after)
    lost_leader = []
    got_leader = []
    new_leader = []
    fewer_in_sync = []
    more_in_sync = []
    for key in earlier.keys() & later.keys():
        old = earlier[key]
        new = later[key]
        if old == new:
            continue
        if new.leader is None and old.leader is not None:
            lost_leader.append(key)
        elif old.leader is None and new.leader is not None:
            got_leader.append(key)
        elif old.leader != new.leader:
            new_leader.append(key)
        # A replica that a reassignment has removed is no loss.
        if {*old.isr}.intersection(new.replicas).difference(new.isr) and new.leader is not None:
            fewer_in_sync.append(key)
        elif len(old.isr) < len(new.isr):
            more_in_sync.append(key)
    # Neither is one that a later reassignment is adding again.
    under_replicated = after.under_replicated().keys() if fewer_in_sync or more_in_sync else set()
    fewer_in_sync = [key for key in fewer_in_sync if key[0] in under_replicated]
    recovered = before.under_replicated().keys() - under_replicated if more_in_sync else set()
    all_in_sync = [key for key in more_in_sync if key[0] in recovered]
    return [
        *_partition_change(BAD, "without a leader", lost_leader),
        *_partition_change(GOOD, "with a leader again", got_leader),
        *_partition_change(NEUTRAL, "with a new leader", new_leader),
        *_partition_change(BAD, "with fewer replicas in sync", fewer_in_sync),
        *_partition_change(GOOD, "in sync again", all_in_sync),
    ]


def _groups(before: Poll, after: Poll) -> Changes:
    """Return events for the consumer groups that became empty, or non-empty, between two polls.

    A group that is missing from either poll is ignored, since its state may just be unknown.
    """
    earlier = before.groups
    later = after.groups
    in_both = sorted(earlier.keys() & later.keys())
    emptied = [group for group in in_both if earlier[group].members and not later[group].members]
    started = [group for group in in_both if later[group].members and not earlier[group].members]
    return [*_change(BAD, "without members", "Group", emptied), *_change(GOOD, "with members again", "Group", started)]


def _partitions_by_key(poll: Poll) -> dict[PartitionKey, Partition]:
    return {
        (TopicPartition(topic.name, partition.id), topic.id): partition
        for topic in poll.topics
        for partition in topic.partitions
    }


def _partition_change(tone: str, what: str, keys: Collection[PartitionKey]) -> Changes:
    return _change(tone, what, "Partition", [str(partition) for partition, _ in sorted(keys)])


def _change(tone: str, what: str, noun: str, names: Collection[str]) -> Changes:
    """Format a change such as "Topic deleted: a" or "2 topics deleted: a, b". Returns nothing without names."""
    subject = noun if len(names) == 1 else f"{len(names)} {noun.lower()}s"
    return [ClusterChange(0, tone, f"{subject} {what}: {few_of(names)}", noun, what, tuple(names))] if names else []
