"""Request what `rates` needs. Each step is one call for all partitions, and skips those that cannot need it."""

from collections.abc import Collection, Iterable, Mapping
from typing import NamedTuple

from kcli.brokers.offered import real_failures
from kcli.client.admin import Admin
from kcli.client.admin.time_lookup import checked_offsets, corrected
from kcli.client.model import ConfigResource, Topic, TopicPartition, item_errors
from kcli.client.model.groups import FailedItem
from kcli.client.model.offsets import LogPosition, Lookup
from kcli.client.model.results import broker_errors, successes
from kcli.clock import wall_clock_ms
from kcli.commands.topics.sizes import leader_bytes, positions, with_leaders
from kcli.commands.topics.traffic import rates
from kcli.commands.topics.traffic.rates import Caveat, Log, LogSample, Period, Rates, Storage, TopicTraffic
from kcli.errors import BrokerError, ConfigurationError
from kcli.reassignments.rules.partition_status import leaders_by_partition
from kcli.records.ranges.options import parse_time
from kcli.text.tables import is_on_terminal
from kcli.topics.plan.internal_topics import POLICY
from kcli_protocol.special_timestamps import EARLIEST, LATEST, MAX_TIMESTAMP

DEFAULT_SINCE = "-1h"
# Only a log that is seen to grow reveals that its producers send old timestamps.
SAMPLE_MS = 2000
# The least time that is allowed for a lookup to reach its broker.
MIN_LOOKUP_MS = 250
REMOTE_STORAGE = "remote.storage.enable"
TIMESTAMP_TYPE = "message.timestamp.type"
Logs = dict[TopicPartition, Log]


class Traffic(NamedTuple):
    """The traffic of topics in the asked period, and error messages for the failed lookups."""

    period: Period
    topics: Mapping[str, TopicTraffic]
    failures: tuple[str, ...]


def parse_since(text: str | None) -> int:
    """Return the start of the period. Raises ConfigurationError."""
    since_ms = parse_time(DEFAULT_SINCE if text is None else text)
    if since_ms > wall_clock_ms() - rates.MIN_PERIOD_MS:
        raise ConfigurationError(f"--since {text} is not at least a second ago", "For ten minutes, write --since 10m.")
    return since_ms


def query_traffic(admin: Admin, described: Collection[Topic], since_ms: int) -> Traffic:
    """Return the rates of these topics. It takes at least SAMPLE_MS."""
    led, failed = with_leaders(leaders_by_partition(described))
    period, sample_ms, logs = _sample_logs(admin, led, since_ms, failed)
    indexes = {topic.name: [partition.id for partition in topic.partitions] for topic in described}
    periods = {
        topic: rates.covered_period(_of_topic(logs, topic, indexes[topic]).values(), period) for topic in indexes
    }
    _check_timestamps(admin, logs, periods, failed)
    config_errors = _add_storage(admin, logs)
    _add_producers(admin, logs)
    topics = {}
    for topic, covered in periods.items():
        topic_logs = _of_topic(logs, topic, indexes[topic])
        partitions = dict.fromkeys(indexes[topic], Rates()) | rates.topic_rates(topic_logs, covered, sample_ms)
        is_shortened = covered.start_ms > period.start_ms + period.slack_ms
        topics[topic] = TopicTraffic(covered, is_shortened, partitions, topic_logs)
    failures = (*item_errors.error_lines(real_failures(admin, failed)), *item_errors.unread_configs(config_errors))
    return Traffic(period, topics | _idle_topics(admin, topics) if is_on_terminal() else topics, failures)


def _idle_topics(admin: Admin, topics: Mapping[str, TopicTraffic]) -> dict[str, TopicTraffic]:
    """Return the idle topics with the timestamp of their newest record. Brokers report it from Kafka 3.0 on."""
    idle = {
        name: [TopicPartition(name, index) for index in traffic.partitions]
        for name, traffic in topics.items()
        if traffic.total().caveats == (Caveat.IDLE_OR_BACKFILLED,)
    }
    newest = positions(
        admin, [partition for partitions in idle.values() for partition in partitions], MAX_TIMESTAMP, {}
    )
    known = {}
    for name, partitions in idle.items():
        if all(partition in newest for partition in partitions):
            newest_ms = max(newest[partition].timestamp_ms for partition in partitions)
            if 0 <= newest_ms < topics[name].period.start_ms:
                known[name] = topics[name]._replace(newest_ms=newest_ms)
    return known


def _of_topic(logs: Logs, topic: str, indexes: Iterable[int]) -> dict[int, Log]:
    return {index: log for index in indexes if (log := logs.get(TopicPartition(topic, index)))}


