"""Compare a manifest with the state of a cluster, and put the changes into a safe order."""

from collections.abc import Iterable, Iterator, Sequence

from kcli.client.model.acls import EVERY
from kcli.errors import Setup, few_of
from kcli.manifests.model import (
    ACLS,
    ALL_BROKERS,
    BROKERS,
    FEATURES,
    GROUPS,
    ID,
    PARTITIONS,
    QUOTAS,
    RANGE,
    REPLICAS,
    TOPICS,
    UNSPECIFIED,
    USERS,
    Change,
    Edit,
    Edits,
    Manifest,
    Plan,
    Resource,
    State,
    Step,
    Values,
)
from kcli.manifests.plan import acl_sentences, names, values
from kcli.report import printable
from kcli.text.units import count_of
from kcli.topics.plan.selection import MIN_ISR
from kcli_security.scram import MIN_ITERATIONS

NOUNS = {TOPICS: "topic", ACLS: "acl", USERS: "user", QUOTAS: "quota", GROUPS: "group", BROKERS: "broker"}
# The steps that set a field of a section, and that remove one.
STEPS = {
    FEATURES: (Step.FEATURES, Step.FEATURES),
    BROKERS: (Step.BROKER_SETTINGS, Step.BROKER_SETTINGS),
    TOPICS: (Step.TOPIC_SETTINGS, Step.TOPIC_SETTINGS),
    GROUPS: (Step.GROUP_SETTINGS, Step.GROUP_SETTINGS),
    QUOTAS: (Step.SET_QUOTAS, Step.REMOVE_QUOTAS),
    ACLS: (Step.GRANT, Step.REVOKE),
    USERS: (Step.SET_PASSWORDS, Step.DELETE_PASSWORDS),
}
NEVER_EXTRA = (ID, PARTITIONS, REPLICAS)  # every topic has them


def check_cluster(manifest: Manifest, cluster_id: str | None) -> None:
    """Raises Setup: the manifest names another cluster."""
    if manifest.cluster_id not in (None, cluster_id):
        message = f"The manifest is for the cluster {manifest.cluster_id}, not for {cluster_id}"
        raise Setup(message, "Check --bootstrap-server or --context.")


def make_plan(manifest: Manifest, state: State, *, prune: bool = False, set_passwords: bool = False) -> Plan:
    """The changes that give a cluster what a manifest says. state: with all that the manifest names or manages"""
    edits = {
        resource: _edit(resource, desired, state.get(resource), set_passwords)
        for resource, desired in manifest.resources.items()
    }
    extras, unowned = dict[Resource, Edit](), dict[Resource, Edit]()
    for resource, current in state.items():
        if names.is_managed(manifest.scope, resource):
            extras[resource] = _removal(resource, manifest.resources.get(resource), current)
        elif resource in manifest.resources and resource.section != FEATURES:
            unowned[resource] = _removal(resource, manifest.resources[resource], current)
    if prune:
        edits |= {resource: {**edits.get(resource, {}), **removal} for resource, removal in extras.items()}
    changes = ordered_changes(state, edits)
    return Plan(
        state,
        changes,
        () if prune else ordered_changes(state, extras),
        ordered_changes(state, unowned),
        tuple(refusal for change in changes for refusal in _refusals(change, set_passwords)),
        tuple(_notes(manifest, state, set_passwords)),
    )


def _edit(resource: Resource, desired: Values, current: Values | None, set_passwords: bool) -> Edit:
    if resource.section == USERS:
        existing = current or {}
        return {
            mechanism: iterations or existing.get(mechanism, str(MIN_ITERATIONS))
            for mechanism, iterations in desired.items()
            if set_passwords or mechanism not in existing or iterations not in (UNSPECIFIED, existing[mechanism])
        }
    if current is None:
        return {ID: UNSPECIFIED, **desired} if resource.section == TOPICS else desired
    return {field: value for field, value in desired.items() if current.get(field) != value}


def _removal(resource: Resource, desired: Values | None, current: Values) -> Edit:
    if resource == (BROKERS, ALL_BROKERS):  # controllers set this themselves, and refuse to remove it (KIP-966)
        desired = {MIN_ISR: "", **(desired or {})}
    if desired is None:
        return dict.fromkeys(current)
    return dict.fromkeys(field for field in current if field not in desired and field not in NEVER_EXTRA)


def ordered_changes(state: State, edits: Edits) -> tuple[Change, ...]:
    """Split edits into the changes of each step. An edit of a topic's ID creates or deletes it."""
    changes = list[Change]()
    for resource, edit in edits.items():
        current = state.get(resource, {})
        steps = dict[Step, dict[str, str | None]]()
        if resource.section == TOPICS and ID in edit:
            is_deleted = edit[ID] is None
            steps = {Step.DELETE_TOPICS: dict.fromkeys(current)} if is_deleted else {Step.CREATE_TOPICS: dict(edit)}
        else:
            for field, value in edit.items():
                steps.setdefault(_step(resource.section, field, current.get(field), value), {})[field] = value
        changes += [
            Change(step, resource, {field: current.get(field) for field in new}, new) for step, new in steps.items()
        ]
    return tuple(sorted(changes, key=lambda change: change.key))


