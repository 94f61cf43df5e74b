"""kcli cluster compact, reset, wait: what the tests of an application need instead of a sleep."""

import sys
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING

import click

from kcli.cluster.local_cluster import LocalCluster
from kcli.cluster.node_commands import TIMEOUT_S
from kcli.cluster.node_folder import PAUSED, RUNNING
from kcli.command_line import argparse4j, dry_runs, options
from kcli.command_line.confirmation import ask
from kcli.command_line.conventions import NOTHING_CHANGED
from kcli.command_line.seconds import Seconds
from kcli.commands.cluster import cluster_folder
from kcli.commands.cluster.cluster_folder import (
    cluster_to_change,
    dir_option,
    existing_cluster,
    local_groups,
    local_topics,
)
from kcli.errors import Setup, Usage
from kcli.manifests.option import manifest_option
from kcli.report import Report
from kcli.text.units import count_of

if TYPE_CHECKING:
    from kcli.manifests.initial_manifest import InitialManifest

COMPACT_EXAMPLES = """
    kcli cluster compact users
    kcli cluster compact events --retention
"""
RESET_EXAMPLES = """
    kcli cluster reset --yes
    kcli cluster reset --yes --manifest kafka.yaml
"""
WAIT_EXAMPLES = """
    kcli cluster wait --group billing --members 2
    kcli cluster wait --group billing --consumed
    kcli cluster wait --group billing --consumed --topic orders --timeout 2m
"""
RESET_LOSSES = "all topics, groups, schemas, ACLs, quotas and dynamic settings"

timeout_option = click.option(
    "--timeout",
    "timeout_s",
    type=Seconds(min=0),
    default=TIMEOUT_S,
    metavar="S",
    help=f"How long to wait. Default: {TIMEOUT_S:g} s.",
)


@click.command(cls=argparse4j.Tool, examples=COMPACT_EXAMPLES)
@click.option(
    "--topic",
    "topics",
    multiple=True,
    required=True,
    metavar="TOPIC",
    shell_complete=local_topics,
    help="The topic; repeatable.",
)
@click.option(
    "--retention", is_flag=True, help="Apply retention.ms and retention.bytes instead: delete the oldest records."
)
@timeout_option
@options.dry_run
@options.yes
@dir_option
@options.output
def compact(
    topics: Sequence[str], retention: bool, timeout_s: float, dry_run: bool, yes: bool, path: str | None
) -> Report:
    """Compact topics of the local cluster now, and return when all running replicas have done that.

    It covers all records that were written, also those in the active segment and those that are younger than
    min.compaction.lag.ms. A tombstone stays until a compaction after its delete.retention.ms.
    """
    from kcli.cluster import log_cleanup

    cluster, topics = existing_cluster(path) if dry_run else cluster_to_change(path), [*dict.fromkeys(topics)]
    policy = log_cleanup.DELETE_POLICY if retention else log_cleanup.COMPACT_POLICY
    if dry_run:
        log_cleanup.check_topics(cluster, topics, policy, timeout_s)
        return dry_runs.report(f"{'apply the retention of' if retention else 'compact'} {topic}" for topic in topics)
    text, rows = "", []
    for (topic, index), (start, end) in log_cleanup.clean_up(cluster, topics, policy, timeout_s).items():
        text += f"{topic}-{index} begins at offset {start}" if retention else f"{topic}-{index} is compacted"
        text += f"; its end offset is {end}.\n"
        rows.append({"topic": topic, "partition": index, "startOffset": start, "endOffset": end})
    return Report(text, {"cleanupPolicy": policy, "partitions": rows})


@click.command(cls=argparse4j.Tool, examples=RESET_EXAMPLES)
@manifest_option
@timeout_option
@options.dry_run
@options.yes
@dir_option
@options.output
def reset(
    initial_manifest: "InitialManifest | None", timeout_s: float, dry_run: bool, yes: bool, path: str | None
) -> Report:
    """Make the local cluster as empty as a new one, at the same addresses, without a restart.

    It deletes all topics, groups, transactions, schemas, ACLs, quotas, dynamic settings and rules for faults. It ends
    a network partition, and starts or resumes nodes that do not run. The users that have a client.properties in the
    cluster's folder stay. It asks at a terminal; there is no undo.
    """
    from kcli.cluster.resetting import reset_cluster

    if dry_run:
        return dry_runs.report(_planned_reset(existing_cluster(path), has_manifest=initial_manifest is not None))
    cluster = cluster_to_change(path)
    with cluster.locked():
        if not yes and sys.stdin.isatty() and not ask(f"Delete {RESET_LOSSES}?", where=cluster.path):
            raise Setup(NOTHING_CHANGED)
        revived = reset_cluster(cluster, timeout_s)
        if initial_manifest:
            initial_manifest.fill(cluster)
    text = "".join(f"Node {node} runs again.\n" for node in revived)
    text += f"The cluster {'has only what the manifest says' if initial_manifest else 'is empty'}.\n"
    return cluster_folder.report(cluster, text)


def _planned_reset(cluster: LocalCluster, *, has_manifest: bool) -> Iterator[str]:
    yield "end all faults"
    for folder in cluster.folders():
        if (status := folder.state().status) != RUNNING:
            yield f"{'resume' if status == PAUSED else 'start'} node {folder.node}"
    yield f"delete {RESET_LOSSES} of the cluster in {cluster.path}"
    if has_manifest:
        yield "apply the manifest"


@click.command(cls=argparse4j.Tool, examples=WAIT_EXAMPLES)
@click.option(
    "--group", required=True, metavar="GROUP", shell_complete=local_groups, help="The consumer, share or streams group."
)
@click.option(
    "--members",
    type=options.INT,
    metavar="N",
    help="Wait until it is stable with exactly N members; 0: until it is empty. Default: at least one.",
)
@click.option("--consumed", is_flag=True, help="Wait until it has committed all records that its topics have now.")
@click.option(
    "--topic",
    "topics",
    multiple=True,
    metavar="TOPIC",
    shell_complete=local_topics,
    help="With --consumed: a topic that it has to read; repeatable. Default: those of its offsets and its members.",
)
@timeout_option
@dir_option
@options.output
def wait(
    group: str, members: int | None, consumed: bool, topics: Sequence[str], timeout_s: float, path: str | None
) -> Report:
    """Wait until a group of the local cluster is stable, or has consumed all records.

    With both --members and --consumed it waits for the members first. After the time-out it says what the state of the
    group was, and exits with 1.
    """
    from kcli.groups import waiting

    if not group:
        raise Usage("--group names no group.", "Is it a variable that is not set?")
    if topics and not consumed:
        raise Usage("--topic goes with --consumed")
    cluster, text, member_count, rows = existing_cluster(path), "", None, None
    if members is not None or not consumed:
        state = waiting.wait_for_group(cluster, group, members, timeout_s)
        member_count = len(state.client_ids)
        text += f"Group '{group}' is {state.state} with {count_of(member_count, 'member')}.\n"
    if consumed:
        ends = waiting.wait_until_consumed(cluster, group, topics, timeout_s)
        rows = [{"topic": topic, "partition": index, "endOffset": end} for (topic, index), end in ends.items()]
        text += f"Group '{group}' has consumed all records of {count_of(len(ends), 'partition')}.\n"
    return Report(text, {"group": group, "members": member_count, "consumed": rows})
