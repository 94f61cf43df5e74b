"""The ACLs of kcli's Admin port, in memory.

acl TOPIC orders User:ann READ           an ACL for all hosts; `acl TOPIC web. User:ann READ PREFIXED` is for a prefix
supports metadata.version 30             the highest level of the nodes: these do not match ranges of addresses
"""

from collections.abc import Collection, Mapping

from kcli.client.model.acls import EVERY, Acl, AclEntry, AclRemoval, ResourcePattern
from kcli.errors import Refused


class AclsWorld:
    def __init__(self) -> None:
        self.acls: set[Acl] = set()

    def _called(self, method: str) -> None:
        raise NotImplementedError

    def describe_acls(self, pattern: ResourcePattern | None = None, principal: str | None = None) -> tuple[Acl, ...]:
        self._called("describe_acls")
        acls = (acl for acl in self.acls if principal in (None, acl.entry.principal))
        return tuple(sorted(acl for acl in acls if pattern is None or _meant(pattern, acl.pattern)))

    def create_acls(self, acls: Collection[Acl]) -> Mapping[Acl, Refused | None]:
        self._called("create_acls")
        self.acls |= {*acls}
        return dict.fromkeys(acls)

    def delete_acls(self, removals: Collection[AclRemoval]) -> Mapping[AclRemoval, tuple[Acl, ...] | Refused]:
        self._called("delete_acls")
        removed = {}
        for removal in removals:
            matching = {
                acl for acl in self.acls if _meant(removal.pattern, acl.pattern) and removal.entry in (None, acl.entry)
            }
            self.acls -= matching
            removed[removal] = tuple(sorted(matching))
        return removed


def _meant(wanted: ResourcePattern, there: ResourcePattern) -> bool:
    """Source: KIP-290."""
    if wanted.kind != there.kind:
        return False
    if wanted.match != "MATCH":
        return wanted.name == there.name and wanted.match in ("ANY", there.match)
    return there.name in (EVERY, wanted.name) or (there.match == "PREFIXED" and wanted.name.startswith(there.name))


class AclsScript:
    world: AclsWorld

    def _acl(self, kind: str, name: str, principal: str, operation: str, match: str = "LITERAL") -> None:
        self.world.acls.add(Acl(ResourcePattern(kind, name, match), AclEntry(principal, EVERY, operation, "ALLOW")))
