"""Converts numbers, bytes and UUIDs to and from JSON values."""

import base64
import binascii
import math
import struct
import uuid
from typing import NoReturn

from kcli.records.serialization import InvalidValue, JsonValue
from kcli.text.exact_json import dumps

MAX_SHOWN = 60  # characters of a value in a message
BYTES_FIELD = "@bytes"
NOT_FINITE = {"NaN": math.nan, "Infinity": math.inf, "-Infinity": -math.inf}
_FLOAT32 = struct.Struct("f")


def from_double(number: float) -> float | str:
    """Convert a double to a JSON value. NaN and the infinities, which JSON lacks, become strings."""
    if math.isfinite(number):
        return number
    return "NaN" if math.isnan(number) else "Infinity" if number > 0 else "-Infinity"


def from_float(number: float) -> float | str:
    """Convert a 32-bit float with the fewest digits that identify it: 0.1, not 0.10000000149011612."""
    if not math.isfinite(number):
        return from_double(number)
    for digits in range(6, 9):
        rounded = float(f"{number:.{digits}g}")
        if _FLOAT32.unpack(_FLOAT32.pack(rounded))[0] == number:
            return rounded
    return float(f"{number:.9g}")


def to_double(value: JsonValue) -> float:
    """Convert a JSON number, or "NaN", "Infinity" or "-Infinity", to a double. Raises InvalidValue."""
    if isinstance(value, str) and value in NOT_FINITE:
        return NOT_FINITE[value]
    if isinstance(value, bool) or not isinstance(value, int | float):
        reject("a number", value)
    try:
        return float(value)
    except OverflowError:
        reject("a number that a double can hold", value)


def to_float(value: JsonValue) -> float:
    """Convert a JSON number that fits into 32 bits. Raises InvalidValue."""
    number = to_double(value)
    try:
        struct.pack(">f", number)
    except OverflowError:
        reject("a number that a float can hold", value)
    return number


def to_integer(value: JsonValue, bits: int) -> int:
    """Convert a JSON integer that fits into a signed integer of `bits` bits. Raises InvalidValue."""
    if type(value) is not int:
        reject("a whole number", value)
    if not -(1 << bits - 1) <= value < 1 << bits - 1:
        reject(f"a whole number of {bits} bits", value)
    return value


def from_bytes(data: bytes) -> str:
    return base64.b64encode(data).decode()


def to_bytes(value: JsonValue) -> bytes:
    """Convert a JSON string in base64. Raises InvalidValue."""
    if not isinstance(value, str):
        reject("bytes in base64", value)
    try:
        return binascii.a2b_base64(value, strict_mode=True)
    except ValueError:
        reject("bytes in base64", value)


def to_uuid(value: JsonValue) -> uuid.UUID:
    """Convert a JSON string that is a UUID. Raises InvalidValue."""
    try:
        return uuid.UUID(value if isinstance(value, str) else "")
    except ValueError:
        reject("a UUID", value)


def to_uuid_text(value: JsonValue) -> str:
    """Validate a UUID string and return it unchanged, since normalizing it would change a key. Raises InvalidValue."""
    to_uuid(value)
    return str(value)


def reject(expected: str, value: JsonValue) -> NoReturn:
    """Raise InvalidValue with a message such as `expected a number, not "cheap"`."""
    shown = "an object" if isinstance(value, dict) else "an array" if isinstance(value, list) else dumps(value).decode()
    raise InvalidValue(f"expected {expected}, not {shown[:MAX_SHOWN]}{'...' * (len(shown) > MAX_SHOWN)}")
