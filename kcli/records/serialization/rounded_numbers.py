"""Recognizes what tools such as jq do to JSON: they sort names, round numbers to doubles, and print 10.0 as 10."""

import re
from collections import defaultdict
from collections.abc import Iterator
from decimal import Decimal
from typing import TypeGuard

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


def shows_rounding(edited: JsonValue, original: JsonValue) -> bool:
    """Return whether a large integer of `original` is missing in `edited`, which has its rounded text instead."""
    numbers = set(map(_decimal, _numbers(edited)))
    missing = set(map(Decimal, large_integers(original))) - numbers
    return any(not numbers.isdisjoint(_texts_of_double(integer)) for integer in missing)


def rounded_in_text(text: bytes) -> set[int]:
    """Return the large integers of a text that may have been rounded, without their signs."""
    integers = map(int, _LONG_DIGITS.findall(text))
    return {integer for integer in integers if integer >= FIRST_INEXACT_INTEGER and may_be_rounded(integer)}


def strings(value: JsonValue) -> list[str]:
    return [leaf for leaf in _leaves(value) if isinstance(leaf, str)]


class Restoration:
    """Gives an edited value the numbers of its original again, wherever a tool has only rounded or reworded them.

    value           the edited value with these numbers
    has_digits      whether an integer has got back digits that were lost
    has_exact_edit  whether an integer has other last digits, which no tool that rounds can print
    doubtful        the numbers that may have been rounded, and have no single origin
    """

    def __init__(self, edited: JsonValue, original: JsonValue) -> None:
        self.has_exact_edit = False
        self.doubtful = list[float]()
        self._originals = defaultdict[float, list[float]](list)
        for number in _numbers(original):
            self._originals[float(number)].append(number)
        self.value = self._restore(edited, original)
        self.has_digits = not set(large_integers(self.value)) <= set(_numbers(edited))

    def _restore(self, edited: JsonValue, original: JsonValue) -> JsonValue:
        if is_unedited(original, edited):
            return original
        if isinstance(edited, dict):
            fields = original if isinstance(original, dict) else {}
            return {name: self._restore(item, fields.get(name)) for name, item in edited.items()}
        if isinstance(edited, list):  # an edit may have moved its items
            return [self._restore(item, None) for item in edited]
        return self._origin_of(edited) if _is_number(edited) else edited

    def _origin_of(self, number: float) -> float:
        similar = self._originals.get(float(number), ())
        origins = {_decimal(origin): origin for origin in similar if _is_same_number(origin, number)}
        if len(origins) > 1 or (not origins and any(map(may_be_rounded, large_integers(number)))):
            self.doubtful.append(number)
        elif origins and _decimal(number) not in origins:
            return next(iter(origins.values()))
        elif similar and not origins and large_integers(number):
            self.has_exact_edit = True
        return number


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
