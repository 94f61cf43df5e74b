"""kcli transactions list, describe and describe-producers."""

import click

from kcli.client.admin import Admin
from kcli.client.model import TopicPartition, item_errors
from kcli.clock import wall_clock_ms
from kcli.command_line import argparse4j, options
from kcli.command_line.option_types import Duration
from kcli.commands.transactions import render
from kcli.commands.transactions.queries import IDS, Failed, explain_failure, producers_of
from kcli.errors import BrokerError
from kcli.groups.plan.groups import incomplete_list_errors as why_missing
from kcli.report import Report
from kcli_protocol.errors import ErrorCode


@click.command("list", cls=argparse4j.Tool, examples="kcli transactions list --duration-filter 60000")
@click.option(
    "--duration-filter",
    type=Duration("ms"),
    default=-1,
    help="Only transactions that have been open for longer than this.",
)
@click.option(
    "--transactional-id-pattern", metavar="REGEX", help="Only transactional IDs that match this regular expression."
)
@argparse4j.connection
@options.output
def list_(admin: Admin, controllers: bool, duration_filter: int, transactional_id_pattern: str | None) -> Report:
    """List the transactional IDs of all coordinators."""
    with explain_failure("list transactions"):
        missing: Failed = {}
        transactions = admin.list_transactions(
            missing, longer_than_ms=duration_filter, pattern=transactional_id_pattern
        )
    failed = why_missing(missing, IDS)
    return Report(
        render.listing(transactions), render.listing_data(transactions, failed), item_errors.error_lines(failed)
    )


@click.command(
    cls=argparse4j.Tool,
    examples="kcli transactions describe --transactional-id payments-1",
    positional=options.Positional("--transactional-id"),
)
@click.option("--transactional-id", metavar="ID", required=True, help="The transactional ID.")
@argparse4j.connection
@options.output
def describe(admin: Admin, controllers: bool, transactional_id: str) -> Report:
    """Describe a transactional ID and its current transaction."""
    with explain_failure(f"describe transaction state of transactional-id `{transactional_id}`"):
        transaction = admin.describe_transactions([transactional_id])[transactional_id]
        if isinstance(transaction, BrokerError):
            if transaction.code == ErrorCode.TRANSACTIONAL_ID_NOT_FOUND:
                transaction.message = (
                    f"DescribeTransactions request for transactionalId `{transactional_id}` failed because the ID "
                    "could not be found"
                )
            raise transaction
    now_ms = wall_clock_ms()
    return Report(render.description(transaction, now_ms), render.description_data(transaction, now_ms))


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
