"""Chooses SQL types for keys and values: the types that their schemas declare, checked against the records' contents.

DuckDB turns a value that does not fit its type into NULL. Types are therefore as wide as the records need. A field
whose values fit no one type stays JSON, and a statement that would compare it or calculate with it is rejected.
"""

from collections.abc import Collection, Sequence
from typing import NamedTuple, NoReturn

from kcli.errors import Failure
from kcli.report import printable
from kcli.sql.declared_types import (
    DOUBLE,
    INTEGER,
    JSON,
    TEXT,
    TIMES,
    Decimal,
    Declared,
    Entries,
    Fields,
    Items,
)
from kcli.sql.field_usage import FieldUsage, Names, refers_to
from kcli.sql.statements import quote
from kcli.sql.stored_values import MAX_DEPTH, UNKNOWN, Every, Path, StoredValues, Structure

# An object with more distinct fields than this is really a map with data as its keys, and stays JSON.
MAX_FIELDS = 1000
# Mutually recursive schema types can describe any number of columns. Beyond this limit, columns without values are
# JSON.
MAX_EMPTY_COLUMNS = 5000
# The most digits that a DECIMAL, a BIGINT and a DOUBLE hold exactly.
DECIMAL_DIGITS = 38
BIGINT_DIGITS = 18
DOUBLE_DIGITS = 15
# DuckDB chooses these for any positive numbers, and for mixed signs. Unsigned types cannot be subtracted safely.
WIDE_INTEGERS = ("UBIGINT", "HUGEINT")
NUMBERS = (INTEGER, DOUBLE, *WIDE_INTEGERS)


class Contents(NamedTuple):
    """How many keys or values are JSON objects or arrays (`documents`), other strings (`texts`), or binary data."""

    documents: int
    texts: int
    binaries: int

    @property
    def is_nested(self) -> bool:
        return self.documents > 0 and self.documents >= self.texts + self.binaries

    @property
    def is_binary(self) -> bool:
        return self.binaries > self.documents + self.texts


class Typing(NamedTuple):
    """The requirements that a SQL statement places on column types.

    is_plain          type times as strings and maps as structs, as in JSON; a fallback if the statement fails otherwise
    has_only_doubles  type decimals as DOUBLE, because a result of the statement has too many digits for DECIMAL
    """

    usage: FieldUsage
    is_plain: bool = False
    has_only_doubles: bool = False


