"""The messages of `kcli copy`, and its data for --output json."""

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from kcli.client.model import NewTopic, TopicPartition
from kcli.client.pipeline.client_configs import JAVA_PARTITIONER
from kcli.copying.plan import LeftRecords, Route, Totals
from kcli.copying.schema_ids import SchemaUse
from kcli.errors import few_lines, few_of
from kcli.records.ranges.key_hash import KeyHash
from kcli.records.ranges.offset_range import Estimate, LateRecords, OffsetRange, describe_size
from kcli.text.joining import join_lines
from kcli.text.units import count_of, format_duration, format_size

SEARCH_AGAIN = "If you repeat this copy, also add --restart. Otherwise it searches only newer records."
CANNOT_CONTINUE = "Resuming the interrupted copy requires reading the target. --restart copies everything again."
NOT_READABLE = (
    "No Read permission on the target: the copy is not verified, and cannot be resumed after an interruption."
)
TARGET_TRUNCATED = (
    "The target has lost copied records. --restart copies everything again, and appends it to the remaining records."
)
AFTER_OLDER_LEADER = (
    "Run the command again when all brokers are healthy. "
    "Only if the topic was recreated, or restored from a backup, use --restart to copy everything again."
)
NEW_COPY = "This copy cannot be resumed. The same command starts a new copy, and appends it to the target's records."
AFTER_DIFFERENCES = "The same command resumes after these records. --from-offset and --until-offset copy them again."
SCHEMA_CHOICES = (
    "--schemas registers the schemas in the target registry, and rewrites the schema IDs. "
    "--keep-schema-ids copies the bytes unchanged."
)
# A batch that is split gets a separate header, so a small copy can be much larger than its share of the source.
MIN_ANNOUNCED_BYTES = 100_000
WITHOUT_COMPARISON = "--keep-schema-ids copies the bytes unchanged, without contacting a registry."
NAME_TARGET_REGISTRY = (
    "Configure it with kcli context set NAME --schema-registry URL, or with schema.registry.url in the --to-config "
    "file."
)
NEEDS_CONFIGS = "Ask the topic's owner, or get the permission DescribeConfigs."
TARGET_NOT_READABLE = "you have no permission to read them"
TARGET_CORRUPT = "some of them are corrupt"
ALLOW_DUPLICATES = "--allow-duplicates"
NEEDS_CONFIRMATION = "This copy needs a confirmation."
CUTOVER_LEAVES_RECORDS = (
    "The groups would move without these records. Wait until the transactions have ended, and run the command again."
)
AFTER_RIVAL = "Let only one machine continue. To have each record once, copy into an empty topic."
WITHOUT_REGISTRY = "To check the IDs, configure both registries. To copy the bytes unchanged, add --keep-schema-ids."
NOT_CREATED = "kcli restores them only once, and only in a topic that it knows it has created."
MAX_SHOWN = 10
KEY_ORDER_GUIDE = "docs/guides/topics.md, 'Keep the order of keys'"


class CopyPlan(NamedTuple):
    """What a run of `kcli copy` is going to do.

    target_cluster  the target cluster's address and proxy; None if it is the source cluster
    ranges_ms       a time before which all records were produced within the ranges, or before them
    is_resumed      whether an interrupted copy is continued
    is_repeated     whether the same copy was completed before
    subjects        the subjects of the target registry under which schemas will be registered
    """

    routes: Mapping[str, Route]
    target_cluster: str | None
    new_topics: Sequence[NewTopic]
    ranges: Sequence[OffsetRange]
    ranges_ms: int
    estimate: Estimate
    is_filtered: bool
    is_resumed: bool
    is_repeated: bool
    warnings: Sequence[str]
    subjects: Sequence[str] = ()
    late: Sequence[LateRecords] = ()


