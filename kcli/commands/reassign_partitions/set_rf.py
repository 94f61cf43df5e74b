"""kcli reassign set-rf: change the replication factor of topics."""

import click

from kcli.client.admin import Admin
from kcli.client.model import Reassignment
from kcli.command_line import options
from kcli.commands.reassign_partitions.planning import Planner, PlanOptions, planner_options, show_and_execute
from kcli.errors import UsageError
from kcli.reassignments.model import Moves, ReplicaLayout
from kcli.reassignments.planner import obstacles, replica_placement
from kcli.report import Report

EXAMPLES = """
    kcli reassign set-rf orders 3
    kcli reassign set-rf --topic 'orders.*' 3 --plan-file plan.json
    kcli reassign set-rf --topic orders 2 --yes
"""


@click.command("set-rf", cls=options.Tool, examples=EXAMPLES)
@click.argument("words", metavar="[TOPIC]", nargs=-1, shell_complete=options.topic_names)
@click.argument("factor", metavar="N", type=options.INT)
@click.option(
    "--topic",
    metavar="REGEX",
    shell_complete=options.topic_names,
    help="The topics to change: a regular expression that matches whole names.",
)
@planner_options
def set_rf(
    admin: Admin | None, words: tuple[str, ...], factor: int, topic: str | None, plan_options: PlanOptions
) -> Report:
    """Increase or decrease the replication factor of topics, copying as little data as possible."""
    if len(words) + (topic is not None) != 1:
        raise UsageError(
            "The topics are specified in more than one argument" if words else "No topic is specified",
            "Use set-rf TOPIC N or set-rf --topic REGEX N. Separate several topics with commas: orders,payments",
        )
    expression = words[0] if topic is None else topic

    def make_moves(layout: ReplicaLayout) -> Moves:
        return replica_placement.set_replication_factor(layout, expression, factor)

    def serves_goal(layout: ReplicaLayout, move: Reassignment) -> bool:
        sets_factor = len(move.target) == factor and len(move.adding) != len(move.removing)
        return sets_factor and move.topic in replica_placement.selected_topics(layout, expression, ())

    planner = Planner(
        "set-rf",
        f"Replication factor {factor} for {expression}",
        make_moves,
        explain=obstacles.unhealthy_destinations,
        named_topics=lambda layout: replica_placement.selected_topics(layout, expression, ()),
        limit="set-rf only adds or removes replicas, and keeps the leaders.",
        serves_goal=serves_goal,
    )
    return show_and_execute(admin, planner, plan_options)
