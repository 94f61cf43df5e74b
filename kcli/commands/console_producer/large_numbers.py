"""A large number of a consumed line must come back unchanged, or not at all, unless `--large-numbers` is given.

Tools such as jq 1.6 print the same line after a filter and after `id += 1`, so only the user knows what is meant.
"""

from collections.abc import Collection, Mapping, Sequence
from typing import Any

from kcli.commands.console_producer.raw_fields import RawFieldReader
from kcli.commands.console_producer.request import AS_WRITTEN, RESTORE
from kcli.commands.console_producer.schema_check import encoding_options
from kcli.errors import Failure
from kcli.records.plan.console import ParsedRecord, PrintedPart
from kcli.records.plan.json_records import content_of, has_parsed_numbers
from kcli.records.serialization import KEY, VALUE, Headers, JsonValue, checksums
from kcli.records.serialization.rounded_numbers import (
    ChangedNumber,
    Comparison,
    large_integers,
    rounded_in_text,
    strings,
)
from kcli.text import exact_json

ADVICE_IF_ROUNDED = (
    f"If a tool such as jq has only rounded it, add --large-numbers {RESTORE}. "
    f"To send the line's number, add --large-numbers {AS_WRITTEN}."
)
ADVICE_IF_NEW = (
    f"If your tool keeps all digits, as Python does for integers, add --large-numbers {AS_WRITTEN}. "
    f"jq may round such a number, and --large-numbers {RESTORE} cannot restore this one."
)


