"""kcli cluster up --from, kcli cluster pull: a local cluster with the records of another one, at the same offsets."""

import functools
import os
from collections.abc import Sequence

import click

from kcli.client.connection import contexts, routes
from kcli.clones import render
from kcli.clones.plan import READ_COMMITTED, READ_UNCOMMITTED, Origin, Outcome, Request
from kcli.cluster import nodes as local
from kcli.cluster.local_cluster import CLONE_STATE, LocalCluster
from kcli.command_line import argparse4j, options, second_cluster
from kcli.command_line.connecting import Body
from kcli.command_line.option_types import ADDRESSES, FILE, SIZE_TEXT
from kcli.command_line.tool import EXPLAIN_HELP
from kcli.commands.cluster import cluster_directory
from kcli.errors import ConfigurationError, Failure
from kcli.files.user_directories import CLONE_SCHEMAS
from kcli.records.ranges import options as range_options
from kcli.report import Report

__all__ = ["Request", "clone_options", "fill", "forget_schemas", "pull", "report"]

PULL_EXAMPLES = "kcli cluster pull\nkcli cluster pull --dir /backup/orders --limit-rate 20MB"

_source_options = options.together(
    click.option(
        "--from",
        "--from-context",
        "from_context",
        metavar="CONTEXT",
        shell_complete=contexts.complete_name,
        help="Clone from the cluster of this context, preserving offsets. The source is never changed.",
    ),
    click.option("--from-bootstrap-server", type=ADDRESSES, help="Clone from these brokers instead of a context."),
    click.option("--from-config", type=FILE, help="Client properties for the source, such as its credentials."),
    second_cluster.route_options("from", "source"),
)
_selection_options = options.together(
    click.option(
        "--topic",
        metavar="NAME",
        multiple=True,
        shell_complete=functools.partial(options.topic_names, prefix="from"),
        help="A topic to clone; repeatable.",
    ),
    click.option(
        "--group",
        metavar="NAME",
        shell_complete=functools.partial(options.group_names, prefix="from"),
        multiple=True,
        help="Copy the committed offsets of this group and, without --topic, its topics; repeatable.",
    ),
    range_options.since,
    range_options.from_offset,
    range_options.last,
    click.option(
        "--isolation-level",
        type=click.Choice([READ_COMMITTED, READ_UNCOMMITTED]),
        help=f"{READ_UNCOMMITTED} also copies aborted records, open transactions and markers. "
        f"Default: {READ_COMMITTED}.",
    ),
)
_run_options = options.together(
    range_options.until,
    range_options.no_read_to_end,
    range_options.until_offset,
    click.option(
        "--max-size",
        type=SIZE_TEXT,
        help="Copy at most this much data, such as 2GB. For a new topic without --since, the newest records are "
        "copied.",
    ),
    range_options.limit_rate,
    click.option(
        "--schemas",
        is_flag=True,
        help="Fail if the schemas of the topics cannot be copied. Default: copy them if the source has a registry.",
    ),
    options.yes,
    click.option("--explain", is_flag=True, expose_value=False, help=EXPLAIN_HELP),
)


def _with_request(body: Body) -> Body:
    """Replace the clone options by one argument, `clone_request`, which is None if none of them was given."""

    @functools.wraps(body)
    def call(
        *,
        from_context: str | None,
        from_bootstrap_server: str | None,
        from_config: str | None,
        from_proxy: str | None,
        from_connect_to: tuple[str, ...],
        until: str | None,
        no_read_to_end: bool,
        until_offset: int | None,
        max_size: str | None,
        limit_rate: str | None,
        schemas: bool,
        yes: bool,
        topic: Sequence[str] = (),
        group: Sequence[str] = (),
        since: str | None = None,
        from_offset: int | None = None,
        last: int | None = None,
        isolation_level: str | None = None,
        **others: object,
    ) -> object:
        origin = _origin(from_context, from_bootstrap_server, from_config)
        routes.require_storable(routes.from_options(from_proxy, from_connect_to), "--from-config")
        if from_proxy or from_connect_to:
            origin = (origin or Origin())._replace(proxy=from_proxy, connect_to=from_connect_to)
        request = Request(
            origin=origin,
            topics=_names("--topic", [name for names in topic for name in names.split(",")]),
            groups=_names("--group", group),
            bounds=range_options.parse_bounds(since, until, last, changes=True, offsets=(from_offset, until_offset)),
            max_bytes=range_options.parse_bytes("--max-size", max_size),
            rate=range_options.parse_bytes("--limit-rate", limit_rate),
            isolation_level=isolation_level,
            schemas=schemas,
            counts_late_records=not no_read_to_end,
            yes=yes,
        )
        return body(clone_request=None if request == Request(yes=yes) else request, **others)

    return call


