"""What the user sees before a reassignment run: its moves, its warnings, and the confirmation prompt."""

from kcli.client.admin import Admin
from kcli.command_line import prompts
from kcli.command_line.confirmation import Subject, prompt_yes_no
from kcli.errors import ConfigurationError
from kcli.printing import print_message
from kcli.reassignments import cordons, render
from kcli.reassignments.model import MAX_DISK, ReplicaMove
from kcli.reassignments.planner.preview import too_few_replicas
from kcli.reassignments.plans.copies import duration_notice, throttle_warnings
from kcli.reassignments.runs import render_runs, throttles
from kcli.reassignments.runs.plan import first_look
from kcli.reassignments.runs.plan.cancellations import below_min_isr_if_cancelled
from kcli.reassignments.runs.plan.next_batch import NEVER
from kcli.reassignments.runs.preparation import PreparedRun
from kcli.reassignments.throttles import throttle_claims


def planned_changes(admin: Admin, run: PreparedRun) -> list[str]:
    """Return the remaining steps of the plan, for a dry run, and print its warnings."""
    _warn_of_lost_replicas(run)
    _show_duration(run)
    for line in render_runs.skipped_partitions(run.preview.skipped):
        print_message(line)
    restored = cordons.restorations(admin, run.task.previous_cordons)
    moving = {copy.topic_partition for copy in run.preview.moving}
    targets = [
        target
        for target in run.state.targets
        if target.topic_partition in run.copies and target.topic_partition not in moving
    ]
    replicas = {target.topic_partition: run.first.replicas(target.topic_partition) for target in targets}
    return [
        *(f"restore the former cordons of {change.name}" for change in restored),
        *(f"cordon {change.name}" for change in cordons.additions(admin, run.plan.cordons)),
        *(f"cancel the move of {partition}" for partition in sorted(run.goal.to_cancel)),
        *(f"wait for {partition}, which is moving" for partition in sorted(moving)),
        *render.planned_moves(targets, replicas),
        *render.planned_releases(throttle_claims.places(run.state.throttle.claims)),
    ]


def confirm_run(admin: Admin, run: PreparedRun) -> None:
    """Show a reassignment's replica moves, unless they were already shown, and prompt for confirmation.

    Raises ConfigurationError if the user declines.
    """
    if not run.has_moves:
        return
    title = run.task.title
    if title is not None:
        _show_moves(run, title)
        _warn_of_lost_replicas(run)
    if run.options.fixed_rate is not None:
        for warning in throttle_warnings(run.copies.values(), run.options.fixed_rate):
            print_message(f"Warning: {warning}")
    if title is None:
        return
    _show_duration(run)
    subject = Subject(admin, {topic for topic, _ in run.first.partitions})
    if not run.task.yes and prompts.can_prompt() and not prompt_yes_no("Apply this plan?", subject=subject):
        raise ConfigurationError("Nothing was changed.")


def describe_start(admin: Admin, run: PreparedRun) -> None:
    """Print notices about the state of the cluster at the start of a run, such as moves in progress."""
    preview = run.preview
    cluster = run.first
    if run.state.health.ignored and run.options.pace.abort_on != NEVER and run.has_moves:
        names = render_runs.names(sorted(run.state.health.ignored))
        print_message(f"Already under-replicated, and not in the plan: {names}.")
    for line in render_runs.resumed(len(preview.done), [copy.topic_partition for copy in preview.moving]):
        print_message(line)
    # The cancellations of an unfinished run change the order of replicas, too.
    is_first_attempt = not run.is_resumed and (run.task.undone is None or run.task.undone.outcome == "done")
    if is_first_attempt and (changed := first_look.overwritten_changes(run.plan, run.goal, cluster)):
        print_message(f"Somebody else has changed {render_runs.names(changed)}; the plan overrides that change.")
    if not (cluster.moves or preview.moving or run.state.throttle.claims):
        throttles.warn_of_throttles(admin)
    is_limit_given = run.options.max_disk != MAX_DISK
    if unmeasured := first_look.unmeasured_brokers(run.copies.values(), cluster, is_limit_given=is_limit_given):
        print_message(render_runs.unmeasured(unmeasured))


def _show_moves(run: PreparedRun, title: str) -> None:
    moves = [
        ReplicaMove(
            target.topic_partition,
            before=run.first.replicas(target.topic_partition),
            after=target.replicas,
            size=run.state.sizes.get(target.topic_partition),
            log_dirs={broker: target.directories[broker] for broker in run.copies[target.topic_partition].relocating},
        )
        for target in run.state.targets
        if target.topic_partition in run.copies
    ]
    broker = run.cluster.brokers[0]
    where = f"on the cluster {run.cluster.id or 'without an id'} ({broker.host}:{broker.port})"
    print_message(render_runs.moves(f"{title} {where}", moves))


def _warn_of_lost_replicas(run: PreparedRun) -> None:
    """Warn if a lower replication factor or a cancellation leaves too few replicas for min.insync.replicas."""
    targets = {
        target.topic_partition: target.replicas for target in run.state.targets if target.topic_partition in run.copies
    }
    replicas = {partition: run.first.replicas(partition) for partition in targets}
    for warning in too_few_replicas(replicas, targets, run.goal.min_isr):
        print_message(f"Warning: {warning}")
    cancelled = [run.first.moves[partition] for partition in sorted(run.goal.to_cancel.keys() & run.first.moves.keys())]
    if endangered := below_min_isr_if_cancelled(cancelled, run.first.partitions, run.goal.min_isr):
        print_message(f"Warning: {render_runs.below_min_isr(endangered)}")


def _show_duration(run: PreparedRun) -> None:
    rate = run.options.fixed_rate
    if rate and (notice := duration_notice(run.copies.values(), rate, run.options.pace.moves_per_broker)):
        print_message(notice)
