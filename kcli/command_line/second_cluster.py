"""Commands with two clusters: options such as --to-context, and failures that say which cluster they are about.

The second cluster gets no config from the first, and none from the environment: credentials are never shared.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from typing import NamedTuple

import click

from kcli.client.connection import Connection, contexts, properties, target
from kcli.client.connection.routes import Route
from kcli.client.transport import request_trace
from kcli.command_line import cluster_names, connecting, invocation, suggestions
from kcli.command_line.advice_lines import advice_line
from kcli.command_line.option_types import ADDRESSES, FILE
from kcli.errors import ConfigurationError, Failure
from kcli.system.support import NO_BROKER


class NamedCluster(NamedTuple):
    """A cluster's connection, with its command-line `options` and the `label` that prefixes its errors."""

    connection: Connection
    options: tuple[str, ...]
    label: str = ""

    @property
    def name(self) -> str:
        """The cluster's name in prompts."""
        return cluster_names.cluster_name(self.options, self.connection.named, self.connection.route)

    @contextmanager
    def named_in_failures(self) -> Iterator[None]:
        """Attribute failures in this block to this cluster, in their message, their advice and the output of --explain.

        If blocks are nested, the innermost one applies.
        """
        tracer = request_trace.tracer
        previous_findings = 0 if tracer is None else len(tracer.findings)
        try:
            yield
        except Failure as failure:
            failure.message = self.label + failure.message
            # That advice refers to the options of the first cluster.
            if self.label and failure.advice == NO_BROKER:
                failure.advice = "Check its address, and whether it is running."
            if failure.command:
                options = suggestions.without_implied(suggestions.printable_options(self.options))
                command = advice_line(failure.command, options, is_dry_run=invocation.current().given.has("dry-run"))
                failure.advice = " ".join(filter(None, (failure.advice, command)))
                failure.command = ()
            raise
        finally:
            if tracer is not None:
                cluster = suggestions.address_options(self.connection)
                tracer.assign(list(tracer.findings)[previous_findings:], cluster, self.connection.configs)


def cluster_options(prefix: str, role: str) -> connecting.Decorator:
    """Return a decorator that adds the options to select a second cluster.

    The options are --PREFIX-context, --PREFIX-bootstrap-server, --PREFIX-config, and those of `route_options`.
    """
    return connecting.together(
        click.option(
            f"--{prefix}-context",
            metavar="NAME",
            shell_complete=contexts.complete_name,
            help=f"The {role} cluster's context.",
        ),
        click.option(f"--{prefix}-bootstrap-server", type=ADDRESSES, help=f"The {role} cluster's bootstrap servers."),
        click.option(f"--{prefix}-config", type=FILE, help=f"Client properties file for the {role} cluster."),
        route_options(prefix, role),
    )


def route_options(prefix: str, role: str) -> connecting.Decorator:
    return connecting.together(
        click.option(
            f"--{prefix}-proxy",
            metavar="URL",
            shell_complete=contexts.complete_proxy,
            help=f"Reach the {role} cluster through SOCKS5 or Kubernetes, as with --proxy.",
        ),
        click.option(
            f"--{prefix}-connect-to",
            metavar="ADVERTISED=ACTUAL",
            multiple=True,
            help=f"Reach one HOST:PORT of the {role} cluster at another; can be repeated.",
        ),
    )


def named_cluster(
    prefix: str, label: str, context: str | None, bootstrap: str | None, config: str | None, route: Route
) -> NamedCluster | None:
    """Return the cluster that options such as --to-context select (`prefix` is "to"); None without such options.

    Raises ConfigurationError.
    """
    if context is not None and bootstrap is not None:
        raise ConfigurationError(
            f"--{prefix}-context and --{prefix}-bootstrap-server both specify a cluster", "Use only one of them."
        )
    if context is None and bootstrap is None:
        advice = f"Add --{prefix}-bootstrap-server HOST:PORT, or --{prefix}-context NAME."
        if config is None and route.configs:
            raise ConfigurationError(f"--{prefix}-proxy and --{prefix}-connect-to need a cluster", advice)
        if config is None:
            return None
        if target.BOOTSTRAP not in properties.load(config):
            raise ConfigurationError(f"{config} has no {target.BOOTSTRAP}", advice)
    connection = target.connection(bootstrap, config, (), context, route)
    connecting.check_configs(connection.configs, has_address=True)
    connection = connecting.with_wait(connection)
    return NamedCluster(connection, target.options(bootstrap, config, (), context, route), label)
