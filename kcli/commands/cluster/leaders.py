"""kcli cluster leader, coordinator: show which broker of a local cluster has this role, or move the role."""

from functools import partial

import click

from kcli.cluster import leaders
from kcli.command_line import argparse4j, options
from kcli.commands.cluster.cluster_directory import (
    approve_change,
    cluster_under_test,
    dir_option,
    local_groups,
    local_partitions,
    timeout_option,
)
from kcli.errors import UsageError
from kcli.report import Report, printable

LEADER_EXAMPLES = """
    kcli cluster leader orders-0
    kcli cluster leader orders-0 --to 2
"""
COORDINATOR_EXAMPLES = """
    kcli cluster coordinator --group billing
    kcli cluster coordinator --group billing --to 1
    kcli cluster coordinator --transactional-id payments --to 2
"""

MAX_DIGITS = 10

to_option = click.option("--to", type=options.INT, metavar="NODE", help="Move it to this broker.")


@click.command(cls=argparse4j.Tool, examples=LEADER_EXAMPLES)
@click.argument("name", metavar="TOPIC-PARTITION", shell_complete=local_partitions)
@to_option
@timeout_option
@dir_option
@options.output
def leader(name: str, to: int | None, timeout_s: float, path: str | None) -> Report:
    """Show the leader of a partition in the local cluster, or move leadership to another replica.

    With --to, the command returns when all nodes know the new leader, which also becomes the preferred leader.
    """
    topic, _, number = name.rpartition("-")
    if not (topic and number.isascii() and number.isdigit() and len(number) <= MAX_DIGITS):
        raise UsageError(f"'{name}' is not a partition.", "Use the format TOPIC-PARTITION, such as orders-0.")
    cluster = cluster_under_test(path)
    partition = int(number)
    if to is not None:
        approve_change(cluster)
        leaders.move_leader(cluster, topic, partition, to, timeout_s)
    node = leaders.leader(cluster, topic, partition)
    text = f"{name} has no leader.\n" if node is None else f"Broker {node} leads {name}.\n"
    return Report(text, {"topic": topic, "partition": partition, "leader": node})


@click.command(
    cls=argparse4j.Tool,
    exclusive=[("--group", "--transactional-id")],
    examples=COORDINATOR_EXAMPLES,
    positional=options.Positional("--group"),
)
@click.option("--group", metavar="GROUP", shell_complete=local_groups, help="The consumer, share or streams group.")
@click.option("--transactional-id", metavar="ID", help="The transactional id.")
@to_option
@timeout_option
@dir_option
@options.output
def coordinator(
    group: str | None, transactional_id: str | None, to: int | None, timeout_s: float, path: str | None
) -> Report:
    """Show the coordinator of a group or a transactional id in the local cluster, or move it to another broker.

    The group or id does not have to exist yet. All others in the same partition of the internal topic move with it.
    """
    if group is None and transactional_id is None:
        raise UsageError("one of the arguments --group --transactional-id is required")
    cluster = cluster_under_test(path)
    subject = leaders.Coordinated(group, transactional_id)
    if to is not None:
        approve_change(cluster)
        leaders.move_coordinator(cluster, subject, to, timeout_s)
    node = leaders.coordinator(cluster, subject, approve_creation=partial(approve_change, cluster))
    text = f"The {subject} has no coordinator." if node is None else f"Broker {node} coordinates the {subject}."
    return Report(f"{printable(text)}\n", {"group": group, "transactionalId": transactional_id, "coordinator": node})
