"""Shell completion of a cluster's topics, partitions and groups. A cluster that responds too slowly gives no names."""

import contextlib
import io
from collections.abc import Callable, Iterable

import click

from kcli.client.connection import Connection, routes, target
from kcli.client.connection.kubectl_limit import KUBECTL_LIMIT
from kcli.command_line.connecting import connect_to, open_admin
from kcli.errors import Failure

TIMEOUT_MS = 1000
TIMEOUTS = ("request.timeout.ms", "default.api.timeout.ms", "http.connect.timeout.ms", "http.read.timeout.ms")
Names = Callable[[Connection], Iterable[str]]


def topics(connection: Connection) -> list[str]:
    with open_admin(connection) as admin:
        return [topic.name for topic in admin.list_topics()]


def partitions(connection: Connection) -> list[str]:
    with open_admin(connection) as admin:
        return [f"{topic.name}-{index}" for topic in admin.describe_topics() for index in range(len(topic.partitions))]


def groups(connection: Connection) -> list[str]:
    with open_admin(connection) as admin:
        return [group.id for group in admin.list_groups()]


def complete(
    ctx: click.Context, incomplete: str, list_names: Names, find_cluster: Callable[[], Connection] | None = None
) -> list[str]:
    """Return the names that begin with `incomplete`; in a comma-separated list, complete the last name.

    find_cluster  returns the cluster to query, or raises Failure. Default: the line's connection options
    """
    before, comma, beginning = incomplete.rpartition(",")
    timeouts = dict.fromkeys(TIMEOUTS, str(TIMEOUT_MS))
    try:
        # Warnings would garble the prompt.
        with (
            ctx.scope(cleanup=False),
            contextlib.redirect_stderr(io.StringIO()),
            KUBECTL_LIMIT.within(TIMEOUT_MS / 1000),
        ):
            connection = find_cluster() if find_cluster else named_cluster(ctx)
            names = list_names(connection._replace(configs={**connection.configs, **timeouts}, limits_calls=True))
    except Failure:
        return []
    return [f"{before}{comma}{name}" for name in sorted(names) if name.startswith(beginning)]


def named_cluster(ctx: click.Context, prefix: str | None = None) -> Connection:
    """Return the cluster that the prefixed options (such as --to-context) select, or else the command's own cluster."""
    typed = ctx.params
    context, address, config = (typed.get(f"{prefix}_{name}") for name in ("context", "bootstrap_server", "config"))
    if prefix is None or not (context or address or config):
        overrides = typed.get("command_property") or ()
        return connect_to(typed.get("bootstrap_server"), typed.get("command_config"), overrides)
    # `--from` takes an address, too. No context has a colon in its name.
    if context and ":" in context:
        context, address = None, context
    route = routes.from_options(typed.get(f"{prefix}_proxy"), typed.get(f"{prefix}_connect_to") or ())
    return target.connection(address, config, (), context, route)
