"""What a run has changed, and the plan that reverts it as far as that is possible."""

from collections.abc import Collection, Iterable, Mapping

from kcli.client.connection.properties import HIDDEN
from kcli.manifests import kinds
from kcli.manifests.kinds import KINDS, shown, title
from kcli.manifests.model import (
    ID,
    IDEMPOTENT_STEPS,
    RANGE,
    REPLICAS,
    TOPICS,
    UNSPECIFIED,
    USERS,
    Change,
    Edit,
    Edits,
    Plan,
    Resource,
    State,
    Step,
    Values,
)
from kcli.manifests.notation.values import in_order
from kcli.manifests.plan.diff import ordered_changes
from kcli.topics.plan import internal_topics

NOT_RESTORED = "Cannot be restored: "
# For each field, its value before a run and after it.
Fields = Mapping[str, tuple[str | None, str | None]]
Record = Mapping[Resource, Fields]


def with_changes(record: Record, changes: Iterable[Change]) -> Record:
    """Return a manifest run's undo record (the old and new value of each field) extended by `changes`.

    The old value in `changes` replaces the recorded one if a killed run never sent the recorded change. A topic whose
    replicas are only partly added, or also by somebody else, keeps its recorded replication factor.
    """
    result = dict(record)
    for change in changes:
        fields = dict(result.get(change.resource, {}))
        for field, new in change.new.items():
            old = change.old[field]
            if field in fields and (old == fields[field][1] or (field == REPLICAS and _is_mixed(old, *fields[field]))):
                old = fields[field][0]
            fields[field] = old, new
        result[change.resource] = fields
    return result


def _is_mixed(factor: str | None, recorded_old: str | None, recorded_new: str | None) -> bool:
    return RANGE in (factor or "") or RANGE in (recorded_old or "") or recorded_old == recorded_new


def replication_factors(record: Record) -> dict[str, tuple[str, str]]:
    """Return the old and the new replication factor of the topics that a manifest run has started to move."""
    sides = {name: record[Resource(TOPICS, name)][REPLICAS] for name in moved_topics(record)}
    return {name: (str(old), str(new)) for name, (old, new) in sides.items()}


def with_previous_factors(record: Record, factors: Mapping[str, tuple[str, str]]) -> Record:
    """Return the record with these old and new replication factors of topics."""
    resources = {Resource(TOPICS, name): sides for name, sides in factors.items()}
    return {**record, **{key: {**record.get(key, {}), REPLICAS: sides} for key, sides in resources.items()}}


def with_topic_ids(record: Record, state: State) -> Record:
    """Return the record with missing topic IDs filled in, so `undo` cannot touch another topic of the same name."""
    result = dict(record)
    for resource, fields in record.items():
        if resource.section == TOPICS and resource in state:
            topic_id = state[resource][ID]
            old_id, new_id = fields.get(ID, (topic_id, UNSPECIFIED))
            if new_id == UNSPECIFIED:
                result[resource] = {**fields, ID: (old_id, topic_id)}
    return result


def moved_topics(record: Record) -> list[str]:
    """Return the topics whose replication factor a manifest run has changed, or has started to change."""
    topics = ((resource.name, fields) for resource, fields in record.items() if resource.section == TOPICS)
    return [name for name, fields in topics if None not in fields.get(REPLICAS, (None,))]


def unreported_values(record: Record, state: State) -> Edits:
    """Return the values that a manifest run has set but a broker does not report yet.

    Only idempotent changes are considered.
    """
    unreported = dict[Resource, dict[str, str | None]]()
    for resource, fields in record.items():
        current = state.get(resource, {})
        if resource.section == TOPICS and fields.get(ID) != (current.get(ID), current.get(ID)):
            continue
        for field, (old, new) in fields.items():
            is_missing = current.get(field) == old and new not in (old, HIDDEN)
            if is_missing and KINDS[resource.section].step(field, old, new) in IDEMPOTENT_STEPS:
                unreported.setdefault(resource, {})[field] = new
    return unreported


