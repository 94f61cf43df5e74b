"""kcli acls list in kcli's own syntax: a table on a terminal, with the prefixed and wildcard ACLs that apply."""

from collections.abc import Collection, Sequence

from kcli.access.plan.principals import parse_principal
from kcli.client.admin import Admin
from kcli.client.model.acls import EVERY, Acl, ResourcePattern
from kcli.commands.acls import kafka_list, plan
from kcli.commands.acls.search import ALL_KINDS, PRINCIPAL, AclSearch
from kcli.commands.acls.table import ACLS, AclRow, rows_of
from kcli.list_view import ListView, show_list
from kcli.presentation import Presentation
from kcli.report import Report
from kcli.text.joining import join_lines
from kcli.text.patterns import EXACT_NAME_ADVICE, may_be_pattern
from kcli.text.tables import wrapped_text
from kcli.text.units import count_of
from kcli_protocol.acls import EVERYBODY


def show_acls(admin: Admin, request: plan.ListRequest, presentation: Presentation) -> Report:
    patterns = plan.patterns(request.resources)
    principals = [*dict.fromkeys(parse_principal(text, default_type="User") for text in request.principal if text)]
    has_default_type = request.resources.resource_pattern_type is None
    filters = [pattern._replace(match="MATCH") for pattern in patterns] if has_default_type else patterns

    def report(view: ListView[AclRow]) -> Report:
        is_loose = view.matches_loosely and has_default_type
        acls, heading = _read(admin, request.names, filters, principals, is_loose=is_loose)
        omitted = set[Acl]()
        if patterns and has_default_type and not is_loose:
            omitted = {acl for acl in acls if acl.pattern not in patterns}
        rows = view.select(rows_of(acl for acl in acls if acl not in omitted))
        selected = [acl for row in rows for acl in row.acls]
        result = kafka_list.report(selected if request.listing.sort else sorted(selected), principals)
        notes = [_omission_note(len(omitted))] if omitted else []
        words = (*request.names, *principals, *(pattern.name for pattern in patterns))
        notes += [EXACT_NAME_ADVICE] if not view.matches_loosely and any(map(_is_pattern, words)) else []
        if presentation.is_terminal_view and not rows:
            result = result._replace(
                text="No ACLs match.\n" if words or request.listing.where else "There are no ACLs.\n"
            )
        elif view.is_table:
            result = result._replace(text=wrapped_text(heading) + join_lines(view.table(rows)), alarms=("deny",))
        return result._replace(advice="\n".join(notes) or None)

    return show_list(admin, ACLS, request.listing, presentation, report)


def _read(
    admin: Admin, names: Sequence[str], filters: Sequence[ResourcePattern], principals: Sequence[str], *, is_loose: bool
) -> tuple[Collection[Acl], list[str]]:
    """Return the ACLs of the names, or else those of the resources and principals, and the heading of their view."""
    words = (*principals, *(pattern.name for pattern in filters))
    if not names and not (is_loose and any(map(_is_pattern, words))):
        applying = [*dict.fromkeys((*principals, EVERYBODY))] if is_loose and principals else principals
        return kafka_list.read(admin, filters, applying), []
    acls = {*admin.describe_acls()}
    search = AclSearch(acls, [topic.name for topic in admin.list_topics()], matches_loosely=is_loose)
    if names:
        acls = search.applying_to(names, ALL_KINDS)
    if principals:
        acls = search.applying_to(principals, [PRINCIPAL])
    if filters:
        of_resources = set[Acl]()
        for pattern in filters:
            if _is_pattern(pattern.name):
                of_resources |= search.applying_to([pattern.name], [pattern.kind])
            else:
                of_resources.update(admin.describe_acls(pattern))
        acls = acls & of_resources
    return acls, search.heading()


def _is_pattern(word: str) -> bool:
    """A single star is the name of Kafka's wildcard."""
    return word not in (EVERY, EVERYBODY) and may_be_pattern(word)


def _omission_note(count: int) -> str:
    return (
        f"This list omits {count_of(count, 'prefixed or wildcard ACL')} of these resources. "
        "To see all that apply, add --resource-pattern-type match."
    )
