"""The journal of settings: their values before each change."""

from collections.abc import Mapping
from contextlib import AbstractContextManager
from typing import NamedTuple

from kcli.changes.journal import UNDO, Document, Journal
from kcli.client.admin import Admin
from kcli.commands.configs.entities import SettingsEdit

Values = Mapping[str, str | float | None]


class Change(NamedTuple):
    """A change in the journal. `types` and `names` are those of ConfigEntities.

    former    the values before the change, None where nothing was set
    new       the values that were set, None where one was deleted; entries of older versions lack them
    defaults  the values in effect where nothing was set, as far as they are known
    undoes    the change that this one reverted
    """

    id: str
    cluster_id: str | None
    when: str
    what: str
    types: tuple[str, ...]
    names: tuple[str, ...]
    former: Values
    new: Values
    defaults: Values
    undoes: str | None


def keeping(admin: Admin, edit: SettingsEdit, undoes: str | None) -> AbstractContextManager[None]:
    """Write an entry before a change, and remove it if the change is refused. Secrets are left out."""
    return JOURNAL.keeping(
        admin.cluster_id(),
        "alter" if undoes is None else UNDO,
        types=edit.entities.types,
        names=edit.entities.names,
        former=dict(edit.former),
        new={name: edit.new[name] for name in edit.former},
        defaults=dict(edit.defaults),
        undoes=undoes,
    )


def _read(entry: str, document: Document) -> Change:
    return Change(
        entry,
        document["cluster_id"],
        document["when"],
        document["what"],
        tuple(document["types"]),
        tuple(document["names"]),
        document["former"],
        document.get("new", {}),
        document.get("defaults", {}),
        document.get("undoes"),
    )


JOURNAL = Journal("configs", "journal-configs", _read, missing="The journal has no change of settings")
