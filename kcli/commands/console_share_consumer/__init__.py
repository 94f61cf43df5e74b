"""kcli console-share-consumer: print records as a member of a share group (bin/kafka-console-share-consumer.sh).

A record is acknowledged after its text has been written; records that are not printed are released.
"""

from typing import NamedTuple

import click

from kcli import guard
from kcli.client.connection import Connection
from kcli.client.consumer.shares.acquired_records import ACCEPT, REJECT, RELEASE
from kcli.client.consumer.shares.share_configs import ShareConfig
from kcli.command_line import options
from kcli.command_line.option_types import ADDRESSES, FILE
from kcli.command_line.options import GivenOptions
from kcli.commands.console_share_consumer import reader
from kcli.errors import UsageError
from kcli.presentation import Presentation
from kcli.records.consoles import formatter_options
from kcli.records.consoles import options as shared
from kcli.records.consoles.format_options import FormatOptions
from kcli.records.consoles.options import PrintingOptions

CLIENT_ID = GROUP = "console-share-consumer"
EXAMPLES = """
    kcli console-share-consumer --topic orders --group orders-workers
    kcli console-share-consumer --topic orders --group orders-workers --max-messages 5 --output json
    kcli console-share-consumer --topic orders --group look --release --formatter-property print.delivery=true
    kcli configs --alter --group look --add-config share.auto.offset.reset=earliest      # before its first run
"""
DEPRECATED = {
    "consumer-property": "command-property",
    "consumer-config": "command-config",
    "property": "formatter-property",
}


class ShareConsumerRequest(NamedTuple):
    """The options of `kcli console-share-consumer`."""

    topic: str
    group: str | None
    release: bool
    reject: bool
    reject_message_on_error: bool
    bootstrap_server: str | None
    command_property: tuple[str, ...]
    consumer_property: tuple[str, ...]
    command_config: str | None
    consumer_config: str | None
    max_messages: int | None
    timeout_ms: int | None
    enable_systest_events: bool
    printing: PrintingOptions


def check_options(given: GivenOptions) -> None:
    """Apply Kafka's usage checks, in Kafka's order."""
    if not given.has("topic"):
        raise UsageError("--topic is a required argument")
    if given.has("reject") and given.has("release"):
        raise UsageError("At most one of --reject and --release may be specified.")
    shared.check_output(given)
    for old, new in DEPRECATED.items():
        if given.has(old) and given.has(new):
            raise UsageError(f"Options --{old} and --{new} cannot be specified together.")
    for old, new in DEPRECATED.items():
        if given.has(old):
            shared.print_deprecation(given, old, new)


@click.command(
    cls=options.Tool,
    check=check_options,
    examples=EXAMPLES,
    positional=options.Positional("--topic"),
    kafka=options.KafkaTool(
        purpose="This tool helps to read data from Kafka topics using share groups and outputs it to standard output.",
        wait_ms=float("inf"),
        wait_option="timeout_ms",
    ),
)
@click.option("--topic", metavar="TOPIC", shell_complete=options.topic_names, help="The topic to consume.")
@click.option("--bootstrap-server", type=ADDRESSES, help=options.BOOTSTRAP_HELP)
@click.option(
    "--group",
    metavar="GROUP",
    shell_complete=options.group_names,
    help=f"The share group to join. Default: {GROUP}, which starts at the latest offset.",
)
@click.option("--max-messages", type=options.INT, metavar="N", help="Exit after N records.")
@shared.timeout
@click.option("--release", is_flag=True, help="Release each printed record, so that it is delivered again.")
@click.option(
    "--reject", is_flag=True, help="Reject each printed record, so that it is not delivered to the group again."
)
@click.option("--reject-message-on-error", is_flag=True, help="Reject records that cannot be printed, and continue.")
@shared.printing_options("One of Kafka's formatters.", more="print.delivery, ")
@shared.client
@click.option("--consumer-config", type=FILE, help="Deprecated: --command-config.")
@click.option("--enable-systest-events", is_flag=True, help="Print shutdown_complete at the end.")
@options.presented
@options.gathered(formats=FormatOptions, printing=PrintingOptions, request=ShareConsumerRequest)
def command(request: ShareConsumerRequest, presentation: Presentation) -> int:
    """Print records as a member of a share group."""
    config = request.command_config or request.consumer_config
    pairs = (*request.command_property, *request.consumer_property)
    group = shared.group_id(request.group, config, pairs, "consumer-config") or GROUP
    connection = options.connect_to(request.bootstrap_server, config, pairs)
    connection = connection._replace(configs={"client.id": CLIENT_ID, **connection.configs})
    guard.approve_change(connection)
    return reader.run(_task(request, connection, group, presentation), connection)


def _task(
    request: ShareConsumerRequest, connection: Connection, group: str, presentation: Presentation
) -> reader.ShareTask:
    max_records, timeout_ms = shared.limits(request.max_messages, request.timeout_ms)
    return reader.ShareTask(
        topic=request.topic,
        configs=ShareConfig.of(connection.configs, group),
        formatter=formatter_options.create_formatter(request.printing, connection, request.topic, presentation),
        kind=REJECT if request.reject else RELEASE if request.release else ACCEPT,
        max_records=max_records,
        timeout_ms=timeout_ms,
        rejects=request.reject_message_on_error,
        systest=request.enable_systest_events,
        presentation=presentation,
    )
