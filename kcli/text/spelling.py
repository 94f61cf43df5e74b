"""Checks names that users type: whether a name is valid text, and which existing name a misspelling most likely means.

A misleading suggestion is worse than none.
"""

import re
from collections.abc import Iterable, Mapping, Sequence
from itertools import islice

from kcli.errors import few_of

# The minimum similarity of a suggestion, as difflib measures it. For a short name, that is two letters of three.
MIN_SIMILARITY = 0.75
MIN_SIMILARITY_OF_SHORT = 0.65
SHORT = 4
STEM_LENGTH = 5  # words that share this many initial letters are related: leaders, leader-election
MAX_COMPARED = 20_000  # names; comparing this many similar names takes half a second


def nearest(name: str, existing: Iterable[str]) -> str | None:
    """Return the name in `existing` that `name` is most likely a typo or abbreviation of, or None.

    For example, `server` matches `bootstrap-server`. Case and leading dashes are ignored.
    """
    import difflib  # needed only after a typo

    typed = _plain(name)
    candidates = {_plain(candidate): candidate for candidate in islice(existing, MAX_COMPARED) if candidate != name}
    min_similarity = MIN_SIMILARITY_OF_SHORT if len(typed) <= SHORT else MIN_SIMILARITY
    similar = difflib.get_close_matches(typed, candidates, 1, min_similarity)
    if similar:
        return candidates[similar[0]]
    containing = [plain for plain in candidates if typed and typed in (plain.split("-")[0], plain.split("-")[-1])]
    return candidates[containing[0]] if len(containing) == 1 else None


def similar_names(name: str, existing: Iterable[str]) -> list[str]:
    """The existing names that contain `name`, in any case; if there are none, the nearest one."""
    names = sorted(existing)
    containing = [candidate for candidate in names if name and name.casefold() in candidate.casefold()]
    return containing or [*filter(None, [nearest(name, names)])]


def related(name: str, descriptions: Mapping[str, str]) -> str | None:
    """Suggest the key of `descriptions` that best matches the unknown `name`, or return None.

    A key that is a dash-separated part of `name` is preferred. Otherwise keys are scored by the words they share with
    `name`: two points for a word in the key, and one for a word in its description.
    """
    if parts := [part for part in name.split("-") if part in descriptions]:
        return parts[-1]
    stems = _stems(name)
    scores = {
        candidate: 2 * len(stems & _stems(candidate)) + len(stems & _stems(description))
        for candidate, description in descriptions.items()
    }
    return max(scores, key=scores.__getitem__) if any(scores.values()) else None


def _stems(text: str) -> set[str]:
    return {word.removesuffix("s")[:STEM_LENGTH] for word in re.findall("[a-z]{4,}", text.casefold())}


def _plain(name: str) -> str:
    return name.lstrip("-").casefold()


def did_you_mean(name: str, existing: Iterable[str]) -> str | None:
    """The advice for a name that does not exist: "Did you mean orders?"; None if no other name resembles it."""
    suggestion = nearest(name, existing)
    return f"Did you mean {suggestion}?" if suggestion else None


def similar_topics(expression: str, existing: Iterable[str]) -> str | None:
    """Suggest similar topics for an expression that matches no topic name; None if there are none."""
    # What remains of `orders*` or `orders.*` is a part of a name.
    return _suggestion("topics", similar_names(re.sub(r"\.?[*+]|[$^]", "", expression), {*existing} - {expression}))


def similar_groups(name: str, existing: Iterable[str]) -> str | None:
    """Suggest similar groups for a group that does not exist; None if there are none."""
    return _suggestion("groups", similar_names(name, {*existing} - {name}))


def _suggestion(plural: str, similar: Sequence[str]) -> str | None:
    if not similar:
        return None
    return f"Similar {plural}: {few_of(similar)}" if similar[1:] else f"Did you mean {similar[0]}?"


def is_text(name: str) -> bool:
    """Return whether a name can be encoded as UTF-8 for a broker. It cannot if it was typed in the wrong encoding."""
    try:
        name.encode()
    except UnicodeEncodeError:
        return False
    return True


def escaped(name: str) -> str:
    """Return a quoted form of a name that is not valid text, with its bytes escaped."""
    return repr(name.encode(errors="surrogateescape"))[1:]
