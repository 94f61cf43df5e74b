"""kcli brokers can-stop: whether clients could go on working without some brokers or controllers."""

import math
import time
from collections.abc import Sequence
from typing import NamedTuple

import click

from kcli.brokers import outage_text
from kcli.brokers.plan.outages import Outage, predict_outage, rules_from_settings
from kcli.client.connection import Connection
from kcli.command_line import options
from kcli.command_line.printing import print_safely
from kcli.doctor import plan
from kcli.doctor.model import Snapshot
from kcli.doctor.snapshot import take_snapshot
from kcli.errors import Failure, Unreachable, Usage, few_of
from kcli.report import Report
from kcli.text import spelling

EXAMPLES = """
    kcli brokers can-stop 2 && systemctl restart kafka
    kcli brokers can-stop 2 5 --output json
    kcli brokers can-stop --rack eu-west-1a --wait --timeout 600
"""
CANNOT_STOP = 2
POLL_S = 1.0


class StopRequest(NamedTuple):
    ids: Sequence[int]
    racks: Sequence[str]
    wait: bool
    timeout_s: int | None


@click.command("can-stop", cls=options.Tool, examples=EXAMPLES)
@click.argument("ids", metavar="[ID]...", type=options.INT, nargs=-1)
@click.option("--rack", "racks", metavar="RACK", multiple=True, help="All brokers of this rack; can be repeated.")
@click.option("--wait", is_flag=True, help="Wait until the answer is yes, unless waiting cannot help.")
@click.option(
    "--timeout", "timeout_s", type=click.IntRange(1), metavar="S", help="With --wait: give up after so many seconds."
)
@options.connection(opened=False)
@options.output
@options.gathered(request=StopRequest)
def can_stop(connection: Connection, request: StopRequest) -> Report:
    """Say whether brokers or controllers can be stopped together, and if not, why. Changes nothing.

    They can if no partition would be offline or refuse writes with acks=all, and the quorum keeps its majority. The
    exit code is 0 for yes, 2 for no, and 1 if the cluster does not tell.
    """
    if not request.ids and not request.racks:
        raise Usage("Name the brokers by their ids, or with --rack.")
    if request.timeout_s and not request.wait:
        raise Usage("--timeout goes with --wait")
    deadline = time.monotonic() + (request.timeout_s or math.inf)
    printed_summary = None
    while True:
        snapshot = take_snapshot(options.admin_factory(), connection, (plan.BROKERS, plan.TOPICS, plan.QUORUM))
        outage = _predict(snapshot, request.ids, request.racks)
        if outage.is_harmless or not request.wait or not outage.can_recover or time.monotonic() >= deadline:
            return _report(outage, snapshot, request.racks, has_waited=request.wait)
        if (summary := outage_text.summary(outage)) != printed_summary:
            print_safely(f"Waiting, because {summary}.", err=True)
            printed_summary = summary
        time.sleep(POLL_S)


def _predict(snapshot: Snapshot, ids: Sequence[int], racks: Sequence[str]) -> Outage:
    """Raises Failure if a part of the cluster's state is unknown: then neither answer would be true."""
    if snapshot.cluster is None:
        problem = next(filter(None, snapshot.addresses.values()))
        raise Unreachable(problem.message, problem.advice)
    if not snapshot.reachable:
        raise Unreachable("No broker answers at the address that it advertises.", "To see why:", command=("doctor",))
    # Without an active controller the answer is no, whatever else is missing.
    if snapshot.unknown and not snapshot.has_no_controller:
        part, reasons = next(iter(snapshot.unknown.items()))
        raise Failure(f"The {part} could not be read, so the answer is unknown: {reasons[0]}")
    topics = [description.topic for description in snapshot.topics or ()]
    rules = {topic.name: rules_from_settings(snapshot.topic_settings.get(topic.name, {})) for topic in topics}
    # Brokers before Kafka 4.0 do not list those that are down.
    brokers = {broker.id for broker in snapshot.brokers}.union(*(row.replicas for _, row in snapshot.partitions))
    stopped = _named_nodes(snapshot, brokers, ids) | _brokers_in_racks(snapshot, racks)
    outage = predict_outage(stopped, brokers - snapshot.reachable, topics, rules, snapshot.quorum)
    return outage._replace(has_controller=False) if snapshot.has_no_controller else outage


def _named_nodes(snapshot: Snapshot, brokers: set[int], ids: Sequence[int]) -> set[int]:
    controllers = (*snapshot.quorum.voters, *snapshot.quorum.observers) if snapshot.quorum else ()
    nodes = brokers | {node.id for node in controllers}
    if (unknown := {*ids} - nodes) and not snapshot.has_no_controller:
        raise Failure(f"The cluster has no node {min(unknown)}.", f"Its nodes: {few_of(sorted(nodes), most=20)}.")
    return {*ids}


def _brokers_in_racks(snapshot: Snapshot, racks: Sequence[str]) -> set[int]:
    existing = sorted({broker.rack for broker in snapshot.brokers if broker.rack})
    for rack in racks:
        if rack not in existing:
            listing = f"The racks: {few_of(existing, most=20)}." if existing else "No broker has a rack (broker.rack)."
            raise Failure(f"No broker is in the rack '{rack}'.", spelling.did_you_mean(rack, existing) or listing)
    return {broker.id for broker in snapshot.brokers if broker.rack in racks}


def _report(outage: Outage, snapshot: Snapshot, racks: Sequence[str], *, has_waited: bool) -> Report:
    brokers, silent = {broker.id for broker in snapshot.brokers}, snapshot.contact_problems.keys()
    subject = outage_text.node_names(outage.nodes, "broker" if brokers.issuperset(outage.nodes) else "node")
    advice = []
    if racks and outage.quorum and (separate := {*outage.quorum.voters} - brokers - {*outage.nodes}):
        names = outage_text.node_names(separate, "controller")
        advice.append(f"The cluster does not tell the rack of {names}. Add the ids of those that stop, too.")
    if not all(row.can_recover for row in outage.partitions):
        advice.append("Waiting does not help. Add replicas with 'kcli reassign set-rf', or move them with 'drain'.")
    elif not outage.can_recover:
        advice.append("Waiting does not help. A quorum needs three controllers to lose one, five to lose two.")
    elif not outage.is_harmless and not has_waited:
        advice.append("With --wait, the command waits until the others have caught up.")
    return Report(
        outage_text.text(outage, subject, silent),
        outage_text.data(outage, silent),
        exit_code=0 if outage.is_harmless else CANNOT_STOP,
        advice="\n".join(advice) or None,
    )
