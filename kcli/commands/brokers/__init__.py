"""kcli brokers: list the brokers of a cluster, or show one with its partitions."""

import click

from kcli.client.admin import Admin
from kcli.command_line import options
from kcli.command_line.catalog import LazySubcommands
from kcli.command_line.list_options import ListOptions, list_options
from kcli.command_line.options import GivenOptions
from kcli.errors import UsageError
from kcli.presentation import Presentation
from kcli.report import Report
from kcli.text.spelling import did_you_mean

EXAMPLES = """
    kcli brokers
    kcli brokers 0
    kcli brokers --columns +release,num.io.threads --sort size
    kcli brokers --bootstrap-server localhost:9092 --output json
    kcli brokers can-stop 2
"""
SUBCOMMANDS = LazySubcommands({"can-stop": f"{__package__}.can_stop"})


def check_options(given: GivenOptions) -> None:
    """Reject a subcommand that is misplaced or misspelled, which would be read as the name of a broker."""
    for word in given.values("broker"):
        advice = (
            f"{word} must come before all options." if word in [*SUBCOMMANDS] else did_you_mean(word, [*SUBCOMMANDS])
        )
        if advice:
            raise UsageError(f"'{word}' is not a valid argument here", advice)


@click.command(
    cls=options.Tool,
    subcommands=SUBCOMMANDS,
    check=check_options,
    examples=EXAMPLES,
    positional=options.Positional("--broker"),
)
@click.option(
    "--broker",
    metavar="BROKER",
    multiple=True,
    help="One id shows that broker with its partitions. Several ids, a host or a rack select brokers of the list.",
)
@list_options("kcli.broker_views.broker_table:BROKERS", "kcli.broker_views.partition_table:REPLICAS", configs="broker")
@click.option("--internal", is_flag=True, help="With one id and --where, also select internal topics.")
@options.connection
@options.output
@options.presented
@options.gathered(listing=ListOptions)
def command(
    admin: Admin, presentation: Presentation, broker: tuple[str, ...], internal: bool, listing: ListOptions
) -> Report:
    """List the brokers with their addresses and states, or show a broker's partitions.

    An asterisk marks the active controller. A terminal and JSON also show each broker's replicas, leaders and failed
    disks, and whether it is catching up. SIZE is the size of its replicas, and DISK the usage of its fullest volume.
    A question mark means that the value is unknown.
    """
    # Each view imports only its own modules.
    if len(broker) == 1 and broker[0].isascii() and broker[0].isdecimal():
        from kcli.broker_views.one_broker import describe_broker

        return describe_broker(admin, presentation, listing, int(broker[0]), internal=internal)
    from kcli.broker_views.overview import list_brokers

    return list_brokers(admin, presentation, listing, broker)
