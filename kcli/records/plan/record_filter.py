"""Which records to print: by key, by header, and by text anywhere in a record.

A batch is searched as a whole first, because most batches have no matching record: then none of its records is decoded.
Keys and values with a schema are also compared in their decoded form, if their bytes do not match.
"""

import re
from collections.abc import Iterator, Sequence
from typing import NamedTuple, Protocol

from kcli.errors import ConfigurationError
from kcli.text.patterns import compile_pattern

# A search string that contains `":` is a JSON fragment, and matches with or without whitespace between its tokens.
_FIELD_NAME_END = re.compile(r'"\s*:')
_JSON_GAP = re.compile(r'(?<=":)\s*|(?<=")\s+(?=:)|(?<=" :)\s*|(?<=[{\[,])\s*(?="[^"]*"\s*:)')


class Record(Protocol):
    @property
    def key(self) -> bytes | None: ...
    @property
    def value(self) -> bytes | None: ...
    @property
    def headers(self) -> Sequence[tuple[str, bytes | None]]: ...


class DecodedPart(Protocol):
    @property
    def value(self) -> object: ...
    @property
    def text(self) -> bytes: ...


class Decoder(Protocol):
    """Decodes record keys and values so that a filter can search them; implemented by RecordDecoder."""

    def key(
        self, data: bytes | None, headers: Sequence[tuple[str, bytes | None]], topic: str, *, is_shown: bool
    ) -> DecodedPart | None: ...

    def value(
        self, data: bytes | None, headers: Sequence[tuple[str, bytes | None]], topic: str, *, is_shown: bool
    ) -> DecodedPart | None: ...

    def may_decode_batch(self, records: bytes) -> bool: ...


class Text(NamedTuple):
    """A string to search for in records.

    ignores_case  whether the data is lowercased first, which for bytes affects only ASCII
    pattern       a regular expression, for case-insensitive non-ASCII strings and for JSON fragments
    """

    content: bytes
    ignores_case: bool = False
    pattern: re.Pattern[bytes] | None = None

    def occurs_in(self, data: bytes) -> bool:
        data = data.lower() if self.ignores_case else data
        return self.content in data if self.pattern is None else self.pattern.search(data) is not None

    def positions(self, data: bytes) -> Iterator[int]:
        data = data.lower() if self.ignores_case else data
        if self.pattern is not None:
            yield from (match.start() for match in self.pattern.finditer(data))
            return
        position = -1
        while (position := data.find(self.content, position + 1)) >= 0:  # several times as fast as a regular expression
            yield position


class RecordFilter(NamedTuple):
    """All conditions must be true for a record. Without conditions, every record is selected.

    key          the exact key
    key_pattern  matches the whole key
    texts        strings that must each occur in the key, in the value, or in a header's name or value
    headers      (name, value) pairs that the record must have
    decoder      None: only bytes are compared
    """

    key: bytes | None = None
    key_pattern: re.Pattern[bytes] | None = None
    texts: tuple[Text, ...] = ()
    headers: tuple[tuple[str, bytes], ...] = ()
    decoder: Decoder | None = None

    @property
    def selects_all(self) -> bool:
        return self.key is None and self.key_pattern is None and not self.texts and not self.headers

    def selects(self, record: Record, topic: str = "") -> bool:
        if self.headers and any(header not in record.headers for header in self.headers):
            return False
        if (self.key is not None or self.key_pattern is not None) and not self._has_key(record, topic):
            return False
        return not self.texts or self._has_texts(record, topic)

    def _has_key(self, record: Record, topic: str) -> bool:
        if record.key is None or self._is_key(record.key):
            return record.key is not None
        decoded = self.decoder.key(record.key, record.headers, topic, is_shown=False) if self.decoder else None
        if decoded is None:
            return False
        return self._is_key(decoded.text) or (isinstance(decoded.value, str) and self._is_key(decoded.value.encode()))

    def _is_key(self, key: bytes) -> bool:
        return self.key in (None, key) and (self.key_pattern is None or self.key_pattern.fullmatch(key) is not None)

    def _has_texts(self, record: Record, topic: str) -> bool:
        fields = [field for field in (record.key, record.value) if field is not None]
        if record.headers:
            fields += header_fields(record)
        missing = [text for text in self.texts if not any(map(text.occurs_in, fields))]
        if missing and self.decoder:
            for decode, data in ((self.decoder.value, record.value), (self.decoder.key, record.key)):
                if missing and (decoded := decode(data, record.headers, topic, is_shown=False)):
                    missing = [text for text in missing if not text.occurs_in(decoded.text)]
        return not missing

    def positions(self, records: bytes) -> Iterator[int] | None:
        """Return the ascending byte positions of possible matches in a batch.

        Only the records at these positions can match.

        Return None if every record has to be decoded.
        """
        texts = [*self.texts, Text(self.key)] if self.key else [*self.texts]
        if texts and self.decoder and self.decoder.may_decode_batch(records):
            texts = []  # they may appear only in the decoded form
        texts += [Text(value) for _, value in self.headers if value]
        if not texts:
            return None
        return texts[0].positions(records) if all(text.occurs_in(records) for text in texts[1:]) else iter(())


def header_fields(record: Record) -> list[bytes]:
    """The names and values of the headers, as they are searched."""
    names = [name.encode("utf-8", "surrogateescape") for name, _ in record.headers]
    return names + [value for _, value in record.headers if value is not None]


def record_filter(
    key: str | None = None,
    key_expression: str | None = None,
    texts: Sequence[str] = (),
    headers: Sequence[str] = (),
    *,
    ignore_case: bool = False,
    decoder: Decoder | None = None,
) -> RecordFilter:
    """Build a RecordFilter from the user's options. `headers` are NAME=VALUE strings. Raises ConfigurationError."""
    key_pattern = None
    if key_expression is not None:
        try:
            key_pattern = compile_pattern(key_expression.encode(), re.DOTALL)
        except re.error as error:
            raise ConfigurationError(f"--key-regex: '{key_expression}' is not a regular expression: {error}") from error
    return RecordFilter(
        None if key is None else key.encode(),
        key_pattern,
        tuple(_text(text, ignore_case=ignore_case) for text in texts if text),
        tuple(map(_header, headers)),
        decoder,
    )


def _text(text: str, *, ignore_case: bool) -> Text:
    def literal(piece: str) -> bytes:
        return b"".join(map(_any_case, piece)) if ignore_case else re.escape(piece.encode())

    pieces = _JSON_GAP.split(text) if _FIELD_NAME_END.search(text) else [text]
    needs_pattern = len(pieces) > 1 or (ignore_case and not text.isascii())
    pattern = re.compile(rb"\s*".join(map(literal, filter(None, pieces)))) if needs_pattern else None
    return Text(text.encode().lower() if ignore_case else text.encode(), ignore_case, pattern)


def _any_case(character: str) -> bytes:
    """Return a regular expression for a character's lower and upper case in UTF-8; for ASCII, lower case only."""
    spellings = sorted({spelling.encode().lower() for spelling in (character, character.lower(), character.upper())})
    return b"(?:%b)" % b"|".join(map(re.escape, spellings))


def _header(text: str) -> tuple[str, bytes]:
    name, separator, value = text.partition("=")
    if not separator or not name:
        raise ConfigurationError(
            f"--header {text}: expected a name and a value", "Write it as NAME=VALUE, for example --header source=web."
        )
    return name, value.encode()
