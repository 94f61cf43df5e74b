"""Validators of configs, with Kafka's error messages. The `str` of a validator is its text in Kafka's manual."""

import re

from kcli_protocol.addresses import parse_address
from kcli_protocol.values import value_class
from kcli_server.model.configs.definition import Value, invalid_value_message, java_double


@value_class
class Range:
    """A config validator that accepts numbers from `least` to `most` inclusive; None means no upper bound."""

    least: int | float
    most: int | float | None = None

    def rejection(self, name: str, value: Value) -> str | None:
        if not isinstance(value, int | float):
            return invalid_value_message(name, value, "Value must be non-null")
        if not value >= self.least:
            return invalid_value_message(name, value, f"Value must be at least {_number(self.least)}")
        if self.most is not None and value > self.most:
            return invalid_value_message(name, value, f"Value must be no more than {_number(self.most)}")
        return None

    def __str__(self) -> str:
        return f"[{_number(self.least)},...{'' if self.most is None else f',{_number(self.most)}'}]"


@value_class
class GzipLevel:
    """Accepts a gzip level from 1 to 9, or -1 for the library's default."""

    def rejection(self, name: str, value: Value) -> str | None:
        if not isinstance(value, int):
            return invalid_value_message(name, value, "Value must be non-null")
        fits = value == -1 or 1 <= value <= 9
        return None if fits else invalid_value_message(name, value, "Value must be between 1 and 9 or equal to -1")

    def __str__(self) -> str:
        return "[1,...,9] or -1"


class OneOf:
    """Accepts one of the given strings. With `any_case`, the comparison ignores case."""

    __slots__ = ("any_case", "words")

    def __init__(self, *words: str, any_case: bool = False) -> None:
        self.words, self.any_case = words, any_case

    def rejection(self, name: str, value: Value) -> str | None:
        word = value.upper() if self.any_case and isinstance(value, str) else value
        if word in self.words:
            return None
        hint = " (case insensitive)" if self.any_case else ""
        return invalid_value_message(name, value, f"String must be one of{hint}: {', '.join(self.words)}")

    def __str__(self) -> str:
        return f"{'(case insensitive) ' if self.any_case else ''}[{', '.join(self.words)}]"


class EachOf:
    """Accepts a list without duplicates or empty elements. If `words` are given, each element must be among them."""

    __slots__ = ("may_be_empty", "may_be_null", "words")

    def __init__(self, *words: str, may_be_empty: bool = True, may_be_null: bool = False) -> None:
        self.words, self.may_be_empty, self.may_be_null = words, may_be_empty, may_be_null

    def rejection(self, name: str, value: Value) -> str | None:
        if not isinstance(value, tuple):
            return None if self.may_be_null else f"Configuration '{name}' values must not be null."
        if not value and not self.may_be_empty:
            words = f"[{', '.join(self.words)}]" if self.words else "any non-empty value"
            return f"Configuration '{name}' must not be empty. Valid values include: {words}"
        if len(set(value)) < len(value):
            return f"Configuration '{name}' values must not be duplicated."
        for word in value:
            if not word:
                return f"Configuration '{name}' values must not be empty."
            if self.words and word not in self.words:
                return invalid_value_message(name, word, f"String must be one of: {', '.join(self.words)}")
        return None

    def __str__(self) -> str:
        return f"[{', '.join(self.words)}]" if self.words else ""


class NonEmpty:
    """Accepts null or a non-empty string."""

    __slots__ = ()

    def rejection(self, name: str, value: Value) -> str | None:
        return invalid_value_message(name, value, "String must be non-empty") if value == "" else None

    def __str__(self) -> str:
        return "non-empty string"


class NonNull:
    """Accepts any string, but not null."""

    __slots__ = ()

    def rejection(self, name: str, value: Value) -> str | None:
        return invalid_value_message(name, value, "entry must be non null") if value is None else None

    def __str__(self) -> str:
        return "non-null string"


