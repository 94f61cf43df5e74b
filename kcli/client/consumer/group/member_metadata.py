"""The metadata that members of a classic group send each other: subscriptions and assignments. Brokers do not read it.

A member sends the leader its previously owned partitions: in the subscription (KIP-429, cooperative-sticky) or as user
data (KIP-54, sticky). It also sends its rack (KIP-881) for leaders that use it; kcli as the leader does not.
"""

from collections.abc import Iterable, Sequence
from functools import cache
from typing import NamedTuple

from kcli.client.model import TopicPartition
from kcli.client.pipeline.api_versions import partitions_by_topic
from kcli.errors import Failure
from kcli_protocol import consumer_protocol
from kcli_protocol.codec import Malformed, decoder, encoder
from kcli_protocol.consumer_protocol import Assignment, Subscription
from kcli_protocol.consumer_protocol import TopicPartition as TopicPartitions
from kcli_protocol.schema import Struct
from kcli_protocol.schema_text import parse

STICKY = "sticky"
COOPERATIVE = "cooperative-sticky"
NO_GENERATION = -1


class MemberSubscription(NamedTuple):
    """A member's subscribed topics, and the partitions that it owned in `generation`."""

    topics: tuple[str, ...]
    owned: frozenset[TopicPartition] = frozenset()
    generation: int = NO_GENERATION


class StickyUserData(NamedTuple):
    """The sticky assignor's user data: a member's previous assignment. Newer members append the generation."""

    previous_assignment: Sequence[TopicPartitions]


@cache
def _sticky() -> Struct:
    text = "previous_assignment []{topic string, partitions []int32}"
    return parse("StickyAssignorUserData", text, StickyUserData, {"previous_assignment": TopicPartitions})


def encode_subscription(subscription: MemberSubscription, assignor: str = "range", rack: str | None = None) -> bytes:
    """Encode a member's subscription for the group leader."""
    generation = subscription.generation.to_bytes(4, "big", signed=True)
    if assignor == COOPERATIVE:
        data = Subscription(
            subscription.topics, generation, _grouped_by_topic(subscription.owned), subscription.generation, rack
        )
        return consumer_protocol.encode(data, 3 if rack else 2)
    user_data = bytearray()
    if assignor == STICKY:
        encoder(_sticky())(StickyUserData(_grouped_by_topic(subscription.owned)), user_data)
    # The other assignors ignore user data, but the coordinator rebalances if it has changed.
    if assignor == STICKY or subscription.generation != NO_GENERATION:
        user_data += generation
    return consumer_protocol.encode(
        Subscription(subscription.topics, bytes(user_data) or None, rack_id=rack), 3 if rack else 0
    )


def read_subscription(data: bytes, assignor: str = "range") -> MemberSubscription:
    """Decode a member's subscription, with the partitions that it had before. Raises Failure."""
    try:
        subscription = consumer_protocol.read_subscription(data)
        topics = tuple(subscription.topics)
        if assignor == COOPERATIVE:
            return MemberSubscription(
                topics, frozenset(_flatten_partitions(subscription.owned_partitions)), subscription.generation_id
            )
        if assignor != STICKY or not subscription.user_data:
            return MemberSubscription(topics)
        previous_data, data_end = decoder(_sticky())(subscription.user_data, 0)
    except Malformed as error:
        raise Failure(f"The subscription of a group member is invalid: {error.message}") from error
    generation = subscription.user_data[data_end : data_end + 4]
    return MemberSubscription(
        topics,
        frozenset(_flatten_partitions(previous_data.previous_assignment)),
        int.from_bytes(generation, "big", signed=True) if generation else NO_GENERATION,
    )


def encode_assignment(partitions: Iterable[TopicPartition]) -> bytes:
    """Encode the partitions that the group leader assigns to a member."""
    return consumer_protocol.encode(Assignment(_grouped_by_topic(partitions)), 0)


def read_assignment(data: bytes) -> list[TopicPartition]:
    """Decode the partitions that the group leader has assigned. Raises Failure."""
    try:
        return _flatten_partitions(consumer_protocol.read_assignment(data).assigned_partitions)
    except Malformed as error:
        raise Failure(f"The assignment by the group leader is invalid: {error.message}") from error


def _grouped_by_topic(partitions: Iterable[TopicPartition]) -> list[TopicPartitions]:
    return [TopicPartitions(topic, indexes) for topic, indexes in partitions_by_topic(partitions).items()]


def _flatten_partitions(topics: Iterable[TopicPartitions]) -> list[TopicPartition]:
    return [TopicPartition(topic.topic, partition) for topic in topics for partition in topic.partitions]
