"""A fault rule: which requests it selects, when it fires, and what it does to them."""

from collections.abc import Mapping
from hashlib import blake2b
from typing import Any, NamedTuple, Self

from kcli_server.interception.selector import Selector

DRAW_BYTES = 6


class Effect(NamedTuple):
    """What happens to a request. It has at most one of `error`, `close_connection` and `lose_response`.

    error             the name of an error code, which the client gets
    after_work        the request is carried out in spite of the error
    close_connection  the connection is closed, and nothing is done
    lose_response     the request is carried out, and then the connection is closed
    delay_ms          how long the response, or the end of the connection, is held back
    throttle_ms       the throttle time in the response, during which the connection is not read
    """

    error: str | None = None
    after_work: bool = False
    close_connection: bool = False
    lose_response: bool = False
    delay_ms: int = 0
    throttle_ms: int = 0

    @property
    def is_failure(self) -> bool:
        return self.error is not None or self.close_connection or self.lose_response

    def __str__(self) -> str:
        parts = {
            f"delay of {self.delay_ms / 1000:g} s": self.delay_ms,
            f"{self.error} after the work" if self.after_work else str(self.error): self.error,
            "closed connection": self.close_connection,
            "lost response": self.lose_response,
            f"throttle time of {self.throttle_ms / 1000:g} s": self.throttle_ms,
        }
        return ", ".join(text for text, is_set in parts.items() if is_set)


class Rule(NamedTuple):
    """Of the selected requests, the first `skip` pass. Then the rule fires with its probability, at most `times` times.

    random  instead of `effect`, each request gets one of `random_faults`, and leaders change
    seed    decides which requests are hit, and the random effects
    id      its number in the cluster; 0 until it is added
    """

    selector: Selector
    effect: Effect = Effect()
    random: bool = False
    times: int | None = None
    skip: int = 0
    probability: float = 1.0
    seed: int = 0
    id: int = 0

    @classmethod
    def from_json(cls, data: Mapping[str, Any]) -> Self:
        return cls(**{**data, "selector": Selector.from_json(data["selector"]), "effect": Effect(**data["effect"])})

    def to_json(self) -> dict[str, Any]:
        return self._asdict() | {"selector": self.selector._asdict(), "effect": self.effect._asdict()}


def draw(seed: int, *occasion: object) -> float:
    """A number from 0 up to 1 that looks random, and is always the same for a seed and an occasion."""
    digest = blake2b(repr((seed, *occasion)).encode(), digest_size=DRAW_BYTES).digest()
    return int.from_bytes(digest) / (1 << 8 * DRAW_BYTES)
