"""kcli metadata-quorum: describe and change the quorum of controllers (bin/kafka-metadata-quorum.sh)."""

import os
from collections.abc import Iterator
from contextlib import contextmanager

import click

from kcli.client.admin import Admin
from kcli.client.connection import properties
from kcli.clock import wall_clock_ms
from kcli.command_line import argparse4j, options, suggestions
from kcli.commands.metadata_quorum import plan, render
from kcli.errors import BrokerError, Failure
from kcli.report import Report

EXAMPLES = """
    kcli metadata-quorum describe --status
    kcli metadata-quorum describe --replication --human-readable
    kcli metadata-quorum --bootstrap-controller localhost:19092 describe --status
    kcli metadata-quorum --command-config controller.properties add-controller --dry-run
"""
NO_CONFIG = "You must supply the configuration file of the controller you are adding when using add-controller."


@click.group(cls=argparse4j.ToolGroup, examples=EXAMPLES)
@argparse4j.connection_of_group
def command() -> None:
    """Describe the KRaft controller quorum, and add or remove controllers.

    Connection options can come before or after the subcommand.
    """


@command.command(examples="kcli metadata-quorum describe --status")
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


@command.command(
    "add-controller", examples="kcli metadata-quorum --command-config controller.properties add-controller --dry-run"
)
@options.dry_run
@argparse4j.connection
@options.output
def add_controller(admin: Admin, controllers: bool, dry_run: bool) -> Report:
    """Add a controller to the quorum as a voter. Pass its server.properties as --command-config.

    The controller must be running. It becomes a voter once it has caught up with the leader.
    """
    command_config = argparse4j.command_config()
    if command_config is None:
        raise Failure(NO_CONFIG)
    controller = plan.added(properties.resolve_configs(properties.load(command_config)))
    directory_id = _directory_id(controller.metadata_directory)
    if not dry_run:
        with _add_advice():
            admin.add_raft_voter(controller.id, directory_id, controller.endpoints)
    return Report(*render.added(controller.id, directory_id, controller.endpoints, dry_run=dry_run))


@command.command(
    "remove-controller",
    examples="kcli metadata-quorum remove-controller --controller-id 2 --controller-directory-id UUID --dry-run",
)
@click.option("--controller-id", "-i", type=options.INT, metavar="N", required=True, help="The controller's node id.")
@click.option("--controller-directory-id", "-d", metavar="UUID", required=True, help="The controller's directory id.")
@options.dry_run
@click.option("--unregister", is_flag=True, help="Also unregister the controller, if it will not come back.")
@argparse4j.connection
@options.output
def remove_controller(
    admin: Admin, controllers: bool, controller_id: int, controller_directory_id: str, dry_run: bool, unregister: bool
) -> Report:
    """Remove a controller from the voters. It becomes an observer."""
    from kcli.server_files import id_error

    if controller_id < 0:
        raise Failure(f"Invalid negative --controller-id: {controller_id}")
    problem = id_error(controller_directory_id)
    if problem:
        raise Failure(f"Failed to parse --controller-directory-id: {problem}")
    failures: tuple[str, ...] = ()
    if not dry_run:
        _remove_voter(admin, controller_id, controller_directory_id, unregister=unregister)
        failures = _unregister(admin, controller_id) if unregister else ()
    unregistered = unregister and not failures
    text, data = render.removed(controller_id, controller_directory_id, dry_run=dry_run, unregistered=unregistered)
    return Report(text, data, failures)


def _remove_voter(admin: Admin, node: int, directory_id: str, *, unregister: bool) -> None:
    try:
        with _add_advice():
            admin.remove_raft_voter(node, directory_id)
    except BrokerError as error:
        if unregister and error.name in ("UNSUPPORTED_VERSION", "VOTER_NOT_FOUND"):
            error.message = render.not_unregistered("remove KRaft voter", node, error.message)
        raise


def _unregister(admin: Admin, node: int) -> tuple[str, ...]:
    """Unregister a removed voter. Return the error lines on failure, to print after the result of the removal."""
    try:
        admin.unregister_controller(node)
    except Failure as failure:
        failure.message = render.not_unregistered("unregister controller", node, failure.message)
        suggestions.complete_advice(failure)
        return failure.lines
    return ()


@contextmanager
def _add_advice() -> Iterator[None]:
    """Add advice for the error code if the controller rejects a voter change."""
    try:
        yield
    except BrokerError as error:
        error.advice = error.advice or plan.ADVICE.get(error.name)
        error.command = plan.DESCRIBE if error.advice == plan.SEE_VOTERS else ()
        raise


def _directory_id(directory: str) -> str:
    from kcli.server_files import storage as files

    if not os.path.exists(os.path.join(directory, "meta.properties")):
        raise Failure(f"Unable to read meta.properties from {directory}")
    meta = files.read_meta(directory)
    if meta is None or meta.directory_id is None:
        raise Failure(f"No directory id found in {directory}")
    return meta.directory_id
