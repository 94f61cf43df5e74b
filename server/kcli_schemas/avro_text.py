"""Checks an Avro schema, and writes it as Avro's Java library does: equal schemas get equal texts, ids and GUIDs."""

import re
from collections.abc import Iterable, Mapping
from typing import NamedTuple

from kcli_schemas import InvalidSchema, json_text

PRIMITIVES = ("null", "boolean", "int", "long", "float", "double", "bytes", "string")
NO_NAMESPACE = "<none>."  # in the package avro, a name without a dot always gets the enclosing namespace
_CONTENT_BY_TYPE = {"record": "fields", "error": "fields", "enum": "symbols", "fixed": "size"}  # of named types
_ELEMENT_BY_TYPE = {"array": "items", "map": "values"}
_TYPE_ATTRIBUTES = ("type", "name", "namespace", "doc", "aliases", "fields", "symbols", "size", "items", "values")
_FIELD_ATTRIBUTES = ("name", "type", "doc", "default", "order", "aliases")
_NAME = re.compile(r"[^\W\d]\w*")

Attributes = Mapping[str, object]


class Layout(NamedTuple):
    """How a schema is written.

    inlines_imports  an imported type is defined where it is first used
    sorts            properties and aliases are sorted
    is_bare          only what decides compatibility is written; all names are full ones, or begin with NO_NAMESPACE
    """

    inlines_imports: bool = False
    sorts: bool = False
    is_bare: bool = False


def rewritten(text: str, imports: Iterable[str], layout: Layout) -> object:
    """The schema as a JSON value. imports: their texts; each comes after those that it needs. Raises InvalidSchema."""
    imported_types: dict[str, Attributes] = {}
    for imported_text in imports:
        importer = _Writer(Layout(), imported_types)
        importer.write(_parse(imported_text), "")
        imported_types = imported_types | importer.defined_types
    return _Writer(layout, imported_types).write(_parse(text), "")


def _parse(text: str) -> object:
    return json_text.parse(json_text.without_comments(text))