class TypeChooser:
    """Chooses the type of a topic's keys or values. `warnings` are for the user."""

    def __init__(self, topic: str, part: str, values: StoredValues, typing: Typing) -> None:
        self._topic = topic
        self._part = part
        self._values = values
        self._typing = typing
        self._empty_columns = 0
        self.warnings: list[str] = []

    def of_documents(self, declared: Declared, fields: Collection[str] | None) -> str:
        """Return the column type for keys or values that are JSON objects or arrays. Raises Failure.

        `fields` are the top-level fields that the statement uses; None means all fields.
        """
        # Finding the structure of some fields is several times as fast as finding that of all.
        observed: Structure = {name: self._values.structure((name,)) for name in fields or ()}
        assert isinstance(observed, dict)
        if not observed or UNKNOWN in observed.values():
            observed = self._values.structure(())
        return self._choose((), declared, observed, (), fields)

    def of_texts(self, declared: Declared) -> str:
        """Return the SQL column type for record keys or values that are scalars, not JSON objects or arrays.

        Keys without a schema are always strings.
        """
        if self._typing.is_plain:
            return TEXT
        if declared and TEXT not in declared:
            return self._scalar((), [variant for variant in declared if isinstance(variant, str | Decimal)], TEXT)
        if not declared and self._part == "value" and self._is_used(self._typing.usage.compared, ()):
            survey = self._values.survey(())
            if 2 * survey.finite > survey.values:
                return self._number((), [])
        return TEXT

    def _choose(
        self,
        path: Path,
        declared: Declared,
        observed: Structure,
        around: Sequence[Fields] = (),
        used_fields: Collection[str] | None = None,
    ) -> str:
        """Return the SQL type of the value at `path`.

        `around` has the enclosing record schemas, to detect recursion.
        """
        records = [variant for variant in declared if isinstance(variant, Fields)]
        maps = [variant for variant in declared if isinstance(variant, Entries) and not self._typing.is_plain]
        if observed == JSON and (records or maps):
            # DuckDB also reports JSON for objects that are all empty.
            survey = self._values.survey(path)
            observed = {} if survey.empty_objects == survey.values else JSON
        if observed == UNKNOWN:
            self._empty_columns += 1
            is_recursive = any(record in around for record in records)
            if is_recursive or len(path) >= MAX_DEPTH or self._empty_columns > MAX_EMPTY_COLUMNS:
                return JSON
            newest = declared[0] if declared else TEXT
            observed = (
                [UNKNOWN] if isinstance(newest, Items) else {} if isinstance(newest, Fields | Entries) else UNKNOWN
            )
        if isinstance(observed, list):
            items = [item for variant in declared if isinstance(variant, Items) for item in variant.declared]
            return f"{self._choose((*path, Every.ITEM), items, observed[0], around)}[]"
        if isinstance(observed, dict) and maps and not records:
            entry_path = (*path, Every.ENTRY)
            entries = [entry for variant in maps for entry in variant.declared]
            entry = self._values.structure(entry_path) if observed else UNKNOWN
            return f"MAP(VARCHAR, {self._choose(entry_path, entries, entry, around)})"
        if isinstance(observed, dict):
            return self._struct(path, declared, observed, around, used_fields)
        scalars = [variant for variant in declared if isinstance(variant, str | Decimal)]
        if observed == JSON and 0 < len(scalars) < len(declared):
            # The type of a number or a time would turn the records of this union into NULL.
            if any(map(_is_number, scalars)):
                return self._number(path, list(filter(_is_number, scalars)))
            if times := [name for name in TIMES if name in scalars]:
                return self._unconverted(path, times[0])
        return self._scalar(path, scalars, observed)

    def _struct(
        self,
        path: Path,
        declared: Declared,
        observed: dict[str, Structure],
        around: Sequence[Fields],
        used_fields: Collection[str] | None,
    ) -> str:
        records = list(dict.fromkeys(variant for variant in declared if isinstance(variant, Fields)))
        entries = [entry for variant in declared if isinstance(variant, Entries) for entry in variant.declared]
        names = self._field_names(records, observed)
        lower_names = {name.lower() for name in names if name}
        used = {name.lower() for name in used_fields or ()}
        # If a name is mistyped, DuckDB needs all names to suggest another.
        if used and used <= lower_names:
            names = [name for name in names if name.lower() in used]
            lower_names = used
        # SQL has no empty names, and ignores their case.
        if not names or len(lower_names) < len(names) or (len(names) > MAX_FIELDS and not records):
            return self._json(path)
        fields = []
        for name in names:
            alternatives = _alternatives(records, name) or entries
            sql_type = self._choose((*path, name), alternatives, observed.get(name, UNKNOWN), (*around, *records))
            fields.append(f"{quote(name)} {sql_type}")
        return f"STRUCT({', '.join(fields)})"

    def _field_names(self, records: Sequence[Fields], observed: Collection[str]) -> list[str]:
        """Return a struct's field names: the schemas' fields in order, then the fields found only in the data."""
        spellings = {name.lower(): name for name in observed}
        declared = [
            name
            for record in records
            for name in record.by_name
            if not record.is_on_demand or name.lower() in self._typing.usage.words
            if name in observed or (name and spellings.setdefault(name.lower(), name) == name)
        ]
        return list(dict.fromkeys([*declared, *observed]))

    def _scalar(self, path: Path, declared: Sequence[str | Decimal], observed: str) -> str:
        numbers = list(filter(_is_number, declared))
        times = [name for name in TIMES if name in declared]
        if observed == UNKNOWN and declared and len(numbers) < len(declared):
            # No record shows which schema version applies, so the latest is used.
            if isinstance(declared[0], Decimal):
                return self._number(path, numbers)
            return self._time(path, times[0]) if declared[0] in times else declared[0]
        if numbers and len(numbers) == len(declared):
            return self._declared_number(path, numbers, observed)
        if times and observed in (TEXT, JSON) and all(variant in times or variant == TEXT for variant in declared):
            return self._time(path, times[0], is_optional=TEXT in declared)
        if times and observed == TEXT:
            return self._time(path, times[0], is_optional=True)
        if observed == JSON and set(declared) == {TEXT}:
            return TEXT
        if observed == JSON or (observed == TEXT and numbers):
            return self._mixed(path, numbers, observed, declares_text=TEXT in declared)
        if observed in NUMBERS:
            return self._declared_number(path, numbers, observed)
        return TEXT if observed == UNKNOWN else observed

    def _declared_number(self, path: Path, declared: Sequence[str | Decimal], observed: str) -> str:
        """Return the SQL type of a numeric field, without scanning its values if possible (true for most fields)."""
        if not any(isinstance(variant, Decimal) for variant in declared):
            if observed == DOUBLE and set(declared) != {DOUBLE} and self._values.has_long_integers(path):
                return self._exact_number(path)
            if observed == DOUBLE or (observed == UNKNOWN and DOUBLE in declared):
                return DOUBLE
            if observed in (UNKNOWN, INTEGER) and DOUBLE not in declared:
                return INTEGER
            if observed in WIDE_INTEGERS and DOUBLE not in declared:
                return (
                    "HUGEINT" if self._values.has_huge_integers() and self._values.misfits(path, INTEGER) else INTEGER
                )
        return self._number(path, declared)

    def _number(self, path: Path, declared: Sequence[str | Decimal]) -> str:
        """Return the SQL type that fits a field's numbers, including numbers written as strings."""
        survey = self._values.survey(path)
        if survey.values > survey.finite + survey.not_finite and not self._selects_only_numbers(path):
            return self._unconverted(path, DOUBLE)
        decimals = [variant for variant in declared if isinstance(variant, Decimal)]
        if survey.not_finite or (decimals and self._typing.has_only_doubles):
            return DOUBLE
        if decimals and DOUBLE not in declared:
            whole_digits = max(1, survey.whole_digits, *(decimal.whole_digits for decimal in decimals))
            scale = max(survey.scale, *(decimal.scale for decimal in decimals))
            if Decimal() not in decimals and whole_digits + scale <= DECIMAL_DIGITS:
                return f"DECIMAL({whole_digits + scale}, {scale})"
            scale = scale if survey.whole_digits + scale <= DECIMAL_DIGITS else survey.scale
            if survey.whole_digits + scale <= DECIMAL_DIGITS:
                return f"DECIMAL({DECIMAL_DIGITS}, {scale})"
            self._warn(path, f"is rounded to a DOUBLE: a DECIMAL has only {DECIMAL_DIGITS} digits")
            return DOUBLE
        # Decimals that a DOUBLE cannot hold are strings.
        has_long_decimals = survey.finite > survey.numbers and survey.whole_digits + survey.scale > DOUBLE_DIGITS
        if decimals and survey.scale and has_long_decimals:
            return self._exact_number(path)
        are_integers = not survey.scale and survey.whole_digits <= DECIMAL_DIGITS
        if are_integers and (survey.whole_digits > DOUBLE_DIGITS or DOUBLE not in declared):
            is_huge = survey.whole_digits > BIGINT_DIGITS and self._values.misfits(path, INTEGER)
            return "HUGEINT" if is_huge else INTEGER
        return DOUBLE

    def _exact_number(self, path: Path) -> str:
        """Return the SQL type for a field that has doubles, and other numbers that a DOUBLE would round."""
        survey = self._values.survey(path)
        if survey.whole_digits + survey.scale <= DECIMAL_DIGITS:
            return f"DECIMAL({DECIMAL_DIGITS}, {survey.scale})"
        self._warn(path, f"is rounded to a DOUBLE: a DECIMAL has only {DECIMAL_DIGITS} digits")
        return DOUBLE

    def _time(self, path: Path, sql_type: str, *, is_optional: bool = False) -> str:
        """Return the SQL type for a string field that a schema declares as a date or time.

        `is_optional` is true if a schema also allows other strings.
        """
        if self._typing.is_plain or self._is_used(self._typing.usage.as_text, path):
            return TEXT
        if self._values.misfits(path, sql_type):
            return TEXT if is_optional else self._unconverted(path, sql_type)
        precise_type = f"{sql_type}_NS"
        has_nanoseconds = sql_type.startswith("TIMESTAMP") and self._values.has_nanoseconds(path)
        return precise_type if has_nanoseconds and not self._values.misfits(path, precise_type) else sql_type

    def _mixed(self, path: Path, numbers: Sequence[str | Decimal], observed: str, *, declares_text: bool) -> str:
        """Return the SQL type for a field whose values have mixed types.

        It is a number if the statement compares the field, and all values are numbers, some perhaps in strings.

        numbers        the numeric types that the field's schemas declare
        declares_text  whether a schema declares strings, which are never numbers: 1.1 and 1.10 may be two versions
        raises         Failure: the statement compares the field, and it is unclear whether as numbers or as strings
        """
        survey = self._values.survey(path)
        count = survey.finite + survey.not_finite if survey.numbers or numbers else 0
        if count and self._is_used(self._typing.usage.compared, path):
            has_only_numbers = count == survey.values or self._selects_only_numbers(path)
            if has_only_numbers and (count == survey.numbers or not declares_text):
                return self._number(path, numbers)
            if count > 1 or 2 * count >= survey.values:
                self._reject_comparison(path, self._expression(path))
        if observed != JSON or self._is_read_as_string(path):
            return TEXT
        if count:
            self._warn(path, "has numbers and other values, so its type is JSON")
        return self._json(path)

    def _selects_only_numbers(self, path: Path) -> bool:
        """Return whether the statement skips all records in which this field is no number, so that it may be NULL."""
        names = tuple(name.lower() for name in self._names(path))
        if names not in self._typing.usage.equal_to_number or Every.ENTRY in path or Every.ITEM in path:
            return False
        survey = self._values.survey(path)
        return self._values.convertible_to_numbers(path) == survey.finite + survey.not_finite

    def _is_read_as_string(self, path: Path) -> bool:
        """Return whether the statement takes mixed scalars for strings. As JSON, they would keep their quotes."""
        return self._is_used(self._typing.usage.as_strings, path) and not self._values.survey(path).nested

    def _json(self, path: Path) -> str:
        """The column type for a value that stays JSON.

        Raises Failure if the statement would compare numbers inside the value as strings.
        """
        names = self._names(path)
        for reference in sorted(self._typing.usage.compared):
            for size in range(1, len(reference)):
                if refers_to(reference[:size], names) and self._values.survey((*path, *reference[size:])).numbers:
                    self._reject_comparison(path, self._expression((*path, *reference[size:])))
        return JSON

    def _reject_comparison(self, path: Path, field: str) -> NoReturn:
        raise Failure(
            f"{self._name(path)} of {self._topic} has mixed types, so SQL would compare its numbers as strings.",
            f"Use TRY_CAST({field} AS DOUBLE) to compare numbers, or {field}::VARCHAR to compare strings.",
        )

    def _unconverted(self, path: Path, sql_type: str) -> str:
        """The column type for values of which only some fit `sql_type`. Raises Failure if they are compared."""
        if self._is_used(self._typing.usage.compared, path):
            if sql_type == DOUBLE:
                self._reject_comparison(path, self._expression(path))
            raise Failure(
                f"{self._name(path)} of {self._topic} has values that are not valid times.",
                f"Use TRY_CAST({self._expression(path)} AS {sql_type}), in which they are NULL.",
            )
        return TEXT if self._is_read_as_string(path) else self._json(path)

    def _warn(self, path: Path, predicate: str) -> None:
        self.warnings.append(f"{self._name(path)} of {self._topic} {predicate}.")

    def _is_used(self, references: Collection[Names], path: Path) -> bool:
        names = self._names(path)
        # A reference to the value of a map ends with its key.
        is_entry = path[-1:] == (Every.ENTRY,)
        return any(
            refers_to(reference, names) or (is_entry and len(reference) > 1 and refers_to(reference[:-1], names))
            for reference in references
        )

    def _names(self, path: Path) -> Names:
        return (self._part, *(step for step in path if isinstance(step, str)))

    def _name(self, path: Path) -> str:
        return printable(".".join(self._names(path)))

    def _expression(self, path: Path) -> str:
        """Return SQL for one value at `path`. A cast of the list or map around it would give only NULL."""
        expression = self._part
        for step in path:
            if isinstance(step, str):
                expression += f".{step if step.isidentifier() else quote(step)}"
            else:
                expression += "[1]" if step is Every.ITEM else "['KEY']"
        return printable(expression)


def may_have_numbers(structure: Structure) -> bool:
    if isinstance(structure, str):
        return structure in NUMBERS or structure == JSON
    return any(map(may_have_numbers, structure.values() if isinstance(structure, dict) else structure))


def _is_number(variant: str | Decimal) -> bool:
    return isinstance(variant, Decimal) or variant in NUMBERS


def _alternatives(records: Sequence[Fields], name: str) -> Declared:
    """Return the types of a field. A message that no record has gives a type only to fields that the others lack."""
    own = [variant for record in records if not record.is_on_demand for variant in record.by_name.get(name, ())]
    others = [variant for record in records if record.is_on_demand for variant in record.by_name.get(name, ())]
    kinds = set(map(type, own))
    return [*own, *_on_demand([variant for variant in others if type(variant) in kinds])] if own else others


def _on_demand(declared: Declared) -> Declared:
    """Return the nested messages of these types, whose fields a statement may still refer to."""
    return [
        Fields(variant.by_name, is_on_demand=True)
        if isinstance(variant, Fields)
        else type(variant)(_on_demand(variant.declared))
        for variant in declared
        if not isinstance(variant, str | Decimal)
    ]
