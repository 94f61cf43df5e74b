"""Makes random API messages, and converts them between our classes and kio's."""

import io
from collections.abc import Callable, Iterator
from dataclasses import fields
from datetime import UTC, datetime, timedelta
from importlib import import_module
from math import inf
from random import Random
from typing import Any
from uuid import UUID

from kio.schema.errors import ErrorCode
from kio.serial import entity_reader, entity_writer

from kcli_protocol.messages.index import APIS
from tests.support.sample_data.kio_schema import Direction, KioField, fields_of, message_class, versions
from tests.support.thorough import seeds

EPOCH = datetime(1970, 1, 1, tzinfo=UTC)
LAST_DATE_MS = 4_102_444_800_000  # the year 2100; kio counts in floats, which lose milliseconds far out
ZERO = UUID(int=0)
ERROR_CODES = [int(code) for code in ErrorCode]


def _number(random: Random, low: int, high: int) -> int:
    """Return a random number in the range, biased toward its ends and small values."""
    return random.choice((low, high, max(low, random.randint(-1, 1)), random.randint(low, high)))


SCALARS: dict[str, Callable[[Random], Any]] = {
    "bool": lambda random: random.random() < 0.5,
    "int8": lambda random: _number(random, -(2**7), 2**7 - 1),
    "int16": lambda random: _number(random, -(2**15), 2**15 - 1),
    "uint16": lambda random: _number(random, 0, 2**16 - 1),
    "int32": lambda random: _number(random, -(2**31), 2**31 - 1),
    "int64": lambda random: _number(random, -(2**63), 2**63 - 1),
    "float64": lambda random: random.choice((0.0, -0.0, 5e-324, inf, -inf, random.uniform(-1e9, 1e9))),
    "uuid": lambda random: UUID(int=_number(random, 0, 2**128 - 1)),
    "string": lambda random: "".join(random.choices("az-é€😀", k=_number(random, 0, 80))),
    "bytes": lambda random: random.randbytes(_number(random, 0, 200)),
    "records": lambda random: random.randbytes(_number(random, 0, 200)),
    "error_code": lambda random: random.choice(ERROR_CODES),
    "timedelta_i32": lambda random: _number(random, -(2**31), 2**31 - 1),
    "timedelta_i64": lambda random: _number(random, -(2**40), 2**40),
    "datetime_i64": lambda random: _number(random, 0, LAST_DATE_MS),
}


def our_class(api_key: int, name: str, direction: Direction) -> type[Any]:
    """Return the generated class of a struct. A name that two structs share is prefixed with Request or Response."""
    module = import_module(f"kcli_protocol.messages.{APIS[api_key][0]}")
    prefixed = direction.name.capitalize() + name
    entity: type[Any] = getattr(module, prefixed) if hasattr(module, prefixed) else getattr(module, name)
    return entity


def random_messages(api_key: int, direction: Direction, entity: type[Any]) -> Iterator[Any]:
    """Yield deterministic random messages with a value in every field of kio's class for one version."""
    for seed in seeds(3, thorough=30):
        yield _random_struct(Random(f"{entity.__module__} {seed}"), api_key, direction, entity)


def _random_struct(random: Random, api_key: int, direction: Direction, entity: type[Any]) -> Any:
    def value_of(field: KioField) -> Any:
        if field.entity is not None:
            return _random_struct(random, api_key, direction, field.entity)
        return SCALARS[field.kafka_type](random)

    values: dict[str, Any] = {}
    for field in fields_of(entity):
        if field.nullable and random.random() < 0.4:
            values[field.name] = None
        elif field.array:
            values[field.name] = tuple(value_of(field) for _ in range(random.randint(0, 2)))
        else:
            values[field.name] = value_of(field)
    return our_class(api_key, entity.__name__, direction)(**values)


def to_kio(message: Any, entity: type[Any]) -> Any:
    values = {}
    for field in fields_of(entity):
        value = getattr(message, field.name)
        if field.array and value is not None:
            values[field.attribute] = tuple(_to_kio(element, field) for element in value)
        else:
            values[field.attribute] = _to_kio(value, field)
    return entity(**values)


def _to_kio(value: Any, field: KioField) -> Any:
    if field.entity is not None:
        return None if value is None else to_kio(value, field.entity)
    match field.kafka_type:
        case "uuid":
            return None if value == ZERO else value
        case "error_code":
            return ErrorCode(value)
        case "timedelta_i32" | "timedelta_i64":
            return timedelta(milliseconds=value)
        case "datetime_i64":
            return EPOCH + timedelta(milliseconds=value)
    return value


def kio_bytes(message: Any, entity: type[Any]) -> bytes:
    out = io.BytesIO()
    entity_writer(entity)(out, to_kio(message, entity))
    return out.getvalue()


def kio_read(data: bytes, entity: type[Any]) -> Any:
    result, size = entity_reader(entity)(data, 0)
    assert size == len(data)
    return result


def as_version(message: Any, api_key: int, direction: Direction, entity: type[Any]) -> Any:
    """Return what a message of the newest version becomes when encoded and decoded in an older version."""
    known = {field.name: field for field in fields_of(entity)}
    ours = type(message)
    values = {}
    for field in fields(ours):
        if (old := known.get(field.name)) is None:
            continue
        value = getattr(message, field.name)
        if value is None and not old.nullable:
            value = () if old.array else ""
        elif old.entity is not None and value is not None:
            inner = old.entity
            elements = tuple(
                as_version(element, api_key, direction, inner) for element in (value if old.array else (value,))
            )
            value = elements if old.array else elements[0]
        values[field.name] = value
    return ours(**values)


def newest(api_key: int, direction: Direction) -> type[Any]:
    """kio's class for the newest version that it knows."""
    name = APIS[api_key][0]
    return message_class(name, versions(name)[-1], direction)
