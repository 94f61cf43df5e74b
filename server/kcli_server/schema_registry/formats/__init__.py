"""What the registry knows about Avro, JSON Schema and Protobuf; pure. It runs in a worker process."""

from enum import Enum
from typing import NamedTuple

AVRO, JSON, PROTOBUF = TYPES = ("AVRO", "JSON", "PROTOBUF")
MAX_INCOMPATIBILITIES = 100  # that are reported for a pair of schemas


class Source(NamedTuple):
    """imports: name and text of all schemas that it refers to, directly or not; each comes after those that it needs"""

    type: str
    text: str
    imports: tuple[tuple[str, str], ...] = ()


class Style(Enum):
    CANONICAL = "canonical"  # as it is stored
    NORMALIZED = "normalized"  # also sorted, where the order has no meaning
    RESOLVED = "resolved"  # Avro: with the types of its references
    SERIALIZED = "serialized"  # Protobuf: its descriptor, in base64
    IDENTITY = "identity"  # equal for schemas that count as the same version of a subject


class Incompatibility(NamedTuple):
    """kind: Confluent's name for it. description: `{reader}` and `{writer}` stand for "new" and "old", in any order"""

    kind: str
    description: str
