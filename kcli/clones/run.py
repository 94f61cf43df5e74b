"""One run of `kcli cluster up --from` or `pull`.

A run can be interrupted at any moment because of the order of its writes: the metadata, then clone.json, then records,
then group offsets. The next run reads its progress from the logs.
"""

import os
import shutil
from collections import defaultdict
from collections.abc import Mapping, Sequence
from contextlib import ExitStack, suppress
from typing import NamedTuple

from kcli.client.admin import Admin
from kcli.client.connection import Connection, properties, target
from kcli.client.consumer.truncation import LogPosition, LogTruncated
from kcli.client.model import TopicPartition
from kcli.client.pipeline.stop_signals import stop_on_signals
from kcli.clock import wall_clock_ms
from kcli.clones import plan, render, source_cluster, state
from kcli.clones.batch_copier import BatchCopier
from kcli.clones.comparison import Comparison
from kcli.clones.exposure import confirm_open_clone
from kcli.clones.plan import Clone, ClonedPartition, CopiedPartition, Origin, Outcome, Request
from kcli.clones.schema_copier import SchemaCopier, schema_copier
from kcli.clones.source_cluster import GroupOffsets
from kcli.cluster import nodes
from kcli.cluster.local_cluster import CLONE_STATE, LocalCluster
from kcli.cluster.offline.local_schemas import local_schemas
from kcli.cluster.offline.stopped_cluster import StoppedCluster, TopicDefinition, open_stopped_cluster
from kcli.command_line import connecting
from kcli.errors import NO_BROKER, ClusterChanged, ConfigurationError, Failure, Unreachable, few_of
from kcli.printing import print_message
from kcli.records.ranges import late_records
from kcli.records.ranges import options as range_options
from kcli.records.ranges.identity import Replaced
from kcli.records.ranges.offset_range import Cut, LateRecords, OffsetRange, describe_size, total
from kcli.records.ranges.progress import ReadProgressBar
from kcli.records.ranges.source import RangeSource, UnknownTopic
from kcli.text.units import count_of, format_size


class _Source(NamedTuple):
    name: str
    admin: Admin
    ranges: RangeSource
    schemas: SchemaCopier | None


def copy_from_source(cluster: LocalCluster, request: Request) -> Outcome:
    """Update a locked local cluster from its source.

    Running nodes are stopped once the source has responded. Raises Failure.
    """
    clone, connection = _clone_and_connection(cluster, request)
    with ExitStack() as stack:
        stack.enter_context(stop_on_signals())
        bar = stack.enter_context(ReadProgressBar())
        admin = stack.enter_context(connecting.open_admin(connection))
        clone = _check_source(cluster, clone, admin)
        committed = clone.isolation_level == plan.READ_COMMITTED
        ranges = stack.enter_context(RangeSource(connection, committed=committed, notice=print_message))
        selection = source_cluster.select(admin, ranges, clone, request)
        if not cluster.has_file(CLONE_STATE):
            confirm_open_clone(cluster, connection, yes=request.yes)
        schemas = schema_copier(cluster, connection, print_message, is_required=clone.has_schemas)
        if schemas is not None:
            schemas.fetch_subjects(selection.topics)
        if running := [directory for directory in cluster.directories() if directory.is_alive]:
            print_message("Stopping the local cluster to write its files.")
            cluster.set_nodes_to_restart(cluster.nodes_to_run())
            nodes.stop_nodes(running)
        local = stack.enter_context(open_stopped_cluster(cluster))
        source = _Source(clone.origin.context or connection.description, admin, ranges, schemas)
        comparison = Comparison(local, clone, selection, request, print_message)
        # The schemas of a topic that was deleted locally stay away: after a reset, their ids may mean other schemas.
        if schemas is not None and (dropped := clone.topics.keys() - comparison.topics.keys()):
            schemas.discard_unsaved()
            schemas.fetch_subjects(name for name in selection.topics if name not in dropped)
        if schemas is not None:
            schemas.reserve_ids(local_schemas(local))
        return _Run(cluster, local, source, request, bar).execute(clone, comparison, selection.groups)


