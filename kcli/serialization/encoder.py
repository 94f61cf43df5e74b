"""Encodes JSON values as keys or values of records: with a schema of a registry, or in a format that needs none."""

import re
from typing import NamedTuple

from kcli.errors import Setup
from kcli.model import exact_json
from kcli.registry import LATEST, NOT_FOUND, PROTOBUF, RegistryRefused, Schema, SchemaSource
from kcli.serialization import Codec, InvalidValue, JsonValue, Notation, formats, framing
from kcli.serialization.formats import Format
from kcli_schemas import InvalidSchema

MAX_SCHEMA_ID = (1 << 31) - 1


class UnknownSchema(Setup):
    """The registry has no schema of the name that the user gave."""


class Encoder(NamedTuple):
    """prefix: the frame that names the schema

    header   the value of a header that names it instead
    indexes  those of a Protobuf message in its schema
    is_text  whether values are typed as they are, not as JSON
    """

    codec: Codec
    prefix: bytes = b""
    indexes: tuple[int, ...] | None = None
    is_text: bool = False
    header: bytes | None = None

    def encode(self, value: JsonValue) -> bytes:
        """Raises InvalidValue."""
        return self.prefix + self.codec.encode(value)

    def encode_text(self, text: bytes) -> bytes:
        """Encode what a user has typed. Raises InvalidValue."""
        try:
            value = text.decode() if self.is_text else exact_json.loads(text)
        except UnicodeDecodeError as error:
            raise InvalidValue("it is not text in UTF-8") from error
        except ValueError as error:
            raise InvalidValue(f"it is not JSON: {error}") from error
        return self.encode(value)


def format_encoder(chosen: Format) -> Encoder | None:
    """The encoder of a format that needs no registry; None for the others, and for bytes. Raises Setup."""
    codec = formats.local_codec(chosen, Notation.READABLE)
    return None if codec is None else Encoder(codec, is_text=chosen.name in formats.TEXTS)


def schema_encoder(
    source: SchemaSource,
    name: str,
    message_type: str | None = None,
    notation: Notation = Notation.READABLE,
    *,
    subject: str = "",
) -> Encoder:
    """The encoder of a registered schema. Raises Setup, RegistryRefused, RegistryUnreachable.

    name          SUBJECT, SUBJECT@VERSION, or an id
    message_type  the name of a Protobuf message; None: the first of its file
    subject       that of the topic; it decides in which context an id counts
    """
    schema_id, schema = _find_schema(source, name, subject)
    if message_type is not None and schema.type != PROTOBUF:
        raise Setup(f"The schema {name} has no message {message_type}: its type is {schema.type}, not {PROTOBUF}")
    try:
        if schema.type != PROTOBUF:
            return Encoder(formats.registered_codec(source, schema, notation), framing.prefix(schema_id))
        messages = formats.protobuf_schema(source, schema, notation)
        indexes = messages.indexes_of(message_type)
    except InvalidSchema as error:
        raise Setup(f"Cannot use the schema {name}: {error}") from error
    return Encoder(messages.codec_at(indexes), framing.prefix(schema_id, indexes), indexes)


def _find_schema(source: SchemaSource, name: str, subject: str) -> tuple[int, Schema]:
    with_version = re.fullmatch(rf"(.+)@([0-9]{{1,9}}|{LATEST})", name)
    try:
        if re.fullmatch(r"[0-9]{1,10}", name) and int(name) <= MAX_SCHEMA_ID:
            return int(name), source.schema_by_id(int(name), subject)
        registered = source.version(*with_version.groups()) if with_version else source.version(name)
    except RegistryRefused as refusal:
        if refusal.status != NOT_FOUND:
            raise
        message = f"The schema registry has no schema {name}: {refusal.message}"
        raise UnknownSchema(message, "List the subjects:", command=("schemas", "list")) from refusal
    return registered.id, registered.schema
