"""Parses the notation of Kafka's schemas:

    parse("PartitionChangeRecord", "partition_id int32, topic_id uuid, <tags 0: isr compact []int32>", PartitionChange)

A struct that ends with `<tags ...>` is flexible (KIP-482). Kafka's notation omits two facts:

- whether an array is nullable, and the default of a tagged field: these are in the constructor (`isr: ... = None`);
- whether a struct is nullable and has a marker byte (KIP-893): so `nullable` is added, as in `endpoint nullable {...}`.
"""

import dataclasses
import inspect
import re
from collections.abc import Callable, Mapping
from typing import Any

from kcli_protocol.schema import FORMATS, VARIABLE, Field, Struct, zero

REQUIRED = inspect.Parameter.empty
_TOKEN = re.compile(r"\s*(\[\]|[<>{}:,]|\w+)")


def parse(
    name: str, text: str, make: Callable[..., Any], nested: Mapping[str, Callable[..., Any]] | None = None
) -> Struct:
    """Parse a struct in the notation of Kafka's schemas.

    make    the constructor of the struct
    nested  the constructors of inner structs, by field name, or by dotted path where the name is ambiguous
    raises  ValueError: the notation is wrong, or the constructor does not accept a field
    """
    tokens = _TOKEN.findall(text)
    if "".join(tokens) != "".join(text.split()):
        raise ValueError(f"{name}: unreadable characters in {text!r}")
    parser = _Parser(name, tokens, {} if nested is None else nested)
    struct = parser.struct(name, make, path="", end=None)
    if tokens:
        raise ValueError(f"{name}: {tokens[-1]!r} follows the end")
    return struct


class _Parser:
    """A recursive descent parser. The list of tokens is reversed, and tokens are removed from its end."""

    def __init__(self, name: str, tokens: list[str], nested: Mapping[str, Callable[..., Any]]) -> None:
        tokens.reverse()
        self.name, self.tokens, self.nested = name, tokens, nested

    def peek(self) -> str | None:
        return self.tokens[-1] if self.tokens else None

    def take(self, *expected: str) -> str:
        if not self.tokens or (expected and self.tokens[-1] not in expected):
            raise ValueError(f"{self.name}: {self.peek()!r} where {' or '.join(expected) or 'a word'} is expected")
        return self.tokens.pop()

    def struct(self, name: str, make: Callable[..., Any], path: str, end: str | None) -> Struct:
        fields: list[Field] = []
        compact: dict[str, bool] = {}
        defaults = defaults_of(make)
        flexible = False
        while self.peek() != end:
            if self.peek() == "<":
                fields += self.tags(path, defaults)
                flexible = True
                break
            fields.append(self.field(path, None, defaults, compact))
            if self.peek() != end:
                self.take(",")
        self.check(name, defaults, {field.name for field in fields})
        if not flexible and any(compact.values()):
            raise ValueError(f"{name}: compact fields in a struct without <tags>")
        legacy = {field for field, is_compact in compact.items() if flexible and not is_compact}
        for field in fields:
            field.legacy = field.name in legacy
        return Struct(name, tuple(fields), flexible, make)

    def check(self, name: str, defaults: dict[str, object] | None, names: set[str]) -> None:
        if defaults is None:
            return
        if unknown := names - defaults.keys():
            raise ValueError(f"{name}: the constructor takes no {', '.join(sorted(unknown))}")
        if missing := {n for n, default in defaults.items() if default is REQUIRED} - names:
            raise ValueError(f"{name}: the constructor needs {', '.join(sorted(missing))}, which this version lacks")

    def tags(self, path: str, defaults: dict[str, object] | None) -> list[Field]:
        self.take("<")
        self.take("tags")
        fields: list[Field] = []
        while self.peek() != ">":
            if fields:
                self.take(",")
            tag = int(self.take())
            self.take(":")
            fields.append(self.field(path, tag, defaults, {}))
        self.take(">")
        return fields

    def field(self, path: str, tag: int | None, defaults: dict[str, object] | None, compact: dict[str, bool]) -> Field:
        """Parse one field definition of a schema: `name [compact] [nullable] [[]] [compact] type`.

        Records in `compact` whether the field's length is encoded as a varint.
        """
        name = self.take()
        path = f"{path}.{name}" if path else name
        is_compact, nullable = self.words()
        array = self.peek() == "[]"
        if array:
            self.take()
            self.words()
        kind: str | Struct
        if self.peek() == "{":
            self.take()
            kind = self.struct(name, self.maker(path, name), path, "}")
            self.take("}")
        else:
            kind = {"boolean": "bool"}.get(word := self.take(), word)
            if kind not in FORMATS and kind not in VARIABLE:
                raise ValueError(f"{self.name}: {kind!r} of {path} is not a type")
        if array or kind in VARIABLE:
            compact[name] = is_compact
        default = (defaults or {}).get(name, REQUIRED)
        if array and default is None:
            nullable = True
        if isinstance(kind, Struct) and not array and not nullable and default is None:
            raise ValueError(f"{self.name}: {path} is None by default, but not declared nullable")
        if default is REQUIRED:
            if tag is not None and defaults is not None:
                raise ValueError(f"{self.name}: {path} is tagged, so its constructor needs a default for it")
            default = None if nullable or tag is None else zero(kind, array)
        return Field(name, kind, array, nullable, tag, default)

    def words(self) -> tuple[bool, bool]:
        compact = nullable = False
        while self.peek() in ("compact", "nullable"):
            word = self.take()
            compact, nullable = compact or word == "compact", nullable or word == "nullable"
        return compact, nullable

    def maker(self, path: str, name: str) -> Callable[..., Any]:
        make = self.nested.get(path) or self.nested.get(name)
        if make is None:
            raise ValueError(f"{self.name}: no constructor for {path}")
        return make


def defaults_of(make: Callable[..., Any]) -> dict[str, object] | None:
    """Return each argument's default, or REQUIRED. Return None if the constructor accepts arbitrary keywords."""
    if dataclasses.is_dataclass(make):
        return {field.name: _default(field) for field in dataclasses.fields(make)}
    parameters = inspect.signature(make).parameters
    if any(p.kind is inspect.Parameter.VAR_KEYWORD for p in parameters.values()):
        return None
    return {name: parameter.default for name, parameter in parameters.items()}


def _default(field: dataclasses.Field[Any]) -> object:
    if field.default_factory is not dataclasses.MISSING:
        return field.default_factory()
    return REQUIRED if field.default is dataclasses.MISSING else field.default