class CopyResult(NamedTuple):
    """The outcome of a copy.

    `totals` includes the `earlier_records` of interrupted runs, but not the `unconfirmed` records, which may also have
    arrived.

    is_checked  whether the target has confirmed at the end that it still has the copies
    schemas     how many schemas of the target registry this run's copies refer to; None if ids were not rewritten
    """

    totals: Totals
    earlier_records: int
    unconfirmed: int
    remaining: Mapping[TopicPartition, OffsetRange]
    is_complete: bool
    seconds: float
    deleted: Sequence[OffsetRange]
    warnings: Sequence[str]
    errors: Sequence[str]
    left: Sequence[LeftRecords]
    is_checked: bool
    schemas: int | None

    @property
    def has_checksums(self) -> bool:
        """Return whether the source and target checksums of the copied records are fit to be reported.

        They are not if the target was not checked at the end, or if they are equal although records differ (missing
        records are in neither checksum).
        """
        comparison = self.totals.comparison
        hides_differences = comparison.different and comparison.source_sum == comparison.target_sum
        return bool(comparison.records and self.is_checked and not hides_differences)


def how_to_continue(*, is_restart: bool) -> str:
    command = "The same command without --restart" if is_restart else "The same command"
    return f"{command} resumes the copy without gaps or duplicates."


def stopped_before_loss(*, is_restart: bool) -> str:
    change = "replace --restart with --yes" if is_restart else "add --yes"
    return f"The copy has stopped before that happens. To continue it anyway, {change}."


def after_truncation(partition: TopicPartition, offset: int | None) -> str:
    start = "OFFSET" if offset is None else offset
    return (
        "The target may contain the lost records. To append the new records at those offsets, add "
        f"--partition {partition.partition} --from-offset {start}. --restart copies everything again."
    )


def rejected_by(partition: TopicPartition, reason: str) -> str:
    return f"{partition} rejected it: {reason}"


def too_many_rejected(partition: TopicPartition, example: LeftRecords, limit: int) -> tuple[str, str]:
    return (
        f"Cannot write to {partition}: more than {limit} records were rejected. {_left_line(example)}",
        f"Change the configs of {partition.topic} so that it accepts them.",
    )


def left_earlier(left: Sequence[LeftRecords]) -> str:
    return (
        f"The last run could not copy these records, and they will not be retried: {few_of([*map(_location, left)])}."
    )


def copies_deleted(ranges: Sequence[OffsetRange]) -> str:
    return f"The target has deleted copied records: {few_of(ranges)}."


def deleted_while_compared(ranges: Sequence[OffsetRange]) -> str:
    return f"The source has deleted records while they were compared: {few_of(ranges)}."


def schema_differs(use: SchemaUse, target: str, *, is_missing: bool) -> str:
    problem = (
        "which is not in the target registry"
        if is_missing
        else f"which is a different schema for {target} in the target registry"
    )
    return f"The {use.part}s of {use.topic} use schema ID {use.schema_id}, {problem}."


def schema_rejected(subject: str, reason: str) -> tuple[str, str]:
    return (
        f"The target registry rejected a schema for subject {subject}: {reason}",
        "Copy to another topic, or change the compatibility level or your permissions for that subject.",
    )


def not_compared(reason: str) -> str:
    return f"The records' schema IDs cannot be checked against the target registry: {reason}"


def not_schemas(topic: str, part: str) -> str:
    return (
        f"Some {part}s of {topic} appear to start with a schema ID, but match no source schema. "
        "They are copied unchanged."
    )


def registry_unknown(topic: str, side: str) -> str:
    return (
        f"Records of {topic} appear to have schema IDs, but no schema registry is configured for the {side}. "
        "The IDs may mean different schemas in the target cluster."
    )


def few_sentences(sentences: Sequence[str]) -> str:
    return "\n".join(few_lines(sentences, MAX_SHOWN))


def by_key(route: Route) -> str:
    return (
        f"{route.source} has {count_of(route.source_partitions, 'partition')} and {route.target} has "
        f"{route.target_partitions}: records are repartitioned by key, with {_partitioner(route)}."
    )


def _partitioner(route: Route) -> str:
    is_default = route.partitioner == JAVA_PARTITIONER
    return "Kafka's default partitioner" if is_default else f"the partitioner {route.partitioner}"


def unknown_partitioner(route: Route, source_hash: KeyHash) -> tuple[str, str]:
    other = (
        f"-X partitioner={source_hash.partitioner} if they are like those of {route.source}"
        if source_hash.fits
        else "-X partitioner=consistent_random for librdkafka's"
    )
    return (
        f"The keys of {route.source} were not placed by Java's partitioner, so their partitions in {route.target} "
        "are unknown.",
        f"Specify the partitioner of the target's producers: {other}, or -X partitioner={JAVA_PARTITIONER} for Java's.",
    )


