"""The rules below `require`, which every topic of a manifest has to meet: replicas: ">= 3"."""

import math
import operator
import re
from collections.abc import Callable
from typing import NamedTuple

from kcli.manifests.model import PARTITIONS, REPLICAS, TOPICS, Catalog
from kcli.manifests.notation import names, values

# The field name of the rule for topic names.
NAME = "name"
ORDERINGS: dict[str, Callable[[float, float], bool]] = {
    ">=": operator.ge,
    "<=": operator.le,
    ">": operator.gt,
    "<": operator.lt,
}
CONDITION = re.compile(r"\s*(>=|<=|==|!=|>|<|=)?\s*(.*)", re.DOTALL)


class Rule(NamedTuple):
    """A condition for one field of all topics.

    comparison  one of ORDERINGS, == or !=
    bound       an exact value, or a pattern of names
    text        the condition as it was written
    """

    field: str
    comparison: str
    bound: str
    text: str


def parse_rule(field: str, text: str, catalog: Catalog) -> Rule:
    """Parse the condition that a rule has for one field. Raises ValueError."""
    match = CONDITION.fullmatch(text)
    assert match, "every text has this form"
    comparison = "==" if match[1] in (None, "=") else match[1]
    kind = "int" if field in (PARTITIONS, REPLICAS) else catalog.types[TOPICS].get(field)
    bound = values.exact_config(field, match[2], kind)
    if comparison in ORDERINGS and (field == NAME or not values.NUMBER.fullmatch(bound)):
        raise ValueError(f"only numbers can be compared with {comparison}")
    return Rule(field, comparison, bound, text)


def is_met(rule: Rule, value: str | None) -> bool:
    """Return whether a topic field's `value` satisfies a manifest's `require` rule, such as ">= 3".

    None, which stands for the broker default, satisfies only a rule with !=.
    """
    if value is None:
        return rule.comparison == "!="
    if rule.comparison in ORDERINGS:
        is_number = values.NUMBER.fullmatch(value) is not None
        return is_number and ORDERINGS[rule.comparison](_amount(rule.field, value), _amount(rule.field, rule.bound))
    is_equal = names.matcher((rule.bound,))(value) if rule.field == NAME else value == rule.bound
    return is_equal == (rule.comparison == "==")


def _amount(field: str, value: str) -> float:
    return math.inf if value == values.UNLIMITED and "retention" in field else float(value)
