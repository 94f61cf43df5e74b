"""The name by which questions call a cluster: its context and its address, as in "prod (kafka-1:9093)".

A clone and its source show the same topics and offsets, and with a current context nothing in a command line tells
them apart.
"""

from collections.abc import Sequence

import click

from kcli.errors import few_of

# The key in click's context for the name of this call's cluster.
CLUSTER_NAME = "kcli.cluster_name"
MAX_ADDRESSES = 3


def cluster_name(options: Sequence[str], addresses: str) -> str:
    """The name of a cluster with these addresses, separated by commas; `options` choose it on a command line."""
    context = dict(zip(options[::2], options[1::2], strict=True)).get("--context")
    shown = few_of(addresses.split(","), ",", MAX_ADDRESSES)
    return shown if context is None else f"{context} ({shown})"


def remember(name: str) -> None:
    """Store the name of what this call works on."""
    click.get_current_context().meta[CLUSTER_NAME] = name


def current() -> str:
    """The name of what this call works on. Raises KeyError, which is a bug: the call has not chosen a cluster yet."""
    name: str = click.get_current_context().meta[CLUSTER_NAME]
    return name
