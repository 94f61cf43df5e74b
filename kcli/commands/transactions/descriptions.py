"""kcli transactions list, describe and describe-producers."""

import click

from kcli.client.admin import Admin
from kcli.client.model import TopicPartition, item_errors
from kcli.clock import wall_clock_ms
from kcli.command_line import argparse4j, options
from kcli.command_line.list_options import ListOptions, list_options
from kcli.command_line.option_types import Duration
from kcli.commands.transactions import render
from kcli.commands.transactions.queries import explain_failure, list_ids, producers_of
from kcli.errors import BrokerError
from kcli.groups.plan.patterns import EXPRESSION
from kcli.presentation import Presentation
from kcli.report import Report
from kcli_protocol.errors import ErrorCode

# Brokers deny an ID that no ACL covers, whether or not it exists.
NO_SUCH_ID = (ErrorCode.TRANSACTIONAL_ID_NOT_FOUND, ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED)
LIST_EXAMPLES = """
    kcli transactions list 'payments*' --where 'open-for>1m'
    kcli transactions list --duration-filter 60000
"""


@click.command(
    "list",
    cls=argparse4j.Tool,
    examples=LIST_EXAMPLES,
    positional=options.Positional("--name", name="ID"),
    spellings=options.Spellings(added=("--name",)),
)
@click.option(
    "--name", metavar="ID", multiple=True, help="Only transactional IDs with this name or pattern; repeatable."
)
@click.option(
    "--duration-filter",
    type=Duration("ms"),
    default=-1,
    help="Only transactions that have been open for longer than this.",
)
@click.option(
    "--transactional-id-pattern", metavar="REGEX", help="Only transactional IDs that match this regular expression."
)
@list_options("kcli.commands.transactions.views:TRANSACTIONS")
@argparse4j.connection
@options.output
@options.presented
@options.gathered(listing=ListOptions)
def list_(
    presentation: Presentation,
    admin: Admin,
    controllers: bool,
    name: tuple[str, ...],
    duration_filter: int,
    transactional_id_pattern: str | None,
    listing: ListOptions,
) -> Report:
    """List the transactional IDs of all coordinators.

    The columns are transactional-id, state, open-for, producer-id, coordinator, topics and timeout.
    """
    if not (name or listing.is_given or presentation.is_terminal_view):
        listed, failed = list_ids(admin, duration_filter, transactional_id_pattern)
        return Report(render.listing(listed), render.listing_data(listed, failed), item_errors.error_lines(failed))
    from kcli.commands.transactions.listing import ListRequest, list_transactions  # scripts do not need kcli's tables

    return list_transactions(admin, ListRequest(name, listing, duration_filter, transactional_id_pattern), presentation)


@click.command(
    cls=argparse4j.Tool,
    examples="kcli transactions describe --transactional-id payments-1",
    positional=options.Positional("--transactional-id"),
)
@click.option("--transactional-id", metavar="ID", required=True, help="The transactional ID.")
@argparse4j.connection
@options.output
@options.presented
def describe(presentation: Presentation, admin: Admin, controllers: bool, transactional_id: str) -> Report:
    """Describe a transactional ID and its current transaction."""
    with explain_failure(f"describe transaction state of transactional-id `{transactional_id}`"):
        transaction = admin.describe_transactions([transactional_id])[transactional_id]
        if isinstance(transaction, BrokerError):
            if presentation.is_terminal_view and transaction.code in NO_SUCH_ID and EXPRESSION.search(transactional_id):
                from kcli.commands.transactions.listing import ListRequest, list_transactions

                return list_transactions(admin, ListRequest([transactional_id], ListOptions()), presentation)
            if transaction.code == ErrorCode.TRANSACTIONAL_ID_NOT_FOUND:
                transaction.message = (
                    f"DescribeTransactions request for transactionalId `{transactional_id}` failed because the ID "
                    "could not be found"
                )
            raise transaction
    now_ms = wall_clock_ms()
    if presentation.is_terminal_view:
        from kcli.commands.transactions import views  # Kafka's table needs none of its imports

        text = views.description(transaction, now_ms)
    else:
        text = render.description(transaction, now_ms)
    return Report(text, render.description_data(transaction, now_ms))


@click.command(
    "describe-producers",
    cls=argparse4j.Tool,
    examples="kcli transactions describe-producers --topic orders --partition 0",
    positional=options.Positional("--topic"),
)
@click.option("--topic", metavar="TOPIC", shell_complete=options.topic_names, required=True, help="The topic.")
@click.option("--partition", type=options.INT, metavar="N", required=True, help="The partition.")
@click.option(
    "--broker-id", type=options.INT, metavar="N", help="Query the replica on this broker. Default: the leader."
)
@argparse4j.connection
@options.output
def describe_producers(admin: Admin, controllers: bool, topic: str, partition: int, broker_id: int | None) -> Report:
    """Describe the active producers of a partition."""
    producers = producers_of(admin, TopicPartition(topic, partition), broker_id)
    return Report(render.producers(producers), render.producers_data(producers))
