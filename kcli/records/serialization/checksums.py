"""The field `key_checksum` or `value_checksum` of a record in JSON, which shows the producer what has been edited.

It has up to three CRC-32 values, with hyphens between them:

BYTES                 for JSON with a schema ID
BYTES-TEXT            for a format without a schema, which the producer can read too. Version 2.0 has it for files
BYTES-DOUBLES         for Avro and Protobuf: the decoded value with sorted names, and with its numbers as doubles
BYTES-DIGITS-DOUBLES  the same with a long number. In DIGITS, an integer that rounding would change keeps its digits
"""

import json
import re
from contextlib import suppress
from decimal import Decimal
from zlib import crc32

import orjson

from kcli.records.serialization import JsonValue, rounded_numbers
from kcli.text import exact_json

_NEGATIVE_ZERO = re.compile(rb"-0\.0\b")


def _exact_integer(text: str) -> float | orjson.Fragment:
    double = float(text)
    if abs(double) < rounded_numbers.FIRST_INEXACT_INTEGER or Decimal(repr(double)) == Decimal(text):
        return double
    return orjson.Fragment(text)


_DOUBLES = json.JSONDecoder(parse_int=float)
_DIGITS = json.JSONDecoder(parse_int=_exact_integer)


def of_record(data: bytes, decoded_json: bytes, schema_type: object, *, is_plain: bool) -> str:
    checksum = _crc(data)
    if is_plain:
        return f"{checksum}-{_crc(decoded_json)}"
    if schema_type == "JSON":
        return checksum
    if exact_json.has_long_number(decoded_json):
        checksum += f"-{_of_json(decoded_json, _DIGITS)}"
    return f"{checksum}-{_of_json(decoded_json, _DOUBLES)}"


def has_same_bytes(checksum: object, data: bytes) -> bool | None:
    """Return whether these are the consumed bytes; None if the line has no checksum."""
    return checksum.partition("-")[0] == _crc(data) if isinstance(checksum, str) else None


def has_same_value(checksum: object, decoded: JsonValue) -> bool | None:
    """Return whether this is the printed value, which a tool may have rounded; None if the checksum does not say."""
    sums = _of_decoded(checksum)
    if not sums:
        return None
    if has_exact_value(checksum, decoded):
        return True
    if len(sums) > 1 and not all(map(rounded_numbers.may_be_rounded, rounded_numbers.large_integers(decoded))):
        return False
    return sums[-1] == _of_json(exact_json.dumps(decoded), _DOUBLES)


def has_exact_value(checksum: object, decoded: JsonValue) -> bool:
    """Return whether this is the printed value, with all its digits."""
    sums = _of_decoded(checksum)
    text = exact_json.dumps(decoded)
    if not sums or sums[0] == _crc(text):
        return bool(sums)
    if len(sums) == 1 and rounded_numbers.large_integers(decoded):  # DOUBLES alone says nothing about their digits
        return False
    return sums[0] == _of_json(text, _DIGITS)


def shows_rounding(checksum: object, decoded: JsonValue) -> bool:
    """Return whether this is the printed value, except that some of its integers are rounded."""
    has_digits = len(_of_decoded(checksum)) > 1
    return has_digits and bool(has_same_value(checksum, decoded)) and not has_exact_value(checksum, decoded)


def had_digits_to_lose(checksum: object) -> bool:
    """Return whether the checksum shows that rounding would change an integer of the printed value."""
    return len(set(_of_decoded(checksum))) > 1


def _of_decoded(checksum: object) -> list[str]:
    return checksum.split("-")[1:] if isinstance(checksum, str) else []


def _of_json(text: bytes, parser: json.JSONDecoder) -> str:
    """Return a checksum that survives tools such as jq, which sort names and reword numbers."""
    with suppress(orjson.JSONEncodeError, RecursionError):  # if it is nested too deeply, the text counts as it is
        text = orjson.dumps(parser.raw_decode(text.decode())[0], option=orjson.OPT_SORT_KEYS)
    return _crc(_NEGATIVE_ZERO.sub(b"0.0", text))


def _crc(data: bytes) -> str:
    return f"{crc32(data):08x}"