def _clone_and_connection(cluster: LocalCluster, request: Request) -> tuple[Clone, Connection]:
    """Return the saved clone state, updated with the command line options, and a source cluster connection."""
    clone = state.load(cluster)
    origin = request.origin or (clone.origin if clone else None)
    if origin is None and (request.topics or request.groups):
        raise Failure("No source cluster was specified.", "Add --from CONTEXT, or --from-bootstrap-server HOST:PORT.")
    if origin is None:
        advice = f"To create one: kcli cluster up --from CONTEXT --topic NAME{nodes.dir_option(cluster)}"
        raise Failure(f"The cluster in {cluster.path} is not a clone.", advice)
    if origin.context is None and origin.bootstrap is None and not _has_address(origin.config):
        if clone is None:
            problem = (
                f"{origin.config} has no {target.BOOTSTRAP}" if origin.config else "No source cluster was specified."
            )
            raise ConfigurationError(problem, "Add --from-bootstrap-server HOST:PORT.")
        # Only the credentials or the route are new.
        origin = clone.origin._replace(**{name: value for name, value in origin._asdict().items() if value})
    if clone is None and not request.topics and not request.groups:
        raise Failure("No topic or group was selected.", "Add --topic NAME, or --group NAME for the topics of a group.")
    clone = clone or Clone(origin, None, request.isolation_level or plan.READ_COMMITTED)
    if request.isolation_level not in (None, clone.isolation_level):
        raise Failure(f"This clone uses the isolation level {clone.isolation_level}.", "Create another one with --dir.")
    if origin.context is not None:
        connecting.choose_context(origin.context)
    connecting.choose_route(origin.proxy, origin.connect_to)
    connection = connecting.connect_to(origin.bootstrap, origin.config)
    connection = connection._replace(configs={**connection.configs, "check.crcs": "true"})
    groups = tuple(dict.fromkeys((*clone.groups, *request.groups)))
    has_schemas = clone.has_schemas or request.schemas
    return clone._replace(origin=_absolute_origin(origin), groups=groups, has_schemas=has_schemas), connection


def _has_address(config: str | None) -> bool:
    return config is not None and target.BOOTSTRAP in properties.load(config)


def _absolute_origin(origin: Origin) -> Origin:
    """Return an Origin that identifies the same source in later runs, from any working directory and context."""
    config = origin.config and os.path.abspath(origin.config)
    words = target.options(origin.bootstrap, config, (), origin.context)
    values = dict(zip(words[::2], words[1::2], strict=True))
    return origin._replace(context=values.get("--context"), bootstrap=values.get("--bootstrap-server"), config=config)


def _check_source(cluster: LocalCluster, clone: Clone, admin: Admin) -> Clone:
    """Check that the source is the clone's original source and not the clone itself.

    Return the clone with its source's id.
    """
    try:
        cluster_id = admin.cluster_id()
    except Unreachable as failure:
        if failure.advice == NO_BROKER:  # it would suggest a local cluster
            failure.advice = "Check the address of the source, and that this machine can reach it."
        raise
    if cluster_id == cluster.directories()[0].cluster_id:
        raise Failure("The source is this cluster itself.", "Give the clone its own directory: --dir DIR --port 0")
    if clone.cluster_id not in (None, cluster_id):
        raise Failure(
            f"{cluster.path} is a clone of cluster {clone.cluster_id}, but this source has the id {cluster_id}.",
            "Specify the original source, or give the new clone its own directory: --dir DIR --port 0",
        )
    return clone._replace(cluster_id=cluster_id)