class DurationOr:
    """Accepts one of the given strings, or a duration such as `by_duration:PT1H` (ISO 8601, not negative)."""

    __slots__ = ("words",)

    def __init__(self, *words: str) -> None:
        self.words = words

    def rejection(self, name: str, value: Value) -> str | None:
        if isinstance(value, str) and (value.lower() in self.words or _DURATION.fullmatch(value)):
            return None
        shown = "null" if value is None else value
        return invalid_value_message(
            name,
            value,
            f"Invalid value `{shown}` for configuration {name}. The value must be either 'earliest', 'latest' or of "
            "the format 'by_duration:<PnDTnHnMn.nS>'.",
        )

    def __str__(self) -> str:
        return f"[{', '.join(self.words)}, by_duration:PnDTnHnMn.nS]"


_DURATION = re.compile(
    r"by_duration:P(?=.)([0-9]+D)?(T(?=.)([0-9]+H)?([0-9]+M)?([0-9]+(\.[0-9]{1,9})?S)?)?", re.ASCII | re.IGNORECASE
)


class ThrottledReplicas:
    """Accepts `*`, or a list of `partition:broker` pairs (KIP-73)."""

    __slots__ = ()

    def rejection(self, name: str, value: Value) -> str | None:
        pairs = value if isinstance(value, tuple) else ("",)
        if pairs == ("*",) or all(_PAIR.fullmatch(pair) for pair in pairs):
            return None
        return invalid_value_message(
            name, value, f"{name} must be the literal '*' or a list of replicas in the following format: {self}"
        )

    def __str__(self) -> str:
        return "[partitionId]:[brokerId],[partitionId]:[brokerId],..."


class Addresses:
    """Accepts a list of `host:port`."""

    __slots__ = ()

    def rejection(self, name: str, value: Value) -> str | None:
        if not isinstance(value, tuple):
            return f"Invalid value null for configuration {name}"
        bad = next((text for text in value if parse_address(text) is None), None)
        if bad is None:
            return None
        return (
            f"Failed to parse host name from {bad} for the configuration {name}. "
            'Each entry should be in the form "{host}:{port}"'
        )

    def __str__(self) -> str:
        return "non-empty list"


class AddressOrNone:
    """Accepts `host:port`, or an empty string."""

    __slots__ = ()

    def rejection(self, name: str, value: Value) -> str | None:
        if value == "" or (isinstance(value, str) and host_and_port(value) is not None):
            return None
        return f"Invalid value {value} for configuration {name}: Must be host:port."

    def __str__(self) -> str:
        return "host:port"


class Voters:
    """Accepts a list of `id@host:port`."""

    __slots__ = ()

    def rejection(self, name: str, value: Value) -> str | None:
        if not isinstance(value, tuple):
            return f"Invalid value null for configuration {name}"
        for text in value:
            voter, at, address = text.partition("@")
            if not at or not voter.isdecimal() or (host_port := parse_address(address)) is None:
                return (
                    f"Invalid configuration value for {name}. "
                    "Each entry should be in the form `{id}@{host}:{port}`."
                )  # fmt: skip
            if host_port[0] == "0.0.0.0":
                return "Host string (0.0.0.0) is not routeable"
        return None

    def __str__(self) -> str:
        return "non-empty list"


def host_and_port(text: str) -> tuple[str, int] | None:
    """Parse the address of an HTTP listener: `host:port` or `[IPv6 address]:port`. Returns None if it is neither."""
    match = _ADDRESS.fullmatch(text)
    return None if match is None or int(match[2]) > 65535 else (match[1].strip("[]"), int(match[2]))


_ADDRESS = re.compile(r"(\[[0-9a-fA-F:.%]+\]|[0-9a-zA-Z\-%._]+):([0-9]{1,5})", re.ASCII)
_PAIR = re.compile(r"[0-9]+:[0-9]+", re.ASCII)


def _number(value: int | float) -> str:
    return java_double(value) if isinstance(value, float) else str(value)


AT_LEAST_0, AT_LEAST_1 = Range(0), Range(1)
