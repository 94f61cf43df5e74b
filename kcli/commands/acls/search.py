"""Finds the ACLs that apply to the principals and resources whose names match what a user has typed."""

from bisect import bisect_left
from collections import defaultdict
from collections.abc import Collection, Iterable, Sequence

from kcli.access.plan.topic_access import applies_to
from kcli.client.model.acls import OPERATIONS, Acl, ResourcePattern
from kcli.text.patterns import NameMatch, match_names
from kcli_protocol.acls import EVERYBODY

PRINCIPAL = "PRINCIPAL"
ALL_KINDS = (PRINCIPAL, *OPERATIONS)


class AclSearch:
    """Searches a cluster's ACLs. The names are those in the ACLs, and those of the topics, which prefixes may cover."""

    def __init__(self, acls: Collection[Acl], topics: Iterable[str], *, matches_loosely: bool) -> None:
        self._acls = acls
        self._matches_loosely = matches_loosely
        self._names = defaultdict[str, set[str]](set, TOPIC={*topics})
        for pattern, entry in acls:
            self._names[pattern.kind].add(pattern.name)
            self._names[PRINCIPAL].update(_spellings(entry.principal))
        self._patterns: list[str] = []

    def applying_to(self, words: Sequence[str], kinds: Collection[str]) -> set[Acl]:
        """Return the ACLs that apply to the principals or resources of these kinds that the words select."""
        selected = {*words}
        if self._matches_loosely:
            known = {name for kind in kinds for name in self._names[kind]}
            match = match_names(words, known, or_substring=True)
            self._patterns += match.patterns
            selected = {*match.names}
        names = {kind: sorted(selected & self._names[kind]) for kind in kinds}
        principals = {*names[PRINCIPAL], EVERYBODY} if names.get(PRINCIPAL) else set()
        return {
            acl
            for acl in self._acls
            if not principals.isdisjoint(_spellings(acl.entry.principal))
            or _covers_any(acl.pattern, names.get(acl.pattern.kind, ()))
        }

    def heading(self) -> list[str]:
        """Return the line that says how the searches so far have read their words; none for exact names."""
        return NameMatch([], self._patterns, []).heading("ACLs for names")


def _spellings(principal: str) -> tuple[str, ...]:
    return (principal,) if principal == EVERYBODY else (principal, principal.removeprefix("User:"))


def _covers_any(pattern: ResourcePattern, sorted_names: Sequence[str]) -> bool:
    """If a pattern covers any name, it covers the one at its own place in the order."""
    position = min(bisect_left(sorted_names, pattern.name), len(sorted_names) - 1)
    return bool(sorted_names) and applies_to(pattern, sorted_names[position])