class _Run:
    def __init__(
        self, cluster: LocalCluster, local: StoppedCluster, source: _Source, request: Request, bar: ReadProgressBar
    ) -> None:
        self._cluster = cluster
        self._local = local
        self._source = source
        self._request = request
        self._bar = bar
        self._dir_option = nodes.dir_option(cluster)

    def execute(self, clone: Clone, comparison: Comparison, groups: GroupOffsets) -> Outcome:
        ranges = comparison.ranges(self._source.admin, self._source.ranges)
        failures = render.conflicts(comparison.conflicts, self._dir_option)
        if failures and not ranges:
            raise Failure("\n".join(failures))
        starts = self._source.ranges.log_positions({part.topic_partition: part.start for part in ranges})
        ranges = self._confirm(ranges, comparison)
        late = self._late_records(comparison)
        # The prompt may have been open for a long time.
        self._source.ranges.check_unchanged(starts)
        copied = {part.topic_partition for part in ranges}
        groups = {group: {tp: offsets[tp] for tp in offsets.keys() & copied} for group, offsets in groups.items()}
        groups = {group: offsets for group, offsets in groups.items() if offsets}
        clone = self._prepare(clone._replace(topics=comparison.topics), comparison, ranges, groups)
        copier, deleted = self._copy(ranges, starts, committed=clone.isolation_level == plan.READ_COMMITTED)
        logs = {
            part.topic_partition: OffsetRange(
                *part.topic_partition, *self._local.describe_log(part.topic_partition)[:2]
            )
            for part in ranges
        }
        for group, offsets in groups.items():
            self._local.commit_offsets(group, {tp: plan.cloned_offset(offsets[tp], logs[tp].end) for tp in offsets})
        ends = {tp: clone.topics[tp.topic].partition(tp.partition)._replace(end=log.end) for tp, log in logs.items()}
        state.save(self._cluster, plan.with_partitions(clone, ends))
        self._warn(logs, groups)
        if late_records.is_failure(late):
            failures += (late_records.describe(late, late_records.CLONE_ADVICE),)
        elif late:
            print_message(late_records.describe(late, late_records.CLONE_ADVICE))
        partitions = [CopiedPartition(log, copier.records[tp], copier.bytes[tp]) for tp, log in logs.items()]
        counts = {group: len(offsets) for group, offsets in groups.items()}
        schema_count = self._source.schemas.count if self._source.schemas else None
        return Outcome(
            source=self._source.name,
            partitions=partitions,
            deleted=deleted,
            groups=counts,
            schemas=schema_count,
            failures=failures,
            late=late,
        )

    def _late_records(self, comparison: Comparison) -> list[LateRecords]:
        """Return the late records of each topic's time range, which begins where the topic was first cloned."""
        request = self._request
        if request.bounds.until_ms is None or not request.counts_late_records:
            return []
        cuts_by_start = defaultdict[int | None, list[Cut]](list)
        for cut in comparison.cuts:
            cuts_by_start[comparison.topics[cut.offsets.topic].bounds.since_ms].append(cut)
        late = []
        for since_ms, cuts in cuts_by_start.items():
            bounds = request.bounds._replace(since_ms=since_ms)
            late += late_records.find(self._source.ranges, cuts, bounds, rate=request.rate)
        return sorted(late)

    def _confirm(self, ranges: list[OffsetRange], comparison: Comparison) -> list[OffsetRange]:
        """Print the estimated size of the offset ranges to clone, and prompt for confirmation if it is large.

        Return the ranges, shortened to fit --max-size.
        """
        request = self._request
        estimate = total(self._source.ranges.estimate(ranges).values())
        if request.max_bytes is not None and estimate.bytes > request.max_bytes:
            has_start = (request.bounds.since_ms, request.bounds.from_offset) != (None, None)
            new_topics = {topic.name for topic in comparison.new if not has_start}
            newest = [part.topic_partition for part in ranges if part.topic in new_topics]
            print_message(f"--max-size skips the {'oldest' if newest else 'newest'} of {describe_size(estimate)}.")
            ranges = plan.fit_ranges(ranges, request.max_bytes / estimate.bytes, newest)
            estimate = total(self._source.ranges.estimate(ranges).values())
        free_bytes = shutil.disk_usage(self._cluster.directories()[0].log_dirs[0]).free
        if estimate.bytes > free_bytes:
            raise Failure(
                f"The disk of {self._cluster.path} has only {format_size(free_bytes)} free, which is not enough for "
                f"{describe_size(estimate)}.",
                "Copy less with --since, --last or --max-size, or choose another disk with --dir.",
            )
        size = describe_size(estimate)
        partitions = count_of(len(ranges), "partition")
        print_message(f"To read from {self._source.name}: {size}, in {partitions}.")
        range_options.confirm_size(estimate, yes=request.yes)
        return ranges

    def _prepare(
        self, clone: Clone, comparison: Comparison, ranges: Sequence[OffsetRange], groups: GroupOffsets
    ) -> Clone:
        """Create the topics and metadata that must exist before the first record is copied.

        Return the saved clone state.
        """
        local = self._local
        absent = {topic.name: topic for topic in comparison.new if local.topic(topic.name) is None}
        configs = source_cluster.local_configs(self._source.admin, list(absent), print_message)
        local.create_topics(
            [
                TopicDefinition(name, clone.topics[name].id, len(topic.partitions), configs[name])
                for name, topic in absent.items()
            ]
        )
        for topic in (*comparison.new, *comparison.continued):
            local.add_partitions(topic.name, len(topic.partitions))
        for partition, offset in comparison.local_records.items():
            local.truncate(partition, offset)
        if discarded := [render.from_offset(*item) for item in comparison.local_records.items()]:
            print_message(f"Deleted the local records of {few_of(discarded)}.")
        local.skip_producer_ids(plan.first_producer_id(wall_clock_ms()))
        min_epochs = {part.topic_partition: clone.topics[part.topic].first_local_epoch for part in ranges}
        for directory in self._cluster.directories():
            # The source's records may be more sensitive than the directory's default permissions assume.
            directory.protect()
        local.choose_leaders(min_epochs | {local.offsets_partition(group): 0 for group in groups})
        local.save_metadata()
        starts = {}
        for part in ranges:
            saved_start = clone.topics[part.topic].partition(part.partition).start
            starts[part.topic_partition] = ClonedPartition(part.start if saved_start is None else saved_start)
        clone = plan.with_partitions(clone, starts)
        state.save(self._cluster, clone)
        if self._source.schemas is not None:
            self._source.schemas.save()
        return clone

    def _copy(
        self, ranges: Sequence[OffsetRange], starts: Mapping[TopicPartition, LogPosition], *, committed: bool
    ) -> tuple[BatchCopier, list[OffsetRange]]:
        """Copy these offset ranges from the source cluster into the local cluster's logs.

        Return the copier, which has the record and byte counts, and the ranges that the source deleted before they were
        read.
        """
        copier = BatchCopier(self._local, self._source.schemas, committed=committed, max_bytes=self._request.max_bytes)
        reader = self._source.ranges.read(ranges, rate=self._request.rate, markers=not committed, after=starts)
        try:
            copier.copy(reader, ranges, self._bar)
            # Brokers that identify topics by name do not report a recreated topic. A topic deleted by now does no harm.
            with suppress(UnknownTopic):
                self._source.ranges.check_identity()
        except (ClusterChanged, Replaced, LogTruncated) as change:
            change.advice = render.CLONE_AGAIN.format(dir=self._dir_option)
            raise
        except Failure, KeyboardInterrupt:
            print_message(
                f"Stopped after {render.amount(copier.records.total(), copier.bytes.total())}. Run the same command "
                f"to resume, or kcli cluster up{self._dir_option} to start with what has been copied."
            )
            raise
        self._bar.clear()
        if copier.is_full:
            print_message(f"Stopped at --max-size. To continue: kcli cluster pull{self._dir_option}")
        return copier, reader.deleted

    def _warn(self, logs: Mapping[TopicPartition, OffsetRange], groups: GroupOffsets) -> None:
        """Print warnings about open transactions, and about committed offsets outside the copied ranges."""
        has_end = (self._request.bounds.until_ms, self._request.bounds.until_offset) != (None, None)
        lines = [] if has_end else self._source.ranges.open_transactions(list(logs))
        unfinished = [
            render.from_offset(partition, offset)
            for partition in logs
            if (offset := self._local.open_transaction(partition)) is not None
        ]
        if unfinished:
            lines.append(
                f"Open transactions block read_committed consumers of {few_of(unfinished)} until a pull copies their "
                "markers."
            )
        for group, offsets in groups.items():
            lines += render.group_notes(group, offsets, logs)
        for line in lines:
            print_message(line)
