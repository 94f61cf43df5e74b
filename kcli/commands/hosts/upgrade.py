"""kcli hosts upgrade: run another version on all hosts, and then enable its features."""

import click

import kcli
from kcli.brokers.plan.features import METADATA_VERSION
from kcli.cluster.cluster_health import connect as connect_admin
from kcli.cluster.node_configs import bootstrap_servers
from kcli.command_line import argparse4j, options
from kcli.command_line.suggestions import suggest_command
from kcli.commands import features as features_tool
from kcli.commands.hosts import apply_changes
from kcli.commands.hosts.apply_changes import PlannedChanges
from kcli.commands.hosts.confirmation import change_options, confirm, resumable
from kcli.commands.hosts.description_file import DescriptionChange, read_document
from kcli.errors import Failure, UsageError
from kcli.hosts.model import KAFKA, HostsCluster
from kcli.hosts.plan.description import parse_description
from kcli.hosts.sessions import Sessions, connect
from kcli.report import Report

EXAMPLES = """
    kcli hosts upgrade --rolling --to 3.1.0 --dry-run
    kcli hosts upgrade --rolling --to /opt/kafka_2.13-4.4.0
    kcli hosts upgrade --rolling --to kafka_2.13-4.4.0.tgz
    kcli hosts upgrade --finalize
"""
ALL_AT_ONCE = "Add it. To upgrade all hosts at once, use 'stop', set the version in the inventory, and then use 'up'."


@click.command(cls=argparse4j.Tool, examples=EXAMPLES)
@click.option(
    "--to",
    "new_version",  # `version` is the parameter of --version
    metavar="VERSION",
    help="The version of this kcli, or one that the hosts ran before. For Apache Kafka: its directory on the hosts, "
    "or an archive to copy there.",
)
@click.option("--rolling", is_flag=True, help="Upgrade one host at a time, without downtime.")
@click.option("--finalize", is_flag=True, help="Enable all features of the new version. This cannot be undone.")
@change_options
@options.output
def upgrade(
    new_version: str | None, rolling: bool, finalize: bool, dry_run: bool, yes: bool, timeout_s: int, path: str
) -> Report:
    """Perform a rolling upgrade of all hosts; each host is back in sync before the next one stops.

    The inventory is updated as well. Until you use --finalize, the same command with the old version rolls back.
    """
    if new_version is None and not finalize:
        raise UsageError("--to VERSION or --finalize is required", f"This kcli is {kcli.__version__}.")
    if new_version is not None and not rolling:
        raise UsageError("--to requires --rolling", ALL_AT_ONCE)
    old_document = read_document(path)
    document = dict(old_document)
    if new_version is not None:
        document["program"] = new_version
        if document.get("server") != KAFKA and new_version == kcli.__version__:
            del document["program"]
    description = DescriptionChange(path, document)
    with connect(parse_description(document)) as sessions:
        if not dry_run:
            sessions.lock_cluster()
        changes = apply_changes.plan_changes(sessions, allow_downgrade=True)
        if dry_run:
            return apply_changes.dry_run_report(sessions.cluster, changes)
        apply_changes.check_ports(sessions.cluster, changes)
        old_version = _old_version(sessions.cluster, changes, old_document.get("program"))
        if changes:
            confirm(changes.text, yes=yes)
        description.write()
        with resumable():
            failures = apply_changes.apply(sessions, changes, timeout_s)
        text = "" if failures else "All nodes run the version in the description.\n"
        if finalize and not failures:
            _enable_features(sessions)
        elif old_version:
            text += f"To go back: {suggest_command('hosts', 'upgrade', '--rolling', '--to', old_version)}\n"
            if not failures:
                finalizing = suggest_command("hosts", "upgrade", "--finalize")
                text += f"To enable the new features when all is well: {finalizing}\n"
    return Report(text, changes.data, failures)


def _old_version(cluster: HostsCluster, changes: PlannedChanges, described: str | None) -> str | None:
    """Return the version that the hosts ran before, in the form that --to accepts, or None if it is unchanged.

    `described` is the `program` value of the old inventory.
    """
    if cluster.server == KAFKA:
        return described if described != cluster.program else None
    return next(
        (change.former for change in changes.by_host.values() if change.former not in (None, change.program)), None
    )


def _enable_features(sessions: Sessions) -> None:
    """Raise metadata.version to the highest level that every broker supports, and the other features with it."""
    from kcli.server_files import features

    nodes = [node for node in sessions.cluster.nodes if node.port is not None]
    levels = []
    for node in nodes:
        with connect_admin([node]) as admin:
            supported = {feature.name: feature.highest for feature in admin.describe_features().features}
            levels.append(supported[METADATA_VERSION])
    release = features.release_name(min(levels))
    target = ["--feature", f"{METADATA_VERSION}={min(levels)}"] if release is None else ["--release-version", release]
    if options.run_command(
        features_tool.command, "features", ["upgrade", *target, "--bootstrap-server", bootstrap_servers(nodes)]
    ):
        raise Failure("The features have not changed.", "See:", command=("features", "describe"))
