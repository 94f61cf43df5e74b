"""Decimal numbers, which Avro and Confluent's Protobuf type store as an integer and a scale, and JSON as strings."""

from decimal import Decimal, InvalidOperation

from kcli.records.serialization import InvalidValue, JsonValue, Notation, Undecodable, json_values
from kcli.text import exact_json

MAX_DIGITS = 4_000  # on each side of the point
MAX_BYTES = 1_700  # enough for MAX_DIGITS digits


def to_json(unscaled: bytes, scale: int, notation: Notation) -> str | float:
    """Convert a decimal to a string or, in Notation.NUMERIC, to a float if that is exact. Raises Undecodable.

    unscaled  the unscaled integer in two's complement, big-endian
    """
    text = _to_text(unscaled, scale)
    if notation is not Notation.NUMERIC:
        return text
    # DuckDB cannot read every number with an exponent into a DECIMAL that could hold it.
    shortest = repr(float(text))
    return float(text) if "e" not in shortest and Decimal(shortest) == Decimal(text) else text


def _to_text(unscaled: bytes, scale: int) -> str:
    if len(unscaled) > MAX_BYTES or abs(scale) > MAX_DIGITS:
        raise Undecodable(f"a decimal has more than {MAX_DIGITS} digits")
    number = int.from_bytes(unscaled, signed=True)
    if scale <= 0:
        return f"{number}{'0' * -scale}" if number else "0"
    digits = str(abs(number)).zfill(scale + 1)
    return f"{'-' if number < 0 else ''}{digits[:-scale]}.{digits[-scale:]}"


def parse(value: JsonValue) -> tuple[int, int]:
    """Parse a JSON number or string into a decimal's unscaled integer and scale. Raises InvalidValue."""
    if isinstance(value, bool) or not isinstance(value, str | int | float):
        json_values.reject("a decimal number", value)
    try:
        number = Decimal(value.text if isinstance(value, exact_json.LongFraction) else str(value))
    except InvalidOperation:
        json_values.reject("a decimal number", value)
    sign, digits, exponent = number.as_tuple()
    if not isinstance(exponent, int) or max(len(digits), abs(exponent)) > MAX_DIGITS:
        json_values.reject("a decimal number", value)
    unscaled = int(Decimal((sign, digits, max(exponent, 0))))
    return unscaled, max(-exponent, 0)


def to_whole_number(value: JsonValue) -> int:
    """Parse a whole number, even if it is written as 5.0, 5e0 or "5". Raises InvalidValue."""
    try:
        unscaled, scale = parse(value)
    except InvalidValue:
        json_values.reject("a whole number", value)
    number, fraction = divmod(unscaled, int(10**scale))
    return json_values.reject("a whole number", value) if fraction else number


def shortest_bytes(unscaled: int) -> bytes:
    """Encode an integer in the fewest bytes of two's complement, as Java's BigInteger does."""
    return unscaled.to_bytes(max(unscaled, ~unscaled).bit_length() // 8 + 1, signed=True)
