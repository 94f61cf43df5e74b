"""Mistakes in Avro schemas that the rules of compatibility do not notice: invalid defaults, changed logical types."""

import json
import re
from collections.abc import Iterable, Iterator
from typing import Any

from kcli_schemas.avro_text import NO_NAMESPACE, Layout, rewritten

_BITS = {"int": 32, "long": 64}
_JSON_TYPES = {"null": type(None), "boolean": bool, "string": str, "bytes": str, "fixed": str, "enum": str}
_NUMBER = re.compile(r"[+-]?(NaN|Infinity|(\d+\.?\d*|\.\d+)([eE][+-]?\d+)?)")
_NAMESPACE_PART = re.compile(r"[^\W\d]\w*")

Type = dict[str, Any]


class AvroTypes:
    """A parsed Avro schema, with its named types indexed by full name. Raises InvalidSchema.

    With `is_bare`, properties that do not affect compatibility are omitted.
    """

    def __init__(self, text: str, imports: Iterable[str] = (), *, is_bare: bool = False) -> None:
        self.root = rewritten(text, imports, Layout(inlines_imports=True, has_full_names=True, is_bare=is_bare))
        self.named: dict[str, Type] = {}
        self._collect(self.root)

    def _collect(self, schema: object) -> None:
        if isinstance(schema, dict) and "name" in schema:
            self.named[schema["name"]] = schema
        for child in _children(schema):
            self._collect(child)

    def branches(self, schema: object) -> list[Type]:
        """Return the branches of a union, or any other schema as a single branch, with names resolved."""
        members: list[Any] = schema if isinstance(schema, list) else [schema]
        return [self.named.get(member, {"type": member}) if isinstance(member, str) else member for member in members]

    def invalid_namespaces(self) -> Iterator[str]:
        for namespace in dict.fromkeys(name.removeprefix(NO_NAMESPACE).rpartition(".")[0] for name in self.named):
            if namespace and not all(map(_NAMESPACE_PART.fullmatch, namespace.split("."))):
                yield (
                    f"Invalid namespace {namespace}: each part must consist of letters, digits and _, and must not "
                    "begin with a digit"
                )

    def invalid_defaults(self) -> Iterator[str]:
        """Yield an error for each default that does not fit its field's type.

        Java fails on such a default when it reads a record that lacks the field.
        """
        for named_type in self.named.values():
            for field in named_type.get("fields", ()):
                if "default" in field and not self._is_value_of(field["type"], field["default"]):
                    default = json.dumps(field["default"], ensure_ascii=False)
                    expected = " or ".join(branch["type"] for branch in self.branches(field["type"]))
                    yield f"Invalid default for field {field['name']}: {default} is not of the type {expected}"

    def _is_value_of(self, schema: object, value: object) -> bool:
        """Whether a JSON value, in which bytes are strings, fits the schema."""
        return any(self._is_value_of_branch(branch, value) for branch in self.branches(schema))

    def _is_value_of_branch(self, branch: Type, value: object) -> bool:
        kind = branch["type"]
        if kind == "array":
            return isinstance(value, list) and all(self._is_value_of(branch["items"], element) for element in value)
        if kind == "map":
            return isinstance(value, dict) and all(self._is_value_of(branch["values"], v) for v in value.values())
        if "fields" in branch:
            return isinstance(value, dict) and all(
                self._is_value_of(field["type"], value[field["name"]]) if field["name"] in value else "default" in field
                for field in branch["fields"]
            )
        if kind in _BITS:
            return type(value) is int and (value if value >= 0 else ~value).bit_length() < _BITS[kind]
        if kind in _JSON_TYPES:
            return type(value) is _JSON_TYPES[kind]
        return type(value) in (int, float) or (isinstance(value, str) and _NUMBER.fullmatch(value) is not None)


def changed_meanings(old: AvroTypes, new: AvroTypes) -> Iterator[str]:
    """Yield a message for each logical type change that makes the same bytes decode to a different value.

    A reader applies its own logical type, and converts nothing.
    """
    compared_records: set[tuple[str, str]] = set()

    def compare(old_schema: object, new_schema: object, path: str) -> Iterator[str]:
        for old_type, new_type in _pairs(old.branches(old_schema), new.branches(new_schema)):
            old_meaning = _meaning(old_type)
            new_meaning = _meaning(new_type)
            if old_meaning and new_meaning and old_meaning != new_meaning:
                yield (
                    f"{f'The field {path}' if path else 'The schema'} changes from {old_meaning} to {new_meaning}. "
                    "Avro does not convert between them, so existing records would be read with wrong values"
                )
            elif "fields" not in new_type:
                for children in zip(_children(old_type), _children(new_type), strict=False):
                    yield from compare(*children, path)
            elif (old_type["name"], new_type["name"]) not in compared_records:
                compared_records.add((old_type["name"], new_type["name"]))
                old_fields = {field["name"]: field["type"] for field in old_type["fields"]}
                for field in new_type["fields"]:
                    for name in [name for name in (field["name"], *field.get("aliases", ())) if name in old_fields][:1]:
                        yield from compare(old_fields[name], field["type"], f"{path}.{field['name']}".removeprefix("."))

    return compare(old.root, new.root, "")


def _pairs(old_branches: list[Type], new_branches: list[Type]) -> Iterator[tuple[Type, Type]]:
    """Yield (old, new) pairs of Avro union branches, where the new branch reads data written with the old."""
    new_by_name: dict[str, Type] = {}
    for branch in new_branches:
        names: list[Any] = [branch.get("name", branch["type"]), *branch.get("aliases", ())]
        for name in names:
            new_by_name.setdefault(name.rpartition(".")[2], branch)
    for branch in old_branches:
        name = str(branch.get("name", branch["type"])).rpartition(".")[2]
        reader = new_by_name.get(name) or (new_by_name.get("long") if name == "int" else None)
        if reader is not None and ("fields" in branch) == ("fields" in reader):
            yield branch, reader


def _meaning(schema: Type) -> str | None:
    """Describe a schema's logical type, if any. A decimal's precision is omitted, as it only limits the values."""
    logical_type = schema.get("logicalType")
    if logical_type == "decimal":
        return f"a decimal with the scale {schema.get('scale', 0)}"
    return logical_type if isinstance(logical_type, str) else None


def _children(schema: object) -> list[object]:
    if not isinstance(schema, dict):
        return schema if isinstance(schema, list) else []
    elements = [schema[key] for key in ("items", "values") if key in schema]
    return [*elements, *(field["type"] for field in schema.get("fields", ()))]
