"""kcli reassign demote: take leadership away from brokers before their maintenance."""

import click

from kcli.client.admin import Admin
from kcli.command_line import options
from kcli.commands.reassign_partitions.end_maintenance import end_demotions
from kcli.commands.reassign_partitions.planning import Planner, PlanOptions, planner_options, show_and_execute
from kcli.reassignments.planner import demotion
from kcli.report import Report
from kcli.text.units import brokers_text

COPY_OPTIONS = ("throttle", "moves_per_broker", "max_moving_bytes", "max_disk", "add_brokers")
EXAMPLES = """
    kcli reassign demote 2
    kcli reassign demote 2 --execute
    kcli reassign demote 2 --end --execute
"""


@click.command(cls=options.Tool, examples=EXAMPLES)
@click.argument("brokers", metavar="BROKER...", type=options.INT, nargs=-1, required=True)
@click.option("--end", is_flag=True, help="End the demotion: wait until the brokers are in sync, and let them lead.")
@planner_options
def demote(admin: Admin | None, brokers: tuple[int, ...], end: bool, plan_options: PlanOptions) -> Report:
    """Move leadership away from brokers without copying data. --end restores it.

    The brokers become the last replica of each of their partitions, so they do not regain leadership after a restart or
    from a later plan. A run on this machine follows the demotion. The exit code is 1 if they still lead a partition.
    """
    demoted = frozenset(brokers)
    if end:
        return end_demotions(admin, demoted, plan_options)
    planner = Planner(
        action="demote",
        title=f"Demote {brokers_text(demoted)}",
        make_moves=lambda layout: demotion.demote(layout, demoted),
        explain=lambda comparison: demotion.remaining_leaderships(
            comparison.before.layout, comparison.after.layout, demoted
        ),
        demoted=tuple(sorted(demoted)),
        only_reorders=True,
    )
    return show_and_execute(admin, planner, plan_options)


# A demotion copies nothing.
demote.params = [parameter for parameter in demote.params if parameter.name not in COPY_OPTIONS]
