"""DecisionBuilder: collects the records and effects of one decision of the group coordinator."""

from collections.abc import Hashable
from typing import Any, TypeVar

from kcli_server.model.coordination import Answer, Cancel, Decision, Entry, Now, Timer

R = TypeVar("R")
NO_TOKEN = 0


class DecisionBuilder:
    """Collects the records and effects of a decision. `token` identifies its request, if that may be answered later."""

    def __init__(self, now: Now, token: int = NO_TOKEN) -> None:
        self.now = now
        self.token = token
        self.records: list[Entry] = []
        self.effects: list[Any] = []

    def set_timer(self, key: Hashable, delay_ms: int, *, keep_existing: bool = False) -> None:
        """Start a timer, in place of an earlier one of this key unless `keep_existing`."""
        self.effects.append(Timer(key, self.now.ms + delay_ms, keep_existing))

    def cancel_timer(self, key: Hashable, *, if_recorded: bool = False) -> None:
        """Stop a timer. With `if_recorded`, it keeps running if the records of this decision cannot be appended."""
        self.effects.append(Cancel(key, if_recorded))

    def respond(self, token: int, response: Any) -> None:
        """Answer a request that waits."""
        self.effects.append(Answer(token, response))

    def build(self, response: R) -> Decision[R]:
        return Decision(tuple(self.records), response, tuple(self.effects))
