"""The subscriptions and assignments that consumers of a classic group exchange, which are opaque to brokers.

A message consists of a version and fields. Later versions only add fields at the end, so that a message with a newer
version can be read as the newest one that is known here.
Source: Kafka's consumer protocol (ConsumerProtocolSubscription, ConsumerProtocolAssignment), KIP-429 (v1: what a member
owns), KIP-792 (v2: since which generation), KIP-881 (v3: racks).
"""

from collections.abc import Sequence
from functools import cache
from struct import Struct as Layout
from typing import NamedTuple

from kcli_protocol.codec import Decoder, Encoder, Malformed, decoder, encoder
from kcli_protocol.schema_text import parse

PROTOCOL_TYPE = "consumer"
NEWEST = 3
_VERSION = Layout(">h")


class TopicPartition(NamedTuple):
    """A topic and some of its partition numbers, in a consumer's subscription or assignment."""

    topic: str
    partitions: Sequence[int]


class Subscription(NamedTuple):
    """What a member subscribes to. A member of a cooperative group keeps its `owned_partitions` while it joins."""

    topics: Sequence[str]
    user_data: bytes | None = None
    owned_partitions: Sequence[TopicPartition] = ()
    generation_id: int = -1
    rack_id: str | None = None


class Assignment(NamedTuple):
    assigned_partitions: Sequence[TopicPartition]
    user_data: bytes | None = None


_PARTITIONS = "[]{topic string, partitions []int32}"
_FIELDS = {
    Subscription: (
        "topics []string, user_data nullable bytes",
        f"owned_partitions {_PARTITIONS}",
        "generation_id int32",
        "rack_id nullable string",
    ),
    Assignment: (f"assigned_partitions {_PARTITIONS}, user_data nullable bytes",),
}
_NESTED = {"owned_partitions": TopicPartition, "assigned_partitions": TopicPartition}


def schema(kind: type, version: int) -> str:
    """Return the field definitions of a consumer protocol subscription or assignment in this version."""
    return ", ".join(_FIELDS[kind][: version + 1])


@cache
def _codec(kind: type, version: int) -> tuple[Encoder, Decoder]:
    struct = parse(kind.__name__, schema(kind, version), kind, _NESTED)
    return encoder(struct), decoder(struct)


def version_of(data: bytes) -> int:
    """Return the version in the first two bytes of a subscription or assignment, capped at NEWEST. Raises Malformed."""
    if len(data) < _VERSION.size:
        raise Malformed(f"a message of the consumer protocol has {len(data)} bytes")
    version: int = _VERSION.unpack_from(data)[0]
    if version < 0:
        raise Malformed(f"a message of the consumer protocol has the version {version}")
    return min(version, NEWEST)


def read_subscription(data: bytes) -> Subscription:
    """Decode a member's subscription, using the version in its first two bytes. Raises Malformed."""
    subscription: Subscription = _codec(Subscription, version_of(data))[1](data, _VERSION.size)[0]
    return subscription


def read_assignment(data: bytes) -> Assignment:
    """Decode the assignment of a member, which is empty if it never had partitions. Raises Malformed."""
    if not data:
        return Assignment(())
    assignment: Assignment = _codec(Assignment, version_of(data))[1](data, _VERSION.size)[0]
    return assignment


def encode(message: Subscription | Assignment, version: int) -> bytes:
    """Encode a message in a version up to NEWEST. Fields that the version lacks are dropped."""
    out = bytearray(_VERSION.pack(version))
    kind: type = type(message)
    _codec(kind, version)[0](message, out)
    return bytes(out)
