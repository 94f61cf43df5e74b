"""Java's regular expressions, for configs that were written for Apache Kafka.

Java has named groups `(?<name>...)`, classes like `\\p{Alpha}`, and sets like `[a-z&&[^x]]`. There, `\\w`, `\\d`, `\\s`
and the POSIX classes match only ASCII, while `\\p{L}` matches every letter.
Source: java.util.regex.Pattern, Matcher.appendReplacement.
"""

import re
from collections.abc import Mapping
from typing import Any, Protocol

_CLASSES: Mapping[str, str] = {  # sets can be nested
    r"\w": "[a-zA-Z0-9_]", r"\W": "[^a-zA-Z0-9_]", r"\d": "[0-9]", r"\D": "[^0-9]", r"\s": r"[ \t-\r]",
    r"\S": r"[^ \t-\r]", r"\p{Lower}": "[a-z]", r"\p{Upper}": "[A-Z]", r"\p{Alpha}": "[a-zA-Z]",
    r"\p{Digit}": "[0-9]", r"\p{Alnum}": "[a-zA-Z0-9]", r"\p{Punct}": r"[!-/:-@\[-`{-~]", r"\p{Graph}": "[!-~]",
    r"\p{Print}": "[ -~]", r"\p{Blank}": r"[ \t]", r"\p{Cntrl}": r"[\x00-\x1f\x7f]",
    r"\p{XDigit}": "[0-9a-fA-F]", r"\p{Space}": r"[ \t-\r]", r"\p{ASCII}": r"[\x00-\x7f]",
}  # fmt: skip
_ESCAPE = re.compile(r"\\Q(.*?)(?:\\E|$)|\\p\{\w+\}|\\.", re.DOTALL)
_REFERENCE = re.compile(r"\\(.)|\$(?:\{(\w+)\}|([0-9]+))", re.DOTALL)


class Match(Protocol):
    def group(self, number_or_name: int | str, /) -> Any: ...
    def groups(self) -> tuple[Any, ...]: ...
    def groupdict(self) -> dict[str, Any]: ...


def compile_pattern(pattern: str | bytes, flags: int = 0) -> Any:
    """Compile a Java regular expression to an object like `re.Pattern`. Raises ValueError if it is invalid."""
    import regex  # here, as few configs have patterns

    text = _ESCAPE.sub(_translate_escape, pattern if isinstance(pattern, str) else pattern.decode())
    try:
        return regex.compile(text if isinstance(pattern, str) else text.encode(), regex.VERSION1 | flags)
    except regex.error as error:
        raise ValueError(str(error)) from error


def _translate_escape(escape: re.Match[str]) -> str:
    return re.escape(escape[1]) if escape[1] is not None else _CLASSES.get(escape[0], escape[0])


def expand_replacement(replacement: str, match: Match) -> str:
    """Replace `$1` and `${name}` by the match's groups. References to unknown groups stay unchanged."""

    def value(reference: re.Match[str]) -> str:
        escaped, name, digits = reference.groups()
        if escaped is not None:
            return str(escaped)
        if name is not None:
            return match.group(name) or "" if name in match.groupdict() else reference[0]
        length = len(digits)
        while int(digits[:length]) > len(match.groups()):  # without a group 12, $12 is group 1 and a "2"
            length -= 1
            if not length:
                return reference[0]
        return (match.group(int(digits[:length])) or "") + digits[length:]

    return _REFERENCE.sub(value, replacement)