def partitioner_ignored(route: Route, partitioner: str) -> str:
    return (
        f"The keys of {route.source} are placed as in earlier runs, and not with the partitioner {partitioner}. "
        "To change that, copy them to an empty topic."
    )


def key_order_can_change(route: Route) -> str:
    return (
        f"Keys of {route.source} may be in several partitions, as after adding partitions. Their order in "
        f"{route.target} can change, so that an old value comes last. To keep the order, copy the records from before "
        f"and after that change separately: see {KEY_ORDER_GUIDE}."
    )


def new_keys(route: Route) -> str:
    keys = f"Keys of {route.source} that get another schema ID, and with it another hash,"
    if route.moves_new_keys:
        return f"{keys} are repartitioned with {_partitioner(route)}."
    return (
        f"{keys} keep their partitions. If the producers of {route.target} hash the bytes of keys, copy to an empty "
        "topic instead, and specify their partitioner with -X partitioner=NAME."
    )


def older_schema_is_latest(subject: str, version: int, newer_version: int) -> str:
    return (
        f"Version {version} of the source's schema becomes the latest version of {subject} at the target, which "
        f"already has the source's version {newer_version}. Clients that use the latest version will get the older "
        "schema. To avoid that, copy to a new topic, with the oldest records first."
    )


def replaces_timestamps(topic: str) -> str:
    return f"{topic} overwrites the original timestamps: its message.timestamp.type is LogAppendTime."


def expired(route: Route, offsets: int, retention_ms: int) -> str:
    return (
        f"{route.target} will soon delete up to {count_of(offsets, 'record')} of {route.source}: they are older than "
        f"its retention.ms ({format_duration(retention_ms / 1000)}). To keep them, raise it first."
    )


def too_old(route: Route, config: str, limit_ms: int) -> str:
    return (
        f"{route.target} would reject records of {route.source}: they are older than its {config} "
        f"({format_duration(limit_ms / 1000)})."
    )


def lift_age_limit(lift: str, restore: str) -> str:
    return f"Lift that limit, repeat the copy, and then restore the limit:\n  {lift}\n  {restore}"


def overfilled(route: Route, retention_bytes: int) -> str:
    return (
        f"{route.target} will delete the oldest records of {route.source}: the copy exceeds its retention.bytes "
        f"({format_size(retention_bytes)} for each partition). To keep them, raise it first."
    )


def may_expire(route: Route, offsets: int, age_ms: int) -> str:
    return (
        f"{route.target} may soon delete up to {count_of(offsets, 'record')} of {route.source}: they are older than "
        f"{format_duration(age_ms / 1000)}, and its retention.ms is unknown. {NEEDS_CONFIGS}"
    )


def may_be_overfilled(route: Route, size: int) -> str:
    return (
        f"{route.target} may delete the oldest records of {route.source}: the copy exceeds {format_size(size)} in a "
        f"partition, and its retention.bytes is unknown. {NEEDS_CONFIGS}"
    )


def not_empty(topic: str) -> str:
    return f"{topic} is not empty; the copied records are appended."


def has_copies(topic: str) -> str:
    return (
        f"{topic} already has a record that would be copied. "
        "It was probably copied with other options or from another machine."
    )


def may_have_copies(topic: str, reason: str) -> str:
    return f"Duplicates cannot be ruled out: {topic} has records that are as new as those to copy, and {reason}."


def has_newer_values(topic: str, keys: int) -> str:
    return (
        f"{topic} has {count_of(keys, 'key')} with values that are at least as new as those to copy. "
        "With compaction, the copied records replace them."
    )


def may_have_newer_values(topic: str, reason: str) -> str:
    return f"The copy may replace newer values of {topic}: it has records that are as new, and {reason}."


def not_searched(topic: str, limit: int) -> str:
    return (
        f"It is unknown whether the copy would duplicate or replace records of {topic}: "
        f"a dry run does not read more than {format_size(limit)}. The copy checks that before it writes."
    )


def too_much_to_compare(size: int, records: int) -> str:
    return f"kcli compares at most {format_size(size)} or {records:,} records"


