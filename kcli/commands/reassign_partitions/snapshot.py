"""kcli reassign snapshot: write what the planners need to know of a cluster."""

import click

from kcli.client.admin import Admin
from kcli.command_line import options
from kcli.commands.reassign_partitions.plan_input import moves_in_progress, query_cluster
from kcli.commands.reassign_partitions.planning import window_option
from kcli.reassignments.planner.obstacles import unknown_weights
from kcli.reassignments.planner.snapshots import snapshot_document, snapshot_text
from kcli.reassignments.rules.broker_health import problem_sentences
from kcli.report import Report

EXAMPLES = """
    kcli reassign snapshot > cluster.json
    kcli reassign snapshot --window 1d > cluster.json
    kcli reassign balance --snapshot cluster.json --add-brokers 3
"""


@click.command(cls=options.Tool, examples=EXAMPLES)
@window_option
@options.connection
@options.output
def snapshot(admin: Admin, window_ms: int | None) -> Report:
    """Print brokers and partitions with their sizes and produce rates as JSON, for offline planning."""
    cluster, min_isr, moves = query_cluster(admin, window_ms)
    if moves:
        raise moves_in_progress(admin, moves)
    document = snapshot_document(cluster, min_isr)
    notes = [*problem_sentences(cluster.layout, cluster.layout.unhealthy), *unknown_weights(cluster.layout)]
    return Report(snapshot_text(document), document, advice="\n".join(notes) or None)
