"""The ACLs that match filters, listed as kafka-acls.sh does."""

from collections.abc import Sequence

from kcli.client.admin import Admin
from kcli.client.model.acls import Acl, ResourcePattern
from kcli.commands.acls import plan, render
from kcli.report import Report


def read(admin: Admin, patterns: Sequence[ResourcePattern], principals: Sequence[str]) -> list[Acl]:
    """Return the ACLs of any of the patterns and any of the principals. An empty sequence selects all."""
    # Confluent Cloud reports a service account by its number, unless the filter has its name.
    filters = [(pattern, principal) for pattern in patterns or (None,) for principal in principals or (None,)]
    acls = {acl for pattern, principal in filters for acl in admin.describe_acls(pattern, principal)}
    return sorted(acl for acl in acls if not principals or acl.entry.principal in principals)


def report(acls: Sequence[Acl], principals: Sequence[str]) -> Report:
    sections = [
        render.of_principal(name, plan.by_pattern(acl for acl in acls if acl.entry.principal == name))
        for name in principals
    ]
    return Report("".join(sections) or render.listing(plan.by_pattern(acls)), {"acls": render.data(acls)})
