"""kcli reassign drain, set-rf, balance, place: make a plan, show its effects, and write it or carry it out."""

import sys
from collections.abc import Callable, Mapping
from functools import wraps
from typing import Any, NamedTuple

import click

from kcli.client.admin import Admin
from kcli.client.model import ConfigResource
from kcli.client.model.moves import ANY, ReassignmentPlan, TargetReplicas
from kcli.command_line import options, suggestions
from kcli.command_line.confirmation import Subject, ask
from kcli.command_line.printing import print_safely
from kcli.commands.reassign_partitions.plan import balancing
from kcli.commands.reassign_partitions.plan_files import write_plan
from kcli.errors import Failure, Usage
from kcli.files import documents
from kcli.reassignments import batches, render, render_batches
from kcli.reassignments.batches import ApplyOptions, Task
from kcli.reassignments.layout import query_layout
from kcli.reassignments.model import MovePreview, PlacementRule, ReplicaLayout
from kcli.reassignments.options import with_apply_options
from kcli.reassignments.output import print_text
from kcli.reassignments.plan import replica_placement
from kcli.reassignments.plan.preview import copy_warnings, preview
from kcli.reassignments.plan.replica_placement import Moves
from kcli.reassignments.throttles import warn_of_throttles
from kcli.report import Report
from kcli.text.units import count_of
from kcli.topics.plan.selection import MIN_ISR

DRAIN_EXAMPLES = """
    kcli reassign drain 3
    kcli reassign drain 3 4 --plan-file plan.json
    kcli reassign drain 3 --execute --throttle 50MB --watch
"""
SET_RF_EXAMPLES = """
    kcli reassign set-rf --topic orders 3
    kcli reassign set-rf --topic 'orders.*' 3 --plan-file plan.json
    kcli reassign set-rf --topic orders 2 --yes
"""
BALANCE_EXAMPLES = """
    kcli reassign balance
    kcli reassign balance --leaders-only --execute
    kcli reassign balance --plan-file plan.json
"""
PLACE_EXAMPLES = """
    kcli reassign place --rules rules.json
    kcli reassign place --rules rules.json --plan-file plan.json
    {"version": 1, "rules": [{"topics": "orders.*", "brokers": [1, 2, 3], "replication_factor": 3}]}
    {"version": 1, "rules": [{"topics": "audit", "racks": ["a", "b"], "leaders": [2, 1]}]}
"""
OPTIONS = (
    click.option("--dry-run", is_flag=True, help="Only show the effects of the plan. That is the default."),
    click.option("--plan-file", metavar="FILE", help="Write the plan, for 'kcli reassign apply FILE'."),
    click.option("--execute", is_flag=True, help="Ask, and then carry out the plan like 'apply'."),
    click.option("--yes", is_flag=True, help="Carry out the plan without asking."),
)


class PlanOptions(NamedTuple):
    """What to do with a plan: write it to a file, carry it out, both, or only show it. yes: do not ask"""

    file: str | None
    execute: bool
    yes: bool
    apply_options: ApplyOptions


def with_plan_options(function: Callable[..., Any]) -> Callable[..., Any]:
    """Add these options and those of `apply`; the function gets them as `plan_options`, a PlanOptions."""

    @wraps(function)
    def run(**values: Any) -> Any:
        dry_run, file = values.pop("dry_run"), values.pop("plan_file")
        execute, yes = values.pop("execute"), values.pop("yes")
        if dry_run and (execute or yes):
            raise Usage(f"--dry-run and --{'execute' if execute else 'yes'} contradict each other")
        parsed = PlanOptions(file, execute or yes, yes, values.pop("apply_options"))
        return function(plan_options=parsed, **values)

    decorated = with_apply_options(run)
    for option in reversed(OPTIONS):
        decorated = option(decorated)
    return decorated


@click.command(cls=options.Tool, examples=DRAIN_EXAMPLES)
@click.argument("brokers", metavar="BROKER...", type=options.INT, nargs=-1, required=True)
@with_plan_options
@options.connection
@options.output
def drain(admin: Admin, brokers: tuple[int, ...], plan_options: PlanOptions) -> Report:
    """Move all replicas of some brokers to the other brokers.

    A partition without a leader cannot move, since none of the brokers with its records is alive; it is named.
    """
    title = f"Drain broker{'s' if len(brokers) > 1 else ''} {', '.join(map(str, brokers))}"

    def make_moves(layout: ReplicaLayout) -> Moves:
        return replica_placement.drain(layout, brokers)

    return _show_and_execute(admin, "drain", title, make_moves, plan_options, skip_leaderless=True)


@click.command("set-rf", cls=options.Tool, examples=SET_RF_EXAMPLES)
@click.argument("factor", metavar="N", type=options.INT)
@click.option(
    "--topic",
    metavar="REGEX",
    required=True,
    shell_complete=options.topic_names,
    help="The topics: a regular expression for whole names.",
)
@with_plan_options
@options.connection
@options.output
def set_rf(admin: Admin, factor: int, topic: str, plan_options: PlanOptions) -> Report:
    """Change the replication factor of topics, with as few copies as possible."""

    def make_moves(layout: ReplicaLayout) -> Moves:
        return replica_placement.set_replication_factor(layout, topic, factor)

    return _show_and_execute(admin, "set-rf", f"Replication factor {factor} for {topic}", make_moves, plan_options)


