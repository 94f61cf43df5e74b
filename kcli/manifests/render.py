"""Plans of manifests and their results: as text, and as data for --output json."""

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence

from kcli.errors import BrokerError, few_lines, few_of
from kcli.manifests.kinds import KINDS, shown, title
from kcli.manifests.kinds.configs import ConfigsKind
from kcli.manifests.model import ACLS, ID, USERS, Change, Cost, Plan, Problem, Severity, Step, Values
from kcli.manifests.notation import acl_sentences
from kcli.manifests.notation.values import in_order
from kcli.report import printable
from kcli.text.joining import join_lines
from kcli.text.units import count_of

# Lists of problems and of losses have at most this many lines.
MAX_PROBLEMS = 50
MAX_LOSSES = 40
MAX_PROBLEM_LENGTH = 400
ADD = "add"
CHANGE = "change"
REMOVE = "remove"
SIGNS = {ADD: "+", CHANGE: "~", REMOVE: "-"}
CONFIGS_STEPS = {kind.configs_step for kind in KINDS.values() if isinstance(kind, ConfigsKind)}
ACTIVITIES = {step: activity for kind in KINDS.values() for step, activity in kind.activities.items()}


def problems(file_problems: Sequence[Problem], *, as_warnings: bool = False) -> list[str]:
    def line(problem: Problem) -> str:
        label = "warning: " if as_warnings or problem.severity == Severity.WARNING else ""
        path = f"{problem.path}: " if problem.path else ""
        text = printable(f"{problem.file}, line {problem.line}: {label}{path}{problem.message}")
        return text if len(text) <= MAX_PROBLEM_LENGTH else f"{text[:MAX_PROBLEM_LENGTH]} ..."

    return few_lines([*map(line, file_problems)], MAX_PROBLEMS)


def action(change: Change) -> str:
    """Return ADD, CHANGE or REMOVE for a change.

    A config set for the first time on an existing resource is a CHANGE.
    """
    if all(value is None for value in change.new.values()):
        return REMOVE
    is_new = all(value is None for value in change.old.values())
    can_add = change.step == Step.CREATE_TOPICS or KINDS[change.resource.section].fields_are_added
    return ADD if is_new and can_add else CHANGE


def _shown_action(change: Change) -> str:
    """Return the action to display: resetting a config is a CHANGE, so that it does not look like a deleted topic."""
    return CHANGE if change.step in CONFIGS_STEPS else action(change)


def plan_text(plan: Plan, cluster: str) -> str:
    """The whole plan, in the order in which it is carried out."""
    changes = [
        line
        for change in plan.changes
        for line in (
            *_lines(change, SIGNS[_shown_action(change)], plan.inherited.get(change.resource, {})),
            *(f"    {note}" for note in plan.costs.get(change.key, Cost()).notes),
        )
    ]
    blocks = [
        [f"Cluster {cluster}"],
        changes,
        _block("Extra in the cluster; only apply --prune deletes it:", _extra_lines(plan.extras)),
        _block("Extra in the cluster, and outside of manages; never deleted:", _extra_lines(plan.unowned)),
        _block("What may break:", (f"! {warning}" for warning in plan.warnings)),
        [*plan.notes, *plan.throttle, summary(plan)],
    ]
    return "\n".join(join_lines(block) for block in blocks if block)


def _block(heading: str, lines: Iterable[str]) -> list[str]:
    body = [*lines]
    return [heading, *body] if body else []


def _extra_lines(changes: Iterable[Change]) -> Iterator[str]:
    return (line for change in changes for line in _lines(change, "?", {}))


def _lines(change: Change, sign: str, inherited: Values) -> list[str]:
    resource = change.resource
    start = f"{sign} {title(change.resource)}"
    if resource.section == ACLS:
        return [f"{start}: {sentence}" for sentence in acl_sentences.join(change.new)]
    if change.step in (Step.CREATE_TOPICS, Step.DELETE_TOPICS):
        values = change.new if change.step == Step.CREATE_TOPICS else change.old
        fields = ", ".join(f"{field} {shown(resource, field, values[field])}" for field in in_order(values))
        return [f"{start} ({fields})" if fields else start]
    lines = []
    for field, new in change.new.items():
        old = change.old[field]
        name = printable(KINDS[resource.section].short_field(field))
        if resource.section == USERS:
            text = "password" if old is None or new is None else "password is set again"
            text += f", iterations {old} -> {new}" if old and new and old != new else ""
        elif new is None:
            text = shown(resource, field, old) + (" -> not set" if sign != "?" else "")
        elif old is None and field in inherited:
            text = f"{shown(resource, field, inherited[field])} (default) -> {shown(resource, field, new)}"
        else:
            text = f"{shown(resource, field, old)} -> " * (sign != SIGNS[ADD]) + shown(resource, field, new)
        lines.append(f"{start}: {name} {text}")
    return lines


def _count(changes: Iterable[Change]) -> Counter[str]:
    """Count changes by action. A created or deleted topic counts once; otherwise each ACL and each value counts."""
    counts = Counter[str]()
    for change in changes:
        counts[_shown_action(change)] += (
            1 if change.step in (Step.CREATE_TOPICS, Step.DELETE_TOPICS) else len(change.new)
        )
    return counts


