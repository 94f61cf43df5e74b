"""kcli replica-verification: compare the replicas of partitions, batch by batch (bin/kafka-replica-verification.sh).

Kafka's tool runs until it is stopped. Beyond that, --once compares the existing records and ends, and --rounds ends
after N reports. The exit code is 1 if replicas differ.
"""

import click

from kcli.command_line import options
from kcli.command_line.option_types import ADDRESSES, FILE, INT, PAIRS, Duration, Size
from kcli.command_line.options import GivenOptions
from kcli.commands.replica_verification.verification import VerificationRequest, verify_replicas
from kcli.errors import UsageError
from kcli.report import Report

EXAMPLES = """
    kcli replica-verification --broker-list localhost:9092 --once
    kcli replica-verification --broker-list localhost:9092 --topics-include 'orders|pays' --once --output json
    kcli replica-verification --broker-list localhost:9092 --report-interval-ms 5000 --rounds 3
"""
PURPOSE = "Validate that all replicas for a set of topics have the same data."


def check_options(given_options: GivenOptions) -> None:
    given_options.forbid("once", "rounds")
    if (given_options.values("output") or ["text"])[-1] != "text" and not (
        given_options.has("once") or given_options.has("rounds")
    ):
        raise UsageError("--output cannot be used with an endless run", "Add --once or --rounds N.")


@click.command(
    cls=options.Tool,
    check=check_options,
    examples=EXAMPLES,
    spellings=options.Spellings(old={"--topic-white-list": "--topics-include"}),
    kafka=options.KafkaTool(purpose=PURPOSE),
)
@click.option("--broker-list", "--bootstrap-server", "bootstrap_server", type=ADDRESSES, help=options.BOOTSTRAP_HELP)
@click.option(
    "--topics-include",
    metavar="REGEX",
    default=".*",
    shell_complete=options.topic_names,
    help="Only topics that match this regular expression. Default: all.",
)
@click.option(
    "--time",
    "since",
    type=options.LONG,
    metavar="TIMESTAMP",
    help="Start at this timestamp in ms; -1: latest, -2: earliest.",
)
@click.option("--fetch-size", type=Size(INT), default=1 << 20, help="The maximum fetch size for each replica.")
@click.option(
    "--max-wait-ms",
    type=Duration("ms", INT),
    default=1000,
    help="The maximum time that a fetch waits for records.",
)
@click.option(
    "--report-interval-ms",
    type=Duration("ms"),
    default=30_000,
    help="The interval between reports. Default: 30000.",
)
@click.option("--once", is_flag=True, help="Compare all existing records, from the beginning or from --time, and exit.")
@click.option("--rounds", type=click.IntRange(1), metavar="N", help="Exit after N reports.")
@click.option("--command-config", type=FILE, help="Client properties file.")
@click.option("--command-property", type=PAIRS, multiple=True, help="One client property; repeatable.")
@options.output
@options.gathered(request=VerificationRequest)
def command(
    bootstrap_server: str | None,
    command_config: str | None,
    command_property: tuple[str, ...],
    request: VerificationRequest,
) -> Report:
    """Compare the replicas of partitions: the offsets and checksums of their batches.

    Healthy replicas of a compacted topic can differ, because brokers compact independently.
    """
    return verify_replicas(bootstrap_server, command_config, command_property, request)
