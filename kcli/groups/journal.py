"""The journal of offsets: the committed offsets of groups before each change. All commands for groups share it."""

from collections.abc import Iterable, Mapping

from kcli.changes.journal import Document, Journal
from kcli.client.admin import Admin
from kcli.client.model import TopicPartition
from kcli.client.model.groups import CommittedOffset, OffsetChange
from kcli.groups.render import resets as render

Offsets = Mapping[str, Mapping[TopicPartition, CommittedOffset | None]]  # by group; None: nothing was committed


def record_change(
    admin: Admin, what: str, former: Offsets, new: Offsets | None = None, undoes: str | None = None
) -> str | None:
    """Write an entry before a change; return its id, or None if it cannot be written, which does not stop the change.

    new  None: the offsets are deleted
    """
    new = {name: dict.fromkeys(rows) for name, rows in former.items()} if new is None else new
    documents = {"former": render.offset_rows(former), "new": render.offset_rows(new)}
    return JOURNAL.add(admin.cluster_id(), what, **documents, undoes=undoes)


def _read(entry: str, document: Document) -> OffsetChange:
    former, new = (_offsets(document.get(part, ())) for part in ("former", "new"))
    return OffsetChange(
        entry, document["cluster_id"], document["when"], document["what"], former, new, document.get("undoes")
    )


def _offsets(rows: Iterable[Document]) -> dict[str, dict[TopicPartition, CommittedOffset | None]]:
    offsets: dict[str, dict[TopicPartition, CommittedOffset | None]] = {}
    for row in rows:
        committed = (
            None if row["offset"] is None else CommittedOffset(row["offset"], row["leaderEpoch"], row["metadata"])
        )
        offsets.setdefault(row["group"], {})[row["topic"], row["partition"]] = committed
    return offsets


JOURNAL = Journal(
    "consumer-groups",
    "journal-offsets",
    _read,
    missing="The journal has no change of offsets",
    elsewhere="Look at --bootstrap-server.",
)
