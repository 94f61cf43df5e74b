"""JSON text to values and back, without losing digits of long numbers."""

import json
from collections.abc import Sequence
from itertools import chain

import orjson

from kcli.text.json_value import JsonValue

# A number of 16 or more characters may not fit in a double. Finding one this way is much faster than with `re`.
_DIGITS_TO_ZEROS = bytes.maketrans(b"123456789.", b"0000000000")
_LONG_NUMBER = b"0" * 16
_EXACT_TYPES = frozenset({str, int, bool, type(None)})  # orjson returns a float for an integer of more than 64 bits


class LongFraction(float):
    """A float that keeps its original JSON text, so that digits beyond a double's precision are not lost."""

    text: str

    def __new__(cls, text: str) -> LongFraction:
        number = super().__new__(cls, text)
        number.text = text
        return number


def loads(text: bytes) -> JsonValue:
    """Parse JSON without rounding long numbers. Raises ValueError."""
    return _without_rounding(text, orjson.loads(text))  # also the stricter of the two parsers


def loads_all(texts: Sequence[bytes]) -> list[JsonValue]:
    """Return the result of `loads` for each text. Usually, one check for long numbers serves all texts."""
    values = list(map(orjson.loads, texts))
    are_objects = {*map(type, values)} == {dict}
    if are_objects and _EXACT_TYPES.issuperset(map(type, chain.from_iterable(map(dict.values, values)))):
        return values
    return list(map(_without_rounding, texts, values, strict=True)) if has_long_number(b"\n".join(texts)) else values


def _without_rounding(text: bytes, value: JsonValue) -> JsonValue:
    """Return the value that orjson has made of a text, or parse the text again if a number may be rounded."""
    if isinstance(value, dict) and _EXACT_TYPES.issuperset(map(type, value.values())):
        return value
    if has_long_number(text):
        try:
            value = json.loads(text, parse_float=_fraction)
        except RecursionError as error:
            raise ValueError("it is nested too deeply") from error
    return value


def has_long_number(text: bytes) -> bool:
    """Return whether JSON text may have a number with more digits than a double."""
    return _LONG_NUMBER in text.translate(_DIGITS_TO_ZEROS)


def dumps(value: JsonValue) -> bytes:
    """Compact JSON in UTF-8. Raises RecursionError."""
    try:
        return orjson.dumps(value, default=_original_text)
    except orjson.JSONEncodeError:  # an integer of more than 64 bits, or more than 255 levels
        return _text(value).encode(errors="backslashreplace")


def _text(value: JsonValue) -> str:
    if isinstance(value, dict):
        return "{" + ",".join(map("{}:{}".format, map(_text, value), map(_text, value.values()), strict=False)) + "}"
    if isinstance(value, list):
        return "[" + ",".join(map(_text, value)) + "]"
    return value.text if isinstance(value, LongFraction) else json.dumps(value, ensure_ascii=False)


def _fraction(text: str) -> float:
    return float(text) if repr(float(text)) == text else LongFraction(text)


def _original_text(number: object) -> orjson.Fragment:
    if not isinstance(number, LongFraction):
        raise TypeError(f"{type(number).__name__} is not a JSON value")
    return orjson.Fragment(number.text)
