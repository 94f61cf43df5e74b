"""kcli reassign place: move partitions to where their placement rules want them."""

import click

from kcli.client.admin import Admin
from kcli.command_line import options
from kcli.commands.reassign_partitions.planning import Planner, PlanOptions, planner_options, show_and_execute
from kcli.errors import UsageError
from kcli.printing import print_message
from kcli.reassignments.model import Moves, ReplicaLayout
from kcli.reassignments.planner import obstacles, replica_placement
from kcli.report import Report

EXAMPLES = """
    kcli reassign place --rules rules.json
    kcli reassign place --rules rules.json --plan-file plan.json
    {"version": 1, "rules": [{"topics": "orders.*", "brokers": [1, 2, 3], "replication_factor": 3}]}
    {"version": 1, "rules": [{"topics": "audit", "racks": ["a", "b"], "leaders": [2, 1]}]}
"""


@click.command(cls=options.Tool, examples=EXAMPLES)
@planner_options
def place(admin: Admin | None, plan_options: PlanOptions) -> Report:
    """Move partitions to the brokers or racks that their placement rules specify.

    The rules are a JSON file, as in the examples. The first rule that matches a topic applies.
    """
    rules_file = plan_options.rules_file
    if rules_file is None:
        raise UsageError(
            "Missing required option(s): rules", "Add --rules FILE, or set --placement-rules on the context."
        )

    def make_moves(layout: ReplicaLayout) -> Moves:
        moves = replica_placement.apply_rules(layout, rules_file.rules)
        for line in replica_placement.unused_expressions(layout, (rule.topics for rule in rules_file.rules)):
            print_message(line)
        return moves

    planner = Planner(
        "place",
        f"Place by {rules_file.path}",
        make_moves,
        explain=obstacles.unhealthy_destinations,
        named_topics=lambda layout: layout.policy.rules,
        limit="place moves only what the rules require.",
        serves_goal=lambda layout, move: replica_placement.obeys_rules(layout, rules_file.rules, move),
    )
    return show_and_execute(admin, planner, plan_options)
