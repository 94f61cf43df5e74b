"""Measure the write rates of partitions with ordinary requests. `rules/rates.py` has the calculation."""

import time
from collections.abc import Collection, Mapping

from kcli.client.admin import Admin
from kcli.client.admin.time_lookup import checked_offsets, corrected
from kcli.client.model import ConfigResource, TopicPartition
from kcli.client.model.offsets import LogPosition
from kcli.client.model.results import successes
from kcli.clock import wall_clock_ms
from kcli.reassignments import queries
from kcli.reassignments.rules.rates import (
    MIN_SAMPLED_BYTES,
    LogHistory,
    LogSample,
    WriteRates,
    sampled_rate,
    window_rate,
    write_rate,
)
from kcli_protocol.special_timestamps import EARLIEST, EARLIEST_LOCAL, LATEST

WINDOW_MS = 3_600_000
# The time between two samples of a log.
SAMPLE_MS = 2000
# Timestamps are trusted if the newest one of a growing log is at most this old.
MAX_TIMESTAMP_AGE_MS = 60_000
CLEANUP_POLICY = "cleanup.policy"
REMOTE_STORAGE = "remote.storage.enable"


def write_rates(admin: Admin, leaders: Mapping[TopicPartition, int | None], window_ms: int = WINDOW_MS) -> WriteRates:
    """Return the bytes per second written to each partition, omitting partitions whose rate cannot be measured.

    Each leader gets a few requests for all its partitions together. Unless all logs are small, this takes SAMPLE_MS.
    """
    live_leaders = {partition: leader for partition, leader in leaders.items() if leader is not None}
    histories = _histories(admin, live_leaders, window_ms)
    large = {
        partition: live_leaders[partition]
        for partition, history in histories.items()
        if history.sample.size >= MIN_SAMPLED_BYTES
    }
    rates = {
        partition: window_rate(history, window_ms) for partition, history in histories.items() if partition not in large
    }
    sampled_ms = max((histories[partition].sample.time_ms for partition in large), default=0)
    samples = _later_samples(admin, large, sampled_ms)
    growing = [partition for partition, sample in samples.items() if sample.end > histories[partition].sample.end]
    recent = _positions(admin, dict.fromkeys(growing, sampled_ms - MAX_TIMESTAMP_AGE_MS))
    for partition, sample in samples.items():
        is_recent = partition in recent and recent[partition].offset >= 0
        if (rate := write_rate(histories[partition], sample, window_ms, has_recent_timestamp=is_recent)) is not None:
            rates[partition] = rate
    return WriteRates(
        by_partition={partition: rate.bytes_per_s for partition, rate in rates.items()},
        sampled=frozenset(partition for partition, rate in rates.items() if rate.is_sampled),
    )


def current_write_rates(admin: Admin, leaders: Mapping[TopicPartition, int | None]) -> dict[TopicPartition, int]:
    """The bytes per second that are written to these partitions now. Small logs are absent, like unknown ones.

    This is what a move has to keep up with: the mean of a window would also count a load that has ended.
    """
    live_leaders = {partition: leader for partition, leader in leaders.items() if leader is not None}
    histories = _histories(admin, live_leaders, WINDOW_MS)
    large = {
        partition: live_leaders[partition]
        for partition, history in histories.items()
        if history.sample.size >= MIN_SAMPLED_BYTES
    }
    if not large:
        return {}
    samples = _later_samples(admin, large, max(histories[partition].sample.time_ms for partition in large))
    return {
        partition: rate
        for partition, later in samples.items()
        if (rate := sampled_rate(histories[partition], later)) is not None
    }


def _later_samples(
    admin: Admin, leaders: Mapping[TopicPartition, int], sampled_ms: int
) -> dict[TopicPartition, LogSample]:
    time.sleep(max(0, sampled_ms + SAMPLE_MS - wall_clock_ms()) / 1000)
    return _samples(admin, leaders)


def _histories(admin: Admin, leaders: Mapping[TopicPartition, int], window_ms: int) -> dict[TopicPartition, LogHistory]:
    compacted, tiered = _compacted_and_tiered(admin, {topic for topic, _ in leaders})
    since_ms = max(0, wall_clock_ms() - window_ms)
    start_lookups = [(partition, EARLIEST_LOCAL if partition.topic in tiered else EARLIEST) for partition in leaders]
    lookups = [*start_lookups, *((partition, since_ms) for partition in leaders)]
    positions = successes(corrected(admin, admin.look_up_offsets(lookups))) if lookups else {}
    starts = {lookup[0]: positions[lookup] for lookup in start_lookups if lookup in positions}
    window_starts = {
        partition: positions[partition, since_ms] for partition in starts if (partition, since_ms) in positions
    }
    return {
        partition: LogHistory(sample, starts[partition].offset, window_starts[partition], partition.topic in compacted)
        for partition, sample in _samples(admin, {partition: leaders[partition] for partition in window_starts}).items()
    }


def _compacted_and_tiered(admin: Admin, topics: Collection[str]) -> tuple[set[str], set[str]]:
    """Return the compacted topics and the tiered topics. A topic whose configs this user may not read is neither."""
    resources = [ConfigResource("topic", name) for name in sorted(topics)]
    configs = admin.describe_configs(resources, [CLEANUP_POLICY, REMOTE_STORAGE]) if resources else {}
    values = {
        (resource.name, config.name): config.value or ""
        for resource, configs in configs.items()
        if isinstance(configs, tuple)
        for config in configs
    }
    compacted = {topic for topic in topics if "compact" in values.get((topic, CLEANUP_POLICY), "")}
    return compacted, {topic for topic in topics if values.get((topic, REMOTE_STORAGE)) == "true"}


def _samples(admin: Admin, leaders: Mapping[TopicPartition, int]) -> dict[TopicPartition, LogSample]:
    """Sample each leader's end offset and log size."""
    ends = _positions(admin, dict.fromkeys(leaders, LATEST))
    samples = {}
    now_ms = wall_clock_ms()  # before the requests, because a silent broker delays the results of all
    for broker, directories in queries.describe_log_dirs(admin, {leaders[partition] for partition in ends}).items():
        for stored in (stored for directory in directories or () for stored in directory.replicas):
            partition = stored.topic_partition
            if partition in ends and leaders[partition] == broker and not stored.future:
                samples[partition] = LogSample(now_ms, ends[partition].offset, stored.size)
    return samples


def _positions(admin: Admin, times: Mapping[TopicPartition, int]) -> dict[TopicPartition, LogPosition]:
    return successes(checked_offsets(admin, times))
