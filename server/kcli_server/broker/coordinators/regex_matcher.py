"""RegexMatcher: matches clients' regular expressions in a process, so that a slow one delays no other request.

    await matcher.validate("orders-.*")               # raises Rejected if it is invalid
    await matcher.matching_names("orders-.*", names)  # the names that it matches completely
    await matcher.matching_topics("orders-.*")        # the topics; only new topics are matched again

Names are matched a few at a time, alternating with all other expressions that are being matched.
Source: KIP-848 (SubscribedTopicRegex), KIP-1152 (TransactionalIdPattern).
"""

from collections.abc import Callable, Mapping, Sequence
from typing import Any, NamedTuple

from kcli_server.background.jobs import ProcessQueue
from kcli_server.model.regex_match import RegexMatch
from kcli_server.ports import Clock

FIRST_NAMES = 10  # names matched in the first chunk
TARGET_MS = 50  # how long matching one chunk of names should take
GROWTH = 20  # the largest factor by which the chunk size grows
MAX_CACHE_SIZE = 5_000_000  # characters of expressions, plus topics that they match


class KnownMatches(NamedTuple):
    """The cached result of a regular expression: the topics that it matches among the first `checked` topic names."""

    checked: int
    topics: frozenset[str]

    def size(self, regex: str) -> int:
        return len(regex) + len(self.topics)


class RegexMatcher:
    def __init__(self, work: ProcessQueue, clock: Clock, topics: Callable[[], Mapping[str, Any]]) -> None:
        """Create a matcher for regex topic subscriptions. `topics` returns all existing topics, by name."""
        self._work, self._clock, self._current_topics = work, clock, topics
        self._cache: dict[str, KnownMatches] = {}  # by expression, the most recently used last
        self._size = 0
        self._topics: Mapping[str, Any] = {}
        self._names: list[str] = []  # of all topics, in the order in which they were created

    async def validate(self, regex: str) -> None:
        """Check that a regular expression compiles.

        Raises Rejected(INVALID_REGULAR_EXPRESSION), with the reason as its message.
        """
        if regex not in self._cache:
            await self._work.run(RegexMatch(regex, ()))
            self._remember(regex, KnownMatches(0, frozenset()))

    async def matching_names(
        self, regex: str, names: Sequence[str], is_needed: Callable[[], bool] = lambda: True
    ) -> list[str]:
        """Return the `names` that `regex` matches, stopping early once `is_needed` returns False.

        Raises Rejected(INVALID_REGULAR_EXPRESSION).
        """
        matches: list[str] = []
        position, size = 0, FIRST_NAMES
        while position < len(names) and is_needed():
            began_ms = self._clock.now_ms()
            matches += await self._work.run(RegexMatch(regex, names[position : position + size]))
            took_ms = max(1, self._clock.now_ms() - began_ms)
            position, size = position + size, max(1, min(size * GROWTH, size * TARGET_MS // took_ms))
        return matches

    async def matching_topics(self, regex: str, is_needed: Callable[[], bool] = lambda: True) -> frozenset[str]:
        """Return the existing topics that `regex` matches. Raises Rejected(INVALID_REGULAR_EXPRESSION)."""
        self._update_names()
        topics, names = self._topics, self._names
        cached, end = self._cache.get(regex, KnownMatches(0, frozenset())), len(names)
        matches = cached.topics.union(await self.matching_names(regex, names[cached.checked : end], is_needed))
        matches = frozenset(name for name in matches if name in topics)
        if names is self._names and is_needed():
            self._remember(regex, KnownMatches(end, matches))
        return matches

    def _update_names(self) -> None:
        topics = self._current_topics()
        if topics is self._topics:
            return
        self._names += sorted(topics.keys() - self._topics.keys())
        self._topics = topics
        if len(self._names) > 2 * len(topics) + FIRST_NAMES:  # most were deleted: start again
            self._names = sorted(topics)
            self._cache.clear()
            self._size = 0

    def _remember(self, regex: str, matches: KnownMatches) -> None:
        previous = self._cache.pop(regex, None)
        self._size += matches.size(regex) - (0 if previous is None else previous.size(regex))
        self._cache[regex] = matches
        while self._size > MAX_CACHE_SIZE:
            oldest = next(iter(self._cache))
            self._size -= self._cache.pop(oldest).size(oldest)
