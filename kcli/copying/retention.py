"""Finds the records that a target's retention would delete, before they are copied."""

from collections.abc import Callable, Collection, Mapping, Sequence

from kcli.client.model import TopicPartition
from kcli.clock import wall_clock_ms
from kcli.copying import plan, render, topics
from kcli.copying.plan import Route
from kcli.records.ranges.offset_range import OffsetRange
from kcli.records.ranges.source import RangeSource
from kcli.text.units import brokers_text

Configs = Mapping[str, str | None]

# What a target with unknown configs is trusted to keep. One that keeps less soon deletes the records of any producer.
LEAST_RETENTION = {"cleanup.policy": "delete", "retention.ms": "3600000", "retention.bytes": "100000000"}


class RetentionCheck:
    """Reports the records that exceed a target's retention. They are no loss if the source deletes them as soon.

    expires  whether a target is known to delete copied records soon, because they are too old
    """

    def __init__(self, source: RangeSource, warn: Callable[[str], None], on_loss: Callable[[str], None]) -> None:
        self._source = source
        self._warn = warn
        self._on_loss = on_loss
        self._size_limits: dict[str, tuple[int, str]] = {}  # by target: its retention.bytes, and the message for more
        self.expires = False

    def check_plan(
        self,
        route: Route,
        ranges: Sequence[OffsetRange],
        sizes: Sequence[int],
        source_configs: Configs,
        target_configs: Configs,
        unread_brokers: Collection[int],
    ) -> None:
        """Check a route's `ranges`. `sizes` has their estimated bytes, and is empty with a filter. Raises Failure."""
        if unread_brokers:  # such a broker is down, which must not stop a copy: the source keeps its records
            self._warn(
                f"The default retention of {brokers_text(unread_brokers)} could not be read, "
                f"so some replicas of {route.target} may delete the copied records sooner than the others."
            )
        is_known = "cleanup.policy" in target_configs
        sides = source_configs, target_configs if is_known else LEAST_RETENTION
        source_bytes, target_bytes = (plan.retention_limit(configs, "retention.bytes") for configs in sides)
        if plan.keeps_fewer_bytes(route, source_bytes, target_bytes):
            message = (render.overfilled if is_known else render.may_be_overfilled)(route, int(target_bytes))
            if plan.exceeds_retention_bytes(route, sizes, source_bytes, target_bytes):
                self._on_loss(message)
            else:
                self._size_limits[route.target] = int(target_bytes), message
        source_ms, target_ms = (plan.retention_limit(configs, "retention.ms") for configs in sides)
        now_ms = wall_clock_ms()
        if target_ms >= now_ms or target_configs.get(plan.TIMESTAMP_TYPE) == plan.APPEND_TIME:
            return
        if old := topics.count_older(self._source, ranges, now_ms - int(target_ms)):
            report = self._on_loss if target_ms < source_ms else self._warn
            report((render.expired if is_known else render.may_expire)(route, old, int(target_ms)))
            self.expires |= is_known

    def check_sizes(self, sizes: Mapping[TopicPartition, int]) -> None:
        """Check the bytes that the copy is about to have in each target partition. No plan knows them exactly."""
        for (topic, _), size in sizes.items():
            if topic in self._size_limits and size > self._size_limits[topic][0]:
                self._on_loss(self._size_limits.pop(topic)[1])
