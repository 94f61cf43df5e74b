"""Checks whether a reader's JSON schema accepts everything that a writer's accepts, as Confluent's registry does.

It compares keyword by keyword, so it may reject a change that is harmless. The rule that surprises most: an object
without `"additionalProperties": false` may have had any property with any value, so none can be added to it.
"""

import re
from collections.abc import Hashable, Iterable, Iterator, Sequence
from fractions import Fraction
from itertools import islice
from typing import NamedTuple

import regex

from kcli_schemas import InvalidSchema
from kcli_server.schema_registry.formats import MAX_INCOMPATIBILITIES
from kcli_server.schema_registry.formats.json_constraints import (
    ALL_OF,
    ANY_OF,
    ANYTHING,
    COMBINATIONS,
    NOTHING,
    ONE_OF,
    Constraint,
)

_NUMBER_BOUNDS = ("maximum", "minimum", "exclusiveMaximum", "exclusiveMinimum")
_BOUNDS_BY_KIND = {
    "string": ("maxLength", "minLength"),
    "number": _NUMBER_BOUNDS,
    "integer": _NUMBER_BOUNDS,
    "object": ("maxProperties", "minProperties"),
    "array": ("maxItems", "minItems", "maxContains", "minContains"),
}
ONLY_READER = "The {reader} schema has a constraint that the {writer} schema lacks"
STRICTER = "The {reader} schema allows fewer values than the {writer} schema"
OTHER_TYPE = "A type is different in the {reader} schema and the {writer} schema"
NOW_REQUIRED = "The {reader} schema requires a property that is optional or missing in the {writer} schema"
WAS_OPEN = (
    "The {writer} schema has an open content model, so its data may have any value where the {reader} one adds this"
)
IS_CLOSED = "The {reader} schema has a closed content model, and lacks this part of the {writer} schema"


class Conflict(NamedTuple):
    """An incompatibility between two JSON schemas, at the keyword that `path` leads to."""

    kind: str
    path: tuple[str, ...]
    problem: str


def _below(path: tuple[str, ...], conflicts: Iterable[Conflict]) -> Iterator[Conflict]:
    return (conflict._replace(path=path + conflict.path) for conflict in conflicts)


