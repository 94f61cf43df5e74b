"""The user name for a Kerberos principal: `ann/host@REALM` becomes `ann`, or what the configured rules say.

    RULE:[1:$1@$0](.*@SALES)s/@.*//     for principals with one part, of the realm SALES: without the realm
    DEFAULT                             for principals of the default realm: the first part

Source: sasl.kerberos.principal.to.local.rules; KerberosShortNamer of Apache Kafka.
"""

import re
from collections.abc import Sequence
from functools import partial
from typing import Any, NamedTuple

from kcli_protocol import java_patterns
from kcli_security.security_error import SecurityError

_PRINCIPAL = re.compile(r"([^/@]*)(?:/([^/@]*))?@([^/@]*)")
_RULE = re.compile(r"(?:DEFAULT|RULE:\[(\d+):([^\]]*)\](?:\(([^)]*)\))?(?:s/([^/]*)/([^/]*)/(g?))?)/?([LU]?)")


class Rule(NamedTuple):
    """A rule that turns a Kerberos principal into a user's name.

    parts        how many parts a principal must have; 0: any number, in the default realm
    form         the name before the replacement, with $1 for the first part and $0 for the realm
    condition    a pattern that this name must match
    old, new     a pattern to replace, and its replacement
    times        how many matches are replaced; 0: all
    case         L or U: the name is changed to lower or upper case
    """

    parts: int
    form: str
    condition: Any
    old: Any
    new: str
    times: int
    case: str


class KerberosNames:
    def __init__(self, rules: Sequence[str], realm: str) -> None:
        """Parse the rules; `realm` is the default realm. Raises SecurityError."""
        self._realm = realm
        self._rules = [_rule(text.strip()) for text in rules]

    def user_name(self, principal: str) -> str | None:
        """Return a Kerberos principal's short name; None if no rule matches or the result still has `/` or `@`."""
        matched = _PRINCIPAL.fullmatch(principal)
        if matched is None:
            return None
        first, second, realm = matched.groups()
        parts = [realm, first] if second is None else [realm, first, second]
        for rule in self._rules:
            name = self._apply(rule, parts)
            if name is not None:
                return None if "/" in name or "@" in name else name
        return None

    def _apply(self, rule: Rule, parts: Sequence[str]) -> str | None:
        """Return the user name that `rule` yields for a principal's parts, or None if the rule does not match."""
        if not rule.parts:
            name = parts[1] if parts[0] == self._realm else None
        elif rule.parts != len(parts) - 1:
            name = None
        else:
            name = re.sub(r"\$(\d)", lambda number: "".join(parts[int(number[1]) :][:1]), rule.form)
            if rule.condition is not None and not rule.condition.fullmatch(name):
                name = None
            elif rule.old is not None:
                name = rule.old.sub(partial(java_patterns.expand_replacement, rule.new), name, rule.times)
        if name is None:
            return None
        return {"L": name.lower(), "U": name.upper()}.get(rule.case, name)


def _rule(text: str) -> Rule:
    rule = _RULE.fullmatch(text)
    if rule is None:
        advice = "For example: RULE:[1:$1@$0](.*@SALES)s/@.*//, or DEFAULT."
        raise SecurityError(f"sasl.kerberos.principal.to.local.rules: this is not a rule: {text}", advice)
    parts, form, condition, old, new, is_global, case = rule.groups()
    try:
        condition_pattern, old_pattern = (
            None if pattern is None else java_patterns.compile_pattern(pattern) for pattern in (condition, old)
        )
    except ValueError as error:
        raise SecurityError(f"sasl.kerberos.principal.to.local.rules: invalid pattern in {text}: {error}") from error
    return Rule(
        parts=int(parts or 0),
        form=form or "",
        condition=condition_pattern,
        old=old_pattern,
        new=new or "",
        times=0 if is_global else 1,
        case=case,
    )
