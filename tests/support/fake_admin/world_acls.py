"""The ACLs of kcli's Admin port, in memory.

acl TOPIC orders User:ann READ           an ACL for all hosts; `acl TOPIC web. User:ann READ PREFIXED` is for a prefix
supports metadata.version 30             the highest level that the nodes support; this level has no address ranges
"""

from collections.abc import Collection, Mapping

from kcli.client.model.acls import EVERY, Acl, AclEntry, AclRemoval, ResourcePattern
from kcli.errors import BrokerError


class AclsWorld:
    def __init__(self) -> None:
        self.acls: set[Acl] = set()

    def _called(self, method: str) -> None:
        raise NotImplementedError

    def describe_acls(self, pattern: ResourcePattern | None = None, principal: str | None = None) -> tuple[Acl, ...]:
        self._called("describe_acls")
        acls = (acl for acl in self.acls if principal in (None, acl.entry.principal))
        return tuple(sorted(acl for acl in acls if pattern is None or _pattern_matches(pattern, acl.pattern)))

    def create_acls(self, acls: Collection[Acl]) -> Mapping[Acl, BrokerError | None]:
        self._called("create_acls")
        self.acls |= {*acls}
        return dict.fromkeys(acls)

    def delete_acls(self, removals: Collection[AclRemoval]) -> Mapping[AclRemoval, tuple[Acl, ...] | BrokerError]:
        self._called("delete_acls")
        removed = {}
        for removal in removals:
            matching = {
                acl
                for acl in self.acls
                if _pattern_matches(removal.pattern, acl.pattern) and removal.entry in (None, acl.entry)
            }
            self.acls -= matching
            removed[removal] = tuple(sorted(matching))
        return removed


def _pattern_matches(pattern_filter: ResourcePattern, pattern: ResourcePattern) -> bool:
    """Return whether a resource pattern matches an ACL filter. Source: KIP-290."""
    if pattern_filter.kind != pattern.kind:
        return False
    if pattern_filter.match != "MATCH":
        return pattern_filter.name == pattern.name and pattern_filter.match in ("ANY", pattern.match)
    return pattern.name in (EVERY, pattern_filter.name) or (
        pattern.match == "PREFIXED" and pattern_filter.name.startswith(pattern.name)
    )


class AclsScript:
    world: AclsWorld

    def _acl(self, kind: str, name: str, principal: str, operation: str, match: str = "LITERAL") -> None:
        self.world.acls.add(Acl(ResourcePattern(kind, name, match), AclEntry(principal, EVERY, operation, "ALLOW")))