def plan_undo(record: Record, state: State, replaced_passwords: Collection[tuple[Resource, str]] = ()) -> Plan:
    """Plan the changes that restore the previous values.

    Values changed again since are skipped and listed in `notes`.

    replaced_passwords  the users and mechanisms whose passwords have been set again, which `state` cannot show
    """
    edits = dict[Resource, Edit]()
    notes = list[str]()
    for resource, fields in record.items():
        current = state.get(resource, {})
        if resource.section == TOPICS and ID in fields and fields[ID][0] != fields[ID][1]:
            edits[resource], reasons = _undo_existence(resource, fields, current)
        elif resource.section == TOPICS and not current:
            reasons = ["it has since been deleted"]
        elif resource.section == TOPICS and ID in fields and fields[ID][0] != current[ID]:
            reasons = ["it has since been recreated"]
        else:
            edits[resource], reasons = _undo_fields(resource, fields, current, replaced_passwords)
        notes += [f"{NOT_RESTORED}{title(resource)}: {reason}." for reason in reasons]
    return Plan(state, ordered_changes(state, edits), notes=tuple(notes))


def _undo_existence(resource: Resource, fields: Fields, current: Values) -> tuple[Edit, list[str]]:
    old_id, new_id = fields[ID]
    if old_id is None:
        if current and new_id not in (UNSPECIFIED, current[ID]):
            return {}, ["it has since been recreated and is not changed"]
        return {ID: None} if current else {}, []
    if current:
        if current[ID] == old_id:
            return {}, []
        previous = {field: old for field, (old, _) in fields.items() if old is not None and field != ID}
        layout = ", ".join(f"{field} {shown(resource, field, previous[field])}" for field in in_order(previous))
        return {}, [f"its records and offsets are lost, and another topic has its name; it had {layout}"]
    original = {field: old for field, (old, _) in fields.items() if old is not None} | {ID: UNSPECIFIED}
    if most_replicas := original.pop(REPLICAS).rpartition(RANGE)[2]:
        original[REPLICAS] = most_replicas
    return original, ["its records and committed offsets are lost; it is recreated empty"]


def _undo_fields(
    resource: Resource, fields: Fields, current: Values, replaced_passwords: Collection[tuple[Resource, str]]
) -> tuple[Edit, list[str]]:
    edit = dict[str, str | None]()
    reasons = list[str]()
    for field, (old, new) in fields.items():
        now = current.get(field)
        if resource.section == USERS and old is not None:
            if now == new:
                reasons.append(f"its previous {field} password, which brokers do not report")
        elif now == old:
            continue
        elif (resource, field) in replaced_passwords:
            reasons.append(f"its {field} password has since been changed again and remains")
        elif now != new and not (field == REPLICAS and RANGE in (now or "")):
            reasons.append(f"{field} has since been changed again and remains {shown(resource, field, now)}")
        elif reason := KINDS[resource.section].why_permanent(field, old):
            reasons.append(reason)
        else:
            edit[field] = old
    return edit, reasons


def without_losses(plan: Plan, entry: str, *, prune: bool) -> Plan:
    """Return the undo plan without the deletions of topics that have received records since they were created.

    plan   the plan, with its costs
    prune  delete such topics anyway, except for internal topics
    """
    staying = set[tuple[Step, Resource]]()
    notes = list[str]()
    for change in plan.changes:
        if change.step != Step.DELETE_TOPICS or not (cost := plan.costs[change.key]).deletes_records:
            continue
        if kinds.is_internal(change.resource):
            reason = internal_topics.warning(change.resource.name)
        elif prune:
            continue
        else:
            reason = f"'undo {entry} --prune' deletes it; that {'; '.join(cost.notes)}."
        staying.add(change.key)
        notes.append(f"Stays: {title(change.resource)}. {reason}")
    changes = tuple(change for change in plan.changes if change.key not in staying)
    return plan._replace(changes=changes, notes=(*plan.notes, *notes))
