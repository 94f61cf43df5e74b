"""How manifests write names: words in quotes, principals, and the patterns of `manages`."""

import json
import re
from collections.abc import Callable, Sequence
from functools import lru_cache

USER_TYPE = "User:"
QUOTED = r'"(?:[^"\\]|\\.)*"'
PLAIN_WORD = re.compile(r'[^\s"*]+')
CACHED_SCOPES = 64


def quote(name: str) -> str:
    """Return a name as one word, JSON-quoted if it has whitespace, quotes, stars or unprintable characters."""
    if PLAIN_WORD.fullmatch(name) and name.isprintable():
        return name
    return json.dumps(name, ensure_ascii=not name.isprintable())


def unquote(word: str) -> str:
    """Return the name in a word that may be JSON-quoted; the inverse of `quote`.

    Raises ValueError for malformed quotes.
    """
    if not word.startswith('"'):
        return word
    try:
        name = str(json.loads(word))
        # Half of a surrogate pair could not be sent.
        name.encode()
    except ValueError:
        raise ValueError(f"{word} is not a valid JSON string") from None
    return name


def principal_key(principal: str) -> str:
    """Return a principal as files and messages write it: without `User:`, unless that would be ambiguous."""
    name = principal.removeprefix(USER_TYPE)
    return principal if ":" in name or not name else name


@lru_cache(CACHED_SCOPES)
def matcher(patterns: tuple[str, ...]) -> Callable[[str], bool]:
    """Return a predicate that matches names against patterns.

    `*` matches any string, and a leading `!` excludes names.
    """
    included = _any_of([pattern for pattern in patterns if not pattern.startswith("!")])
    excluded = _any_of([pattern[1:] for pattern in patterns if pattern.startswith("!")])
    return lambda name: included(name) and not excluded(name)


def _any_of(patterns: Sequence[str]) -> Callable[[str], bool]:
    # The expressions of fnmatch take linear time, however many stars there are.
    from fnmatch import translate

    plain = {pattern for pattern in patterns if "*" not in pattern}
    escaped = (re.sub(r"[\[?]", r"[\g<0>]", pattern) for pattern in patterns if "*" in pattern)
    expression = re.compile("|".join(map(translate, escaped)) or "(?!)")
    return lambda name: name in plain or expression.match(name) is not None
