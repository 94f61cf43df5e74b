"""The topics of a copy: looking at both sides before it, and creating targets."""

from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress
from itertools import islice
from typing import NamedTuple

from kcli.client import Admin
from kcli.commands.copy import plan, render
from kcli.commands.copy.plan import Route
from kcli.common.ranges.offset_range import Bounds, OffsetRange
from kcli.common.ranges.source import RangeSource, UnknownTopic
from kcli.errors import Failure, Refused
from kcli.model import ConfigResource, CreatedTopic, NewTopic, Setting, Topic
from kcli.names import spelling
from kcli_protocol.errors import ErrorCode
from kcli_protocol.records.batch import Record

CREATION_MS, RETRY_MS = 30_000.0, 100.0  # until every broker knows a new topic
PROBED_PARTITIONS, PROBED_OFFSETS = 3, 10_000  # how far to look for an earlier copy


class ClusterTopics(NamedTuple):
    """The existing topics among some names. `settings` lacks those that may not be described."""

    cluster_id: str | None
    topics: Mapping[str, Topic]
    settings: Mapping[str, Sequence[Setting]]


class Creation(NamedTuple):
    """`settings` are all that the topic will have, as far as they are known."""

    topic: NewTopic
    settings: Mapping[str, str | None]
    warnings: Sequence[str]


def describe(admin: Admin, names: Collection[str]) -> ClusterTopics:
    topics = {topic.name: topic for topic in admin.describe_topics(sorted(names))}
    results = admin.describe_configs([ConfigResource("topic", name) for name in topics]) if topics else {}
    settings = {resource.name: result for resource, result in results.items() if not isinstance(result, Refused)}
    return ClusterTopics(admin.cluster_id(), topics, settings)


def missing_target(admin: Admin, name: str) -> Failure:
    suggestion = spelling.did_you_mean(name, [topic.name for topic in admin.list_topics()])
    return Failure(f"Topic {name} does not exist", " ".join(filter(None, (suggestion, "To create it, add --create."))))


def plan_creation(admin: Admin, sources: ClusterTopics, source: str, name: str) -> Creation:
    """A topic like `source`, with those of its settings that the cluster accepts. Raises Refused."""

    def validate(configs: Mapping[str, str]) -> CreatedTopic | Refused:
        return admin.create_topics([topic._replace(configs=configs)], validate_only=True)[0]

    settings = sources.settings.get(source, ())
    warnings = [] if settings else [render.settings_not_readable(source, name)]
    topic = plan.new_topic(name, sources.topics[source], settings, len(admin.describe_cluster().brokers))
    plain = validate({})
    if isinstance(plain, Refused):
        raise Refused(plain.code, f"Cannot create topic {name}: {plain.message}")
    configs = {**topic.configs, **plan.needed_overrides(settings, plain.settings)}
    if isinstance(validate(configs), Refused):
        refused = [setting for setting, value in configs.items() if isinstance(validate({setting: value}), Refused)]
        configs = {setting: value for setting, value in configs.items() if setting not in refused}
        warnings += [render.settings_left_out(name, refused)] if refused else []
    return Creation(topic._replace(configs=configs), {**plain.settings, **configs}, warnings)


def create(admin: Admin, cluster: RangeSource, topics: Sequence[NewTopic]) -> None:
    """Returns when `cluster` knows the topics. Raises Failure."""
    for result in admin.create_topics(topics):
        if isinstance(result, Refused):
            raise result
    names, deadline_ms = [topic.name for topic in topics], cluster.network.now_ms() + CREATION_MS
    while cluster.network.now_ms() < deadline_ms:
        with suppress(UnknownTopic):
            cluster.partitions(names)
            return
        cluster.network.poll(RETRY_MS)
    cluster.partitions(names)


def target_warnings(
    source: RangeSource, ranges: Sequence[OffsetRange], route: Route, settings: Mapping[str, str | None], now_ms: int
) -> list[str]:
    """What a target with these settings does to the records of a source's ranges."""
    warnings = [render.by_key(route)] if route.by_key else []
    if settings.get(plan.TIMESTAMP_TYPE) == plan.APPEND_TIME:
        warnings.append(render.replaces_timestamps(route.target))
    retention_ms = plan.retention_ms(settings)
    if retention_ms is not None and retention_ms < now_ms:
        kept_from = source.offsets({part.key: now_ms - retention_ms for part in ranges})
        ends = [part.end if kept_from[part.key] < 0 else min(kept_from[part.key], part.end) for part in ranges]
        if expired := sum(max(end - part.start, 0) for part, end in zip(ranges, ends, strict=True)):
            warnings.append(render.expired(route, expired, retention_ms))
    return warnings


def last_records(target: RangeSource, topic: str) -> list[Record]:
    """The last record of a few partitions; none if the topic is empty or may not be read."""
    try:
        filled = (part for part in target.resolve(target.partitions([topic])) if part.length)
        ranges = target.resolve([part.key for part in islice(filled, PROBED_PARTITIONS)], Bounds(last=1))
        return [record for batch in target.read(ranges) for record in batch.records()]
    except Refused as refusal:
        if refusal.code != ErrorCode.TOPIC_AUTHORIZATION_FAILED:
            raise
        return []


def has_record(source: RangeSource, ranges: Sequence[OffsetRange], record: Record) -> bool:
    """Whether ranges have the same record, with the same timestamp, near the first record of that time."""
    if record.timestamp < 0:
        return False
    starts = source.offsets({part.key: record.timestamp for part in ranges})
    ends = source.offsets({part.key: record.timestamp + 1 for part in ranges})
    near = []
    for part in ranges:
        if starts[part.key] >= 0:
            start, end = max(starts[part.key], part.start), part.end if ends[part.key] < 0 else ends[part.key]
            near.append(part._replace(start=start, end=max(start, min(end, part.end, start + PROBED_OFFSETS))))
    return any(other[1:] == record[1:] for batch in source.read(near) for other in batch.records())