def _step(section: str, field: str, old: str | None, new: str | None) -> Step:
    if section == TOPICS and field == PARTITIONS:
        return Step.ADD_PARTITIONS
    if section == TOPICS and field == REPLICAS:
        fewest = int(str(old).partition(RANGE)[0])
        return Step.ADD_REPLICAS if int(str(new)) > fewest else Step.REMOVE_REPLICAS
    if section == ACLS and acl_sentences.is_denial(field):
        return Step.REMOVE_DENIALS if new is None else Step.DENY
    return STEPS[section][new is None]


def _refusals(change: Change, set_passwords: bool) -> Iterator[str]:
    for field, new in change.new.items():
        old = change.old[field]
        if old is None or new is None:
            continue
        if change.step == Step.ADD_PARTITIONS and int(new) < int(old):
            yield (
                f"{title(change.resource)} has {old} partitions, and cannot get {new}: Kafka never removes partitions, "
                f"since their records would be lost. Write {old}, or move to a new topic."
            )
        elif change.step == Step.FEATURES and int(new) < int(old):
            yield f"{field} is at level {old}, and going down to {new} may lose metadata. Use kcli features downgrade."
        elif change.step == Step.SET_PASSWORDS and not set_passwords:
            yield (
                f"{title(change.resource)} has {old} iterations for {field}, not {new}. Changing them sets the "
                "password again: add --set-passwords."
            )


def _notes(manifest: Manifest, state: State, set_passwords: bool) -> Iterator[str]:
    existing = [key for key in manifest.passwords if key[1] in state.get(Resource(USERS, key[0]), {})]
    if existing and not set_passwords:
        yield (
            f"Not compared, since brokers do not report them: {count_of(len(existing), 'existing password')}. "
            "apply --set-passwords sets them again."
        )
    if others := _other_principals(manifest, state):
        yield f"Outside of manages, and with ACLs for topics of this manifest: {printable(few_of(others))}."
    if manifest.scope is None:
        yield "There is no manages, so only what the manifest names was compared."


def _other_principals(manifest: Manifest, state: State) -> list[str]:
    """Those that the manifest knows nothing of, and that are allowed something on one of its topics."""
    topics = {name for section, name in manifest.resources if section == TOPICS}
    others = {
        resource: sentences
        for resource, sentences in state.items()
        if resource.section == ACLS
        and resource not in manifest.resources
        and not names.is_managed(manifest.scope, resource)
    }
    if not (topics and others and manifest.scope):
        return []
    prefixes = {name[:length] for name in topics for length in range(1, len(name) + 1)}
    return sorted(
        {
            names.principal_key(entry.principal)
            for (kind, name, match), entry in acl_sentences.all_acls(others)
            if kind == "TOPIC" and entry.permission == acl_sentences.ALLOW
            if (name in prefixes if match == acl_sentences.PREFIXED else name in topics or name == EVERY)
        }
    )


def title(resource: Resource) -> str:
    """A resource in messages: "topic orders"."""
    if resource.section == FEATURES:
        return FEATURES
    return f"{NOUNS[resource.section]} {printable(names.key_of(resource))}"


def shown(resource: Resource, field: str, value: str | None) -> str:
    """A value in messages."""
    return "not set" if value is None else printable(values.short_value(resource.section, field, value)) or '""'


def still_to_do(changes: Iterable[Change], seen: State, state: State) -> tuple[list[Change], list[str]]:
    """The changes without what somebody else has done meanwhile, and a line for each thing that they did differently.

    seen   the state that the changes were planned from
    state  that of their resources now
    """
    remaining, conflicts = list[Change](), list[str]()
    for change in changes:
        resource, current = change.resource, state.get(change.resource, {})
        if change.step != Step.SET_PASSWORDS and not differences({resource: change.new}, state):
            continue
        if resource.section == TOPICS and current.get(ID) != seen.get(resource, {}).get(ID):
            event = "deleted" if not current else "created" if resource not in seen else "deleted and created again"
            conflicts.append(f"{title(resource)} was {event}")
            continue
        fields = [field for field, old in change.old.items() if current.get(field) == old]
        conflicts += [
            f"{title(resource)}: {field} was {shown(resource, field, old)}, "
            f"and is now {shown(resource, field, current.get(field))}"
            for field, old in change.old.items()
            if current.get(field) != old and (current.get(field) != change.new[field] or resource.section == USERS)
        ]
        if fields:
            remaining.append(change.part(fields))
    return remaining, conflicts


def differences(expected: Edits, state: State) -> list[str]:
    """A line for each value that a cluster does not have. UNSPECIFIED ids and iterations stand for any."""
    lines = []
    for resource, fields in expected.items():
        current = state.get(resource, {})
        if resource.section == TOPICS and bool(current) != (fields.get(ID, UNSPECIFIED) is not None):
            lines.append(f"{title(resource)} {'exists' if current else 'does not exist'}")
            continue
        for field, value in fields.items():
            is_any = value == UNSPECIFIED and (field == ID or resource.section == USERS) and field in current
            if current.get(field) != value and not is_any:
                now, then = (shown(resource, field, side) for side in (current.get(field), value))
                lines.append(f"{title(resource)}: {printable(field)} is {now} instead of {then}")
    return lines


def outcome(changes: Sequence[Change], base: Edits) -> Edits:
    """The values after some changes, added to `base`."""
    result = {resource: dict(fields) for resource, fields in base.items()}
    for change in changes:
        result.setdefault(change.resource, {}).update(change.new)
    return result
