"""Records with their type and version before the fields: those of the metadata log and of tiered storage.

Source: AbstractApiMessageSerde of Apache Kafka 4.4.0, including its error messages.
"""

from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

from kcli.errors import Failure
from kcli.logs.internal_records import tolerant_reader
from kcli_protocol.codec import Malformed
from kcli_protocol.primitives import read_uvarint

FRAME_VERSION = 1
MAX_NUMBER = 0x7FFF
Types = Mapping[int, tuple[str, Sequence[str]]]  # by number: name, and the fields of each version


class TypedRecord(NamedTuple):
    number: int
    name: str
    version: int
    data: dict[str, Any]


def read_typed_record(value: bytes, types: Types) -> TypedRecord:
    """Decode a record that begins with its frame version, type and version. Raises Failure."""
    frame, position = _number(value, 0, "frame version")
    if frame == 0:
        raise Failure(
            "Could not deserialize metadata record with frame version 0. Note that upgrades from the preview release "
            "of KRaft in 2.8 to newer versions are not supported."
        )
    if frame != FRAME_VERSION:
        raise Failure(
            f"Could not deserialize metadata record due to unknown frame version {frame}(only frame version "
            f"{FRAME_VERSION} is supported)"
        )
    number, position = _number(value, position, "type")
    version, position = _number(value, position, "version")
    if number not in types:
        raise Failure(f"org.apache.kafka.common.errors.UnsupportedVersionException: Unknown metadata id {number}")
    name, versions = types[number]
    try:
        data, position = tolerant_reader.read_struct(name, versions[min(version, len(versions) - 1)], value, position)
    except Failure as error:
        raise Failure(f"Failed to deserialize record with type {number}") from error
    if position != len(value):
        raise Failure(f"Found {len(value) - position} byte(s) of garbage after {number}")
    return TypedRecord(number, name, version, data)


def _number(value: bytes, position: int, description: str) -> tuple[int, int]:
    try:
        number, position = read_uvarint(value, position)
    except Malformed as error:
        raise Failure(f"Error while reading {description}") from error
    if number > MAX_NUMBER:
        raise Failure(f"Value for {description} was too large.")
    return number, position
