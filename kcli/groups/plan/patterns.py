"""Selects groups by name or regular expression."""

import re
from collections.abc import Sequence
from contextlib import suppress

from kcli.errors import Failure
from kcli.text.patterns import NameMatch, compile_pattern, match_names, wildcard_advice
from kcli_protocol.errors import ErrorCode

# Characters of regular expressions, which are rare in the names of groups.
EXPRESSION = re.compile(r"[*+?|^$\\()\[\]{}]")
# Brokers deny a name that no ACL covers, whether or not the group exists.
NO_SUCH_GROUP = (ErrorCode.GROUP_ID_NOT_FOUND, ErrorCode.GROUP_AUTHORIZATION_FAILED)


def select_groups(names: Sequence[str], group_ids: Sequence[str]) -> list[str]:
    """Return the groups selected by name or regular expression.

    An expression that matches nothing is treated as a name.
    """
    selected: set[str] = set()
    for name in names:
        is_expression = EXPRESSION.search(name) and name not in group_ids
        matches = _matching_groups(name, group_ids) if is_expression else []
        selected.update(matches or [name])
    return sorted(selected)


def select_listed(words: Sequence[str], names: Sequence[str], *, matches_loosely: bool) -> tuple[NameMatch, str | None]:
    """Return the rows of a list that `words` select, or all if there are none, and advice about a shell's star."""
    if not words:
        return NameMatch([*names], [], []), None
    if matches_loosely:
        return match_names(words, names, or_substring=True), None
    selected = {*select_groups(words, names)}
    advice = wildcard_advice(word for word in words if word not in names)
    return NameMatch([name for name in names if name in selected], [], []), advice


def _matching_groups(expression: str, group_ids: Sequence[str]) -> list[str]:
    """Match an expression as it is written, or else as a comma-separated list. Raises Failure if it is invalid."""
    from kcli.topics.plan.selection import topic_matcher  # a list without patterns needs none of its imports

    with suppress(re.error):  # it may be valid as a list
        if matches := [*filter(compile_pattern(expression).fullmatch, group_ids)]:
            return matches
    try:
        return [*filter(topic_matcher(expression), group_ids)]
    except Failure as failure:
        failure.advice = wildcard_advice([expression])
        raise
