"""Names as they were typed: whether one is text, and which existing name a mistyped one most likely means.

No suggestion is better than one that misleads.
"""

import re
from collections.abc import Iterable, Mapping
from itertools import islice

# The similarity that a suggestion needs, as difflib measures it: of a short name, two letters of three.
MIN_SIMILARITY = 0.75
MIN_SIMILARITY_OF_SHORT = 0.65
SHORT = 4
STEM_LENGTH = 5  # words that share so many first letters are related: leaders, leader-election
MAX_COMPARED = 20_000  # names; comparing so many that are much alike takes half a second


def nearest(name: str, existing: Iterable[str]) -> str | None:
    """The existing name that `name` resembles, or of which it is the first or last part (`server`: `bootstrap-server`).

    Case and leading dashes do not matter.
    """
    import difflib  # only for a mistake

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
    """The described name that is a part of `name`, or else shares the most words with it; its own words count twice."""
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


def is_text(name: str) -> bool:
    """Whether a name can be sent to a broker: it is not if its bytes are in another encoding than this terminal's."""
    try:
        name.encode()
    except UnicodeEncodeError:
        return False
    return True


def escaped(name: str) -> str:
    """A name that is not text, with its bytes as escapes."""
    return repr(name.encode(errors="surrogateescape"))[1:]