def _origin(context: str | None, bootstrap: str | None, config: str | None) -> Origin | None:
    if context is not None and bootstrap is not None:
        raise ConfigurationError(
            f"--from {context} and --from-bootstrap-server both specify a cluster", "Use only one of them."
        )
    if context is not None and ":" in context:  # an address: no context has such a name
        return Origin(None, context, config)
    return None if (context, bootstrap, config) == (None, None, None) else Origin(context, bootstrap, config)


def _names(option: str, values: Sequence[str]) -> tuple[str, ...]:
    names = tuple(dict.fromkeys(value.strip() if option == "--topic" else value for value in values))
    if "" in names:
        raise ConfigurationError(f"{option} is empty", "Is a shell variable unset?")
    return names


clone_options = options.together(_source_options, _selection_options, _run_options, _with_request)


def fill(cluster: LocalCluster, request: Request, *, is_new: bool = False) -> Outcome:
    """Copy the source cluster's records into a local cluster, which is left stopped. Raises Failure.

    The caller must hold the local cluster's lock.

    After a failure, the nodes that were running are restarted.
    is_new  the cluster was created for this copy; it is removed if the copy fails before the clone's state is saved
    """
    from kcli.clones import run  # it imports the server and the fetcher

    running = cluster.nodes_to_run()
    try:
        return run.copy_from_source(cluster, request)
    except (Failure, KeyboardInterrupt, click.Abort) as error:
        if is_new and not cluster.has_file(CLONE_STATE):
            cluster.remove()
        elif isinstance(error, Failure):
            local.start_nodes(running)
            cluster.set_nodes_to_restart(())
        raise


def forget_schemas(cluster: LocalCluster) -> None:
    """Delete a clone's copies of schemas after a reset, since its registry will give their ids to other schemas.

    A clone without a registry keeps them. The directory stays too, so that later pulls copy schemas again.
    """
    if cluster.has_file(CLONE_SCHEMAS) and any(local.read_node(node).registry_port for node in cluster.directories()):
        from kcli.records.registry.directory import SchemaDirectory  # only clones need it

        directory = SchemaDirectory(os.path.join(cluster.path, CLONE_SCHEMAS))
        directory.clear()
        directory.save()


def report(cluster: LocalCluster, outcome: Outcome | None, text: str) -> Report:
    """Return the report of `up` or `pull`: what was copied, if anything, followed by `text`.

    Call it after the nodes have started, because it first imports the clone's schemas into their schema registry.
    """
    failures = _fill_registry(cluster)
    if outcome is None:
        return cluster_directory.report(cluster, text)._replace(failures=failures)
    outcome = outcome._replace(failures=outcome.failures + failures)
    whole = cluster_directory.report(cluster, render.text(outcome) + text, clone=render.data(outcome))
    return whole._replace(failures=outcome.failures)


def _fill_registry(cluster: LocalCluster) -> tuple[str, ...]:
    """Import the clone's schemas into the cluster's running schema registry, and return any error messages."""
    if not cluster.has_file(CLONE_SCHEMAS):
        return ()
    if not any(directory.is_alive and local.read_node(directory).registry_port for directory in cluster.directories()):
        return ()
    from kcli.clones.registry_import import import_schemas  # HTTP is slow to import

    try:
        import_schemas(cluster)
    except Failure as failure:
        return ("\n".join(failure.lines),)
    return ()


@click.command(cls=argparse4j.Tool, examples=PULL_EXAMPLES)
@cluster_directory.dir_option
@click.option(
    "--discard-local", is_flag=True, help="Delete the records that were produced locally to the cloned topics."
)
@options.together(_run_options, _source_options, _with_request)
@options.output
def pull(path: str | None, discard_local: bool, clone_request: Request | None) -> Report:
    """Update a clone (kcli cluster up --from) with new records and group offsets from its source.

    Running nodes are stopped during the copy, and then restarted. The --from options are needed only if the source's
    address or credentials have changed.
    """
    cluster = cluster_directory.cluster_to_change(path)
    with cluster.locked():
        running = cluster.nodes_to_run()
        outcome = fill(cluster, (clone_request or Request())._replace(discard_local=discard_local))
        local.start_nodes(running)
        cluster.set_nodes_to_restart(())
    is_down = f"The cluster is down. To start it: kcli cluster up{local.dir_option(cluster)}\n"
    return report(cluster, outcome, "The cluster is up again.\n" if running else is_down)
