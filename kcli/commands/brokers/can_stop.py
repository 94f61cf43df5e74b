"""kcli brokers can-stop: check whether clients could keep working without certain brokers or controllers."""

from collections.abc import Sequence
from typing import NamedTuple

import click

from kcli.brokers import outage_text
from kcli.brokers.plan.outages import Outage
from kcli.client.connection import Connection
from kcli.command_line import options
from kcli.command_line.option_types import Duration
from kcli.doctor.model import Snapshot
from kcli.doctor.stopping import wait_for_stop
from kcli.errors import UsageError
from kcli.report import Report

EXAMPLES = """
    kcli brokers can-stop 2 && systemctl restart kafka
    kcli brokers can-stop 2 5 --output json
    kcli brokers can-stop --rack eu-west-1a --wait --timeout 600
"""
CANNOT_STOP = 2


class StopRequest(NamedTuple):
    ids: Sequence[int]
    racks: Sequence[str]
    wait: bool
    timeout_s: int | None


@click.command("can-stop", cls=options.Tool, examples=EXAMPLES)
@click.argument("ids", metavar="[ID]...", type=options.INT, nargs=-1)
@click.option("--rack", "racks", metavar="RACK", multiple=True, help="Check all brokers in this rack; repeatable.")
@click.option("--wait", is_flag=True, help="Wait until it is safe to stop. Fails immediately if waiting cannot help.")
@click.option(
    "--timeout", "timeout_s", type=Duration("seconds", click.IntRange(1)), help="With --wait: the timeout in seconds."
)
@options.connection(opened=False)
@options.output
@options.gathered(request=StopRequest)
def can_stop(connection: Connection, request: StopRequest) -> Report:
    """Check whether it is safe to stop brokers or controllers, for example in a rolling restart.

    It is safe if no partition would go offline or reject writes with acks=all, and the quorum would keep its majority.
    Exits with 0 if it is safe, 2 if it is not, and 1 if that cannot be determined. Changes nothing.
    """
    if not request.ids and not request.racks:
        raise UsageError("Specify broker ids or --rack.")
    if request.timeout_s and not request.wait:
        raise UsageError("--timeout requires --wait")
    outage, snapshot = wait_for_stop(
        connection,
        request.ids,
        request.racks,
        should_wait=lambda forecast: request.wait and forecast.outage.can_recover,
        timeout_s=request.timeout_s,
    )
    return _report(outage, snapshot, request.racks, has_waited=request.wait)


def _report(outage: Outage, snapshot: Snapshot, racks: Sequence[str], *, has_waited: bool) -> Report:
    brokers = {broker.id for broker in snapshot.brokers}
    silent = snapshot.contact_problems.keys()
    subject = outage_text.node_names(outage.nodes, "broker" if brokers.issuperset(outage.nodes) else "node")
    advice = []
    if racks and outage.quorum and (separate := {*outage.quorum.voters} - brokers - {*outage.nodes}):
        names = outage_text.node_names(separate, "controller")
        advice.append(f"The cluster does not report the rack of {names}. If any of them will also stop, add their ids.")
    if not all(partition.can_recover for partition in outage.partitions):
        advice.append("Waiting will not help. Add replicas with 'kcli reassign set-rf', or move them with 'drain'.")
    elif not outage.can_recover:
        advice.append(
            "Waiting will not help. A quorum needs three controllers to tolerate one failure, and five to tolerate two."
        )
    elif not outage.is_harmless and not has_waited:
        advice.append("With --wait, the command waits until the others have caught up.")
    return Report(
        outage_text.text(outage, subject, silent),
        outage_text.data(outage, silent),
        exit_code=0 if outage.is_harmless else CANNOT_STOP,
        advice="\n".join(advice) or None,
    )