@click.command(cls=options.Tool, examples=BALANCE_EXAMPLES)
@click.option("--leaders-only", is_flag=True, help="Only change the leaders, which copies nothing.")
@with_plan_options
@options.connection
@options.output
def balance(admin: Admin, leaders_only: bool, plan_options: PlanOptions) -> Report:
    """Spread replicas, leaders and bytes evenly over the brokers; partitions keep their racks."""
    if leaders_only:
        return _show_and_execute(admin, "balance", "Balance leaders", balancing.balance_leaders, plan_options)
    return _show_and_execute(admin, "balance", "Balance", balancing.balance, plan_options)


@click.command(cls=options.Tool, examples=PLACE_EXAMPLES)
@click.option(
    "--rules",
    "rules_file",
    metavar="FILE",
    required=True,
    help="JSON as below: which brokers or racks may have which topics. The first rule that matches a topic applies.",
)
@with_plan_options
@options.connection
@options.output
def place(admin: Admin, rules_file: str, plan_options: PlanOptions) -> Report:
    """Move partitions to the brokers or racks that a file of rules assigns to them."""
    rules = tuple(map(parse_rule, documents.load(rules_file, "placement-rules")["rules"]))

    def make_moves(layout: ReplicaLayout) -> Moves:
        moves = replica_placement.apply_rules(layout, rules)
        for line in replica_placement.unused_rules(layout, rules):
            print_safely(line, err=True)
        return moves

    return _show_and_execute(admin, "place", f"Place by {rules_file}", make_moves, plan_options)


def parse_rule(row: Mapping[str, Any]) -> PlacementRule:
    def as_tuple(field: str) -> Any:
        return tuple(row[field]) if field in row else None

    return PlacementRule(
        row["topics"], as_tuple("brokers"), as_tuple("racks"), row.get("replication_factor"), as_tuple("leaders") or ()
    )


def _refuse_moves_in_progress(admin: Admin) -> None:
    moves = admin.list_partition_reassignments()
    if moves:
        raise Failure(
            f"{count_of(len(moves), 'reassignment')} in progress: a plan made now would soon be outdated",
            "To list them:",
            command=("reassign", "--list"),
        )


def _min_isr(admin: Admin, topics: list[str]) -> dict[str, int]:
    resources = [ConfigResource("topic", name) for name in topics]
    configs = admin.describe_configs(resources, [MIN_ISR]) if topics else {}
    return {
        resource.name: int(setting.value)
        for resource, settings in configs.items()
        if isinstance(settings, tuple)
        for setting in settings
        if setting.name == MIN_ISR and setting.value is not None
    }


def _show_and_execute(
    admin: Admin,
    action: str,
    title: str,
    make_moves: Callable[[ReplicaLayout], Moves],
    plan_options: PlanOptions,
    *,
    skip_leaderless: bool = False,
) -> Report:
    """Make a plan, show its effects, and do what the options say.

    skip_leaderless  leave out, and name, partitions that have no leader to copy from; else the run waits for them
    """
    if plan_options.execute and not plan_options.yes and not sys.stdin.isatty():
        raise Usage("There is no terminal to ask for confirmation", "Use --yes, or --plan-file FILE to read it first.")
    _refuse_moves_in_progress(admin)
    current = query_layout(admin)
    moves = make_moves(current.layout)
    skipped = current.leaderless & moves.keys() if skip_leaderless else frozenset()
    failures = render_batches.skipped(sorted(skipped))
    moves = {key: replicas for key, replicas in moves.items() if key not in skipped}
    throttle = plan_options.apply_options.throttle if plan_options.apply_options.throttle > 0 else None
    min_isr = _min_isr(admin, sorted({topic for topic, _ in moves}))
    effects = preview(current.layout, moves, throttle=throttle, min_isr=min_isr, disks=current.layout.disks)
    effects = effects._replace(warnings=(*effects.warnings, *copy_warnings(current.layout, moves)))
    targets = tuple(TargetReplicas(*key, moves[key], (ANY,) * len(moves[key])) for key in sorted(moves))
    plan = ReassignmentPlan(targets, current.cluster_id, {key: current.layout.partitions[key] for key in moves})
    print_text(render_batches.preview(title, effects, throttle))
    if plan_options.file is not None and moves:
        write_plan(plan_options.file, plan)
        print_text(f"\nThe plan is in {plan_options.file}.\n")
    data = _data(action, plan, effects, plan_options)
    subject = Subject(admin, {topic for topic, _ in moves})
    if not (plan_options.execute and moves) or not (plan_options.yes or ask("\nCarry it out?", subject=subject)):
        warn_of_throttles(admin)
        return Report(_next_step(plan, plan_options), {**data, "applied": None}, failures)
    resume = () if plan_options.file is None else ("apply", plan_options.file)
    report = batches.carry_out(admin, plan, plan_options.apply_options, Task(resume))
    return report._replace(data={**data, "applied": report.data}, failures=(*report.failures, *failures))


def _next_step(plan: ReassignmentPlan, plan_options: PlanOptions) -> str:
    """How a plan that was only shown can be carried out."""
    if not plan.targets:
        return ""
    if plan_options.file is None:
        return f"\n{render_batches.DRY_RUN}\n"
    return f"Carry it out with: {suggestions.suggest_command('reassign', 'apply', plan_options.file)}\n"


def _data(action: str, plan: ReassignmentPlan, effects: MovePreview, plan_options: PlanOptions) -> dict[str, object]:
    return {
        "action": action,
        "clusterId": plan.cluster_id,
        "plan": render.document(plan.targets),
        "planFile": plan_options.file if plan.targets else None,
        "preview": render_batches.preview_data(effects),
    }
