"""The options by which kcli cluster fault and kcli cluster requests select requests, and their durations."""

from collections.abc import Iterable

import click

from kcli.cluster.fault_plan import REQUEST_NAMES
from kcli.command_line import options
from kcli.commands.cluster.cluster_directory import Function, local_groups, local_topics
from kcli.errors import UsageError
from kcli.text.quantities import parse_duration_ms

SELECTION_OPTIONS = ("request", "topic", "partition", "group", "transactional-id", "client-id", "node")


def selection_options(function: Function) -> Function:
    """Add the options that filter Kafka requests by API, topic, partition, group, client and broker to a command."""
    decorators = (
        click.option(
            "--request",
            metavar="NAME",
            multiple=True,
            shell_complete=_complete_request,
            help="Only requests of this API, such as Produce or OffsetCommit; repeatable. Default: all.",
        ),
        click.option("--topic", metavar="TOPIC", shell_complete=local_topics, help="Only requests for this topic."),
        click.option("--partition", type=options.INT, metavar="N", help="Only requests for this partition."),
        click.option("--group", metavar="GROUP", shell_complete=local_groups, help="Only requests for this group."),
        click.option("--transactional-id", metavar="ID", help="Only requests for this transactional id."),
        click.option("--client-id", metavar="ID", help="Only requests from clients with this client.id."),
        click.option("--node", type=options.INT, metavar="N", help="Only requests that this broker receives."),
    )
    for decorator in reversed(decorators):
        function = decorator(function)
    return function


def split_requests(values: Iterable[str]) -> list[str]:
    """Split the comma-separated values of --request into request names."""
    return [name for value in values for name in value.split(",")]


def seconds_of(option: str, text: str | None) -> float | None:
    """Parse an option's duration into seconds, or return None if the option was not specified. Raises UsageError."""
    try:
        return None if text is None else parse_duration_ms(text) / 1000
    except ValueError:
        raise UsageError(f"{option}: '{text}' is not a duration.", "Include a unit, such as 500ms, 2s or 1m.") from None


def _complete_request(ctx: click.Context, param: click.Parameter, incomplete: str) -> list[str]:
    return [name for name in REQUEST_NAMES if name.lower().startswith(incomplete.lower())]
