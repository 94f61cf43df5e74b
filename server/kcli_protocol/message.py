"""A decorator for message classes, which does the same as @dataclass(slots=True) in a fraction of the time.

There are hundreds of message classes. For each, @dataclass compiles three methods, which takes half a millisecond at
every import; here the constructor comes from `constructors`, and the other methods are inherited. Type checkers,
`dataclasses.replace` and `dataclasses.fields` treat a message as a dataclass.
"""

from functools import partial
from typing import TYPE_CHECKING, Any

from kcli_protocol.constructors import constructor

__all__ = ["Message", "message"]


class _Fields:
    """A descriptor that lazily creates `__dataclass_fields__`, so that `dataclasses` accepts message classes."""

    def __get__(self, message: object, cls: Any) -> dict[str, Any]:
        from dataclasses import make_dataclass  # here, as most processes never need it

        equivalent: Any = make_dataclass(cls.__name__, cls.__annotations__.items())
        cls.__dataclass_fields__ = equivalent.__dataclass_fields__
        return cls.__dataclass_fields__  # type: ignore[no-any-return]


class Message:
    """The base class of Kafka protocol messages.

    Instances compare equal by class and field values, and are unhashable.
    """

    __slots__: tuple[str, ...] = ()
    __dataclass_fields__ = _Fields()

    def __repr__(self) -> str:
        return f"{type(self).__name__}({', '.join(f'{name}={getattr(self, name)!r}' for name in self.__slots__)})"

    def __eq__(self, other: object) -> bool:
        if type(other) is not type(self):
            return NotImplemented
        return all(getattr(self, name) == getattr(other, name) for name in self.__slots__)


class Frozen(Message):
    """An immutable protocol message, used as a field's default value that many messages share."""

    __slots__: tuple[str, ...] = ()

    def __setattr__(self, name: str, value: object) -> None:
        raise AttributeError(f"{type(self).__name__} cannot be changed")

    def __reduce__(self) -> tuple[type, tuple[Any, ...]]:
        return type(self), tuple([getattr(self, name) for name in self.__slots__])


if TYPE_CHECKING:
    from dataclasses import dataclass as message
else:

    def message(cls: type | None = None, *, frozen: bool = False) -> Any:
        """Turn a class with annotated fields into a message class. Every field needs an immutable default."""
        if cls is None:
            return partial(message, frozen=frozen)
        names = tuple(cls.__annotations__)
        body = {name: value for name, value in vars(cls).items() if name not in ("__dict__", "__weakref__", *names)}
        body["__init__"] = constructor(cls.__name__, names, [getattr(cls, name) for name in names], frozen=frozen)
        return type(cls.__name__, (Frozen if frozen else Message,), body | {"__slots__": names})