class Comparison:
    """Checks the compatibility of a reader's and a writer's JSON schema, constraint by constraint.

    If `lenient`, properties may be added and removed whether the content model is open or closed.
    """

    def __init__(self, *, lenient: bool) -> None:
        self._lenient = lenient
        self._conflicts: dict[tuple[Constraint, Constraint], list[Conflict]] = {}
        self._compatible: dict[tuple[Constraint, Constraint], None] = {}  # in the order in which they were assumed

    def conflicts(self, reader: Constraint, writer: Constraint) -> list[Conflict]:
        """Return the conflicts between a reader's and a writer's constraint.

        For recursive schemas, a pair that recurs during its own comparison is assumed compatible until proven
        otherwise.
        """
        pair = reader, writer
        if pair in self._compatible or pair in self._conflicts:
            return self._conflicts.get(pair, [])
        earlier_assumptions = len(self._compatible)
        self._compatible[pair] = None
        conflicts = list(islice(self._compare(reader, writer), MAX_INCOMPATIBILITIES))
        if conflicts:
            self._conflicts[pair] = conflicts
            while len(self._compatible) > earlier_assumptions:  # results since then may depend on this pair
                self._compatible.popitem()
        return conflicts

    def _compare(self, reader: Constraint, writer: Constraint) -> Iterator[Conflict]:
        kinds = {reader.kind, writer.kind}
        if kinds <= set(COMBINATIONS):
            yield from self._combinations(reader, writer)
        elif len(kinds) > 1 and kinds != {"number", "integer"}:
            if not self._reads_other_kind(reader, writer):
                yield Conflict("TYPE_CHANGED", (), OTHER_TYPE)
        elif reader.kind == "object":
            yield from self._objects(reader, writer)
        elif reader.kind == "array":
            yield from self._arrays(reader, writer)
        elif reader.kind == "not":
            if self.conflicts(writer.load(writer.keywords["not"]), reader.load(reader.keywords["not"])):
                yield Conflict("NOT_TYPE_EXTENDED", ("not",), STRICTER)
        else:
            yield from _values(reader, writer)

    def _reads_other_kind(self, reader: Constraint, writer: Constraint) -> bool:
        if reader.kind == ANYTHING or writer.kind == NOTHING:
            return True
        if reader.kind in (ANY_OF, ONE_OF) or len(reader.branches) == 1:
            return any(not self.conflicts(branch, writer) for branch in reader.branches)
        if writer.kind == ALL_OF or len(writer.branches) == 1:
            return any(not self.conflicts(reader, branch) for branch in writer.branches)
        return reader.keywords.get("connect.type") == writer.keywords.get("connect.type") == "bytes"

    def _combinations(self, reader: Constraint, writer: Constraint) -> Iterator[Conflict]:
        """Compare two allOf, anyOf or oneOf lists.

        Each branch of the shorter list needs a distinct compatible branch.
        """
        reader_count, writer_count = len(reader.branches), len(writer.branches)
        if not (
            reader.kind in (writer.kind, ANY_OF)
            or (writer_count == 1 and (reader_count == 1 or reader.kind == ONE_OF))
            or (reader_count == 1 and writer.kind == ALL_OF)
        ):
            yield Conflict("COMBINED_TYPE_CHANGED", (), OTHER_TYPE)
            return
        if reader_count > writer_count and reader.kind == ALL_OF:
            yield Conflict("PRODUCT_TYPE_EXTENDED", (), ONLY_READER)
        if reader_count < writer_count and writer.kind != ALL_OF:
            yield Conflict("SUM_TYPE_NARROWED", (), STRICTER)
        partners = [
            [index for index, branch in enumerate(reader.branches) if not self.conflicts(branch, written)]
            for written in writer.branches
        ]
        if _matching_size(partners) < min(reader_count, writer_count):
            yield Conflict("COMBINED_TYPE_SUBSCHEMAS_CHANGED", (), STRICTER)

    def _objects(self, reader: Constraint, writer: Constraint) -> Iterator[Conflict]:
        read, written = reader.mapping("properties"), writer.mapping("properties")
        required, was_required = {*map(str, reader.array("required"))}, {*map(str, writer.array("required"))}
        for name in written | read:
            path = ("properties", name)
            if name not in read:
                yield from _below(path, self._removed_property(name, reader, writer.load(written[name])))
                continue
            schema = read[name]
            has_default = isinstance(schema, dict) and "default" in schema
            if name in written:
                if name in required and name not in was_required and not has_default:
                    yield Conflict("REQUIRED_ATTRIBUTE_ADDED", ("required", name), NOW_REQUIRED)
                yield from _below(path, self.conflicts(reader.load(schema), writer.load(written[name])))
            else:
                need = "OPTIONAL" if name not in required else "DEFAULTED" if has_default else "REQUIRED"
                yield from _below(path, self._added_property(name, need, reader.load(schema), writer))
        yield from self._dependencies(reader, writer)
        yield from self._remainders(reader, writer, "Properties")
        yield from _bounds(reader, writer)

    def _added_property(self, name: str, need: str, added: Constraint, writer: Constraint) -> Iterator[Conflict]:
        previous = _unlisted_property(writer, name)
        if previous is None:
            if added.kind != ANYTHING and (need == "REQUIRED" or not self._lenient):
                prefix = "REQUIRED_PROPERTY_WITH_DEFAULT" if need == "DEFAULTED" else f"{need}_PROPERTY"
                yield Conflict(f"{prefix}_ADDED_TO_OPEN_CONTENT_MODEL", (), WAS_OPEN)
            return
        if conflicts := self.conflicts(added, previous):
            yield from conflicts
            yield Conflict("PROPERTY_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL", (), STRICTER)
        if need == "REQUIRED":
            yield Conflict("REQUIRED_PROPERTY_ADDED_TO_UNOPEN_CONTENT_MODEL", (), NOW_REQUIRED)

    def _removed_property(self, name: str, reader: Constraint, removed: Constraint) -> Iterator[Conflict]:
        replacement = _unlisted_property(reader, name)
        if replacement is not None and not (self._lenient and replacement.kind == NOTHING):
            yield from self._removed("PROPERTY", replacement, removed)

    def _removed(self, part: str, replacement: Constraint, removed: Constraint) -> Iterator[Conflict]:
        """Yield the incompatibilities caused by a property or array item that only the writer's JSON schema declares.

        `replacement` is what the reader's schema allows in its place.
        """
        if conflicts := self.conflicts(replacement, removed):
            if replacement.kind == NOTHING:
                yield Conflict(f"{part}_REMOVED_FROM_CLOSED_CONTENT_MODEL", (), IS_CLOSED)
            else:
                yield from conflicts
                yield Conflict(f"{part}_REMOVED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL", (), STRICTER)

    def _dependencies(self, reader: Constraint, writer: Constraint) -> Iterator[Conflict]:
        for keyword in ("dependentRequired", "dependentSchemas"):
            previous_dependencies = writer.mapping("dependencies") | writer.mapping(keyword)
            for name, dependency in (reader.mapping("dependencies") | reader.mapping(keyword)).items():
                previous, path = previous_dependencies.get(name), ("dependencies", name)
                if isinstance(dependency, list) != (keyword == "dependentRequired"):
                    continue
                if isinstance(dependency, list):
                    if not isinstance(previous, list):
                        yield Conflict("DEPENDENCY_ARRAY_ADDED", path, ONLY_READER)
                    elif any(property_name not in previous for property_name in dependency):
                        change = (
                            "EXTENDED" if all(property_name in dependency for property_name in previous) else "CHANGED"
                        )
                        yield Conflict(f"DEPENDENCY_ARRAY_{change}", path, STRICTER)
                elif isinstance(previous, dict | bool):
                    yield from _below(path, self.conflicts(reader.load(dependency), writer.load(previous)))
                else:
                    yield Conflict("DEPENDENCY_SCHEMA_ADDED", path, ONLY_READER)

    def _arrays(self, reader: Constraint, writer: Constraint) -> Iterator[Conflict]:
        if "prefixItems" not in reader.keywords and (items := reader.child("items")):
            previous_items = None if "prefixItems" in writer.keywords else writer.child("items")
            if previous_items is None:
                yield Conflict("SCHEMA_ADDED", ("items",), ONLY_READER)
            else:
                yield from _below(("items",), self.conflicts(items, previous_items))
        read, written = _listed_items(reader), _listed_items(writer)
        for index in range(max(len(read), len(written))):
            path = ("items", str(index))
            if index >= len(written):
                yield from _below(path, self._added_item(read[index], _unlisted(writer, "Items")))
            elif index < len(read):
                yield from _below(path, self.conflicts(read[index], written[index]))
            elif replacement := _unlisted(reader, "Items"):
                yield from _below(path, self._removed("ITEM", replacement, written[index]))
        yield from self._remainders(reader, writer, "Items")
        yield from _bounds(reader, writer)
        if reader.keywords.get("uniqueItems") and not writer.keywords.get("uniqueItems"):
            yield Conflict("UNIQUE_ITEMS_ADDED", ("uniqueItems",), ONLY_READER)

    def _added_item(self, added: Constraint, previous: Constraint | None) -> Iterator[Conflict]:
        if previous is None:
            if added.kind != ANYTHING:
                yield Conflict("ITEM_ADDED_TO_OPEN_CONTENT_MODEL", (), WAS_OPEN)
        elif conflicts := self.conflicts(added, previous):
            yield from conflicts
            yield Conflict("ITEM_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL", (), STRICTER)

    def _remainders(self, reader: Constraint, writer: Constraint, parts: str) -> Iterator[Conflict]:
        """Yield incompatibilities in the `additional*` and `unevaluated*` keywords.

        `parts` is "Properties" or "Items".
        """
        for keyword in (f"additional{parts}", f"unevaluated{parts}"):
            allowed, previous = _remainder(reader, keyword), _remainder(writer, keyword)
            if allowed is None or (previous is not None and previous.kind == NOTHING):
                continue
            if previous is not None and allowed.kind != NOTHING:
                yield from _below((keyword,), self.conflicts(allowed, previous))
            elif not (self._lenient and parts == "Properties"):
                change = "REMOVED" if allowed.kind == NOTHING else "NARROWED"
                yield Conflict(f"{_upper(keyword)}_{change}", (keyword,), STRICTER)


