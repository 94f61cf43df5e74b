"""The types of an Avro schema: each converts between JSON values and what fastavro reads and writes.

fastavro gets a bare schema (`bare_schema`), without defaults and logical types. In it, each branch of a union is a
record with one field, which has the same bytes as the field alone: so the branch is known for every value.
"""

from collections.abc import Callable, Mapping, Sequence
from typing import Any

from kcli.errors import few_of
from kcli.names.spelling import did_you_mean
from kcli.serialization import InvalidValue, JsonValue, Notation
from kcli.serialization.avro_logical_types import Conversion
from kcli.serialization.json_values import refuse

NULL = "null"
BareSchema = str | list[Any] | dict[str, Any]
# Where several branches of a union accept a value, those that accept most values, or lose digits, are tried last.
_TRIED_LATE = {"map": 1, "double": 1, "string": 1, "float": 2, "bytes": 2}


class AvroType:
    """name: as in a union: the full name of a named type, else `string`, `array` and so on"""

    name: str
    is_json = False  # whether `to_json` returns its argument, and can be left out

    def bare_schema(self, names: dict["AvroType", str]) -> BareSchema:
        """names: those of the named types that the bare schema defines already; this one is added"""
        raise NotImplementedError

    def to_json(self, datum: Any) -> JsonValue:
        raise NotImplementedError

    def from_json(self, value: JsonValue) -> object:
        """Raises InvalidValue."""
        raise NotImplementedError


def _define(avro_type: AvroType, names: dict[AvroType, str], definition: Callable[[], dict[str, object]]) -> BareSchema:
    """The definition of a named type, or its name if it was defined before."""
    if avro_type in names:
        return names[avro_type]
    name = names[avro_type] = f"T{len(names)}"
    return {"name": name, **definition()}


class Simple(AvroType):
    """A primitive, fixed or enum type. definition: of the last two, without a name"""

    def __init__(self, name: str, conversion: Conversion, definition: Mapping[str, object] | None = None) -> None:
        self.name, self._conversion, self._definition = name, conversion, definition
        self.is_json = conversion.to_json is None

    def bare_schema(self, names: dict[AvroType, str]) -> BareSchema:
        definition = self._definition
        return self.name if definition is None else _define(self, names, lambda: dict(definition))

    def to_json(self, datum: Any) -> JsonValue:
        value: JsonValue = self._conversion.to_json(datum) if self._conversion.to_json else datum
        return value

    def from_json(self, value: JsonValue) -> object:
        return self._conversion.from_json(value)


class Array(AvroType):
    name = "array"

    def __init__(self, items: AvroType) -> None:
        self._items, self.is_json = items, items.is_json

    def bare_schema(self, names: dict[AvroType, str]) -> BareSchema:
        return {"type": "array", "items": self._items.bare_schema(names)}

    def to_json(self, datum: list[object]) -> JsonValue:
        return list(map(self._items.to_json, datum))

    def from_json(self, value: JsonValue) -> object:
        if not isinstance(value, list):
            refuse("an array", value)
        return [_part(self._items, item, index) for index, item in enumerate(value)]


class Map(AvroType):
    name = "map"

    def __init__(self, values: AvroType) -> None:
        self._values, self.is_json = values, values.is_json

    def bare_schema(self, names: dict[AvroType, str]) -> BareSchema:
        return {"type": "map", "values": self._values.bare_schema(names)}

    def to_json(self, datum: dict[str, object]) -> JsonValue:
        return {key: self._values.to_json(item) for key, item in datum.items()}

    def from_json(self, value: JsonValue) -> object:
        if not isinstance(value, dict):
            refuse("an object", value)
        return {key: _part(self._values, item, key) for key, item in value.items()}


