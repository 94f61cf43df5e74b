"""The journal of reassignments: what was started on which cluster, and where the replicas were before.

An entry is written before the first change. It also holds the intent of its run, which reads it in every round
(`live_entry`): other commands on this machine change the throttle or stop the run by changing the entry.
"""

from collections.abc import Collection, Iterable, Mapping
from contextlib import suppress
from typing import Any

from kcli import guard
from kcli.changes import journal
from kcli.changes.journal import Document, Journal, entry_order
from kcli.client.model import Reassignment, TopicPartition
from kcli.client.model.moves import (
    STORED_CLAIM_FIELDS,
    Claims,
    ConfigKey,
    ReassignmentPlan,
    RecordedReassignment,
    TargetReplicas,
    ThrottleClaim,
)
from kcli.errors import Failure
from kcli.reassignments import render
from kcli.reassignments.rules.documents import cordons_document, parse_cordons, parse_targets
from kcli.reassignments.rules.entries import is_unfinished, own_moves, resumed_entry

AUTO = "auto"
# How many of a cluster's entries are searched for runs to resume, and for throttles and cordons. Each may be large.
RECENT_ENTRIES = 50


def new_entry(
    action: str,
    cluster_id: str | None,
    targets: Iterable[TargetReplicas],
    previous: Iterable[TargetReplicas],
    topic_ids: Mapping[str, str],
) -> RecordedReassignment:
    """An entry that has no id until it is saved."""
    plan = tuple(targets)
    ids = {topic: topic_ids[topic] for topic in sorted({target.topic for target in plan})}
    return RecordedReassignment(
        id="",
        cluster_id=cluster_id,
        began=journal.timestamp(),
        plan=plan,
        former=tuple(previous),
        action=action,
        topic_ids=ids,
    )


def save(entry: RecordedReassignment) -> str | None:
    """Write or update an entry and return its id, or None if it cannot be written; the reassignment still continues.

    Raises ChangeNotAllowed: the guard allows no change.
    """
    document: Document = {
        "cluster_id": entry.cluster_id,
        "began": entry.began,
        **({"action": entry.action} if entry.action else {}),
        **({"planner": entry.planner} if entry.planner else {}),
        "undoes": entry.undoes,
        "plan": render.document(entry.plan),
        "former": render.document(entry.former),
        **({"of_manifest": True} if entry.of_manifest else {}),
        **({"demoted": [*entry.demoted]} if entry.demoted else {}),
        "cordons": cordons_document(entry.cordons),
        "former_cordons": cordons_document(entry.previous_cordons),
        "topic_ids": entry.topic_ids,
        "max_disk": entry.max_disk,
        "throttle": entry.throttle,
        "limits": entry.limits,
        "stop_requested": entry.stop_requested,
        "claims": claims_document(entry.claims),
        **({"taken_over": True} if entry.is_taken_over else {}),
    }
    if not entry.id:
        return JOURNAL.write(document)
    guard.approve_change()
    JOURNAL.complete(entry.id, **document, outcome=entry.outcome)
    return entry.id


def record_throttle(entry: str, bytes_per_s: int | None) -> None:
    JOURNAL.complete(entry, throttle=bytes_per_s)


def record_claims(entry: str, claims: Claims) -> None:
    JOURNAL.complete(entry, claims=claims_document(claims))


def record_end(entry: str, broker: int) -> None:
    """Record in a journal entry that a broker is no longer drained or demoted."""
    JOURNAL.complete(entry, ended=sorted({*JOURNAL.read(entry).ended, broker}))


def forget_cordons(entry: str, brokers: Collection[int]) -> None:
    """Record that these brokers have rejected their cordons, so that a rollback leaves them alone."""
    previous = {
        broker: paths for broker, paths in JOURNAL.read(entry).previous_cordons.items() if broker not in brokers
    }
    JOURNAL.complete(entry, former_cordons=cordons_document(previous))


def claims_document(claims: Claims) -> list[Document]:
    return [key._asdict() | dict(zip(STORED_CLAIM_FIELDS, claims[key], strict=True)) for key in sorted(claims)]


def readable_ids() -> tuple[str, ...]:
    try:
        return JOURNAL.ids()
    except Failure:  # a reassignment works without a journal, and says so when it writes its entry
        return ()


