"""The options of `kcli acls`, as its actions get them."""

from typing import NamedTuple

from kcli.commands.acls import plan


class AclsRequest(NamedTuple):
    """The options of `kcli acls`."""

    action: str
    resources: plan.ResourceOptions
    access: plan.EntryOptions
    principal: tuple[str, ...]
    force: bool
    yes: bool
    dry_run: bool
