"""Keys and values that are typed as JSON, and are sent in another format: with a schema, or as numbers."""

import os
from collections.abc import Mapping
from typing import Any

from kcli.common.consoles import format_options
from kcli.connection import Connection
from kcli.errors import Failure, Setup, Usage
from kcli.plan.console import LineParser, ParsedRecord
from kcli.plan.json_records import SKIP_ADVICE
from kcli.registry import discovery
from kcli.serialization import KEY, VALUE, InvalidValue, formats, framing
from kcli.serialization.encoder import Encoder, UnknownSchema, format_encoder, schema_encoder

OWN_SUBJECT = "topic"  # as the name of a schema: TOPIC-value, or TOPIC-key
NULL = b"null"


class EncodingParser:
    """Encodes the keys and values that another parser finds. encoders: by KEY and VALUE"""

    plain = False

    def __init__(self, parser: LineParser, encoders: Mapping[str, Encoder]) -> None:
        self.splitter = parser.splitter
        self._parser, self._encoders = parser, encoders
        self._replaced_headers = {framing.HEADERS[part] for part in encoders}

    def parse(self, line: bytes, number: int) -> ParsedRecord | None:
        """None: the line is empty. Raises Failure: it is invalid."""
        record = self._parser.parse(line, number) if line.strip() else None
        if record is None:
            return None
        key, value = self._encode(KEY, record.key, number), self._encode(VALUE, record.value, number)
        headers = [header for header in record.headers if header[0] not in self._replaced_headers]
        for part, data in ((KEY, key), (VALUE, value)):
            if data is not None and part in self._encoders and (schema_header := self._encoders[part].header):
                headers.append((framing.HEADERS[part], schema_header))
        return record._replace(key=key, value=value, headers=tuple(headers))

    def _encode(self, part: str, text: bytes | None, number: int) -> bytes | None:
        encoder = self._encoders.get(part)
        if encoder is None or text is None:
            return text
        if not encoder.is_text and text.strip() == NULL:  # as the consumer prints a key or value that is missing
            return None
        try:
            return encoder.encode_text(text)
        except InvalidValue as error:
            raise Failure(f"Line {number}: {error.describe(part)}", SKIP_ADVICE) from error


def encoders_of(given: Mapping[str, Any], topic: str, connection: Connection) -> dict[str, Encoder]:
    """The encoders that the options name, by KEY and VALUE. Raises Failure."""
    if given["schema"] is not None and given["value_schema"] is not None:
        raise Usage("--schema names a schema of the registry, and --value-schema a file", "Leave one of them out.")
    registered = {KEY: None if _names_file(given) else given["key_schema"], VALUE: given["schema"]}
    encoders = {}
    for part, name in registered.items():
        if name is not None and given[f"{part}_format"] not in (None, formats.AUTOMATIC, *formats.SCHEMA_TYPES):
            raise Usage(f"The schema {name} and --{part}-format each name a format", "Leave one of them out.")
        if name is not None:
            encoders[part] = _registered_encoder(part, name, given[f"{part}_type"], topic, connection)
            continue
        chosen = format_options.chosen_format(part, given)
        if chosen.name != formats.AUTOMATIC and chosen.uses_registry:
            options = "--schema SUBJECT, or --value-schema FILE" if part == VALUE else "--key-schema SUBJECT or FILE"
            raise Usage(f"--{part}-format {chosen.name} needs a schema", f"Add {options}.")
        if encoder := format_encoder(chosen):
            encoders[part] = encoder
    return encoders


def _names_file(given: Mapping[str, Any]) -> bool:
    """Whether --key-schema is a file. It may also be a subject, and those of Protobuf imports end in .proto."""
    name = given["key_schema"] or ""
    ending = os.path.splitext(name)[1].lower()
    is_schema_file = os.path.isfile(name) and (given["key_format"] is not None or ending in formats.BY_FILE_ENDING)
    return is_schema_file or ending == ".avsc"


def _registered_encoder(part: str, name: str, message_type: str | None, topic: str, connection: Connection) -> Encoder:
    if part == VALUE and name.lower().endswith(tuple(formats.BY_FILE_ENDING)) and os.path.isfile(name):
        advice = f"--value-schema {name} writes records without a registry; kcli schemas register adds it to one."
        raise Setup(f"--schema names a subject of the registry, and {name} is a file", advice)
    registry = discovery.schema_source(connection) or discovery.require_registry(connection)
    subject, at, version = name.partition("@")
    own_name = f"{topic}-{part}{at}{version}"
    try:
        return schema_encoder(
            registry, own_name if subject == OWN_SUBJECT else name, message_type, subject=f"{topic}-{part}"
        )
    except UnknownSchema:
        if subject != topic:
            raise
    return schema_encoder(registry, own_name, message_type)
