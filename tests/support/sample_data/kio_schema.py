"""Reads kio's schema classes: one dataclass per struct, message and version, generated from Kafka's schemas.

The tests of the codecs compare our messages with kio's.
"""

import importlib
from collections.abc import Iterator
from dataclasses import Field, dataclass, fields
from functools import cache
from typing import Any, Literal, get_origin

from kio.schema.index import schema_name_map
from kio.serial._introspect import classify_field, is_optional
from kio.static.constants import EntityType

Direction = Literal[EntityType.request, EntityType.response]
DIRECTIONS: tuple[Direction, Direction] = (EntityType.request, EntityType.response)


@dataclass(frozen=True)
class KioField:
    """One field of one version, with its wire type; `attribute` is kio's name for it."""

    name: str
    attribute: str
    kafka_type: str
    entity: type[Any] | None
    array: bool
    nullable: bool


def versions(api: str) -> list[int]:
    """Return the API's versions that kio knows; empty if the API is newer than kio."""
    return sorted(int(version) for version in schema_name_map.get(api, ()))


def message_class(api: str, version: int, direction: Direction) -> type[Any]:
    module, name = schema_name_map[api][version][direction].split(":")
    entity: type[Any] = getattr(importlib.import_module(module), name)
    return entity


def kafka_name(name: str, kafka_type: str) -> str:
    """Convert kio's field name to Kafka's, in snake case.

    kio drops the unit of durations and times, appends `_` to `id`, and splits KRaft.
    """
    name = name.rstrip("_")
    if kafka_type.startswith(("timedelta", "datetime")):
        name += "_ms"
    return name.replace("k_raft", "kraft")


@cache
def fields_of(entity: type[Any]) -> tuple[KioField, ...]:
    return tuple(_fields_of(entity))


def _fields_of(entity: type[Any]) -> Iterator[KioField]:
    for field in fields(entity):
        shape: Any = classify_field(field)
        inner = shape.type_ if "Entity" in type(shape).__name__ else None
        kafka_type = str(field.metadata.get("kafka_type", ""))
        yield KioField(
            name=kafka_name(field.name, kafka_type),
            attribute=field.name,
            kafka_type=kafka_type,
            entity=inner,
            array=shape.is_array,
            nullable=_nullable(field, kafka_type, shape.is_array),
        )


def _nullable(field: Field[Any], kafka_type: str, array: bool) -> bool:
    """Return whether a field is nullable on the wire.

    kio also uses None for a zero UUID and for time -1, which are not nulls.
    """
    if array:
        return get_origin(field.type) is not tuple
    return kafka_type not in ("uuid", "datetime_i64") and is_optional(field)
