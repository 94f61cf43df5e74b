"""Finds out what the bytes of a printed key or value mean, without knowing the consumer's options."""

from collections.abc import Iterator, Mapping
from contextlib import suppress
from typing import TYPE_CHECKING

from kcli.client.connection import Connection
from kcli.records.serialization import KEY, VALUE, Headers, JsonValue, Notation, Undecodable, ignore_remark
from kcli.records.serialization.formats import AUTOMATIC, Format
from kcli.records.serialization.rounded_numbers import is_unedited, large_integers
from kcli.text import exact_json

if TYPE_CHECKING:
    from kcli.records.serialization.decoder import Decoded, RecordDecoder
    from kcli.records.serialization.encoder import Encoder
    from kcli.records.serialization.named_formats import Read

PLAIN_FORMATS = ("json", "text", "int", "long", "double", "uuid", "hex", "base64", "msgpack")
FORMATS_WITH_INTEGERS = ("json", "msgpack", "long")
NOTATIONS = (Notation.READABLE, Notation.CONFLUENT, Notation.CONFLUENT_PROTO_NAMES)  # that the consumers print


class RawFieldReader:
    """Reads bytes in the plain formats, with the registry, and with the schemas of the producer's `encoders`."""

    def __init__(self, connection: Connection, topic: str, encoders: Mapping[str, Encoder]) -> None:
        self._connection = connection
        self._topic = topic
        self._encoders = encoders
        self._last_formats = dict.fromkeys((KEY, VALUE), PLAIN_FORMATS[0])
        self._readers: dict[tuple[str, str], Read] = {}
        self._decoders: dict[Notation, RecordDecoder] = {}

    def has_format(self, part: str, data: bytes, headers: Headers, printed: JsonValue) -> bool:
        """Return whether a plain format or the registry reads the bytes as printed, apart from rounding."""
        return any(True for _ in self.readings_like(part, data, headers, printed))

    def readings_like(self, part: str, data: bytes, headers: Headers, printed: JsonValue) -> Iterator[JsonValue]:
        """Yield the readings that are `printed`, apart from rounding. Most lines have the same format."""
        for name in (self._last_formats[part], *PLAIN_FORMATS, AUTOMATIC):
            for reading in self._readings_in(name, part, data, headers, printed):
                self._last_formats[part] = name
                yield reading

    def is_read_as(self, name: str, part: str, data: bytes, headers: Headers, printed: JsonValue) -> bool:
        return any(True for _ in self._readings_in(name, part, data, headers, printed))

    def read_numbers(self, part: str, data: bytes, headers: Headers) -> JsonValue:
        """Decode bytes with the registry, in a plain format, or with the producer's schema. Return None if none can."""
        if decoded := self.decode(Notation.READABLE, part, data, headers)[0]:
            return decoded.value
        for name in FORMATS_WITH_INTEGERS:
            with suppress(Undecodable):
                return self._read(name, part, data, headers)
        if encoder := self._encoders.get(part):
            # In a conversion, this schema is not the one of the bytes, and may misread them.
            with suppress(Undecodable):
                if large_integers(value := encoder.codec.decode(data)):
                    return value
        return None

    def decode(self, notation: Notation, part: str, data: bytes, headers: Headers) -> tuple[Decoded | None, str | None]:
        """Return what the registry's schema reads, or else why the registry cannot be asked, if that is the cause."""
        if notation not in self._decoders:
            from kcli.records.serialization.decoder import record_decoder  # most lines have no schema

            self._decoders[notation] = record_decoder(self._connection, notation=notation)
        decoder = self._decoders[notation]
        if not decoder.has_registry:
            return None, "no schema registry is configured"
        try:
            return decoder.decode(part, data, headers, self._topic, False), None
        except Undecodable as error:
            from kcli.records.serialization.schema_cache import SchemaUnavailable

            return None, str(error) if isinstance(error, SchemaUnavailable) else None

    def _readings_in(
        self, name: str, part: str, data: bytes, headers: Headers, printed: JsonValue
    ) -> Iterator[JsonValue]:
        if name == AUTOMATIC:
            for notation in NOTATIONS:
                decoded, _ = self.decode(notation, part, data, headers)
                if decoded is None:
                    return
                if decoded.text == exact_json.dumps(printed):
                    yield printed
                elif is_unedited(decoded.value, printed):
                    yield decoded.value
            return
        try:
            reading = self._read(name, part, data, headers)
        except Undecodable:
            return
        if is_unedited(reading, printed):
            yield reading

    def _read(self, name: str, part: str, data: bytes, headers: Headers) -> JsonValue:
        """Decode bytes in a plain format. Raises Undecodable."""
        if (part, name) not in self._readers:
            from kcli.records.serialization import named_formats  # most lines have no decoded fields

            read = named_formats.reader(Format(name), part, Notation.READABLE, lambda: None)
            assert read is not None
            self._readers[part, name] = read
        return self._readers[part, name](data, headers, ignore_remark)[0]
