"""The requests that the pipeline sends, and their versions.

The messages are those of `kcli_protocol.messages`; a `BrokerConnection` sends them.
"""

from collections.abc import Iterable

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.messages.index import APIS
from kcli_protocol.special_timestamps import EARLIEST, LATEST

# The oldest and newest versions that this client supports. Kafka has had the oldest since 0.11.
VERSIONS = {
    ApiKey.PRODUCE: (3, 13),
    ApiKey.FETCH: (4, 17),
    ApiKey.LIST_OFFSETS: (1, 10),
    ApiKey.METADATA: (4, 13),
    ApiKey.API_VERSIONS: (0, 3),
    ApiKey.INIT_PRODUCER_ID: (0, 5),
    ApiKey.OFFSET_FOR_LEADER_EPOCH: (3, 4),
    ApiKey.OFFSET_COMMIT: (3, 10),
    ApiKey.OFFSET_FETCH: (3, 7),  # version 8 takes several groups
    ApiKey.FIND_COORDINATOR: (1, 3),  # version 4 takes several keys
    ApiKey.JOIN_GROUP: (2, 9),
    ApiKey.HEARTBEAT: (1, 4),
    ApiKey.LEAVE_GROUP: (1, 5),
    ApiKey.SYNC_GROUP: (1, 5),
    ApiKey.DESCRIBE_GROUPS: (1, 5),
    ApiKey.CONSUMER_GROUP_HEARTBEAT: (0, 0),  # version 1 adds regular expressions
    ApiKey.SHARE_GROUP_HEARTBEAT: (1, 1),
    ApiKey.SHARE_FETCH: (1, 2),
    ApiKey.SHARE_ACKNOWLEDGE: (1, 2),
    ApiKey.ADD_PARTITIONS_TO_TXN: (0, 3),  # version 4 is for brokers
    ApiKey.END_TXN: (0, 5),
}
# From this version on, a broker that throttles a client responds first, and then reads no request for
# `throttle_time_ms`. In older versions it delays the response (KIP-219).
THROTTLED_FROM = {
    ApiKey.PRODUCE: 6,
    ApiKey.FETCH: 8,
    ApiKey.LIST_OFFSETS: 3,
    ApiKey.METADATA: 6,
    ApiKey.API_VERSIONS: 2,
    ApiKey.OFFSET_COMMIT: 4,
    ApiKey.OFFSET_FETCH: 4,
    ApiKey.FIND_COORDINATOR: 2,
    ApiKey.JOIN_GROUP: 3,
    ApiKey.HEARTBEAT: 2,
    ApiKey.LEAVE_GROUP: 2,
    ApiKey.SYNC_GROUP: 2,
    ApiKey.DESCRIBE_GROUPS: 2,
    ApiKey.INIT_PRODUCER_ID: 1,
    ApiKey.ADD_PARTITIONS_TO_TXN: 1,
    ApiKey.END_TXN: 1,
    ApiKey.CONSUMER_GROUP_HEARTBEAT: 0,
    ApiKey.SHARE_GROUP_HEARTBEAT: 1,
    ApiKey.SHARE_FETCH: 1,
    ApiKey.SHARE_ACKNOWLEDGE: 1,
    ApiKey.OFFSET_FOR_LEADER_EPOCH: 2,
}
TOPIC_IDS = 13  # from this version of Produce and Fetch on, topics are identified by id (KIP-516)
COMMIT_TOPIC_IDS = 10  # the same for OffsetCommit (KIP-848)

# A start offset that is never sent to a broker: the first record within auto.offset.reset=by_duration (KIP-1106).
BY_DURATION = -1_000
# Where each auto.offset.reset starts; "none" has no start.
RESETS = {"earliest": EARLIEST, "latest": LATEST, "by_duration": BY_DURATION}


def api_name(api: int) -> str:
    """Kafka's name of an API."""
    return APIS[api][1]


def common_version(api: int, low: int, high: int) -> int | None:
    """Return the newest version of `api` that kcli and a broker with versions `low` to `high` support, or None."""
    oldest, newest = VERSIONS[api]
    version = min(newest, high)
    return version if version >= max(oldest, low) else None


def group_by_topic[Name, Value](values: Iterable[tuple[tuple[Name, int], Value]]) -> dict[Name, dict[int, Value]]:
    """Group per-partition values by topic, as requests need them, sorted by topic and partition."""
    topics: dict[Name, dict[int, Value]] = {}
    for (topic, partition), value in sorted(values, key=_partition_of):
        topics.setdefault(topic, {})[partition] = value
    return topics


def partitions_by_topic[Name](topic_partitions: Iterable[tuple[Name, int]]) -> dict[Name, tuple[int, ...]]:
    """Group partition numbers by topic, sorted by topic and partition."""
    return {
        topic: tuple(partitions)
        for topic, partitions in group_by_topic(dict.fromkeys(topic_partitions).items()).items()
    }


def _partition_of[Name, Value](entry: tuple[tuple[Name, int], Value]) -> tuple[Name, int]:
    return entry[0]
