"""kcli transactions: list, describe, abort transactions, find hanging ones (bin/kafka-transactions.sh)."""

from collections.abc import Iterator, Sequence
from contextlib import contextmanager

import click

from kcli import KAFKA_VERSION, guard
from kcli.access import hidden
from kcli.client.admin import Admin
from kcli.client.model import TopicPartition
from kcli.client.model.groups import FailedItem
from kcli.client.model.transactions import ActiveProducer, Transaction, TransactionListing
from kcli.clock import wall_clock_ms
from kcli.command_line import argparse4j, dry_runs, options, unknown
from kcli.commands.transactions import render
from kcli.errors import BrokerError, Failure
from kcli.groups.plan.groups import incomplete_list_errors as why_missing
from kcli.printing import print_message
from kcli.report import Report
from kcli.topics.plan import transactions as plan
from kcli_protocol.errors import ErrorCode

EXAMPLES = """
    kcli transactions list
    kcli transactions describe --transactional-id payments-1
    kcli transactions describe-producers --topic orders --partition 0
    kcli transactions find-hanging --broker-id 0
    kcli transactions abort --topic orders --partition 0 --start-offset 1234
"""
# This is the only one of Kafka's tools that prints the commit.
VERSION = f"{KAFKA_VERSION} (Commit:1156b2752aaa28ea)"
TIMEOUT_MINUTES = 15
IDS = "transactional ids"
UNCERTAIN = "cannot determine whether open transactions are hanging, because their coordinator may be offline"
Failed = dict[FailedItem, BrokerError]
IDENTIFIED = (
    "The transaction to abort must be identified either with --start-offset (for brokers on 3.0 or above) or with "
    "--producer-id, --producer-epoch, and --coordinator-epoch (for older brokers)"
)


@click.group(cls=argparse4j.ToolGroup, examples=EXAMPLES, kafka=options.KafkaTool(version=VERSION))
@argparse4j.connection_of_group
def command() -> None:
    """List and describe transactions, and abort hanging ones.

    Connection options can come before or after the subcommand.
    """


@command.command("list", examples="kcli transactions list --duration-filter 60000")
@click.option(
    "--duration-filter",
    type=options.LONG,
    default=-1,
    metavar="MS",
    help="Only transactions that have been open for longer than this.",
)
@click.option(
    "--transactional-id-pattern", metavar="REGEX", help="Only transactional IDs that match this regular expression."
)
@argparse4j.connection
@options.output
def list_(admin: Admin, controllers: bool, duration_filter: int, transactional_id_pattern: str | None) -> Report:
    """List the transactional IDs of all coordinators."""
    with _explain_failure("list transactions"):
        missing: Failed = {}
        transactions = admin.list_transactions(
            missing, longer_than_ms=duration_filter, pattern=transactional_id_pattern
        )
    failed = why_missing(missing, IDS)
    return Report(render.listing(transactions), render.listing_data(transactions, failed), unknown.error_lines(failed))


@command.command(
    examples="kcli transactions describe --transactional-id payments-1",
    positional=options.Positional("--transactional-id"),
)
@click.option("--transactional-id", metavar="ID", required=True, help="The transactional ID.")
@argparse4j.connection
@options.output
def describe(admin: Admin, controllers: bool, transactional_id: str) -> Report:
    """Describe a transactional ID and its current transaction."""
    with _explain_failure(f"describe transaction state of transactional-id `{transactional_id}`"):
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


