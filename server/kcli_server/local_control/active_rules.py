"""The fault rules that are in force on this node, and their counts, which all nodes share through files.

A node takes a number by appending one byte to a file: the position of that byte is the number. This needs no lock,
which a paused node could hold forever. `model/cluster_directory` defines the file names.
"""

import asyncio
import os
from collections import Counter
from collections.abc import Iterator, Mapping
from contextlib import ExitStack, suppress

from kcli_server.interception import random_faults
from kcli_server.interception.rules import Effect, Rule, RulesFile, draw
from kcli_server.metadata.image import Topic
from kcli_server.model.cluster_directory import FIRED_COUNT, FIRED_SUFFIX, RULES, SKIP_SUFFIX, TIMES_SUFFIX


class ActiveRule:
    """A fault rule in force on this node, with its counters.

    fired_here     how often it has fired on this node
    removed        is set when the rule ends, or is released
    has_warned     whether it has logged that it cannot cause its error for real
    previous_topics  for stale metadata: the topics when this node first knew the rule
    """

    def __init__(self, rule: Rule, directory: str, node: int, topics: Mapping[str, Topic]) -> None:
        """Open the rule's counter files in `directory`, and continue from their counts. Raises OSError."""
        self.rule = rule
        self.removed = asyncio.Event()
        self.has_warned = False
        self.previous_topics = topics if rule.effect.stale else {}
        self._position = node * FIRED_COUNT.size
        self._matches: Counter[str] = Counter()
        path = os.path.join(directory, str(rule.id))
        with ExitStack() as files:
            self._skip = _SharedLimit(_open(files, path + SKIP_SUFFIX, os.O_APPEND), rule.skip)
            self._times = _SharedLimit(_open(files, path + TIMES_SUFFIX, os.O_APPEND), rule.times)
            self._fired_file = _open(files, path + FIRED_SUFFIX)
            count = os.pread(self._fired_file, FIRED_COUNT.size, self._position)
            self.fired_here: int = FIRED_COUNT.unpack(count)[0] if count else 0
            self._files = files.pop_all()

    @property
    def is_spent(self) -> bool:
        """Whether this node knows that the rule will not fire again."""
        return self._times.is_reached or self.rule.released

    def fire(self, request: str) -> Effect | None:
        """Count a selected request of the API `request`, and return the fault to apply, or None. Raises OSError."""
        rule = self.rule
        if (rule.random and request not in random_faults.EFFECTS) or self._skip.take():
            return None
        self._matches[request] += 1
        number = self._matches[request]
        if draw(rule.seed, request, number) >= rule.probability or not self._times.take():
            return None
        self.count_fired()
        return random_faults.random_effect(rule.seed, request, number) if rule.random else rule.effect

    def count_fired(self) -> None:
        """Increment this node's count of firings in the file that `kcli cluster` reads. Raises OSError."""
        self.fired_here += 1
        os.pwrite(self._fired_file, FIRED_COUNT.pack(self.fired_here), self._position)

    async def delay(self, delay_ms: int) -> None:
        """Wait for this long, or until the rule is removed."""
        with suppress(TimeoutError):
            async with asyncio.timeout(delay_ms / 1000):
                await self.removed.wait()

    def close(self) -> None:
        self.removed.set()
        self._files.close()


class _SharedLimit:
    """A counter for a fault rule that all nodes share through a file, capped at `limit` (None: no limit)."""

    def __init__(self, file: int, limit: int | None) -> None:
        self._file = file
        self._limit = limit
        self.is_reached = limit is not None and os.fstat(file).st_size >= limit

    def take(self) -> bool:
        """Increment the counter that all nodes share, and return whether it is still within the limit.

        Raises OSError.
        """
        if self._limit is None or self.is_reached:
            return self._limit is None
        os.write(self._file, b".")
        number = os.lseek(self._file, 0, os.SEEK_CUR)
        self.is_reached = number >= self._limit
        return number <= self._limit


def _open(files: ExitStack, path: str, flags: int = 0) -> int:
    file = os.open(path, os.O_RDWR | os.O_CREAT | os.O_CLOEXEC | flags, 0o666)
    files.callback(os.close, file)
    return file


class ActiveRules:
    """The fault rules in the cluster directory `directory`.

    Iteration yields the rules that can still fire, oldest first.
    """

    def __init__(self, directory: str, node: int) -> None:
        self._directory = directory
        self._node = node
        self._rules: dict[Rule, ActiveRule] = {}

    def __iter__(self) -> Iterator[ActiveRule]:
        return iter([active for active in self._rules.values() if not active.is_spent])

    def reload(self, topics: Mapping[str, Topic]) -> list[Rule]:
        """Reload the rules file, and return the new rules. Raises OSError, or ValueError if the file is corrupt."""
        try:
            with open(os.path.join(self._directory, RULES), "rb") as file:
                rules = RulesFile.parse(file.read()).rules
        except FileNotFoundError:
            rules = ()
        except ValueError as error:
            raise ValueError(f"{RULES} is corrupt: {error}") from error
        for rule in self._rules.keys() - rules:
            self._rules.pop(rule).close()
        new_rules = [rule for rule in rules if rule not in self._rules]
        for rule in new_rules:
            self._rules[rule] = ActiveRule(rule, self._directory, self._node, topics)
        return new_rules

    def close(self) -> None:
        while self._rules:
            self._rules.popitem()[1].close()
