"""kcli copy: make an exact copy of topics' records, within a cluster or to another one. An interrupted copy can resume.

Kafka has MirrorMaker for permanent replication, and no tool for this.
"""

from functools import partial

import click

from kcli.client.connection import Connection
from kcli.command_line import options, second_cluster
from kcli.command_line.option_types import ListOf, partition_numbers
from kcli.command_line.options import GivenOptions
from kcli.copying.request import DEFAULTS, CopyOptions, SelectionOptions, copy_request
from kcli.copying.run import copy_records
from kcli.errors import UsageError
from kcli.records.consoles import format_options
from kcli.records.ranges import options as range_options
from kcli.report import Report

EXAMPLES = """
    kcli copy orders --to-context staging --since -1h --create --schemas
    kcli copy orders --to-topic suspects --partition 4 --from-offset 2500 --until-offset 2600 --create
    kcli copy orders --to-topic orders-4711 --key 4711 --create
    kcli copy orders payments --to-prefix backup. --create --dry-run
    kcli copy orders --context prod --to-context staging --follow --limit-rate 20MB
    kcli copy orders --to-context staging --groups billing,audit
"""
TARGET_OPTIONS = ("to-topic", "to-prefix", "to-context", "to-bootstrap-server", "to-config")


def check_options(given: GivenOptions) -> None:
    if not any(map(given.has, TARGET_OPTIONS)):
        raise UsageError("Specify the target: --to-topic NAME, --to-prefix PREFIX or --to-context NAME")
    given.forbid("to-topic", "to-prefix")
    given.forbid("follow", "until")
    given.forbid("follow", "until-offset")
    if given.has("follow") and given.has("groups"):
        raise UsageError(
            "--groups commits offsets at the end of a copy, but --follow has no end",
            "Follow without --groups. Then stop the applications, and replace --follow with --groups.",
        )
    given.forbid("schemas", "keep-schema-ids")
    for name in ("to-topic", "to-prefix", "grep"):
        # An empty value comes from a variable that is not set.
        if "" in given.values(name):
            raise UsageError(f"The value of --{name} is empty")


def _join_lists(ctx: click.Context, param: click.Parameter, lists: tuple[tuple[int, ...], ...]) -> tuple[int, ...]:
    """Keep the order of the command line, by which the journal recognizes the copy to resume."""
    return tuple(number for numbers in lists for number in numbers)


def _group_names(ctx: click.Context, param: click.Parameter, lists: tuple[str, ...]) -> tuple[str, ...]:
    names = {name.strip() for text in lists for name in text.split(",")}
    if "" in names:
        raise UsageError("A name in --groups is empty")
    return tuple(sorted(names))


@click.command(cls=options.Tool, check=check_options, examples=EXAMPLES)
@click.argument("sources", metavar="TOPIC...", nargs=-1, shell_complete=options.topic_names)
@click.option("--topic", metavar="TOPIC", multiple=True, shell_complete=options.topic_names, help="The same as TOPIC.")
@click.option(
    "--to-topic",
    metavar="NAME",
    shell_complete=partial(options.topic_names, prefix="to"),
    help="The target topic. Default: the name of the source topic.",
)
@click.option("--to-prefix", metavar="PREFIX", help="Add this prefix to each topic name to get the target topic.")
@second_cluster.cluster_options("to", "target")
@click.option(
    "--create", is_flag=True, help="Create missing target topics with the source's partition count and configs."
)
@click.option(
    "--groups",
    type=ListOf("GROUP"),
    callback=_group_names,
    multiple=True,
    shell_complete=options.group_names,
    help="After the copy, let these stopped groups continue in the target at their first unread records.",
)
@click.option(
    "--schemas",
    is_flag=True,
    help="Register the records' schemas in the target registry, and rewrite their schema IDs.",
)
@click.option(
    "--keep-schema-ids", is_flag=True, help="Copy schema IDs unchanged, without checking the target registry."
)
@range_options.bounds
@range_options.no_read_to_end
@range_options.offset_bounds
@click.option(
    "--partition",
    type=partition_numbers,
    callback=_join_lists,
    metavar="N",
    multiple=True,
    help="Only these partitions, such as -p 0,3; repeatable.",
)
@range_options.filters
@format_options.key_format
@click.option(
    "--isolation-level",
    type=click.Choice(["read_committed", "read_uncommitted"]),
    default="read_committed",
    help="read_uncommitted also copies aborted and open transactions. Default: read_committed.",
)
@click.option("--follow", is_flag=True, help="Keep copying new records until Ctrl-C.")
@range_options.limit_rate
@click.option("--no-verify", is_flag=True, help="Do not read the target back to verify the copy.")
@click.option("--restart", is_flag=True, help="Discard the progress of earlier runs, and copy everything again.")
@click.option("--allow-duplicates", is_flag=True, help="Copy even if the target already has some of the records.")
@options.dry_run
@options.yes
@options.connection(opened=False, defaults=DEFAULTS)
@options.output
@options.as_typed
@options.gathered(selection=SelectionOptions, typed=CopyOptions)
def command(connection: Connection, selection: SelectionOptions, typed: CopyOptions, given: GivenOptions) -> Report:
    """Copy records with their partitions, timestamps, keys and headers, to another topic or cluster.

    Run the same command again to resume an interrupted copy. After a complete copy, it copies only newer records.
    """
    return copy_records(copy_request(connection, selection, typed, given))
