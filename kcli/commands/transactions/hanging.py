"""kcli transactions find-hanging: open transactions that their coordinators do not know."""

from collections.abc import Sequence

import click

from kcli.access import hidden
from kcli.client.admin import Admin
from kcli.client.model import TopicPartition, item_errors
from kcli.client.model.transactions import Transaction, TransactionListing
from kcli.clock import wall_clock_ms
from kcli.command_line import argparse4j, options
from kcli.command_line.option_types import INT, Duration
from kcli.commands.transactions import render
from kcli.commands.transactions.queries import IDS, Failed
from kcli.errors import BrokerError, Failure
from kcli.groups.plan.groups import incomplete_list_errors as why_missing
from kcli.printing import print_message
from kcli.report import Report
from kcli.topics.plan import transactions as plan
from kcli_protocol.errors import ErrorCode

TIMEOUT_MINUTES = 15
UNCERTAIN = "cannot determine whether open transactions are hanging, because their coordinator may be offline"


@click.command("find-hanging", cls=argparse4j.Tool, examples="kcli transactions find-hanging --broker-id 0")
@click.option("--broker-id", type=INT, metavar="N", help="Search the partitions of this broker.")
@click.option("--topic", metavar="TOPIC", shell_complete=options.topic_names, help="Search this topic.")
@click.option("--partition", type=INT, metavar="N", help="Search this partition of the topic.")
@click.option(
    "--max-transaction-timeout",
    type=Duration("minutes", INT),
    default=TIMEOUT_MINUTES,
    help=f"The maximum transaction timeout. Default: {TIMEOUT_MINUTES}.",
)
@argparse4j.connection
@options.output
def find_hanging(
    admin: Admin,
    controllers: bool,
    broker_id: int | None,
    topic: str | None,
    partition: int | None,
    max_transaction_timeout: int,
) -> Report:
    """Find hanging transactions: open transactions that no coordinator will complete."""
    if topic is None and broker_id is None:
        raise Failure(
            "The `find-hanging` command requires either --topic or --broker-id to limit the scope of the search"
        )
    if topic is None and partition is not None:
        raise Failure("The --partition argument requires --topic to be provided")
    results = admin.describe_producers(_partitions(admin, broker_id, topic, partition), broker_id)
    failed: Failed = {tp: result for tp, result in results.items() if isinstance(result, BrokerError)}
    producers = {tp: result for tp, result in results.items() if not isinstance(result, BrokerError)}
    now_ms = wall_clock_ms()
    candidates = plan.long_open_transactions(producers, now_ms, max_transaction_timeout)
    missing: Failed = {}
    producer_ids = sorted({producer.producer_id for _, producer in candidates})
    listed = admin.list_transactions(missing, producers=producer_ids) if producer_ids else ()
    transactions, unknown_producers = _describe_transactions(admin, listed)
    hanging = plan.hanging_transactions(candidates, listed, transactions, now_ms)
    # An unreachable coordinator may know these transactions: aborting them could break their atomicity.
    uncertain = [
        transaction for transaction in hanging if missing or transaction.producer.producer_id in unknown_producers
    ]
    failed |= why_missing(missing, IDS) if uncertain else {}
    failed |= {
        TopicPartition(transaction.topic, transaction.partition): BrokerError(
            ErrorCode.COORDINATOR_NOT_AVAILABLE, UNCERTAIN
        )
        for transaction in uncertain
    }
    hanging = tuple(transaction for transaction in hanging if transaction not in uncertain)
    if hanging and hidden.may_hide_transactions(admin):
        print_message(f"{hidden.HIDDEN_TRANSACTIONS}, so these transactions may be active instead of hanging.")
    return Report(render.hanging(hanging), render.hanging_data(hanging, failed), item_errors.error_lines(failed))


def _describe_transactions(
    admin: Admin, listed: Sequence[TransactionListing]
) -> tuple[dict[str, Transaction], set[int]]:
    """Describe the listed transactions; return them by transactional id, and the producer ids that failed."""
    transactions = dict[str, Transaction]()
    unknown_producers = set[int]()
    descriptions = admin.describe_transactions([listing.id for listing in listed]) if listed else {}
    for listing in listed:
        description = descriptions[listing.id]
        if not isinstance(description, BrokerError):
            transactions[listing.id] = description
        elif description.code != ErrorCode.TRANSACTIONAL_ID_NOT_FOUND:
            unknown_producers.add(listing.producer_id)
    return transactions, unknown_producers


def _partitions(
    admin: Admin, broker: int | None, topic: str | None, partition: int | None
) -> tuple[TopicPartition, ...]:
    if topic is not None and partition is not None:
        return (TopicPartition(topic, partition),)
    topics = admin.describe_topics(None if topic is None else [topic])
    if topic is not None and not topics:
        raise Failure("Failed to describe 1 topics: This server does not host this topic-partition.")
    return plan.partitions_on(topics, broker)