def tombstones_expired(route: Route, pause_ms: int) -> str:
    return (
        f"Keys that were deleted in {route.source} may stay in {route.target}: the copy was last up to date "
        f"{format_duration(pause_ms / 1000)} ago, which exceeds the source's delete.retention.ms, and compaction has "
        "removed records since. To avoid that, copy into an empty topic."
    )


def rival_copy(partition: TopicPartition, offset: int) -> str:
    return (
        f"Another producer has written the same records to {partition.topic}, probably this copy on another machine: "
        f"see {partition} at offset {offset}. The target has them twice."
    )


def how_to_confirm(options: str) -> str:
    purpose = "copy the records even if that duplicates some" if options == ALLOW_DUPLICATES else "confirm"
    return f"To {purpose}, add {options}."


def placed_by_rules(topic: str, origin: str) -> str:
    return f"{topic} follows {origin}."


def configs_differ(source: str, target: str, differences: Mapping[str, tuple[str, str | None]]) -> str:
    lines = [
        f"  {name}: {_config_value(new)} instead of {_config_value(old)}" for name, (old, new) in differences.items()
    ]
    return "\n".join([f"These configs of {target} differ from those of {_source_name(source, target)}:", *lines])


def _source_name(source: str, target: str) -> str:
    """A topic usually keeps its name in another cluster."""
    return "its source" if source == target else source


def _config_value(value: str | None) -> str:
    return "the default" if value is None else value or "empty"


def timestamps_restored(source: str, target: str, configs: Mapping[str, str]) -> str:
    values = ", ".join(map("=".join, configs.items()))
    return f"{target} now has the timestamp configs of {_source_name(source, target)}: {values}."


def timestamps_not_restored(source: str, target: str, reason: str, command: str) -> str:
    return f"{target} lacks the timestamp configs of {_source_name(source, target)}. {reason}\nTo set them: {command}"


def configs_not_readable(source: str, target: str) -> str:
    return (
        f"No permission to describe the configs of {source}: {target} gets its cluster's defaults, which may delete "
        f"records that {source} keeps. To choose its configs, create it first."
    )


def configs_left_out(topic: str, names: Sequence[str]) -> str:
    return f"{topic} is created without the configs that its cluster rejects: {', '.join(names)}."


def other_writers(topic: str) -> str:
    return (
        f"Other producers are also writing to {topic}. "
        "Their records are interleaved with the copy, and are not counted or verified."
    )


def end_was_deleted(topic: str) -> str:
    return f"{topic} has deleted the last records of the interrupted run: they are copied again."


def differences(count: int, ranges: Sequence[OffsetRange]) -> str:
    return f"The target has {count_of(count, 'changed or missing record')} in these ranges: {few_of(ranges)}."


def plan_lines(plan: CopyPlan, *, dry_run: bool) -> list[str]:
    verb = "Would create" if dry_run else "Creating"
    lines = [
        f"{verb} topic {topic.name} with {count_of(topic.partitions or 0, 'partition')} and "
        f"{count_of(topic.replication_factor, 'replica') if topic.replication_factor else 'the default replicas'}."
        for topic in plan.new_topics
    ]
    if plan.subjects:
        verb = "Would register" if dry_run else "Registering"
        lines.append(f"{verb} the schemas of the records at the target, in {few_of(plan.subjects)}.")
    if plan.is_resumed:
        lines.append("An earlier run of this command was interrupted; this one continues it.")
    if plan.is_repeated:
        lines.append("This command has run before: only newer records are copied. --restart copies all again.")
    verb = "Would copy" if dry_run else "Copying"
    estimate = plan.estimate
    is_small = estimate.is_exact and estimate.bytes < MIN_ANNOUNCED_BYTES
    size = count_of(estimate.records, "record") if is_small else f"{describe_size(estimate)},"
    selection = f"what matches among {size}" if plan.is_filtered else size
    targets = few_of(dict.fromkeys(route.target for route in plan.routes.values()))
    cluster = f" at {plan.target_cluster}" if plan.target_cluster else ""
    return [*lines, f"{verb} {selection} from {few_of(plan.routes)} to {targets}{cluster}."]


