"""kcli acls list: the ACLs of resources and principals."""

from kcli.access.plan.principals import parse_principal
from kcli.client.admin import Admin
from kcli.commands.acls import kafka_list, plan
from kcli.presentation import Presentation
from kcli.report import Report


def list_acls(admin: Admin, request: plan.ListRequest, presentation: Presentation) -> Report:
    if presentation.is_short_form or request.names or request.listing.is_given:
        from kcli.commands.acls.view import show_acls  # Kafka's syntax starts faster without it

        return show_acls(admin, request, presentation)
    patterns = plan.patterns(request.resources)
    principals = [*dict.fromkeys(parse_principal(text) for text in request.principal if text)]
    return kafka_list.report(kafka_list.read(admin, patterns, principals), principals)
