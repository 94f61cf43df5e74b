"""Fault rules: which requests a rule selects, when it fires, and what it does; and the file that stores the rules."""

import json
import re
from collections.abc import Collection, Mapping
from hashlib import blake2b
from http import HTTPStatus
from types import GenericAlias
from typing import Any, NamedTuple

from kcli_protocol.errors import ErrorCode
from kcli_server.interception.selector import CLIENT_APIS, Selector
from kcli_server.interception.true_errors import TRUE_ERRORS

DRAW_BYTES = 6
MAX_WAIT_MS = 3_600_000


class Effect(NamedTuple):
    """The failure that a fault injection rule causes for a matching request, such as an error or a delay.

    error             the name of an error code, which the client gets; for the schema registry, its number
    after_work        the request is processed despite the error
    close_connection  the connection is closed, and nothing is done
    lose_response     the request is processed, and then the connection is closed
    delay_ms          how long the response, or the end of the connection, is held back
    throttle_ms       the throttle time in the response, during which the connection is not read
    for_real          the state that the error reports is caused first (`true_errors`)
    hold              nothing is done with the request until the rule is released
    corrupt, truncate, stale  the response is altered (`altered_responses`)
    """

    error: str | None = None
    after_work: bool = False
    close_connection: bool = False
    lose_response: bool = False
    delay_ms: int = 0
    throttle_ms: int = 0
    for_real: bool = False
    hold: bool = False
    corrupt: bool = False
    truncate: bool = False
    stale: bool = False

    @property
    def is_failure(self) -> bool:
        return self.error is not None or self.close_connection or self.lose_response

    @property
    def alters_response(self) -> bool:
        return self.corrupt or self.truncate or self.stale

    @property
    def applies_to_registry(self) -> bool:
        return not (self.throttle_ms or self.for_real or self.hold or self.alters_response)

    @property
    def possible_requests(self) -> Collection[str]:
        """Return the names of the Kafka APIs, such as "Fetch", into which this fault can be injected."""
        if self.alters_response:
            return ("Metadata",) if self.stale else ("Fetch", "ShareFetch")
        return TRUE_ERRORS[str(self.error)].requests if self.for_real else CLIENT_APIS

    def __str__(self) -> str:
        error = f"{self.error} after the work" if self.after_work else str(self.error)
        parts = {
            "hold": self.hold,
            f"delay of {self.delay_ms / 1000:g} s": self.delay_ms,
            f"{error} for real" if self.for_real else error: self.error,
            "closed connection": self.close_connection,
            "lost response": self.lose_response,
            f"throttle time of {self.throttle_ms / 1000:g} s": self.throttle_ms,
            "corrupt batch": self.corrupt,
            "truncated batch": self.truncate,
            "stale leaders": self.stale,
        }
        return ", ".join(text for text, is_set in parts.items() if is_set)


class Rule(NamedTuple):
    """A fault injection rule, which applies `effect` to the requests that match `selector`.

    It lets the first `skip` matching requests pass, then fires with `probability`, at most `times` times.

    random    instead of `effect`, each request gets one of `random_faults`, and leaders change
    seed      decides which requests are hit, and the random effects
    id        its number in the cluster; 0 until it is added
    released  it has released the requests that it held, and no longer fires
    """

    selector: Selector
    effect: Effect = Effect()
    random: bool = False
    times: int | None = None
    skip: int = 0
    probability: float = 1.0
    seed: int = 0
    id: int = 0
    released: bool = False


class RulesFile(NamedTuple):
    """The contents of `cluster_directory.RULES`.

    last_id      the highest id that a rule has had
    never_fired  a sentence for each of the newest rules that were removed before they had fired
    """

    last_id: int = 0
    rules: tuple[Rule, ...] = ()
    never_fired: tuple[str, ...] = ()

    @classmethod
    def parse(cls, data: bytes) -> RulesFile:
        """Parse the rules file. Raises ValueError if a field is missing or unknown, or has an invalid value."""
        try:
            document = json.loads(data)
            rules = tuple(map(_parse_rule, document["rules"]))
            never_fired = tuple(map(str, document.get("never_fired", ())))
            return _checked(cls(document["last_id"], rules, never_fired))
        except (KeyError, TypeError, RecursionError) as error:
            raise ValueError(repr(error)) from error

    def text(self) -> str:
        """Serialize the rules to JSON.

        Default values are omitted, so that nodes of an earlier release can still parse it.
        """
        rules = [
            _without_defaults(rule) | {"selector": rule.selector._asdict(), "effect": _without_defaults(rule.effect)}
            for rule in self.rules
        ]
        return json.dumps(self._asdict() | {"rules": rules}, indent=2) + "\n"


def registry_status(error: str) -> int | None:
    """Return the HTTP status of a schema registry error, such as "503" or "40403"; None if it is not such an error."""
    match = re.fullmatch(r"([45][0-9]{2})([0-9]{2})?", error)
    return int(match[1]) if match and int(match[1]) in list(HTTPStatus) else None


def _parse_rule(data: Mapping[str, Any]) -> Rule:
    selector = _checked(Selector.from_json(data["selector"]))
    effect = _checked(Effect(**data["effect"]))
    rule = _checked(Rule(**{**data, "selector": selector, "effect": effect}))
    if selector.is_for_registry:
        is_possible = effect.applies_to_registry and (effect.error is None or registry_status(effect.error) is not None)
    else:
        is_known_error = effect.error in (None, *ErrorCode.__members__)
        is_possible = is_known_error and {*effect.possible_requests} >= {*selector.requests}
    if not is_possible:
        raise ValueError(f"rule {rule.id} has an impossible request or error")
    if max(effect.delay_ms, effect.throttle_ms) > MAX_WAIT_MS or not 0 < rule.probability <= 1:
        raise ValueError(f"rule {rule.id} has a number that is out of range")
    return rule


def _checked[T: ("Effect", "Rule", Selector, "RulesFile")](value: T) -> T:
    """Raise ValueError if a field, other than a tuple of values, has another type than declared, or is negative."""
    for name, declared in type(value).__annotations__.items():
        field = getattr(value, name)
        plain_type = declared.__origin__ if isinstance(declared, GenericAlias) else declared
        expected: Any = int | float if plain_type is float else plain_type
        if not isinstance(field, expected) or (isinstance(field, int) and field < 0):
            raise ValueError(f"{name} cannot be {field!r}")
    return value


def _without_defaults(value: Effect | Rule) -> dict[str, Any]:
    return {name: field for name, field in value._asdict().items() if field != value._field_defaults.get(name)}


def draw(seed: int, *occasion: object) -> float:
    """Return a deterministic pseudo-random number in [0, 1) for a seed and the values that identify the draw."""
    digest = blake2b(repr((seed, *occasion)).encode(), digest_size=DRAW_BYTES).digest()
    return int.from_bytes(digest) / (1 << 8 * DRAW_BYTES)
