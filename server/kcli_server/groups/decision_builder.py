"""DecisionBuilder: collects the records and effects of one decision of the group coordinator."""

from collections.abc import Hashable
from typing import Any

from kcli_server.model.coordination import Cancel, Decision, Entry, Now, Respond, Timer

NO_TOKEN = 0


class DecisionBuilder:
    """Collects the records to append, timers and responses that result from one group coordinator operation.

    `token` identifies the request being handled, so that its response can be sent later.
    """

    def __init__(self, now: Now, token: int = NO_TOKEN) -> None:
        self.now = now
        self.token = token
        self.records: list[Entry] = []
        self.effects: list[Any] = []

    def set_timer(self, key: Hashable, delay_ms: int, *, keep_existing: bool = False) -> None:
        """Start a timer. It replaces an existing timer with the same key, unless `keep_existing` is set."""
        self.effects.append(Timer(key, self.now.ms + delay_ms, keep_existing))

    def cancel_timer(self, key: Hashable, *, if_recorded: bool = False) -> None:
        """Cancel the timer `key`; with `if_recorded`, only if this operation's records are appended to the log."""
        self.effects.append(Cancel(key, if_recorded))

    def respond(self, token: int, response: Any) -> None:
        """Send `response` to the waiting request, such as a JoinGroup, that `token` identifies."""
        self.effects.append(Respond(token, response))

    def build[R](self, response: R) -> Decision[R]:
        return Decision(tuple(self.records), response, tuple(self.effects))
