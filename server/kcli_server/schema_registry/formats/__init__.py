"""What the registry knows about Avro, JSON Schema and Protobuf; pure. It runs in a worker process."""

import re
from enum import Enum
from typing import NamedTuple

AVRO, JSON, PROTOBUF = TYPES = ("AVRO", "JSON", "PROTOBUF")
MAX_INCOMPATIBILITIES = 100  # the most that are reported for a pair of schemas
_BASE64 = re.compile(r"[A-Za-z0-9+/]+=*")


class Source(NamedTuple):
    """A schema, with the name and the text of all schemas that it refers to, directly or not.

    The `imports` are in dependency order.
    """

    type: str
    text: str
    imports: tuple[tuple[str, str], ...] = ()


class Style(Enum):
    CANONICAL = "canonical"  # as it is stored
    NORMALIZED = "normalized"  # also sorted, where the order has no meaning
    RESOLVED = "resolved"  # Avro: with the types of its references
    SERIALIZED = "serialized"  # Protobuf: its descriptor, in base64
    IDENTITY = "identity"  # equal for schemas that count as the same version of a subject
    # Protobuf: as IDENTITY, without and with normalization, and without what only an exact text has.
    LOOSE_IDENTITY = "loose identity"
    LOOSE_NORMALIZED_IDENTITY = "loose normalized identity"


class Incompatibility(NamedTuple):
    """A reason why two schemas are not compatible, whose `kind` has Confluent's name.

    In the description, `{reader}` and `{writer}` stand for "new" and "old", in either order.
    """

    kind: str
    description: str


def is_descriptor(text: str) -> bool:
    """Return whether a Protobuf schema is a base64-encoded descriptor rather than .proto source text."""
    return _BASE64.fullmatch(text) is not None
