"""ACLs as a list, with a row for each principal, resource and host."""

from collections.abc import Iterable
from typing import NamedTuple

from kcli.client.model.acls import EVERY, Acl, ResourcePattern
from kcli.text.columns import NAME, Column
from kcli.text.fitting import draw
from kcli.text.listing import Listing


class AclRow(NamedTuple):
    """ACLs that differ only in their operation."""

    principal: str
    pattern: ResourcePattern
    permission: str
    host: str
    acls: list[Acl]


def rows_of(acls: Iterable[Acl]) -> list[AclRow]:
    grouped = dict[tuple[str, ResourcePattern, str, str], list[Acl]]()
    for acl in sorted(acls):
        grouped.setdefault((acl.entry.principal, acl.pattern, acl.entry.permission, acl.entry.host), []).append(acl)
    return [AclRow(*key, grouped[key]) for key in sorted(grouped)]


def _word(constant: str) -> str:
    return constant.lower().replace("_", "-")


def _principal(row: AclRow) -> str:
    return row.principal


def _resource(row: AclRow) -> str:
    kind, name, match = row.pattern
    if kind == "CLUSTER" and match == "LITERAL":
        return "cluster"
    return f"{_word(kind)} {name}{' (prefix)' if match == 'PREFIXED' else ''}"


ACLS = Listing[AclRow](
    "ACL",
    [
        # As in the other options, "ann" means User:ann.
        Column("principal", lambda row: (row.principal, row.principal.removeprefix("User:")), NAME, _principal),
        Column("access", lambda row: _word(row.permission)),
        Column("operations", lambda row: tuple(_word(acl.entry.operation) for acl in row.acls)),
        Column("resource", _resource),
        Column("type", lambda row: _word(row.pattern.kind), is_default=False),
        Column("name", lambda row: row.pattern.name, NAME, is_default=False),
        Column("pattern", lambda row: _word(row.pattern.match), is_default=False),
        Column("host", lambda row: row.host, NAME, hides_if_empty=True, empty_cell=EVERY),
    ],
)


def table_lines(acls: Iterable[Acl]) -> list[str]:
    return draw([column for column in ACLS.columns if column.is_default], rows_of(acls))
