"""kcli acls list: the ACLs of resources and principals."""

from kcli.access.plan.principals import parse_principal
from kcli.client.admin import Admin
from kcli.commands.acls import plan, render
from kcli.presentation import Presentation
from kcli.report import Report


def list_acls(admin: Admin, request: plan.ListRequest, presentation: Presentation) -> Report:
    patterns = plan.patterns(request.resources)
    principals = dict.fromkeys(parse_principal(text) for text in request.principal if text)
    # Confluent Cloud reports a service account by its number, unless the filter has its name.
    filters = [(pattern, principal) for pattern in patterns or (None,) for principal in principals or (None,)]
    acls = sorted({acl for pattern, principal in filters for acl in admin.describe_acls(pattern, principal)})
    if not principals:
        return Report(render.listing(plan.by_pattern(acls)), {"acls": render.data(acls)})
    text = "".join(
        render.of_principal(name, plan.by_pattern(acl for acl in acls if acl.entry.principal == name))
        for name in principals
    )
    return Report(text, {"acls": render.data(acl for acl in acls if acl.entry.principal in principals)})
