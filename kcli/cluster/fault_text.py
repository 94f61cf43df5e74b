"""Formats fault rules as text and as JSON data."""

from collections.abc import Sequence
from typing import NamedTuple

from kcli.report import printable
from kcli.text.tables import table_text
from kcli.text.units import count_of
from kcli_server.interception.rules import Rule
from kcli_server.interception.selector import Selector
from kcli_server.interception.true_errors import TRUE_ERRORS, StateChange


class CountedRule(NamedTuple):
    """A rule, and how often it has fired in the whole cluster."""

    rule: Rule
    fired: int

    @property
    def is_active(self) -> bool:
        """Whether the rule can fire again."""
        return not self.rule.released and (self.rule.times is None or self.fired < self.rule.times)

    @property
    def is_in_force(self) -> bool:
        """Whether the rule can fire again, or may be holding requests until it is released."""
        return self.is_active or (self.rule.effect.hold and not self.rule.released)


def selector_text(selector: Selector) -> str:
    """Describe a selector, such as "Produce, topic orders, node 1"."""
    values = [
        f"{kind.replace('_', ' ')} {printable(str(value)) or repr(value)}"
        for kind, value in selector._asdict().items()
        if kind != "requests" and value is not None
    ]
    return ", ".join([" or ".join(selector.requests) or "any request", *values])


def _effect_text(rule: Rule) -> str:
    return "random faults" if rule.random else str(rule.effect)


def _when_text(rule: Rule) -> str:
    parts = {
        f"after {count_of(rule.skip, 'request')}": rule.skip,
        f"probability {rule.probability:g}, seed {rule.seed}": rule.random or rule.probability < 1,
        "once" if rule.times == 1 else f"{rule.times} times": rule.times,
    }
    when = ", ".join(text for text, is_set in parts.items() if is_set) or "always"
    return f"{when}, released" if rule.released else when


def rule_text(rule: Rule) -> str:
    """Describe a fault rule, such as "NOT_ENOUGH_REPLICAS for Produce, topic orders (3 times)"."""
    return f"{_effect_text(rule)} for {selector_text(rule.selector)} ({_when_text(rule)})"


def untrue_error_notice(rule: Rule, option: str) -> str | None:
    """Return a notice if a fault only fakes an error code, e.g. NOT_LEADER_OR_FOLLOWER without moving the leader.

    `option` is the name of the option that also causes the error's condition, for the advice in the notice.
    """
    effect = rule.effect
    true_error = TRUE_ERRORS.get(str(rule.effect.error))
    if true_error is None or effect.for_real or (effect.after_work and true_error.change is StateChange.APPEND):
        return None
    notice = f"Fault {rule.id} only returns {effect.error} without causing its condition: {true_error.change.value}."
    can_be_true = {*rule.selector.requests} <= {*true_error.requests}
    return f"{notice} To cause the condition as well, add {option}." if can_be_true else notice


def rules_table(rules: Sequence[CountedRule]) -> str:
    rows = [
        (str(rule.id), selector_text(rule.selector), _effect_text(rule), _when_text(rule), str(fired))
        for rule, fired in rules
    ]
    return table_text(("ID", "REQUESTS", "EFFECT", "WHEN", "FIRED"), rows)


def status_lines(rules: Sequence[CountedRule], dir_option: str) -> str:
    """The active rules for the status of a cluster; empty if there are none."""
    lines = "".join(
        f"fault {counted.rule.id}: {rule_text(counted.rule)}; fired {count_of(counted.fired, 'time')}\n"
        for counted in rules
        if counted.is_in_force
    )
    return lines and f"{lines}End the faults with: kcli cluster fault --clear{dir_option}\n"


def status_data(rules: Sequence[CountedRule]) -> dict[str, object]:
    """Return the `faults` field for a cluster's JSON status, or no field if no rule is in force."""
    active = [
        {"id": counted.rule.id, "description": rule_text(counted.rule), "fired": counted.fired}
        for counted in rules
        if counted.is_in_force
    ]
    return {"faults": active} if active else {}


def rule_data(counted: CountedRule) -> dict[str, object]:
    rule = counted.rule
    selector = counted.rule.selector
    effect = counted.rule.effect
    return {
        "id": rule.id,
        "requests": list(selector.requests),
        "topic": selector.topic,
        "partition": selector.partition,
        "group": selector.group,
        "transactionalId": selector.transactional_id,
        "clientId": selector.client_id,
        "node": selector.node,
        "error": effect.error,
        "afterWork": effect.after_work,
        "closeConnection": effect.close_connection,
        "loseResponse": effect.lose_response,
        "delayMs": effect.delay_ms,
        "throttleMs": effect.throttle_ms,
        "forReal": effect.for_real,
        "hold": effect.hold,
        "corrupt": effect.corrupt,
        "truncate": effect.truncate,
        "stale": effect.stale,
        "random": rule.random,
        "times": rule.times,
        "skip": rule.skip,
        "probability": rule.probability,
        "seed": rule.seed if rule.random or rule.probability < 1 else None,
        "fired": counted.fired,
        "released": rule.released,
        "active": counted.is_active,
    }
