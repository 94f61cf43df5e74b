"""Finds the passwords that were set after a journal entry, which its undo must not delete.

Brokers report neither a password nor its age, so only the journals of this machine can tell.
"""

from collections.abc import Collection
from itertools import takewhile
from typing import NamedTuple

from kcli.changes import config_journal
from kcli.changes.journal import UNDO, ChangeEntry, Document, Journal, entry_order

OTHER_MACHINES = "kcli cannot see whether a password has been changed from another machine since then."


class _ManifestRun(NamedTuple):
    """An entry of `kcli manifest`. `passwords` has the user and the mechanism of each password that it has set."""

    id: str
    cluster_id: str | None
    when: str
    what: str
    undoes: str | None
    outcome: str
    passwords: Collection[tuple[str, str]]


def _read_run(entry: str, document: Document) -> _ManifestRun:
    passwords = {(user, field) for section, user, field, _, new in document["changes"] if section == "users" and new}
    fields = {name: document[name] for name in _ManifestRun._fields if name in document}
    return _ManifestRun(id=entry, passwords=passwords, **fields)


_MANIFESTS = Journal("manifest", "journal-manifest", _read_run, missing="")


def later_password(cluster_id: str | None, entry_id: str, user: str, mechanism: str) -> str | None:
    """Return the id of a later change than `entry_id` that may have set this password, or None."""

    def is_later(entry: ChangeEntry | _ManifestRun) -> bool:
        return entry_order(entry.id) > entry_order(entry_id)

    for change in takewhile(is_later, config_journal.JOURNAL.newest_first(cluster_id)):
        if _may_set_password(change, user, mechanism):
            return change.id
    for run in filter(is_later, _MANIFESTS.newest_first(cluster_id)):
        if (user, mechanism) in run.passwords:
            return run.id
    return None


def _may_set_password(change: ChangeEntry, user: str, mechanism: str) -> bool:
    """An entry that has only replaced or deleted passwords has no values, so its mechanisms are unknown."""
    if change.what == UNDO or (change.details["types"], change.details["names"]) != (["users"], [user]):
        return False
    names = {*change.former, *change.details.get("unrecorded", ())}
    return mechanism in names or not names
