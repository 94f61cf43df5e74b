"""Which keys of an admin call are retried, and after what pause. Pure: times are arguments, in seconds.

A key is retried until its own time has run out, or that of the call. Its time begins with its first failure; a timeout
has begun when its round did. It begins again in three cases:

- The request went to a broker that was remembered from an earlier call, and is no longer the key's.
- A connection closed in a round in which other keys succeeded. Such a broker is slow, but has not failed.
- A broker that hangs has used up the time, and another has replaced it meanwhile. This happens once for each key.
"""

from collections.abc import Collection, Hashable, Iterable, Mapping
from typing import NamedTuple

# The backoff before the third and later rounds; the second follows at once.
SHORTEST_PAUSE_S = 0.05
LONGEST_PAUSE_S = 1.0


class FailedAttempt(NamedTuple):
    """How the request for a key has failed in one round."""

    retry_s: float  # for how long such a failure is retried
    is_timeout: bool = False
    is_closed_connection: bool = False
    is_misdirected: bool = False  # it went to a remembered broker that is no longer the key's


class _KeyState:
    def __init__(self, failing_since_s: float) -> None:
        self.failing_since_s = failing_since_s
        self.is_extended = False  # whether it has got more time because its broker was replaced


class RetrySchedule[Key: Hashable]:
    """`pending` has the keys of the next round. The call ends when there are none."""

    def __init__(self, keys: Iterable[Key]) -> None:
        self.pending = list(dict.fromkeys(keys))
        self._states: dict[Key, _KeyState] = {}
        self._pause_s = 0.0

    def on_round(
        self, failures: Mapping[Key, FailedAttempt], *, start_s: float, now_s: float, end_of_call_s: float
    ) -> list[Key]:
        """Keep the failed keys that have time left. Return those of the others that `extend` may bring back."""
        has_progress = len(failures) < len(self.pending)
        self.pending = []
        expired = []
        for key, attempt in failures.items():
            state = self._states.setdefault(key, _KeyState(start_s if attempt.is_timeout else now_s))
            if attempt.is_misdirected or (has_progress and attempt.is_closed_connection):
                state.failing_since_s = now_s
            if now_s < end_of_call_s and (attempt.is_misdirected or now_s < state.failing_since_s + attempt.retry_s):
                self.pending.append(key)
            elif not state.is_extended:
                expired.append(key)
        return expired

    def extend(self, keys: Collection[Key], now_s: float) -> None:
        """Let the time of expired keys begin again, because their broker has been replaced."""
        for key in keys:
            self._states[key].failing_since_s = now_s
            self._states[key].is_extended = True
        self.pending += keys

    def take_pause_s(self) -> float:
        """Return the pause before the next round, and lengthen the following one."""
        pause_s = self._pause_s
        self._pause_s = min(max(2 * pause_s, SHORTEST_PAUSE_S), LONGEST_PAUSE_S)
        return pause_s
