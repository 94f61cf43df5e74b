"""Consumer groups: parse the options that select groups and partitions, and compute their progress."""

import re
from collections.abc import Collection, Iterable, Mapping, Sequence

from kcli.client.model import ANY_TOPIC, Topic, TopicPartition
from kcli.client.model.groups import (
    CLASSIC_TYPE,
    CONSUMER_PROTOCOL,
    CONSUMER_TYPE,
    CommittedOffset,
    FailedItem,
    Group,
    GroupListing,
    GroupMember,
    PartitionProgress,
)
from kcli.errors import BrokerError, UsageError

TYPES = ("Classic", "Consumer", "Share", "Streams")
CONSUMER_TYPES = ("Consumer", "Classic")
STATES = ("Dead", "CompletingRebalance", "Stable", "Reconciling", "Assigning", "PreparingRebalance", "Empty")
SHARE_STATES = ("Stable", "Dead", "Empty")
STREAMS_STATES = ("Empty", "Dead", "Assigning", "NotReady", "Reconciling", "Stable")
REBALANCING = ("PreparingRebalance", "CompletingRebalance", "Assigning", "Reconciling")
Scope = tuple[str, tuple[int, ...] | None]  # a topic and its partitions; None: all


def incomplete_list_errors(
    errors: Mapping[FailedItem, BrokerError], what: str = "groups"
) -> dict[FailedItem, BrokerError]:
    """Reword `errors` to say that a listing may lack groups (or `what`) whose coordinator is down or has no leader."""
    no_leader = f"{what} may be missing because their coordinator has no leader"
    return {
        item: BrokerError(
            error.code, no_leader if isinstance(item, TopicPartition) else f"{what} may be missing. {error.message}"
        )
        for item, error in errors.items()
    }


def filter_by_type(groups: Iterable[GroupListing], type_: str | None, protocol: str | None) -> tuple[GroupListing, ...]:
    """Filter groups by type (case-insensitive) and protocol (case-sensitive). None matches all."""
    return tuple(
        group
        for group in groups
        if (type_ is None or group.type.lower() == type_.lower()) and (protocol is None or group.protocol == protocol)
    )


def only_consumer_groups(groups: Iterable[GroupListing]) -> tuple[GroupListing, ...]:
    """Return the consumer groups of both protocols, including groups that only commit offsets."""
    return tuple(
        group
        for group in groups
        if group.type == CONSUMER_TYPE or (group.type == CLASSIC_TYPE and group.protocol in ("", CONSUMER_PROTOCOL))
    )


def parse_states(text: str, known: Sequence[str] = STATES) -> frozenset[str]:
    """Parse a case-insensitive list of group states, such as `stable, empty`.

    Raises UsageError with Kafka's message.
    """
    return _parse_list(text, known, f"Invalid state list '{text}'. Valid states are: {', '.join(known)}")


def parse_types(text: str) -> frozenset[str]:
    """Parse a case-insensitive list of group types, such as `classic, consumer`.

    Raises UsageError with Kafka's message.
    """
    error = f"Invalid types list '{text}'. Valid types are: {', '.join(CONSUMER_TYPES)}"
    return _parse_list(text, CONSUMER_TYPES, error)


def _parse_list(text: str, known: Sequence[str], error: str) -> frozenset[str]:
    if text and not text.strip(","):
        return frozenset(known)  # Java splits it into an empty list, which filters nothing
    by_lower_case = {name.lower(): name for name in known}
    words = text.split(",")
    while words and not words[-1].strip() and len(words) > 1:
        words.pop()
    if not all(word.strip().lower() in by_lower_case for word in words):
        raise UsageError(error)
    return frozenset(by_lower_case[word.strip().lower()] for word in words)


def parse_scopes(texts: Iterable[str]) -> tuple[Scope, ...]:
    """Parse the values of --topic: `orders` or `orders:0,1`. Raises UsageError with Kafka's message."""
    scopes: list[Scope] = []
    for text in texts:
        topic, colon, numbers = text.partition(":")
        if not colon:
            scopes.append((topic, None))
            continue
        if not numbers or ":" in numbers:
            raise UsageError(f"Invalid topic arg '{text}', expected topic name and partitions")
        for number in numbers.split(","):
            if not re.fullmatch(r"[+-]?[0-9]{1,10}", number):
                raise UsageError(f"Invalid partition '{number}' specified in topic arg '{text}''")
        scopes.append((topic, tuple(dict.fromkeys(map(int, numbers.split(","))))))
    return tuple(scopes)


def partitions_in(scopes: Iterable[Scope], topics: Iterable[Topic]) -> tuple[TopicPartition, ...]:
    """Return the distinct partitions that the --topic values select. A whole topic is expanded by using `topics`."""
    all_partitions = {topic.name: tuple(partition.id for partition in topic.partitions) for topic in topics}
    partitions = [
        TopicPartition(topic, index) for topic, indexes in scopes for index in indexes or all_partitions.get(topic, ())
    ]
    return tuple(dict.fromkeys(partitions))


def partition_progress(
    group: Group, committed: Mapping[TopicPartition, CommittedOffset], ends: Mapping[TopicPartition, int]
) -> tuple[PartitionProgress, ...]:
    """Return the committed offset, end offset and assigned member for each of a group's partitions.

    The order is that of Kafka's tool: members with the most partitions first, unassigned partitions last.
    """
    assigned = [
        (partition, member)
        for member in sorted(group.members, key=lambda member: (-len(member.assignment), member.id))
        for partition in sorted(member.assignment)
    ]
    unassigned = [(partition, None) for partition in sorted(committed.keys() - assigned_partitions(group.members))]
    return tuple(
        PartitionProgress(*partition, committed.get(partition), ends.get(partition), member)
        for partition, member in (*assigned, *unassigned)
    )


def known_partitions(group: Group, committed: Mapping[TopicPartition, CommittedOffset]) -> set[TopicPartition]:
    """The partitions that are assigned to members, or have a committed offset."""
    return assigned_partitions(group.members).union(committed)


def assigned_partitions(members: Iterable[GroupMember]) -> set[TopicPartition]:
    return {partition for member in members for partition in member.assignment}


def may_have_hidden_offsets(members: Iterable[GroupMember], denied: Collection[str]) -> bool:
    """Whether a group may consume a topic that this user may not describe. Brokers omit its offsets there.

    denied  the topics that brokers have denied, among ANY_TOPIC and those of the members
    """
    assigned = assigned_partitions(members)
    return any(partition.topic in denied for partition in assigned) if assigned else ANY_TOPIC in denied


def left_out_partitions(
    members: Iterable[GroupMember],
    committed: Collection[TopicPartition],
    existing: Mapping[str, Sequence[TopicPartition]],
) -> list[TopicPartition]:
    """Return the partitions without an offset in the topics of a stopped or rebalancing group.

    Its consumers will get them too: librdkafka commits no offset where it has not read a record. For a running group,
    the assignment shows what it consumes.
    """
    if any(member.assignment for member in members):
        return []
    topics = by_topic(committed)
    return [partition for topic in topics for partition in existing.get(topic, ()) if partition not in committed]


def by_topic(partitions: Iterable[TopicPartition]) -> dict[str, list[TopicPartition]]:
    topics: dict[str, list[TopicPartition]] = {}
    for partition in partitions:
        topics.setdefault(partition.topic, []).append(partition)
    return topics
