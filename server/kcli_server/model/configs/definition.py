"""The definition of a config, and how its value is parsed and printed.

The rules and error messages are those of Kafka's ConfigDef, so that kcli, this broker and Kafka's print the same. This
module imports little, as kcli uses it to check topic configs before it opens a socket.
"""

import re
from collections.abc import Iterable, Mapping
from enum import Enum, IntEnum, StrEnum
from typing import Final, Protocol

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.values import value_class

INT_MAX = (1 << 31) - 1
LONG_MAX = (1 << 63) - 1
DOUBLE_MAX = 1.7976931348623157e308


class ResourceType(IntEnum):
    """What a config belongs to, with the numbers in requests and metadata records."""

    UNKNOWN = 0
    TOPIC = 2
    BROKER = 4
    BROKER_LOGGER = 8
    CLIENT_METRICS = 16
    GROUP = 32


class Type(IntEnum):
    """The data type of a config. The enum values are the ConfigType codes in DescribeConfigs responses."""

    BOOLEAN = 1
    STRING = 2
    INT = 3
    SHORT = 4
    LONG = 5
    DOUBLE = 6
    LIST = 7
    CLASS = 8
    PASSWORD = 9


class Mode(StrEnum):
    """Whether a broker config can be changed dynamically: not at all, per broker, or also for the whole cluster."""

    READ_ONLY = "read-only"
    PER_BROKER = "per-broker"
    CLUSTER_WIDE = "cluster-wide"


class _Missing(Enum):
    REQUIRED = "required"


REQUIRED: Final = _Missing.REQUIRED
Value = bool | int | float | str | tuple[str, ...] | None


class Validator(Protocol):
    def rejection(self, name: str, value: Value) -> str | None:
        """Return Kafka's message for why a value is invalid, or None if it is valid."""
        ...


@value_class
class ConfigDefinition:
    """The definition of a Kafka config: its name, type, default, documentation and validator.

    default   the value if nothing is set; REQUIRED: there is none
    honoured  whether it has an effect here; other configs are accepted and reported
    synonyms  for a topic config: the broker configs from which it takes its default, in order of precedence, each
              with a factor that converts the value to the unit of the topic config
    internal  whether it is omitted from lists unless it is set, because it is meant for tests and rare cases
    """

    name: str
    type: Type
    default: Value | _Missing
    doc: str
    valid: Validator | None = None
    importance: str = "medium"
    mode: Mode = Mode.READ_ONLY
    honoured: bool = False
    synonyms: tuple[tuple[str, int], ...] = ()
    internal: bool = False

    @property
    def sensitive(self) -> bool:
        return self.type is Type.PASSWORD


Table = Mapping[str, ConfigDefinition]


def table(*groups: Iterable[ConfigDefinition]) -> Table:
    """Index config definitions by name, sorted. Asserts that no name occurs twice."""
    definitions = sorted((config for group in groups for config in group), key=lambda config: config.name)
    named = {config.name: config for config in definitions}
    assert len(named) == len(definitions), "a setting is declared twice"
    return named


def parse(config: ConfigDefinition, text: str | None) -> Value:
    """Parse and check a value; None stands for "no value", which some configs allow.

    Duplicates in a list are removed, as Kafka does when it reads all configs of a resource.
    Raises Rejected(INVALID_CONFIG, "Invalid value abc for configuration retention.ms: Not a number of type LONG").
    """
    value = None if text is None else read(config, text)
    return checked(config, tuple(dict.fromkeys(value)) if isinstance(value, tuple) else value)


def checked(config: ConfigDefinition, value: Value) -> Value:
    """Validate a parsed config value, and return it. Raises Rejected(INVALID_CONFIG)."""
    rejection = None if config.valid is None else config.valid.rejection(config.name, value)
    if rejection is not None:
        raise Rejected(ErrorCode.INVALID_CONFIG, rejection)
    return value


def invalid_value_message(name: str, value: Value, complaint: str) -> str:
    """Kafka's usual message for an invalid value."""
    return f"Invalid value {_shown(value)} for configuration {name}: {complaint}"


def _unreadable(name: str, text: str, complaint: str) -> Rejected:
    return Rejected(ErrorCode.INVALID_CONFIG, invalid_value_message(name, text, complaint))


def text_of(value: Value) -> str | None:
    """Format a parsed config value as a string, as Kafka prints it. This is the inverse of `parse`."""
    if value is None or isinstance(value, str):
        return value
    if isinstance(value, bool):
        return "true" if value else "false"
    if isinstance(value, tuple):
        return ",".join(value)
    return java_double(value) if isinstance(value, float) else str(value)


def _shown(value: Value) -> str:
    """A value as it appears in an error message."""
    if isinstance(value, tuple):
        return f"[{', '.join(value)}]"
    return "null" if value is None else text_of(value) or ""


def java_double(value: float) -> str:
    """A double as Java prints it: 0.5, 100.0, 2.048E7, 1.0E-5."""
    if value != value or value in (float("inf"), float("-inf")):
        return "NaN" if value != value else "Infinity" if value > 0 else "-Infinity"
    if value == 0 or 1e-3 <= abs(value) < 1e7:
        return repr(value)
    mantissa, _, exponent = repr(abs(value)).partition("e")
    whole, _, fraction = mantissa.partition(".")
    digits = (whole + fraction).strip("0")
    shift = len(whole) - 1 if whole != "0" else len(fraction.lstrip("0")) - len(fraction) - 1
    return f"{'-' if value < 0 else ''}{digits[0]}.{digits[1:] or '0'}E{int(exponent or 0) + shift}"


_BITS = {Type.SHORT: 15, Type.INT: 31, Type.LONG: 63}
_WHOLE = re.compile(r"[+-]?[0-9]{1,40}", re.ASCII)  # Python rejects more than 4,300 digits
_DOUBLE = re.compile(r"[+-]?(NaN|Infinity|([0-9]+\.?[0-9]*|\.[0-9]+)([eE][+-]?[0-9]+)?[fFdD]?)", re.ASCII)


def read(config: ConfigDefinition, text: str) -> Value:
    """Convert a string to the config's type, without validating the value. Raises Rejected."""
    trimmed = text.strip()
    match config.type:
        case Type.BOOLEAN:
            if trimmed.lower() not in ("true", "false"):
                raise _unreadable(config.name, text, "Expected value to be either true or false")
            return trimmed.lower() == "true"
        case Type.SHORT | Type.INT | Type.LONG:
            bits = _BITS[config.type]
            if not _WHOLE.fullmatch(trimmed) or not -(1 << bits) <= (number := int(trimmed)) < 1 << bits:
                raise _unreadable(config.name, text, f"Not a number of type {config.type.name}")
            return number
        case Type.DOUBLE:
            if not _DOUBLE.fullmatch(trimmed):
                raise _unreadable(config.name, text, f"Not a number of type {config.type.name}")
            return float(trimmed.rstrip("fFdD"))
        case Type.LIST:
            return tuple(part.strip() for part in trimmed.split(",")) if trimmed else ()
        case _:
            return trimmed
