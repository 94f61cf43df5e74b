"""The journal of reassignments: what was started on which cluster, and where the replicas were before.

The outcome is added to an entry later: JOURNAL.complete(entry, outcome=...).
"""

from collections.abc import Collection, Iterable

from kcli.changes import journal
from kcli.changes.journal import Document, Journal
from kcli.client.model import TopicPartition
from kcli.client.model.moves import Cordons, RecordedReassignment, TargetReplicas
from kcli.reassignments import render
from kcli.reassignments.plan.documents import cordons_document, is_valid_journal_entry, parse_cordons, parse_targets


def record(
    action: str,
    cluster_id: str | None,
    targets: Iterable[TargetReplicas],
    former: Iterable[TargetReplicas],
    undoes: str | None = None,
    *,
    of_manifest: bool = False,
) -> str | None:
    """Write an entry, and return its id.

    Returns None if it cannot be written; the reassignment continues without it.
    """
    return JOURNAL.write(
        {
            "cluster_id": cluster_id,
            "began": journal.timestamp(),
            "action": action,
            "undoes": undoes,
            "plan": render.document(targets),
            "former": render.document(former),
            **({"of_manifest": True} if of_manifest else {}),
        }
    )


def record_cordons(entry: str, cordons: Cordons, former: Cordons) -> None:
    """Add to an entry what its plan cordons, and the former cordons of the brokers on which that has changed them."""
    JOURNAL.complete(entry, cordons=cordons_document(cordons), former_cordons=cordons_document(former))


def record_cancellation(cluster_id: str | None, keys: Collection[TopicPartition]) -> None:
    """Record that `--cancel` has stopped the last `--execute`, if these are all of its partitions."""
    entry = JOURNAL.newest_readable(cluster_id)
    if entry and entry.action == "execute" and entry.outcome is None and {row.key for row in entry.plan} <= {*keys}:
        JOURNAL.complete(entry.id, outcome="stopped")


def _read(entry: str, document: Document) -> RecordedReassignment:
    return RecordedReassignment(
        entry,
        document["cluster_id"],
        document["began"],
        parse_targets(document["plan"]),
        parse_targets(document["former"]),
        document.get("action"),
        document.get("undoes"),
        document.get("outcome"),
        parse_cordons(document.get("cordons", {})),
        parse_cordons(document.get("former_cordons", {})),
        bool(document.get("of_manifest")),
    )


JOURNAL = Journal(
    "reassign-partitions",
    "journal",
    _read,
    command="reassign",
    missing="The journal has no entry",
    noun="entry",
    elsewhere="Check --bootstrap-server.",
    quick_check=is_valid_journal_entry,
    indent=None,
)