def recent_entries(cluster_id: str | None) -> list[RecordedReassignment]:
    """Return a cluster's most recent readable entries, newest first. `history` reports corrupt entries."""
    entries = list[RecordedReassignment]()
    for entry_id in reversed(readable_ids()):
        if len(entries) == RECENT_ENTRIES:
            break
        with suppress(Failure):
            if (entry := JOURNAL.read(entry_id)).cluster_id == cluster_id:
                entries.append(entry)
    return entries


def demotions_in_effect(cluster_id: str | None, *, after: str | None = None) -> list[RecordedReassignment]:
    """Return the demotions that were not rolled back, the newest last; with `after`, only those since that entry."""
    entry_ids = [entry for entry in readable_ids() if after is None or entry_order(entry) > entry_order(after)]
    return _entries_in_effect("demoted", cluster_id, entry_ids)


def drains_in_effect(cluster_id: str | None) -> list[RecordedReassignment]:
    """Return the drains that were not rolled back, the newest last."""
    return _entries_in_effect("cordons", cluster_id, readable_ids())


def _entries_in_effect(field: str, cluster_id: str | None, entry_ids: Collection[str]) -> list[RecordedReassignment]:
    entries = [entry for entry in JOURNAL.entries_with(field, entry_ids) if entry.cluster_id == cluster_id]
    undone = {rollback.undoes for rollback in JOURNAL.entries_with("undoes", entry_ids)} if entries else set()
    return [entry for entry in entries if entry.id not in undone]


def unfinished_entry(
    cluster_id: str | None, moves: Mapping[TopicPartition, Reassignment], relocating: Collection[TopicPartition] = ()
) -> RecordedReassignment | None:
    """Return the newest journal entry that has the target of one of these moves; None if there is none or it ended."""
    for entry in recent_entries(cluster_id):
        if own_moves(entry, moves, relocating):
            return entry if is_unfinished(entry) else None
    return None


def record_cancellation(
    cluster_id: str | None,
    partitions: Collection[TopicPartition],
    cancelled: Collection[TopicPartition] | None = None,
    *,
    by_entry: str | None = None,
) -> None:
    """Record that a command has stopped each `--execute` of a cancelled move, if it has no other partitions.

    partitions  those of the cancelled plan
    cancelled   those that were still moving; by default, all. A move belongs to the newest entry with its partition
    by_entry    the id of the entry whose run has cancelled them, as a rollback does
    """
    without_entry = {*(partitions if cancelled is None else cancelled)}
    for entry in recent_entries(cluster_id):
        if entry.id == by_entry:
            continue
        planned = {target.topic_partition for target in entry.plan}
        is_started = entry.action == "execute" and entry.outcome is None
        if is_started and planned & without_entry and planned.issubset(partitions):
            JOURNAL.complete(entry.id, outcome="stopped")
        without_entry -= planned


def record_completion(cluster_id: str | None, plan: ReassignmentPlan) -> None:
    """Record that `--verify` has found the plan of an `--execute` complete."""
    entry = resumed_entry(recent_entries(cluster_id), plan, None)
    if entry and entry.action == "execute" and entry.outcome is None:
        JOURNAL.complete(entry.id, outcome="done")


def parse_claims(documents: list[Any]) -> Claims:
    return {
        ConfigKey(*map(claim.get, ConfigKey._fields)): ThrottleClaim(*map(claim.get, STORED_CLAIM_FIELDS))
        for claim in documents
    }


def _read(entry: str, document: Document) -> RecordedReassignment:
    claims = parse_claims(document.get("claims", []))
    return RecordedReassignment(
        entry,
        document["cluster_id"],
        document["began"],
        parse_targets(document["plan"]),
        parse_targets(document["former"]),
        action=document.get("action"),
        planner=document.get("planner"),
        undoes=document.get("undoes"),
        outcome=document.get("outcome"),
        cordons=parse_cordons(document.get("cordons", {})),
        previous_cordons=parse_cordons(document.get("former_cordons", {})),
        of_manifest=bool(document.get("of_manifest")),
        topic_ids=document.get("topic_ids"),
        max_disk=document.get("max_disk"),
        throttle=document.get("throttle"),
        limits=document.get("limits", {}),
        stop_requested=document.get("stop_requested", False),
        claims=claims,
        is_taken_over=bool(document.get("taken_over")),
        demoted=tuple(document.get("demoted", ())),
        ended=tuple(document.get("ended", ())),
    )


JOURNAL = Journal(
    "reassign-partitions",
    "journal",
    _read,
    command="reassign",
    missing="The journal has no entry",
    noun="entry",
    elsewhere="Check --bootstrap-server.",
    indent=None,
)