def _sample_logs(
    admin: Admin, leaders: Mapping[TopicPartition, int], since_ms: int, failed: dict[FailedItem, BrokerError]
) -> tuple[Period, int, Logs]:
    """Return the period, the time between the two samples, and the logs whose leaders have responded."""
    # The first call finds the silent brokers. It can take long, so it must not be part of a sample.
    starts = positions(admin, leaders, EARLIEST, failed)
    period = Period(since_ms, wall_clock_ms())
    ends = positions(admin, starts, LATEST, failed)
    sizes = leader_bytes(admin, {partition: leaders[partition] for partition in ends}, failed)
    first_results = checked_offsets(admin, {partition: since_ms for partition, end in ends.items() if end.offset})
    failed.update(broker_errors(first_results).items())
    firsts = successes(first_results)
    if ends:
        admin.pause(max(0, period.end_ms + SAMPLE_MS - wall_clock_ms()) / 1000)
    sample_ms = max(SAMPLE_MS, wall_clock_ms() - period.end_ms)
    later_ends = positions(admin, [partition for partition in ends if partition not in failed], LATEST, failed)
    growing = [partition for partition, end in later_ends.items() if end.offset > ends[partition].offset]
    later_sizes = leader_bytes(admin, {partition: leaders[partition] for partition in growing}, failed)
    logs = {
        partition: Log(
            start=starts[partition].offset,
            sample=LogSample(ends[partition].offset, sizes.get(partition)),
            later=LogSample(later_end.offset, later_sizes.get(partition)),
            first=_record(firsts.get(partition)),
        )
        for partition, later_end in later_ends.items()
    }
    return period, sample_ms, logs


def _record(position: LogPosition | None) -> LogPosition | None:
    return position if position and position.offset >= 0 else None


def _check_timestamps(
    admin: Admin, logs: Logs, periods: Mapping[str, Period], failed: dict[FailedItem, BrokerError]
) -> None:
    """Move each log's first record into its topic's period, and note the timestamps that would give a wrong rate."""
    now_ms = wall_clock_ms()
    times = {partition: _times_to_check(log, periods[partition.topic], now_ms) for partition, log in logs.items()}
    lookups: set[Lookup] = {(partition, time_ms) for partition in times for time_ms in times[partition].values()}
    results = dict(admin.look_up_offsets(sorted(lookups))) if lookups else {}
    # The other lookups only search for odd timestamps, and usually find none.
    deciding = [(key, times[key][name]) for key in times for name in ("first", "recent") if name in times[key]]
    results |= corrected(admin, {lookup: results[lookup] for lookup in deciding})
    for (partition, _), error in broker_errors(results).items():
        failed[partition] = error
        logs.pop(partition, None)
    found = successes(results)
    for partition, log in logs.items():
        records = {name: _record(found[partition, time_ms]) for name, time_ms in times[partition].items()}
        newer, recent = records.get("newer"), records.get("recent")
        logs[partition] = log._replace(
            first=records.get("first", log.first),
            has_old_timestamps=bool(log.growth and not recent),
            has_future_timestamps=records.get("future") is not None,
            tied_records=newer.offset - log.first.offset if log.first and newer and records["much newer"] else 0,
            late_records=max(0, recent.offset - log.sample.end) if recent else 0,
        )
    # Records that were produced while the lookups were under way only seem to be of the future.
    horizon_ms = wall_clock_ms() + 2 * (wall_clock_ms() - now_ms) + MIN_LOOKUP_MS
    suspects = {
        partition: horizon_ms + periods[partition.topic].slack_ms
        for partition, log in logs.items()
        if log.has_future_timestamps
    }
    for partition, position in successes(admin.list_offsets(suspects) if suspects else {}).items():
        logs[partition] = logs[partition]._replace(has_future_timestamps=position.offset >= 0)


def _times_to_check(log: Log, period: Period, now_ms: int) -> dict[str, int]:
    times = {}
    if log.growth:
        times["recent"] = max(0, period.end_ms - period.slack_ms)
    if log.first is None:
        return times
    times["future"] = now_ms + period.slack_ms
    first_ms = log.first.timestamp_ms
    if first_ms < period.start_ms:
        times["first"] = period.start_ms
    elif log.growth or log.first.offset > log.start:
        # A record that was ahead of its time is followed by many older ones.
        times["newer"] = first_ms + 1
        times["much newer"] = first_ms + period.slack_ms
    return times


def _add_storage(admin: Admin, logs: Logs) -> dict[str, BrokerError]:
    """Add the configs to the logs that have ever had records, and return the errors of those that are unknown."""
    used = [partition for partition, log in logs.items() if log.later.end]
    resources = [ConfigResource("topic", topic) for topic in sorted({topic for topic, _ in used})]
    try:
        responses = admin.describe_configs(resources, [POLICY, REMOTE_STORAGE, TIMESTAMP_TYPE]) if resources else {}
    except BrokerError as error:
        responses = dict.fromkeys(resources, error)
    storages = {}
    for resource, configs in successes(responses).items():
        values = {config.name: config.value or "" for config in configs}
        storages[resource.name] = Storage(
            is_compacted="compact" in values.get(POLICY, ""),
            is_tiered=values.get(REMOTE_STORAGE) == "true",
            has_append_times=values.get(TIMESTAMP_TYPE) == "LogAppendTime",
        )
    for partition in used:
        logs[partition] = logs[partition]._replace(storage=storages.get(partition.topic))
    return real_failures(admin, {resource.name: error for resource, error in broker_errors(responses).items()})


def _add_producers(admin: Admin, logs: Logs) -> None:
    """Add the producers to the logs with records in the period. That needs Kafka 2.8, and the Read permission."""
    active = [partition for partition, log in logs.items() if log.first]
    try:
        producers = successes(admin.describe_producers(active)) if active else {}
    except BrokerError:  # the rates then have the caveat UNKNOWN_PRODUCERS
        producers = {}
    for partition in active:
        logs[partition] = logs[partition]._replace(producers=producers.get(partition))
