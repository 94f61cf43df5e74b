"""kcli metadata-quorum describe: the status and the replication of the quorum."""

import click

from kcli.client.admin import Admin
from kcli.clock import wall_clock_ms
from kcli.command_line import argparse4j, options
from kcli.commands.metadata_quorum import plan, render
from kcli.report import Report


@click.command(cls=argparse4j.Tool, examples="kcli metadata-quorum describe --status")
@click.option("--status", is_flag=True, help="Show a summary: leader, epoch, high watermark, lag and voters.")
@click.option("--replication", is_flag=True, help="Show the offset and lag of each replica of the metadata log.")
@click.option("--human-readable", is_flag=True, help="With --replication: show relative times instead of timestamps.")
@argparse4j.connection
@options.output
def describe(admin: Admin, controllers: bool, status: bool, replication: bool, human_readable: bool) -> Report:
    """Show the quorum's leader, its members and their replication lag."""
    plan.check_describe(status=status, replication=replication, human_readable=human_readable)
    quorum = admin.describe_quorum()
    leader = plan.leader(quorum)
    if status:
        cluster = admin.describe_cluster(controllers=controllers)
        lag = plan.max_lag(quorum)
        return Report(render.status(quorum, cluster.id, *lag), render.status_data(quorum, cluster.id, *lag))
    ages = None
    if human_readable:
        now_ms = wall_clock_ms()
        ages = [
            (
                plan.age_ms(member.last_fetch_timestamp_ms, now_ms, "last fetch"),
                plan.age_ms(member.last_caught_up_timestamp_ms, now_ms, "last caught up"),
            )
            for member, _ in render.members(quorum)
        ]
    return Report(render.replication(quorum, leader, ages), render.replication_data(quorum, leader))
