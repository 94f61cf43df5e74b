"""kcli copy: make an exact copy of topics' records, within a cluster or to another one. An interrupted copy can resume.

Kafka has MirrorMaker for permanent replication, and no tool for this.
"""

from contextlib import ExitStack
from functools import partial
from typing import NamedTuple

import click

from kcli.client.connection import Connection
from kcli.command_line import options, second_cluster, suggestions
from kcli.command_line.options import INT, GivenOptions
from kcli.command_line.second_cluster import NamedCluster
from kcli.commands.copy import plan
from kcli.commands.copy.run import CopyRequest, CopyRun
from kcli.errors import UsageError
from kcli.records.plan.record_filter import RecordFilter, record_filter
from kcli.records.ranges import options as range_options
from kcli.records.serialization.decoder import RecordDecoder, record_decoder
from kcli.report import Report

EXAMPLES = """
    kcli copy orders --to-context staging --since -1h --create --schemas
    kcli copy orders --to-topic suspects --partition 4 --from-offset 2500 --until-offset 2600 --create
    kcli copy orders --to-topic orders-4711 --key 4711 --create
    kcli copy orders payments --to-prefix backup. --create --dry-run
    kcli copy orders --context prod --to-context staging --follow --limit-rate 20MB
"""
DEFAULTS = {
    "client.id": "kcli-copy",
    "max.partition.fetch.bytes": str(4 << 20),
    # With this, --follow notices new partitions.
    "metadata.max.age.ms": "10000",
}
TARGET_OPTIONS = ("to-topic", "to-prefix", "to-context", "to-bootstrap-server", "to-config")
# These options are part of a selection only if specified, so that the journals of earlier releases keep their names.
OFFSETS = ("from_offset", "until_offset")


class SelectionOptions(NamedTuple):
    """The `kcli copy` options that select which records to copy.

    Their names and values also identify the progress file (journal) from which an interrupted copy resumes.
    """

    since: str | None
    until: str | None
    last: int | None
    partition: tuple[int, ...]
    key: str | None
    key_regex: str | None
    grep: tuple[str, ...]
    ignore_case: bool
    header: tuple[str, ...]
    isolation_level: str
    from_offset: int | None
    until_offset: int | None


class CopyOptions(NamedTuple):
    """The options of `kcli copy` as they were typed."""

    sources: tuple[str, ...]
    topic: tuple[str, ...]
    to_topic: str | None
    to_prefix: str | None
    to_context: str | None
    to_bootstrap_server: str | None
    to_config: str | None
    create: bool
    schemas: bool
    keep_schema_ids: bool
    follow: bool
    limit_rate: str | None
    no_verify: bool
    restart: bool
    dry_run: bool
    yes: bool


def check_options(given: GivenOptions) -> None:
    if not any(map(given.has, TARGET_OPTIONS)):
        raise UsageError("Specify the target: --to-topic NAME, --to-prefix PREFIX or --to-context NAME")
    given.forbid("to-topic", "to-prefix")
    given.forbid("follow", "until")
    given.forbid("follow", "until-offset")
    given.forbid("schemas", "keep-schema-ids")
    for name in ("to-topic", "to-prefix", "grep"):
        # An empty value comes from a variable that is not set.
        if "" in given.values(name):
            raise UsageError(f"The value of --{name} is empty")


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
    "--schemas",
    is_flag=True,
    help="Register the records' schemas in the target registry, and rewrite their schema IDs.",
)
@click.option(
    "--keep-schema-ids", is_flag=True, help="Copy schema IDs unchanged, without checking the target registry."
)
@range_options.bounds
@range_options.offset_bounds
@click.option("--partition", type=INT, metavar="N", multiple=True, help="Only this partition; repeatable.")
@range_options.filters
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
@options.dry_run
@options.yes
@options.connection(opened=False, defaults=DEFAULTS)
@options.output
@options.gathered(selection=SelectionOptions, typed=CopyOptions)
def command(connection: Connection, selection: SelectionOptions, typed: CopyOptions) -> Report:
    """Copy records with their partitions, timestamps, keys and headers, to another topic or cluster.

    Run the same command again to resume an interrupted copy. After a complete copy, it copies only newer records.
    """
    sources = (*typed.sources, *typed.topic)
    if not sources:
        raise UsageError("Specify the topics to copy: kcli copy TOPIC...")
    source = NamedCluster(connection, suggestions.cluster_options(private=True))
    decoder = record_decoder(connection)
    request = CopyRequest(
        source=source,
        target=_target(typed) or source,
        names=plan.target_names(sources, typed.to_topic, typed.to_prefix),
        selection={
            name: value for name, value in selection._asdict().items() if value is not None or name not in OFFSETS
        },
        partitions=selection.partition,
        bounds=range_options.parse_bounds(
            selection.since,
            selection.until,
            selection.last,
            changes=True,
            offsets=(selection.from_offset, selection.until_offset),
        ),
        filter=_filter(selection, decoder),
        new_filter=partial(_filter, selection),
        filter_problems=decoder.problems,
        committed=selection.isolation_level == "read_committed",
        rate=range_options.parse_bytes("--limit-rate", typed.limit_rate),
        create=typed.create,
        registers_schemas=typed.schemas,
        keeps_schema_ids=typed.keep_schema_ids,
        follow=typed.follow,
        verify=not typed.no_verify,
        restart=typed.restart,
        dry_run=typed.dry_run,
        yes=typed.yes,
    )
    with ExitStack() as stack, source.named_in_failures():
        return CopyRun(request, stack).run()


def _target(typed: CopyOptions) -> NamedCluster | None:
    """Return the target cluster, or None if the copy stays within the source cluster."""
    context = typed.to_context
    bootstrap = typed.to_bootstrap_server
    config = typed.to_config
    target = second_cluster.named_cluster("to", "Target cluster: ", context, bootstrap, config)
    if target is None:
        return None
    return target._replace(connection=target.connection._replace(configs={**DEFAULTS, **target.connection.configs}))


def _filter(selection: SelectionOptions, decoder: RecordDecoder) -> RecordFilter:
    conditions = selection.key, selection.key_regex, selection.grep, selection.header
    return record_filter(*conditions, ignore_case=selection.ignore_case, decoder=decoder)