def _remainder(constraint: Constraint, keyword: str) -> Constraint | None:
    """Return the constraint of a keyword such as `additionalProperties`, or None if the keyword is missing or true.

    Since draft 2020-12, `items` beside `prefixItems` means `additionalItems`.
    """
    if keyword == "additionalItems" and "prefixItems" in constraint.keywords:
        keyword = "items"
    return None if constraint.keywords.get(keyword) is True else constraint.child(keyword)


def _unlisted(constraint: Constraint, parts: str) -> Constraint | None:
    """Return the constraint on unlisted properties or items, or None if the content model is open."""
    return _remainder(constraint, f"additional{parts}") or _remainder(constraint, f"unevaluated{parts}")


def _unlisted_property(constraint: Constraint, name: str) -> Constraint | None:
    patterns = constraint.mapping("patternProperties")
    try:
        pattern = next((pattern for pattern in patterns if regex.search(pattern, name)), None)
    except regex.error as error:
        raise InvalidSchema(f"A pattern of patternProperties is invalid: {error}") from error
    if pattern is not None:
        return constraint.load(patterns[pattern])
    return _unlisted(constraint, "Properties") or (constraint.load(False) if patterns else None)


def _listed_items(constraint: Constraint) -> list[Constraint]:
    return [constraint.load(schema) for schema in constraint.array("prefixItems") or constraint.array("items")]