@command.command(
    "describe-producers",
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
    producers = _producers(admin, TopicPartition(topic, partition), broker_id)
    return Report(render.producers(producers), render.producers_data(producers))


@command.command(
    examples="kcli transactions abort --topic orders --partition 0 --start-offset 1234",
    spellings=options.Spellings(later={"--dry-run": 1}),
)
@click.option("--topic", metavar="TOPIC", shell_complete=options.topic_names, required=True, help="The topic.")
@click.option("--partition", type=options.INT, metavar="N", required=True, help="The partition.")
@click.option("--start-offset", type=options.LONG, metavar="N", help="The offset at which the transaction starts.")
@click.option("--producer-id", type=options.LONG, metavar="N", help="For brokers before 3.0.")
@click.option("--producer-epoch", type=options.INT, metavar="N", help="For brokers before 3.0.")
@click.option("--coordinator-epoch", type=options.INT, metavar="N", help="For brokers before 3.0.")
@options.dry_run
@argparse4j.connection
@options.output
def abort(
    admin: Admin,
    controllers: bool,
    topic: str,
    partition: int,
    start_offset: int | None,
    producer_id: int | None,
    producer_epoch: int | None,
    coordinator_epoch: int | None,
    dry_run: bool,
) -> Report:
    """Abort a hanging transaction in one partition."""
    tp = TopicPartition(topic, partition)
    if start_offset is not None:
        if not dry_run:
            # The prompt of a protected context may wait for hours, so the transaction is looked up after it.
            guard.approve_change()
        producer = plan.find_open_transaction(_producers(admin, tp, None), tp, start_offset)
        producer_id = producer.producer_id
        producer_epoch = producer.epoch
        coordinator_epoch = producer.coordinator_epoch
    elif producer_id is None:
        raise Failure(IDENTIFIED)
    elif producer_epoch is None:
        raise Failure("Missing required argument --producer-epoch")
    elif coordinator_epoch is None:
        raise Failure("Missing required argument --coordinator-epoch")
    if dry_run:
        return dry_runs.report([f"abort the transaction of producer {producer_id} in {topic}-{partition}"])
    with _explain_failure(f"abort transaction of producer {producer_id} on partition {topic}-{partition}"):
        admin.abort_transaction(tp, producer_id, producer_epoch, max(0, coordinator_epoch))
    return Report("", {"action": "abort", "topic": topic, "partition": partition, "producerId": producer_id})


@command.command("find-hanging", examples="kcli transactions find-hanging --broker-id 0")
@click.option("--broker-id", type=options.INT, metavar="N", help="Search the partitions of this broker.")
@click.option("--topic", metavar="TOPIC", shell_complete=options.topic_names, help="Search this topic.")
@click.option("--partition", type=options.INT, metavar="N", help="Search this partition of the topic.")
@click.option(
    "--max-transaction-timeout",
    type=options.INT,
    default=TIMEOUT_MINUTES,
    metavar="MINUTES",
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
    return Report(render.hanging(hanging), render.hanging_data(hanging, failed), unknown.error_lines(failed))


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


@command.command(
    "forceTerminateTransaction",
    examples="kcli transactions forceTerminateTransaction --transactionalId t1",
    spellings=options.Spellings(later={"--dry-run": 1}),
)
@click.option("--transactionalId", "transactional_id", metavar="ID", required=True, help="The transactional ID.")
@options.dry_run
@argparse4j.connection
@options.output
def force_terminate(admin: Admin, controllers: bool, transactional_id: str, dry_run: bool) -> Report:
    """Abort the transaction of a transactional ID, and fence its producer."""
    if dry_run:
        return dry_runs.report([f"fence the producer of {transactional_id}, and abort its transaction if one is open"])
    with _explain_failure(f"force terminate transactionalId {transactional_id}"):
        admin.fence_producers(transactional_id)
    return Report("", {"action": "forceTerminateTransaction", "transactionalId": transactional_id})


def _partitions(
    admin: Admin, broker: int | None, topic: str | None, partition: int | None
) -> tuple[TopicPartition, ...]:
    if topic is not None and partition is not None:
        return (TopicPartition(topic, partition),)
    topics = admin.describe_topics(None if topic is None else [topic])
    if topic is not None and not topics:
        raise Failure("Failed to describe 1 topics: This server does not host this topic-partition.")
    return plan.partitions_on(topics, broker)


def _producers(admin: Admin, partition: TopicPartition, broker: int | None) -> tuple[ActiveProducer, ...]:
    replica = "leader" if broker is None else f"broker {broker}"
    with _explain_failure(f"describe producers for partition {partition} on {replica}"):
        result = admin.describe_producers([partition], broker)[partition]
        if isinstance(result, BrokerError):
            raise result
    return result


@contextmanager
def _explain_failure(action: str) -> Iterator[None]:
    """Prefix the message of any Failure in the block with "Failed to `action`"."""
    try:
        yield
    except Failure as failure:
        failure.message = f"Failed to {action}: {failure.message}"
        raise