class _Writer:
    """Methods get the namespace of the enclosing type. Types are kept by their full names."""

    def __init__(self, layout: Layout, imported_types: Mapping[str, Attributes]) -> None:
        self._layout, self._imported_types = layout, imported_types
        self.defined_types: dict[str, Attributes] = {}

    def write(self, schema: object, namespace: str) -> object:
        if isinstance(schema, str):
            return schema if schema in PRIMITIVES else self._use(schema, namespace)
        if isinstance(schema, list):
            return [self.write(branch, namespace) for branch in schema]
        if not isinstance(schema, dict):
            raise InvalidSchema(f"A schema is a name, an object or an array, not {schema!r}")
        kind = _text(schema, "type", "A type")
        if kind in _CONTENT_BY_TYPE:
            return self._define(schema, kind, namespace)
        properties = self._properties(schema, _TYPE_ATTRIBUTES)
        if element := _ELEMENT_BY_TYPE.get(kind):
            if element not in schema:
                raise InvalidSchema(f'A type "{kind}" has no "{element}"')
            return {"type": kind, element: self.write(schema[element], namespace), **properties}
        return {"type": kind, **properties} if kind in PRIMITIVES and properties else self.write(kind, namespace)

    def _use(self, name: str, namespace: str) -> object:
        for full_name in (_full_name(name, namespace), name):
            is_imported = full_name in self._imported_types and full_name not in self.defined_types
            if is_imported and self._layout.inlines_imports:
                return self.write(self._imported_types[full_name], namespace)
            if is_imported or full_name in self.defined_types:
                return self._written_name(full_name, namespace)
        raise InvalidSchema(f'Undefined name: "{name}"')

    def _define(self, schema: Attributes, kind: str, outer_namespace: str) -> object:
        own_namespace = schema.get("namespace")
        declared_name = _text(schema, "name", f'A type "{kind}"')
        full_name = _full_name(declared_name, own_namespace if isinstance(own_namespace, str) else outer_namespace)
        namespace, _, name = full_name.rpartition(".")
        if full_name in self.defined_types or full_name in PRIMITIVES:
            raise InvalidSchema(f"Can't redefine: {full_name}")
        self.defined_types[full_name] = {**schema, "name": name, "namespace": namespace}
        written: dict[str, object] = {"type": kind, "name": _checked_name(name)}
        if self._layout.is_bare:
            written = {"type": "record" if kind == "error" else kind, "name": self._written_name(full_name, namespace)}
        elif namespace != outer_namespace:
            written["namespace"] = namespace
        written |= self._doc(schema) | self._content(schema, _CONTENT_BY_TYPE[kind], full_name)
        written |= self._properties(schema, (*_TYPE_ATTRIBUTES, "default") if kind == "enum" else _TYPE_ATTRIBUTES)
        aliases = [self._written_name(_full_name(alias, namespace), namespace) for alias in self._aliases(schema)]
        return written | ({"aliases": aliases} if aliases else {})

    def _written_name(self, full_name: str, namespace: str) -> str:
        own_namespace, _, name = full_name.rpartition(".")
        if self._layout.is_bare:
            return full_name if own_namespace else NO_NAMESPACE + name
        return name if own_namespace == namespace else full_name

    def _content(self, schema: Attributes, attribute: str, full_name: str) -> dict[str, object]:
        content = schema.get(attribute)
        if attribute == "size":
            if not isinstance(content, int) or isinstance(content, bool) or content < 0:
                raise InvalidSchema(f'{full_name} has no valid "size"')
            return {"size": content}
        if not isinstance(content, list):
            raise InvalidSchema(f'{full_name} has no array "{attribute}"')
        if attribute == "fields":
            return {"fields": [self._field(field, full_name) for field in content]}
        default = schema.get("default")
        if default is not None and default not in content:
            raise InvalidSchema(f"The default of {full_name} is not among its symbols: {default!r}")
        return {"symbols": [*map(_checked_name, content)]} | ({} if default is None else {"default": default})

    def _field(self, field: object, record_name: str) -> object:
        if not isinstance(field, dict):
            raise InvalidSchema(f"A field of {record_name} is not an object")
        name = _checked_name(_text(field, "name", f"A field of {record_name}"))
        if "type" not in field:
            raise InvalidSchema(f'The field {name} of {record_name} has no "type"')
        written = {"name": name, "type": self.write(field["type"], record_name.rpartition(".")[0]), **self._doc(field)}
        if "default" in field:
            written["default"] = field["default"]
        if (order := str(field.get("order", "ascending")).lower()) != "ascending":
            written["order"] = order
        if aliases := self._aliases(field):
            written["aliases"] = aliases
        return written | self._properties(field, _FIELD_ATTRIBUTES)

    def _doc(self, attributes: Attributes) -> dict[str, object]:
        return {"doc": attributes["doc"]} if isinstance(attributes.get("doc"), str) else {}

    def _aliases(self, attributes: Attributes) -> list[str]:
        aliases = attributes.get("aliases", [])
        if not isinstance(aliases, list) or not all(isinstance(alias, str) for alias in aliases):
            raise InvalidSchema(f'"aliases" must be an array of names, not {aliases!r}')
        return sorted(set(aliases)) if self._layout.sorts else list(dict.fromkeys(aliases))

    def _properties(self, attributes: Attributes, reserved_names: tuple[str, ...]) -> dict[str, object]:
        """The attributes that Avro's specification leaves to users; `logicalType` is one of them."""
        names = [] if self._layout.is_bare else [name for name in attributes if name not in reserved_names]
        return {name: attributes[name] for name in (sorted(names) if self._layout.sorts else names)}


def _text(attributes: Attributes, name: str, owner: str) -> str:
    value = attributes.get(name)
    if not isinstance(value, str):
        raise InvalidSchema(f'{owner} has no string "{name}"')
    return value


def _checked_name(name: object) -> str:
    if not isinstance(name, str) or not _NAME.fullmatch(name):
        raise InvalidSchema(f"{name!r} is not a name: it consists of letters, digits and _, and begins with no digit")
    return name


def _full_name(name: str, namespace: str) -> str:
    return name.removeprefix(".") if "." in name or not namespace else f"{namespace}.{name}"