def text(result: CopyResult) -> str:
    totals = result.totals
    comparison = result.totals.comparison
    line = f"Copied {count_of(totals.records, 'record')} ({format_size(totals.bytes)})"
    if result.earlier_records:
        line += f", {totals.records - result.earlier_records} of them in this run,"
    lines = [f"{line} in {format_duration(result.seconds)}."]
    if result.unconfirmed:
        lines.append(f"Up to {result.unconfirmed} more may have arrived.")
    if result.schemas:
        lines.append(f"The copies name {count_of(result.schemas, 'schema')} of the target's registry.")
    if result.has_checksums:
        lines += [
            f"Source: {count_of(comparison.records, 'record')}, checksum {_checksum(comparison.source_sum)}",
            f"Target: {count_of(comparison.records, 'record')}, checksum {_checksum(comparison.target_sum)}",
        ]
    if comparison.records < totals.records:
        lines.append(f"Acknowledged, but not read back: {count_of(totals.records - comparison.records, 'record')}.")
    return join_lines(lines)


def failures(result: CopyResult) -> tuple[str, ...]:
    lines = list(result.errors)
    if result.deleted:
        lines.append(f"Not copied, because the source had already deleted them: {few_of(result.deleted)}.")
    if result.left:
        lines.append(
            f"Not copied: {count_of(sum(part.offsets.length for part in result.left), 'record')}.\n"
            f"{few_sentences([*map(_left_line, result.left)])}\n"
            "To retry them, add --partition, --from-offset and --until-offset. They will be appended out of order."
        )
    if result.totals.maybe_twice:
        lines.append(
            f"Up to {count_of(result.totals.maybe_twice, 'record')} may be duplicated in the target: "
            "the source removed records that were in flight when the copy was interrupted."
        )
    return tuple(lines)


def _location(left: LeftRecords) -> str:
    topic, partition, start, _ = left.offsets
    return f"{topic}-{partition} at offset {start}" if left.offsets.length == 1 else str(left.offsets)


def _left_line(left: LeftRecords) -> str:
    return f"{_location(left)}: {left.reason.rstrip('.')}."


def data(plan: CopyPlan, result: CopyResult | None) -> dict[str, object]:
    """The plan and the result of a copy as JSON data. A dry run has no result."""
    new_topics = {topic.name for topic in plan.new_topics}
    return {
        "dryRun": result is None,
        "resumed": plan.is_resumed,
        "topics": [
            {
                "source": route.source,
                "target": route.target,
                "sourcePartitions": route.source_partitions,
                "targetPartitions": route.target_partitions,
                "byKey": route.by_key,
                "created": route.target in new_topics,
            }
            for route in plan.routes.values()
        ],
        "ranges": [_range_data(offset_range) for offset_range in plan.ranges],
        "estimate": {"records": plan.estimate.records, "bytes": plan.estimate.bytes, "exact": plan.estimate.is_exact},
        "lateRecords": [part.data() for part in plan.late],
        "subjects": list(plan.subjects),
        "result": result and _result_data(result),
        "warnings": list(dict.fromkeys([*plan.warnings, *(result.warnings if result else ())])),
        "failed": list(failures(result)) if result else [],
    }


def _result_data(result: CopyResult) -> dict[str, object]:
    totals = result.totals
    comparison = result.totals.comparison
    return {
        "complete": result.is_complete,
        "records": totals.records,
        "bytes": totals.bytes,
        "recordsOfThisRun": totals.records - result.earlier_records,
        "unconfirmedRecords": result.unconfirmed,
        "possibleDuplicates": totals.maybe_twice,
        "comparedRecords": comparison.records,
        "differentRecords": comparison.different,
        "sourceChecksum": _checksum(comparison.source_sum) if result.has_checksums else None,
        "targetChecksum": _checksum(comparison.target_sum) if result.has_checksums else None,
        "seconds": round(result.seconds, 3),
        "remaining": [_range_data(offset_range) for offset_range in result.remaining.values() if offset_range.length],
        "deleted": [_range_data(offset_range) for offset_range in result.deleted],
        "left": [{"range": _range_data(offsets), "reason": reason} for offsets, reason in result.left],
        "schemas": result.schemas,
    }


def _range_data(offset_range: OffsetRange) -> dict[str, object]:
    topic, partition, start, end = offset_range
    return {"topic": topic, "partition": partition, "startOffset": start, "endOffset": end}


def _checksum(crc_sum: int) -> str:
    return f"{crc_sum & 0xFFFFFFFF:08x}"
