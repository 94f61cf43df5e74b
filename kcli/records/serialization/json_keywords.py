"""The keywords of JSON Schema that Java's clients check differently from the library jsonschema.

Numbers are decimals, not doubles: 19.99 is a multiple of 0.01. Patterns are Java's. `format` is checked up to draft 7;
later drafts make it a comment.
"""

import functools
import re
from collections.abc import Callable, Iterable, Iterator, Mapping
from decimal import Decimal
from fractions import Fraction
from typing import Any

from jsonschema import ValidationError, validators

from kcli.records.serialization.json_formats import FORMATS
from kcli.text.exact_json import LongFraction
from kcli_protocol.java_patterns import compile_pattern

CACHED_PATTERNS = 1_024
# Its arguments are the validator, the value of the keyword, the instance, and the schema around the keyword.
Keyword = Callable[[Any, Any, Any, Any], Iterable[ValidationError] | None]
_LIMITS = ("minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum")
_DRAFTS_WITH_FORMATS = (validators.Draft4Validator, validators.Draft6Validator, validators.Draft7Validator)


class _Number(Decimal):
    """A number that keeps its original spelling, even in the library's error messages."""

    def __repr__(self) -> str:
        return str(self)


@functools.cache
def as_in_java(draft: Any) -> Any:
    """Extend a jsonschema validator class to check limits, multipleOf, patterns and formats as Java clients do.

    Its validators raise re.error for an invalid pattern.
    """
    keywords: dict[str, Keyword] = {
        **{name: functools.partial(_limit, draft.VALIDATORS[name]) for name in _LIMITS if name in draft.VALIDATORS},
        "multipleOf": _multiple_of,
        "pattern": _pattern,
        "patternProperties": _pattern_properties,
        "additionalProperties": functools.partial(_additional_properties, draft.VALIDATORS["additionalProperties"]),
    }
    if draft in _DRAFTS_WITH_FORMATS:
        keywords["format"] = _format
    extend: Callable[..., Any] = validators.extend
    validator_class = extend(draft, keywords)
    evolve = validator_class.evolve

    def evolve_with_keywords(validator: Any, **changes: Any) -> Any:
        """Keep the Java-compatible checks in a subschema with `$schema`.

        jsonschema would otherwise use its stock validator there.
        """
        evolved = evolve(validator, **changes)
        if type(evolved) is validator_class:
            return evolved
        arguments = {field.alias: getattr(evolved, field.name) for field in evolved.__attrs_attrs__ if field.init}
        return as_in_java(evolved.__class__)(**arguments)

    validator_class.evolve = evolve_with_keywords
    return validator_class


def _exact(number: Any) -> Any:
    if not isinstance(number, float):
        return number
    return _Number(number.text if isinstance(number, LongFraction) else repr(number))


def _limit(check: Keyword, validator: Any, limit: Any, instance: Any, schema: Any) -> Iterable[ValidationError] | None:
    return check(validator, _exact(limit), _exact(instance), schema)


def is_multiple(number: float | Decimal, step: float) -> bool:
    return not Fraction(_exact(number)) % Fraction(_exact(step))


def _multiple_of(validator: Any, step: float, instance: Any, schema: Any) -> Iterator[ValidationError]:
    if validator.is_type(instance, "number") and not is_multiple(instance, step):
        yield ValidationError(f"{_exact(instance)} is not a multiple of {_exact(step)}")


@functools.lru_cache(CACHED_PATTERNS)
def compiled_pattern(pattern: str) -> Any:
    """Compile a pattern as Java does, or else as Python does: other languages allow patterns such as `[[]`."""
    try:
        return compile_pattern(pattern)
    except ValueError:
        return re.compile(pattern)


def _pattern(validator: Any, pattern: str, instance: Any, schema: Any) -> Iterator[ValidationError]:
    if isinstance(instance, str) and not compiled_pattern(pattern).search(instance):
        yield ValidationError(f"{instance!r} does not match {pattern!r}")


def _pattern_properties(
    validator: Any, subschemas: Mapping[str, Any], instance: Any, schema: Any
) -> Iterator[ValidationError]:
    if isinstance(instance, dict):
        for pattern, subschema in subschemas.items():
            for name in filter(compiled_pattern(pattern).search, instance):
                yield from validator.descend(instance[name], subschema, path=name, schema_path=pattern)


def _additional_properties(
    check: Keyword, validator: Any, subschema: Any, instance: Any, schema: Any
) -> Iterable[ValidationError] | None:
    """Validate `additionalProperties`, treating names that match a `patternProperties` Java regex as declared."""
    if isinstance(instance, dict) and "patternProperties" in schema:
        patterns = list(map(compiled_pattern, schema["patternProperties"]))
        matching = (name for name in instance if any(pattern.search(name) for pattern in patterns))
        schema = {"properties": dict.fromkeys((*schema.get("properties", ()), *matching), True)}
    return check(validator, subschema, instance, schema)


def _format(validator: Any, name: str, instance: Any, schema: Any) -> Iterator[ValidationError]:
    if isinstance(instance, str) and name in FORMATS and not FORMATS[name].accepts(instance):
        yield ValidationError(f"{instance!r} does not have the format {name}, as in {FORMATS[name].example}")
