"""The configs of the group coordinator: those of the broker, and those that a group can override."""

from collections.abc import Sequence
from dataclasses import field

from kcli_protocol.values import value_class


@value_class
class ConsumerConfig:
    """The configs group.consumer.*, with times in ms.

    assignors      the names of the assignors; the first is the default
    assignment_ms  the minimum time between two target assignments
    upgrades       whether a classic group with members may become a consumer group
    downgrades     whether a consumer group may become a classic group
    """

    max_size: int = (1 << 31) - 1
    assignors: Sequence[str] = ("uniform", "range")
    session_ms: int = 45_000
    heartbeat_ms: int = 5_000
    assignment_ms: int = 1_000
    upgrades: bool = True
    downgrades: bool = True


@value_class
class ShareConfig:
    """The configs group.share.* that concern members, with times in ms.

    assignment_ms  the minimum time between two target assignments
    """

    max_size: int = 200
    session_ms: int = 45_000
    heartbeat_ms: int = 5_000
    assignment_ms: int = 1_000


@value_class
class StreamsConfig:
    """The configs group.streams.*, with times in ms.

    assignment_ms     the minimum time between two target assignments
    initial_delay_ms  how long the first assignment waits for more members
    standbys          the standby copies of each stateful task
    rack_tags         the tags that members should have, so that standby copies can be spread over their values
    offset_ms         how often members report the offsets of their tasks
    acceptable_lag    the lag, in records, up to which the state of a task counts as restored
    keeps_topologies  whether the coordinator requests and stores topology descriptions
    """

    max_size: int = (1 << 31) - 1
    session_ms: int = 45_000
    heartbeat_ms: int = 5_000
    assignment_ms: int = 1_000
    initial_delay_ms: int = 3_000
    standbys: int = 0
    rack_tags: Sequence[str] = ()
    offset_ms: int = 60_000
    acceptable_lag: int = 10_000
    keeps_topologies: bool = False


@value_class
class GroupConfig:
    """The configs group.*, offset.* and offsets.*, with times in ms."""

    initial_rebalance_delay_ms: int = 3000
    min_session_timeout_ms: int = 6000
    max_session_timeout_ms: int = 1_800_000
    max_size: int = (1 << 31) - 1
    metadata_max_bytes: int = 4096
    retention_ms: int = 10_080 * 60_000
    retention_check_interval_ms: int = 600_000
    consumer: ConsumerConfig = field(default_factory=ConsumerConfig)
    share: ShareConfig = field(default_factory=ShareConfig)
    streams: StreamsConfig = field(default_factory=StreamsConfig)
