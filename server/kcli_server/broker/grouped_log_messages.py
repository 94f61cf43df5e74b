"""GroupedLogMessages: one log message for each reason, instead of one for each of thousands of partitions.

The messages that one event causes arrive close together, and are logged as one.
"""

import asyncio
from collections.abc import Callable, Collection

DELAY_MS = 500


class GroupedLogMessages:
    def __init__(self, log: Callable[[Collection[str], str], None]) -> None:
        """Create an empty collection. `log` is later called once per reason, with the affected names and the reason."""
        self._log = log
        self._names: dict[str, dict[str, None]] = {}  # by reason
        self._timer: asyncio.TimerHandle | None = None

    def add(self, name: str, reason: str) -> None:
        self._names.setdefault(reason, {})[name] = None
        if self._timer is None:
            self._timer = asyncio.get_running_loop().call_later(DELAY_MS / 1000, self.flush)

    def flush(self) -> None:
        """Log the collected messages now, one for each reason."""
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None
        names_by_reason, self._names = self._names, {}
        for reason, names in names_by_reason.items():
            self._log(names, reason)
