"""kcli metadata-quorum add-controller and remove-controller."""

import os
from collections.abc import Iterator
from contextlib import contextmanager

import click

from kcli.client.admin import Admin
from kcli.client.connection import properties
from kcli.command_line import argparse4j, options, suggestions
from kcli.commands.metadata_quorum import plan, render
from kcli.errors import BrokerError, Failure
from kcli.report import Report

NO_CONFIG = "You must supply the configuration file of the controller you are adding when using add-controller."


@click.command(
    "add-controller",
    cls=argparse4j.Tool,
    examples="kcli metadata-quorum --command-config controller.properties add-controller --dry-run",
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


@click.command(
    "remove-controller",
    cls=argparse4j.Tool,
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
        error.command = plan.DESCRIBE if error.name in plan.WRONG_VOTER and not error.advice else ()
        error.advice = error.advice or plan.ADVICE.get(error.name)
        raise


def _directory_id(directory: str) -> str:
    from kcli.server_files import storage as files

    if not os.path.exists(os.path.join(directory, "meta.properties")):
        raise Failure(f"Unable to read meta.properties from {directory}")
    meta = files.read_meta(directory)
    if meta is None or meta.directory_id is None:
        raise Failure(f"No directory id found in {directory}")
    return meta.directory_id