def _values(reader: Constraint, writer: Constraint) -> Iterator[Conflict]:
    """Yield the incompatibilities between two JSON schemas' bounds, patterns, `const` or `enum` values."""
    yield from _bounds(reader, writer)
    if reader.kind == "string" and reader.keywords.get("pattern") not in (None, writer.keywords.get("pattern")):
        yield Conflict(f"PATTERN_{'CHANGED' if 'pattern' in writer.keywords else 'ADDED'}", ("pattern",), ONLY_READER)
    elif reader.kind in ("number", "integer"):
        yield from _steps(reader, writer)
    elif reader.kind == "const" and _hashable(reader.keywords["const"]) != _hashable(writer.keywords["const"]):
        yield Conflict("ENUM_ARRAY_CHANGED", ("const",), STRICTER)
    elif reader.kind == "enum":
        values, previous_values = {*map(_hashable, reader.array("enum"))}, {*map(_hashable, writer.array("enum"))}
        if not values >= previous_values:
            yield Conflict(f"ENUM_ARRAY_{'NARROWED' if values < previous_values else 'CHANGED'}", ("enum",), STRICTER)


def _hashable(value: object) -> Hashable:
    """Return a hashable key that is equal for equal JSON values: 1 equals 1.0, but not true."""
    if isinstance(value, dict):
        return frozenset((name, _hashable(part)) for name, part in value.items())
    return tuple(map(_hashable, value)) if isinstance(value, list) else (type(value), value)


def _steps(reader: Constraint, writer: Constraint) -> Iterator[Conflict]:
    step, previous_step = reader.number("multipleOf"), writer.number("multipleOf")
    if step and not previous_step:
        yield Conflict("MULTIPLE_OF_ADDED", ("multipleOf",), ONLY_READER)
    elif step and previous_step and (ratio := Fraction(previous_step) / Fraction(step)).denominator != 1:
        yield Conflict(f"MULTIPLE_OF_{'EXPANDED' if ratio.numerator == 1 else 'CHANGED'}", ("multipleOf",), STRICTER)
    if (reader.kind, writer.kind) == ("integer", "number"):
        yield Conflict("TYPE_NARROWED", (), STRICTER)


def _bounds(reader: Constraint, writer: Constraint) -> Iterator[Conflict]:
    for keyword in _BOUNDS_BY_KIND.get(reader.kind, ()):
        bound, previous_bound, is_upper = reader.number(keyword), writer.number(keyword), "max" in keyword.lower()
        if bound is None:
            continue
        if previous_bound is None:
            yield Conflict(f"{_upper(keyword)}_ADDED", (keyword,), ONLY_READER)
        elif bound < previous_bound if is_upper else bound > previous_bound:
            yield Conflict(f"{_upper(keyword)}_{'DECREASED' if is_upper else 'INCREASED'}", (keyword,), STRICTER)


def _upper(keyword: str) -> str:
    """Convert a keyword to upper snake case: maxLength becomes MAX_LENGTH."""
    return re.sub("(?=[A-Z])", "_", keyword).upper()


def _matching_size(partners: Sequence[Sequence[int]]) -> int:
    """Return the size of a maximum bipartite matching, by augmenting paths. `partners[i]` lists the candidates of i."""
    branch_by_partner: dict[int, int] = {}

    def assign(branch: int, visited: set[int]) -> bool:
        for partner in sorted(partners[branch], key=branch_by_partner.__contains__):
            if partner not in visited:
                visited.add(partner)
                if partner not in branch_by_partner or assign(branch_by_partner[partner], visited):
                    branch_by_partner[partner] = branch
                    return True
        return False

    return sum(assign(branch, set()) for branch in range(len(partners)))
