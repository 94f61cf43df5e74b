"""The SQL types of keys and values, chosen by what the records contain."""

from typing import NamedTuple

MAX_FIELDS = 1000  # an object with more different fields is a map with data as its keys: it stays JSON
WIDE_INTEGERS = ("UBIGINT", "HUGEINT")  # DuckDB chooses these for any positive numbers, and for mixed signs
UNKNOWN = "NULL"  # the type of a field that no record has a value for

# A type as DuckDB's json_structure writes it: a name, a list of one type, or the types of an object's fields.
Structure = str | list["Structure"] | dict[str, "Structure"]


class Contents(NamedTuple):
    """The numbers of keys or values that are JSON objects or arrays, other texts, and other bytes."""

    documents: int
    texts: int
    binaries: int

    @property
    def is_nested(self) -> bool:
        return self.documents > 0 and self.documents >= self.texts + self.binaries

    @property
    def is_binary(self) -> bool:
        return self.binaries > self.documents + self.texts


def usable_structure(structure: Structure, *, has_huge_numbers: bool) -> Structure:
    """A structure that SQL can express and calculate with.

    has_huge_numbers  whether a number may be too large for BIGINT. Unsigned types cannot be subtracted safely.
    """
    if isinstance(structure, list):
        return [usable_structure(item, has_huge_numbers=has_huge_numbers) for item in structure]
    if isinstance(structure, dict):
        names = {name.lower() for name in structure if name}  # SQL has no empty names, and ignores their case
        if len(names) < len(structure) or len(names) > MAX_FIELDS:
            return "JSON"
        return {name: usable_structure(field, has_huge_numbers=has_huge_numbers) for name, field in structure.items()}
    if structure in WIDE_INTEGERS and not has_huge_numbers:
        return "BIGINT"
    return "VARCHAR" if structure == UNKNOWN else structure


def has_all_fields(structure: Structure) -> bool:
    return isinstance(structure, dict) and bool(structure) and UNKNOWN not in structure.values()