def count(changes: Iterable[Change]) -> int:
    return _count(changes).total()


def count_changes(changes: Iterable[Change]) -> str:
    return count_of(count(changes), "change")


def summary(plan: Plan) -> str:
    counts = _count(plan.changes)
    extras = count((*plan.extras, *plan.unowned))
    text = (
        f"{counts[ADD]} to add, {counts[CHANGE]} to change, {counts[REMOVE]} to remove"
        if counts
        else "Nothing to change"
    )
    text += f"; {extras} extra" if extras else ""
    return f"{text}; {count_of(len(plan.misplaced), 'partition')} misplaced." if plan.misplaced else f"{text}."


def losses(plan: Plan) -> list[str]:
    """Return the lines for a separate prompt on topics that are deleted or lose records; empty if no record is lost."""
    losing = [
        (change, cost)
        for change in plan.changes
        if (cost := plan.costs.get(change.key, Cost())).deletes_records or change.step == Step.DELETE_TOPICS
    ]
    if not any(cost.deletes_records for _, cost in losing):
        return []
    losing.sort(key=lambda loss: (loss[1].records is not None, -(loss[1].records or 0)))
    lines = [f"  {title(change.resource)}: {'; '.join(cost.notes)}" for change, cost in losing]
    total = count_of(sum(cost.records or 0 for _, cost in losing), "record")
    total = f"up to {total}" if any(cost.is_bound for _, cost in losing) else total
    if any(cost.records is None for _, cost in losing):
        total = (
            f"{total} and an unknown number"
            if any(cost.records for _, cost in losing)
            else "an unknown number of records"
        )
    deleted = sum(change.step == Step.DELETE_TOPICS for change, _ in losing)
    topics = f"{count_of(deleted, 'topic')} and " if deleted else ""
    return [f"This deletes {topics}{total}:", *few_lines(lines, MAX_LOSSES)]


def rejections(rejected_changes: Iterable[tuple[Change, BrokerError]]) -> list[str]:
    """Return a line for each distinct rejection message, with the resources that it applies to."""
    by_reason = dict[str, dict[str, None]]()
    for change, rejection in rejected_changes:
        by_reason.setdefault(rejection.message, {})[title(change.resource)] = None
    return [f"{few_of(titles)}: {printable(reason)}" for reason, titles in by_reason.items()]


def unappliable(rejection: str) -> str:
    return f"apply would fail: {rejection}"


def rejected(plan: Plan) -> tuple[str, ...]:
    lines = few_lines(plan.rejections, MAX_PROBLEMS)
    return ("The plan cannot be applied, and nothing was changed:", *(f"  {line}" for line in lines))


def moved_by_others(topics: Sequence[str]) -> str:
    return f"Somebody else is also changing the replication factor of {few_of(topics)}, so undo will not restore it."


def progress(step: Step, number: int, total: int) -> str:
    """Return the progress line for a batch that is starting, whose `number` is from 1 to `total`."""
    return f"[{number}/{total}] {ACTIVITIES[step]}"


def done(made: Sequence[Change], undo_command: str | None) -> str:
    return f"Done: {count_changes(made)}.\n" + (f"To undo it: {undo_command}\n" if undo_command else "")


def stopped(made: Sequence[Change], planned: Sequence[Change], undo_command: str | None) -> str:
    text = f"Stopped after {count(made)} of {count_changes(planned)}. Repeat the command to replan and continue."
    return f"{text}\nTo undo what was done: {undo_command}" if undo_command else text


def plan_data(command: str, cluster_id: str | None, plan: Plan) -> dict[str, object]:
    def with_cost(change: Change) -> dict[str, object]:
        cost = plan.costs.get(change.key, Cost())
        return _change_data(change) | {
            "deletesRecords": cost.deletes_records,
            "records": cost.records,
            "bytesToCopy": cost.bytes_to_copy,
            "groups": [*cost.groups],
            "notes": [*cost.notes],
        }

    misplaced = [{"topic": topic, "partition": partition} for topic, partition in plan.misplaced]
    return {
        "action": command,
        "clusterId": cluster_id,
        "equal": not (plan.changes or plan.extras or plan.unowned),
        "changes": [*map(with_cost, plan.changes)],
        "extras": [
            _change_data(change) | {"managed": is_managed}
            for is_managed, changes in ((True, plan.extras), (False, plan.unowned))
            for change in changes
        ],
        "warnings": [*plan.warnings],
        "refusals": [*plan.rejections],
        **({"misplaced": misplaced} if misplaced else {}),
        "notes": [*plan.notes],
    }


def _change_data(change: Change) -> dict[str, object]:
    return {
        "step": change.step.json_name,
        "action": action(change),
        "section": change.resource.section,
        "name": change.resource.name,
        "values": [
            {"name": field, "old": change.old[field], "new": new} for field, new in change.new.items() if field != ID
        ],
    }


def result_data(
    outcome: str, made: Sequence[Change] = (), entry: str | None = None, failures: Sequence[str] = ()
) -> dict[str, object]:
    return {"outcome": outcome, "made": [*map(_change_data, made)], "journal": entry, "failures": [*failures]}