class LargeNumberCheck:
    """Applies that rule to the lines of one run.

    choice   the value of --large-numbers
    encoded  the parts that are encoded from their decoded fields; the others keep their bytes
    """

    def __init__(self, choice: str | None, raw_fields: RawFieldReader, encoded: Collection[str]) -> None:
        self._choice = choice
        self._raw_fields = raw_fields
        self._encoded = encoded
        self._has_warned = False

    def check(self, record: ParsedRecord, fields: Mapping[str, Any], number: int) -> list[str]:
        """Check all numbers of a line but those that `text_to_encode` gets. Return warnings, or raise Failure."""
        if self._choice != AS_WRITTEN:
            self._check_copies(record, fields, number)
            if has_parsed_numbers(fields) and not checksums.has_exact_value(
                fields.get("value_checksum"), fields[VALUE]
            ):
                self._judge(Comparison(fields[VALUE], None, VALUE).changes, number, has_original=False)
        warnings = []
        for part, data in ((KEY, record.key), (VALUE, record.value)):
            if data is not None and part not in self._encoded and f"{part}_decoded" in fields:
                warnings += self._check_kept_bytes(part, data, record.headers, fields, number)
        return warnings

    def text_to_encode(
        self, part: str, text: bytes, original: JsonValue, printed: PrintedPart, headers: Headers, number: int
    ) -> tuple[bytes, list[str]]:
        """Return a decoded field with the numbers to send, and warnings. Raises Failure.

        original  what the encoder reads in the line's bytes, or None
        """
        value = exact_json.loads(text)
        if original is None and printed.data is not None:
            original = self._raw_fields.read_numbers(part, printed.data, headers)
        comparison = Comparison(value, original, f"{part}_decoded", restores=self._choice == RESTORE)
        if comparison.changes and checksums.has_exact_value(printed.checksum, value):
            return text, []  # nothing is edited, so the bytes are missing or in another format
        warnings = self._judge(comparison.changes, number, has_original=original is not None)
        return exact_json.dumps(comparison.value), warnings

    def _check_kept_bytes(
        self, part: str, data: bytes, headers: Headers, fields: Mapping[str, Any], number: int
    ) -> list[str]:
        """Check a decoded field that is known to be its bytes, apart from rounding."""
        name = f"{part}_decoded"
        printed, checksum = fields[name], fields.get(f"{part}_checksum")
        if not (exact_json.has_long_number(data) or exact_json.has_long_number(exact_json.dumps(printed))):
            return []
        if checksums.has_exact_value(checksum, printed):
            return []
        original = next(self._raw_fields.readings_like(part, data, headers, printed), None)
        if original is None and not checksums.shows_rounding(checksum, printed):
            return []
        changes = [change._replace(is_rounded=True) for change in Comparison(printed, original, name).changes]
        if changes and self._choice == AS_WRITTEN:
            raise Failure(
                f"{_problem(changes[0], number, has_original=original is not None)}, "
                f"and the bytes of {part} would be sent.",
                f"To send {name}, add {encoding_options(part, fields)}.",
            )
        return self._judge(changes, number, has_original=original is not None)

    def _judge(self, changes: Sequence[ChangedNumber], number: int, *, has_original: bool) -> list[str]:
        if not changes or self._choice == AS_WRITTEN:
            return []
        if new := next((change for change in changes if not change.is_rounded), None):
            problem = _problem(new, number, has_original=has_original)
            if rounded := next((change for change in changes if change.is_rounded), None):
                problem += f", and {rounded.field} seems to be rounded to {exact_json.dumps(rounded.written).decode()}"
            raise Failure(f"{problem}.", ADVICE_IF_NEW)
        if self._choice != RESTORE:
            raise Failure(f"{_problem(changes[0], number, has_original=has_original)}.", ADVICE_IF_ROUNDED)
        if self._has_warned:
            return []
        self._has_warned = True
        return [
            f"Warning: from line {number} on, rounded numbers such as {changes[0].field} are sent as they were "
            "consumed. That also undoes a small change by jq, such as += 1."
        ]

    def _check_copies(self, record: ParsedRecord, fields: Mapping[str, Any], number: int) -> None:
        """Raise Failure for a rounded number where nothing restores it: in a raw or new key, a header or a string."""
        for place, text in self._texts(record, fields):
            if not (copies := rounded_in_text(text)):
                continue
            for part in (KEY, VALUE):
                if change := self._rounded_copy(part, copies, record.headers, fields, number):
                    source = f"a rounded number of {part}_decoded"
                    if change.consumed is not None:
                        source = f"the rounded form of {change.consumed} in the consumed {part}"
                    raise Failure(f"Line {number}: {place} has {change.written}, which may be {source}.", ADVICE_IF_NEW)

    def _texts(self, record: ParsedRecord, fields: Mapping[str, Any]) -> list[tuple[str, bytes]]:
        texts = [(f"the header {name}", content) for name, content in record.headers if content]
        for part, data in ((KEY, record.key), (VALUE, record.value)):
            if not (data and exact_json.has_long_number(data)):
                continue
            name = f"{part}_decoded"
            if part in self._encoded and name in fields and (part == VALUE or "key_checksum" in fields):
                texts += [(f"a string in {name}", text.encode()) for text in strings(fields[name])]
            elif part == KEY and not checksums.has_same_bytes(fields.get("key_checksum"), data):
                texts.append(("the key", data))
        return texts

    def _rounded_copy(
        self, part: str, copies: set[int], headers: Headers, fields: Mapping[str, Any], number: int
    ) -> ChangedNumber | None:
        """Return one of `copies` that is a rounded number of an edited key or value."""
        name = f"{part}_decoded"
        decoded, checksum = fields.get(name), fields.get(f"{part}_checksum")
        if (checksum is None and decoded is None) or checksums.has_exact_value(checksum, decoded):
            return None
        data = content_of(fields, part, number)
        original = None if data is None else self._raw_fields.read_numbers(part, data, headers)
        if original is None:
            suspects = copies & set(map(abs, large_integers(decoded)))
            return ChangedNumber(name, min(suspects)) if suspects and checksums.had_digits_to_lose(checksum) else None
        original_text = exact_json.dumps(original)
        if original_text == exact_json.dumps(decoded):
            return None
        by_double = {float(abs(integer)): integer for integer in large_integers(original)}
        for copy in sorted(copies - rounded_in_text(original_text)):
            if float(copy) in by_double:
                return ChangedNumber(name, copy, by_double[float(copy)])
        return None


def _problem(change: ChangedNumber, number: int, *, has_original: bool) -> str:
    if change.consumed is not None:
        difference = f"but was consumed as {exact_json.dumps(change.consumed).decode()}"
    elif has_original:
        difference = "which the consumed record does not have"
    elif change.is_rounded:
        difference = "but the checksum shows that the line's numbers are rounded"
    else:
        difference = "which kcli cannot compare with the consumed record"
    return f"Line {number}: {change.field} is {exact_json.dumps(change.written).decode()}, {difference}"
