"""Remembers leaders and coordinators, so that consecutive admin calls need only one lookup."""

from collections.abc import Callable, Container, Hashable, Iterable, Mapping
from typing import Generic, TypeVar

from kcli.client.model.results import successes
from kcli.errors import BrokerError

# A broker that is cut off from the controllers still responds as a leader, so not every move makes a request fail.
MAX_AGE_S = 10.0

Key = TypeVar("Key", bound=Hashable)


class BrokerCache(Generic[Key]):
    """The broker of each partition, group or transactional id. All entries expire together."""

    def __init__(self, clock: Callable[[], float]) -> None:
        self._clock = clock
        self._brokers: dict[Key, int] = {}
        self._expiry_s = clock()

    def brokers_of(self, keys: Iterable[Key], alive: Container[int]) -> dict[Key, int]:
        if self._clock() >= self._expiry_s:
            self._brokers.clear()
        return {key: self._brokers[key] for key in keys if key in self._brokers and self._brokers[key] in alive}

    def update(self, lookups: Mapping[Key, int | BrokerError]) -> None:
        if not self._brokers:
            self._expiry_s = self._clock() + MAX_AGE_S
        for key in lookups:
            self._brokers.pop(key, None)
        self._brokers |= successes(lookups)