class Record(AvroType):
    """It gets its fields after it was made, because they may refer to it."""

    def __init__(self, name: str) -> None:
        self.name = name
        self.fields: Mapping[str, AvroType] = {}
        self._defaults: Mapping[str, Callable[[], object]] = {}
        self._converted: list[tuple[str, AvroType]] = []

    def set_fields(self, fields: Mapping[str, AvroType], defaults: Mapping[str, Callable[[], object]]) -> None:
        """defaults: make the datum of a field that is left out; they raise InvalidValue"""
        self.fields, self._defaults = fields, defaults
        self._converted = [(name, field) for name, field in fields.items() if not field.is_json]
        self.is_json = not self._converted

    def bare_schema(self, names: dict[AvroType, str]) -> BareSchema:
        def definition() -> dict[str, object]:
            fields = [{"name": name, "type": field.bare_schema(names)} for name, field in self.fields.items()]
            return {"type": "record", "fields": fields}

        return _define(self, names, definition)

    def to_json(self, datum: dict[str, JsonValue]) -> JsonValue:
        for name, field in self._converted:
            datum[name] = field.to_json(datum[name])
        return datum

    def from_json(self, value: JsonValue) -> object:
        if not isinstance(value, dict):
            refuse(f"an object ({self.name})", value)
        for name in value:
            if name not in self.fields:
                suggestion = did_you_mean(name, self.fields) or f"It has {few_of(self.fields)}."
                raise InvalidValue(f"{self.name} has no such field. {suggestion}", (name,))
        return {
            name: _part(field, value[name], name) if name in value else self._left_out(name, field)
            for name, field in self.fields.items()
        }

    def _left_out(self, name: str, field: AvroType) -> object:
        if name in self._defaults:
            try:
                return self._defaults[name]()
            except InvalidValue as error:
                raise InvalidValue(f"it is missing, and its default is invalid: {error.problem}", (name,)) from error
        if isinstance(field, Union) and field.is_nullable:
            return None
        raise InvalidValue("it is missing, and has no default", (name,))


class Union(AvroType):
    name = "union"

    def __init__(self, branches: Sequence[AvroType], notation: Notation) -> None:
        self._branches, self._names_branches = branches, not notation.is_readable
        self._indexes = {branch.name: index for index, branch in enumerate(branches) if branch.name != NULL}
        self._order = sorted(self._indexes.values(), key=lambda index: _TRIED_LATE.get(branches[index].name, 0))
        self.is_nullable = len(self._indexes) < len(branches)
        # The most frequent union, of null and one other type, needs no records around its branches.
        self._only = branches[self._order[0]] if len(self._order) == 1 else None
        self.is_json = self._only is not None and self._only.is_json and not self._names_branches

    def bare_schema(self, names: dict[AvroType, str]) -> BareSchema:
        def branch_schema(index: int, branch: AvroType) -> BareSchema:
            if self._only or branch.name == NULL:
                return branch.bare_schema(names)
            wrapper = Record("")
            wrapper.set_fields({f"b{index}": branch}, {})
            return wrapper.bare_schema(names)

        return [branch_schema(index, branch) for index, branch in enumerate(self._branches)]

    def to_json(self, datum: Any) -> JsonValue:
        if datum is None:
            return None
        branch = self._only
        if branch is None:
            ((field, datum),) = datum.items()
            branch = self._branches[int(field[1:])]
        return {branch.name: branch.to_json(datum)} if self._names_branches else branch.to_json(datum)

    def from_json(self, value: JsonValue) -> object:
        if value is None and self.is_nullable:
            return None
        plain = [(index, value) for index in self._order]
        named = self._named_branch(value)
        errors = []
        for index, content in named + plain if self._names_branches else plain + named:
            try:
                datum = self._branches[index].from_json(content)
            except InvalidValue as error:
                errors.append((content is not value, len(error.path), error))
            else:
                return datum if self._only else {f"b{index}": datum}
        is_named, depth, nearest = max(errors, key=lambda row: row[:2], default=(False, 0, None))
        if nearest is None or not (is_named or depth or self._only):
            refuse(" or ".join(branch.name for branch in self._branches), value)
        raise nearest

    def _named_branch(self, value: JsonValue) -> list[tuple[int, JsonValue]]:
        """The branch and the content of a value in Avro's JSON encoding, {"string": "a"}; empty for other values."""
        if not isinstance(value, dict) or len(value) != 1:
            return []
        ((name, content),) = value.items()
        return [(index, content) for full, index in self._indexes.items() if name in (full, full.rpartition(".")[2])]


def _part(avro_type: AvroType, value: JsonValue, step: str | int) -> object:
    try:
        return avro_type.from_json(value)
    except InvalidValue as error:
        raise error.inside(step) from None
