r"""Patterns that users type: the rule for names in views, and regular expressions in Java's syntax or in Python's.

These agree on all usual patterns, and `re` is already imported. So a pattern is Python's, unless only Java accepts
it (`\Qa.b\E`, `\p{Alpha}+`), or it has a set within a set (`[a-z&&[^x]]`), whose last bracket Python takes literally.
"""

import re
import warnings
from collections.abc import Collection, Iterable
from contextlib import suppress
from typing import AnyStr, NamedTuple

from kcli.errors import Failure

WILDCARD_ADVICE = "This is a regular expression: for any text, write .* instead of *."
EXACT_NAME_ADVICE = "Here, a name is a pattern only on a terminal, and without --where. Write --where 'name=GLOB'."
_ESCAPE = r"\\."
_NESTED_SET = r"\[[^][]*\[(?!:)"


def has_shell_wildcard(pattern: str) -> bool:
    r"""Whether a star is probably meant as in a shell: in `test-*` and `*test`, but not in `test-.*` or `test-\d*`."""
    return bool(re.search(r"(?:^|(?<!\\)[\w-])\*", pattern))


def may_be_pattern(word: str) -> bool:
    """Whether a word has characters of a glob or a regex. Periods do not count, since most names have them."""
    return not {*word}.isdisjoint("*?+|[(^$\\")


def wildcard_advice(words: Iterable[str]) -> str | None:
    """Explain a shell's star where it counts as a regex: `billing-*` matches `billing`, but not `billing-eu`."""
    return WILDCARD_ADVICE if any(map(has_shell_wildcard, words)) else None


class NameMatch(NamedTuple):
    """The names that words select.

    patterns   the regular expression that each word was read as; empty if all words are exact names
    unmatched  the words that select nothing
    """

    names: list[str]
    patterns: list[str]
    unmatched: list[str]

    def heading(self, plural: str) -> list[str]:
        """The first line of a view, such as "Topics that match shop.*". Exact names need none."""
        return [f"{plural} that match {' or '.join(self.patterns)}"] if self.patterns else []


def match_names(words: Iterable[str], names: Collection[str], *, or_substring: bool = False) -> NameMatch:
    """Select names for a terminal view that only reads. Never use this for a pipe, or for a change.

    A word is an exact name, or else a glob if it has a shell's star, or else a regex; commas separate
    several. With `or_substring`, the last resort is any name that contains it. Raises Failure for a bad regex.
    """
    selected = set[str]()
    patterns, unmatched = list[str](), list[str]()
    is_exact = True
    for word in words:
        readings = _readings(word, names, or_substring)
        unmatched += [part for part, _, matches in readings if not matches]
        for part, pattern, matches in readings:
            selected.update(matches)
            patterns += [pattern] if matches else []
            is_exact &= matches in ([], [part])
    return NameMatch([name for name in names if name in selected], [] if is_exact else patterns, unmatched)


def _readings(word: str, names: Collection[str], or_substring: bool) -> list[tuple[str, str, list[str]]]:
    """Return each part of a word, with its regular expression and the names that it selects."""
    if word in names:
        return [(word, word, [word])]
    # A comma within brackets, as in {1,3}, separates nothing.
    if len(parts := re.split(r",(?![^[({]*[])}])", word)) > 1:
        return [reading for part in parts for reading in _readings(part.strip(), names, or_substring)]
    pattern = _glob_as_regex(word) if has_shell_wildcard(word) else word
    try:
        matches = [*filter(compile_pattern(pattern).fullmatch, names)]
    except re.error as error:
        raise Failure(f"{word} is an invalid regex.") from error
    if not matches and or_substring and word:
        return [(word, f".*{_escaped(word)}.*", [name for name in names if word in name])]
    return [(word, pattern, matches)]


def _glob_as_regex(glob: str) -> str:
    """Translate *, ? and sets such as [0-9]. Unlike that of `fnmatch`, the result is fit to be shown."""
    pieces = re.findall(r"\[[^]]+]|.", glob, re.DOTALL)
    wildcards = {"*": ".*", "?": "."}
    return "".join(
        piece.replace("[!", "[^") if piece[1:] else wildcards.get(piece, _escaped(piece)) for piece in pieces
    )


def _escaped(text: str) -> str:
    return re.escape(text).replace(r"\-", "-")


def compile_pattern[AnyStr: (bytes, str)](pattern: AnyStr, flags: int = 0) -> re.Pattern[AnyStr]:
    """Compile a user's pattern. Raises re.error."""
    try:
        return _compile(pattern, flags)
    except (RecursionError, OverflowError) as error:
        raise re.error("it is too large, or nested too deeply") from error


def _compile[AnyStr: (bytes, str)](pattern: AnyStr, flags: int) -> re.Pattern[AnyStr]:
    text = pattern if isinstance(pattern, str) else pattern.decode()
    if "[" in text and re.search(_NESTED_SET, re.sub(_ESCAPE, "", text)):
        with suppress(ValueError):  # a literal bracket, as in [[(]
            return _compile_java(pattern, flags)
    try:
        # Python warns that sets such as [a-z--] may change their meaning in a later release.
        with warnings.catch_warnings(action="ignore", category=FutureWarning):
            return re.compile(pattern, flags)
    except re.error:
        with suppress(ValueError):  # Python's error is reported
            return _compile_java(pattern, flags)
        raise


def _compile_java[AnyStr: (bytes, str)](pattern: AnyStr, flags: int) -> re.Pattern[AnyStr]:
    from kcli_protocol import java_patterns

    compiled: re.Pattern[AnyStr] = java_patterns.compile_pattern(pattern, flags)
    return compiled
