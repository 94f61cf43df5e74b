"""The name of a cluster in confirmation prompts: its context, its address and any proxy: "prod (kafka-1:9093)".

A clone and its source show the same topics and offsets, and with a current context, the command line does not show
which of them is meant.
"""

from collections.abc import Sequence

from kcli.client.connection.routes import Route
from kcli.command_line import invocation
from kcli.errors import few_of

MAX_ADDRESSES = 3


def cluster_name(options: Sequence[str], addresses: str, route: Route) -> str:
    """Return a cluster's display name, from its comma-separated addresses and the `options` that select it."""
    context = dict(zip(options[::2], options[1::2], strict=True)).get("--context")
    shown = route.name_of(few_of(addresses.split(","), ",", MAX_ADDRESSES))
    return shown if context is None else f"{context} ({shown})"


def remember(name: str) -> None:
    """Store the name of the cluster that this invocation works on."""
    invocation.current().cluster_name = name


def current() -> str:
    """Return the name of this invocation's cluster, which must have been chosen."""
    name = invocation.current().cluster_name
    assert name is not None
    return name
