"""A decorator for the server's values. It creates a dataclass much faster than @dataclass(frozen=True) does.

For a frozen dataclass, Python compiles six methods. With two hundred classes, that would be a quarter of a node's
start. This decorator compiles only the constructor, and lets the type checker forbid assignments to the fields.
"""

from dataclasses import dataclass, field, fields
from operator import attrgetter
from typing import Any, TypeVar, dataclass_transform

T = TypeVar("T")


@dataclass_transform(frozen_default=True, field_specifiers=(field,))
def value_class(cls: type[T]) -> type[T]:
    """A dataclass with slots, whose instances are compared, hashed and shown by their fields."""
    new_class: Any = dataclass(cls, slots=True, eq=False, repr=False)
    compared = [member.name for member in fields(new_class) if member.compare]
    values_of = attrgetter(*compared) if compared else _no_values

    def equals(self: object, other: object) -> Any:
        return values_of(self) == values_of(other) if type(other) is type(self) else NotImplemented

    def hash_of(self: object) -> int:
        return hash(values_of(self))

    for name, method in (("__eq__", equals), ("__hash__", hash_of), ("__repr__", _text)):
        if name not in vars(cls):
            setattr(new_class, name, method)
    return new_class  # type: ignore[no-any-return]


def _no_values(instance: object) -> tuple[()]:
    return ()


def _text(instance: Any) -> str:
    shown = (f"{member.name}={getattr(instance, member.name)!r}" for member in fields(instance) if member.repr)
    return f"{type(instance).__qualname__}({', '.join(shown)})"
