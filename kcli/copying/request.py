"""Turns the options of `kcli copy` into a request."""

from collections.abc import Callable, Mapping, Sequence
from functools import partial
from typing import NamedTuple

from kcli.client.connection import Connection, routes
from kcli.command_line import second_cluster, suggestions
from kcli.command_line.given_options import GivenOptions
from kcli.command_line.second_cluster import NamedCluster
from kcli.copying import plan
from kcli.errors import UsageError
from kcli.records.consoles import format_options
from kcli.records.plan.record_filter import RecordFilter, record_filter
from kcli.records.ranges import options as range_options
from kcli.records.ranges.offset_range import Bounds
from kcli.records.resumable.target_writer import producer_configs
from kcli.records.search import Search
from kcli.records.serialization.decoder import RecordDecoder, record_decoder
from kcli.records.serialization.formats import AUTOMATIC, BYTES, Format
from kcli.text import parse_timestamps

DEFAULTS = {
    "client.id": "kcli-copy",
    "max.partition.fetch.bytes": str(4 << 20),
    # With this, --follow notices new partitions.
    "metadata.max.age.ms": "10000",
}
PARTITIONER = "partitioner"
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
    to_proxy: str | None
    to_connect_to: tuple[str, ...]
    create: bool
    schemas: bool
    keep_schema_ids: bool
    key_format: str
    groups: tuple[str, ...]
    follow: bool
    limit_rate: str | None
    no_read_to_end: bool
    no_verify: bool
    restart: bool
    allow_duplicates: bool
    dry_run: bool
    yes: bool


class CopyRequest(NamedTuple):
    """The options of one `kcli copy` run.

    names            the target topic of each source topic
    selection        the record selection options as typed; different options identify a different copy
    new_filter       makes a filter like `filter` with another decoder
    filter_problems  returns sentences about the records that the filter could not decode
    binary_notes     returns the notes for a filter that has matched nothing
    partitioner      the partitioner that the user has specified for the target, if any
    is_since_fixed   whether --since means the same time in every run
    groups           the consumer groups that continue in the target
    """

    source: NamedCluster
    target: NamedCluster
    names: Mapping[str, str]
    selection: Mapping[str, object]
    partitions: Sequence[int]
    bounds: Bounds
    filter: RecordFilter
    new_filter: Callable[[RecordDecoder], RecordFilter]
    filter_problems: Callable[[], Sequence[str]]
    committed: bool
    rate: int | None
    create: bool
    registers_schemas: bool
    keeps_schema_ids: bool
    follow: bool
    verify: bool
    restart: bool
    allows_duplicates: bool
    dry_run: bool
    yes: bool
    binary_notes: Callable[[], Sequence[str]] = tuple
    partitioner: str | None = None
    is_since_fixed: bool = False
    groups: Sequence[str] = ()
    key_format: Format = Format()
    counts_late_records: bool = True

    @property
    def has_end(self) -> bool:
        """Whether the user has chosen where the ranges end."""
        return self.bounds.until_ms is not None or self.bounds.until_offset is not None


def copy_request(
    connection: Connection, selection: SelectionOptions, typed: CopyOptions, given: GivenOptions
) -> CopyRequest:
    sources = (*typed.sources, *typed.topic)
    if not sources:
        raise UsageError("Specify the topics to copy", "Write their names after 'copy'.")
    source = NamedCluster(connection, suggestions.cluster_options(private=True))
    key_format = Format(typed.key_format)
    decoder = record_decoder(connection, key_format)
    range_options.note_case_sensitive_filters(
        selection.key, selection.key_regex, selection.header, ignore_case=selection.ignore_case
    )
    search = Search(_filter(selection, key_format, decoder), decoder, is_strict=True, has_key_format=True)
    target = _target(typed) or source
    return CopyRequest(
        source=source,
        target=target,
        names=plan.target_names(sources, typed.to_topic, typed.to_prefix),
        selection=_journal_selection(selection, typed.key_format),
        partitions=selection.partition,
        bounds=range_options.parse_bounds(
            selection.since,
            selection.until,
            selection.last,
            changes=True,
            offsets=(selection.from_offset, selection.until_offset),
        ),
        filter=search.filter,
        new_filter=partial(_filter, selection, key_format),
        key_format=key_format,
        filter_problems=decoder.problems,
        binary_notes=search.binary_notes,
        committed=selection.isolation_level == "read_committed",
        rate=range_options.parse_bytes("--limit-rate", typed.limit_rate),
        create=typed.create,
        registers_schemas=typed.schemas,
        keeps_schema_ids=typed.keep_schema_ids,
        follow=typed.follow,
        verify=not typed.no_verify,
        restart=typed.restart,
        counts_late_records=not typed.no_read_to_end,
        allows_duplicates=typed.allow_duplicates or typed.restart,
        dry_run=typed.dry_run,
        yes=typed.yes,
        partitioner=_partitioner(source, target, given),
        is_since_fixed=parse_timestamps.is_fixed((selection.since or "").strip()),
        groups=typed.groups,
    )


def _journal_selection(selection: SelectionOptions, key_format: str) -> dict[str, object]:
    """Return the options that tell this copy from others of the same topics."""
    options = {name: value for name, value in selection._asdict().items() if value is not None or name not in OFFSETS}
    compares_keys = selection.key is not None or selection.key_regex is not None or selection.grep
    # With bytes, a user resumes a copy that has stopped at a false schema ID.
    if compares_keys and key_format not in (AUTOMATIC, BYTES):
        options["key_format"] = key_format
    return options


def _target(typed: CopyOptions) -> NamedCluster | None:
    """Return the target cluster, or None if the copy stays within the source cluster."""
    context = typed.to_context
    bootstrap = typed.to_bootstrap_server
    config = typed.to_config
    route = routes.from_options(typed.to_proxy, typed.to_connect_to)
    target = second_cluster.named_cluster("to", "Target cluster: ", context, bootstrap, config, route)
    if target is None:
        return None
    return target._replace(connection=target.connection._replace(configs={**DEFAULTS, **target.connection.configs}))


def _partitioner(source: NamedCluster, target: NamedCluster, given: GivenOptions) -> str | None:
    """Return the partitioner that the user has specified for the target. Raises Failure if it is invalid.

    -X belongs to the source's connection, but a partitioner on the command line can only be meant for the target.
    """
    typed = {pair.partition("=")[0].strip() for pair in given.values("command-property")}
    cluster = source if PARTITIONER in typed else target
    if PARTITIONER not in cluster.connection.configs:
        return None
    with cluster.named_in_failures():
        return producer_configs({PARTITIONER: cluster.connection.configs[PARTITIONER]}).partitioner


def _filter(selection: SelectionOptions, key_format: Format, decoder: RecordDecoder) -> RecordFilter:
    conditions = selection.key, selection.key_regex, selection.grep, selection.header
    selected = record_filter(*conditions, ignore_case=selection.ignore_case, decoder=decoder)
    return format_options.with_binary_key(selected, key_format.name)
