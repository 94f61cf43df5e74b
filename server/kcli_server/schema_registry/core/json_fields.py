"""The fields of a JSON object, each with the type that it must have. Requests and records are both read with this."""

from collections.abc import Mapping

import orjson

JsonObject = dict[str, object]
MAX_INT = 2**31 - 1


class Malformed(ValueError):
    """The data is not JSON, or a field has the wrong type."""


class Fields:
    """Typed access to a JSON object's fields. A missing or null field reads as None or empty.

    Methods raise Malformed.
    """

    def __init__(self, value: object, name: str) -> None:
        if not isinstance(value, dict):
            raise Malformed(f"{name} must be a JSON object")
        self.values: Mapping[str, object] = value

    @classmethod
    def parse(cls, data: bytes, name: str) -> Fields:
        try:
            return cls(orjson.loads(data), name)
        except orjson.JSONDecodeError as error:
            raise Malformed(f"{name} is not JSON: {error}") from error

    def text(self, name: str) -> str | None:
        value = self.values.get(name)
        return None if value is None else _text(value, name)

    def required_text(self, name: str) -> str:
        return _text(self.values.get(name), name)

    def number(self, name: str) -> int | None:
        """Return a field as a 32-bit integer, or None if it is missing. A string of digits is accepted too."""
        value = self.values.get(name)
        if value is None:
            return None
        number = parse_int(value) if isinstance(value, str) else value
        if not isinstance(number, int) or isinstance(number, bool) or abs(number) > MAX_INT:
            raise Malformed(f"{name} must be an integer of 32 bits")
        return number

    def required_number(self, name: str) -> int:
        number = self.number(name)
        if number is None:
            raise Malformed(f"{name} is missing")
        return number

    def flag(self, name: str) -> bool | None:
        value = self.values.get(name)
        if value is None or isinstance(value, bool):
            return value
        if value not in ("true", "false"):
            raise Malformed(f"{name} must be true or false")
        return value == "true"

    def child(self, name: str) -> Fields | None:
        value = self.values.get(name)
        return None if value is None else Fields(value, name)

    def children(self, name: str) -> list[Fields]:
        return [Fields(value, f"Each of {name}") for value in self._array(name)]

    def text_set(self, name: str) -> list[str]:
        """Return an array field as a sorted list of unique strings."""
        return sorted({_text(value, f"Each of {name}") for value in self._array(name)})

    def text_map(self, name: str) -> dict[str, str]:
        """Return an object field as a dict of strings, sorted by key."""
        child = self.child(name)
        return {} if child is None else {key: child.required_text(key) for key in sorted(child.values)}

    def number_map(self, name: str) -> dict[str, int]:
        child = self.child(name)
        return {} if child is None else {key: child.required_number(key) for key in child.values}

    def _array(self, name: str) -> list[object]:
        value = self.values.get(name)
        if value is not None and not isinstance(value, list):
            raise Malformed(f"{name} must be a JSON array")
        return value or []


def _text(value: object, name: str) -> str:
    if not isinstance(value, str | int | float):
        raise Malformed(f"{name} must be a string")
    return value if isinstance(value, str) else orjson.dumps(value).decode()


def parse_int(text: str) -> int | None:
    """Parse a 32-bit integer, or return None if `text` is not one."""
    digits = text.strip().removeprefix("-")
    if not (digits.isascii() and digits.isdigit() and len(digits) <= len(str(MAX_INT))):
        return None
    return int(text) if int(digits) <= MAX_INT else None


def without_empty(fields: Mapping[str, object]) -> JsonObject:
    """Leave out null, and empty strings and arrays, as Confluent's registry does."""
    return {name: value for name, value in fields.items() if value not in (None, "", [])}
