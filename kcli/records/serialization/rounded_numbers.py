"""Recognizes what tools such as jq do to JSON: they sort names, round numbers to doubles, and print 10.0 as 10."""

import re
from collections import defaultdict
from collections.abc import Iterator
from decimal import Decimal
from functools import cached_property
from typing import NamedTuple, TypeGuard

from kcli.records.serialization import JsonValue
from kcli.text import exact_json

FIRST_INEXACT_INTEGER = 1 << 53  # from here on, several integers share a double
_LONG_DIGITS = re.compile(rb"(?<![0-9])[0-9]{16,40}(?![0-9])")


def is_unedited(value: JsonValue, printed: JsonValue) -> bool:
    """Return whether `printed` is `value`, apart from what such tools do."""
    if exact_json.dumps(value) == exact_json.dumps(printed):
        return True
    if isinstance(value, dict) and isinstance(printed, dict):
        return value.keys() == printed.keys() and all(is_unedited(value[name], printed[name]) for name in value)
    if isinstance(value, list) and isinstance(printed, list):
        return len(value) == len(printed) and all(map(is_unedited, value, printed, strict=False))
    return _is_number(value) and _is_number(printed) and _is_same_number(value, printed)


def large_integers(value: JsonValue) -> list[int]:
    """Return the integers of a value that share their double with others."""
    return [number for number in _numbers(value) if type(number) is int and abs(number) >= FIRST_INEXACT_INTEGER]


def may_be_rounded(integer: int) -> bool:
    """Return whether a large integer is a usual text of its double."""
    return integer in _texts_of_double(Decimal(integer))


def rounded_in_text(text: bytes) -> set[int]:
    """Return the large integers of a text that may have been rounded, without their signs."""
    integers = map(int, _LONG_DIGITS.findall(text))
    return {integer for integer in integers if integer >= FIRST_INEXACT_INTEGER and may_be_rounded(integer)}


def strings(value: JsonValue) -> list[str]:
    return [leaf for leaf in _leaves(value) if isinstance(leaf, str)]


class ChangedNumber(NamedTuple):
    """A large number that is not as it was consumed.

    consumed    the number that it has replaced, if that is known
    is_rounded  whether rounding alone explains the difference, so that the original can be restored
    """

    field: str
    written: JsonValue
    consumed: JsonValue = None
    is_rounded: bool = False


class Comparison:
    """Compares the numbers of an edited value with those of its original. `field` is the name of the whole value.

    A large number is an integer from 2^53 on, or a fraction that loses digits if it is printed as a double.

    value    the edited value, in which a number that is only reworded has its original text again. So has a large
             number that is only rounded, if `restores` is set
    changes  the large numbers that are rounded, and the large integers that are new
    """

    def __init__(self, edited: JsonValue, original: JsonValue, field: str, *, restores: bool = False) -> None:
        self.changes = list[ChangedNumber]()
        self._edited = edited
        self._original = original
        self._restores = restores
        self.value = self._compare(edited, original, field, is_aligned=True)

    def _compare(self, edited: JsonValue, original: JsonValue, field: str, *, is_aligned: bool) -> JsonValue:
        """`is_aligned` is false within an edited list, whose items may have moved."""
        if exact_json.dumps(edited) == exact_json.dumps(original) and is_aligned:
            return original
        if isinstance(edited, dict):
            fields = original if isinstance(original, dict) else {}
            names = fields if is_unedited(original, edited) else edited
            return {
                name: self._compare(edited[name], fields.get(name), f"{field}.{name}", is_aligned=is_aligned)
                for name in names
            }
        if isinstance(edited, list):
            items = original if isinstance(original, list) and len(original) == len(edited) else [None] * len(edited)
            is_aligned = is_aligned and is_unedited(original, edited)
            return [
                self._compare(item, items[index], f"{field}[{index}]", is_aligned=is_aligned)
                for index, item in enumerate(edited)
            ]
        if _is_number(edited):
            return self._compare_number(edited, original, field, is_aligned=is_aligned)
        return edited

    def _compare_number(self, number: float, replaced: JsonValue, field: str, *, is_aligned: bool) -> float:
        if _is_number(replaced) and _is_same_number(replaced, number) and (is_aligned or not _is_large(replaced)):
            origins = [replaced]
        else:
            origins = self._possible_origins(number)
        if len(origins) == 1:
            (origin,) = origins
            if _decimal(origin) == _decimal(number):
                return origin if origin is replaced else number
            if not _is_large(origin):
                return origin
            self.changes.append(ChangedNumber(field, number, origin, is_rounded=True))
            return origin if self._restores else number
        if large_origins := [
            origin for origin in origins if _is_large(origin) and _decimal(origin) != _decimal(number)
        ]:
            self.changes.append(ChangedNumber(field, number, large_origins[0]))
        elif not origins and abs(number) >= FIRST_INEXACT_INTEGER and (type(number) is int or large_integers(replaced)):
            self.changes.append(ChangedNumber(field, number, replaced if _is_number(replaced) else None))
        return number

    def _possible_origins(self, number: float) -> list[float]:
        """Return the original's numbers that may have been moved or copied, and then printed as `number`."""
        exact = _decimal(number)
        similar = self._originals_by_double.get(float(number), {})
        origins = {decimal: origin for decimal, origin in similar.items() if _is_same_number(origin, number)}
        if exact in origins and origins.keys() <= self._edited_numbers:  # nothing that rounds to it is missing
            return [origins[exact]]
        return list(origins.values())

    @cached_property
    def _originals_by_double(self) -> dict[float, dict[Decimal, float]]:
        originals = defaultdict[float, dict[Decimal, float]](dict)
        for number in _numbers(self._original):
            originals[float(number)][_decimal(number)] = number
        return originals

    @cached_property
    def _edited_numbers(self) -> set[Decimal]:
        return set(map(_decimal, _numbers(self._edited)))


def _is_large(number: float) -> bool:
    if type(number) is int:
        return abs(number) >= FIRST_INEXACT_INTEGER
    return _decimal(number) != Decimal(repr(float(number)))


def _numbers(value: JsonValue) -> Iterator[float]:
    return filter(_is_number, _leaves(value))


def _leaves(value: JsonValue) -> Iterator[JsonValue]:
    if isinstance(value, dict | list):
        for item in value.values() if isinstance(value, dict) else value:
            yield from _leaves(item)
    else:
        yield value


def _is_number(value: JsonValue) -> TypeGuard[float]:
    return isinstance(value, int | float) and not isinstance(value, bool)


def _is_same_number(number: float, printed: float) -> bool:
    """Return whether a number is exact, or the usual text of its double. Its neighbors have that double too."""
    exact = _decimal(number)
    return _decimal(printed) in (exact, *_texts_of_double(exact))


def _texts_of_double(number: Decimal) -> tuple[Decimal, ...]:
    double = float(number)
    return Decimal(double), Decimal(repr(double)), Decimal(f"{double:.17g}")


def _decimal(number: float) -> Decimal:
    return Decimal(exact_json.dumps(number).decode())
