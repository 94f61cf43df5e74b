"""Throttles of reassignments: rates, lists of throttled replicas, and leftover configs."""

import pytest

from kcli.client.model import ConfigEntry, ConfigResource, Reassignment, Synonym, TopicPartition
from kcli.client.model.moves import ConfigKey, LeftoverThrottles, TargetReplicas
from kcli.errors import BrokerError
from kcli.reassignments.throttles import throttle_configs
from kcli.reassignments.throttles.throttle_configs import FOLLOWERS, LEADERS, ReplicationRoute
from kcli.text.quantities import parse_rate


@pytest.mark.parametrize(
    ("text", "bytes_per_s"),
    [("10000000", 10_000_000), ("-1", -1), ("+7", 7), ("0", 0), ("50MB", 50_000_000), ("50 MB/s", 50_000_000),
     ("1GiB/s", 1 << 30), ("1.5MiB", 1_572_864), ("10kB", 10_000), ("10KB", 10_000), ("8KiB", 8192), ("5B/s", 5),
     ("2TB", 2_000_000_000_000), (str((1 << 63) - 1), (1 << 63) - 1)],
)  # fmt: skip
def test_throttle_rate_is_parsed_as_bytes_per_second(text: str, bytes_per_s: int) -> None:
    assert parse_rate(text) == bytes_per_s


@pytest.mark.parametrize(
    "text", ["", "fast", "5M", "5Mi", "5mb", "1.5", "1.5B", "5iB", "5 MB / h", "1e6", "\u0665", str(1 << 63)]
)
def test_invalid_throttle_rate_is_rejected(text: str) -> None:
    with pytest.raises(ValueError):  # noqa: PT011 - the caller adds the message
        parse_rate(text)


# From Kafka's own test: the current moves, the planned ones, and the current replicas.
MOVES = [
    Reassignment("foo", 0, (1, 2, 3, 4, 5), (4, 5), (1, 2, 3)),
    Reassignment("foo", 1, (4, 5, 6, 7, 8), (7, 8), (4, 5)),
    Reassignment("foo", 2, (1, 2, 3, 4), (3, 4), (1, 2)),
]
TARGETS = [TargetReplicas("foo", 0, (1, 2, 5)), TargetReplicas("foo", 10, (3, 9)), TargetReplicas("bar", 0, (2, 1))]
REPLICAS = {
    TopicPartition("foo", 0): (1, 2, 3, 4, 5),
    TopicPartition("foo", 10): (1, 3),
    TopicPartition("bar", 0): (2, 3, 4),
}


def test_throttles_apply_to_current_and_planned_moves() -> None:
    assert throttle_configs.replication_routes(MOVES, TARGETS, REPLICAS) == {
        ("foo", 0): ReplicationRoute(frozenset({1, 2, 3}), frozenset({5})),
        ("foo", 1): ReplicationRoute(frozenset({4, 5, 6}), frozenset({7, 8})),
        ("foo", 2): ReplicationRoute(frozenset({1, 2}), frozenset({3, 4})),
        ("foo", 10): ReplicationRoute(frozenset({1, 3}), frozenset({9})),
        ("bar", 0): ReplicationRoute(frozenset({2, 3, 4}), frozenset({1})),
    }


def test_throttled_replicas_of_topics_are_sorted_as_text() -> None:
    lists = throttle_configs.list_values(throttle_configs.replication_routes(MOVES, TARGETS, REPLICAS))
    assert {(key.name, key.config): value for key, value in lists.items()} == {
        ("bar", LEADERS): "0:2,0:3,0:4",
        ("bar", FOLLOWERS): "0:1",
        ("foo", LEADERS): "0:1,0:2,0:3,10:1,10:3,1:4,1:5,1:6,2:1,2:2",
        ("foo", FOLLOWERS): "0:5,10:9,1:7,1:8,2:3,2:4",
    }


def test_throttled_replica_list_too_long_for_a_config_becomes_a_wildcard() -> None:
    route = ReplicationRoute(frozenset({1001, 1002, 1003}), frozenset({1004}))
    lists = throttle_configs.list_values({TopicPartition("t", index): route for index in range(1400)})
    assert {key.config: value[:6] for key, value in lists.items()} == {LEADERS: "*", FOLLOWERS: "0:1004"}


def test_only_explicitly_set_configs_count_as_leftover_throttles() -> None:
    rate = "leader.replication.throttled.rate"
    configs: dict[ConfigResource, tuple[ConfigEntry, ...] | BrokerError] = {
        ConfigResource("broker", "1"): (ConfigEntry(rate, "5", "DYNAMIC_BROKER_CONFIG"),),
        ConfigResource("broker", "2"): (ConfigEntry(rate, "9223372036854775807", "DEFAULT_CONFIG"),),
        ConfigResource("broker", "3"): BrokerError(29),
        ConfigResource("topic", "a"): (ConfigEntry(LEADERS, "0:1", "DYNAMIC_TOPIC_CONFIG"),),
        ConfigResource("topic", "b"): (ConfigEntry(FOLLOWERS, "", "DYNAMIC_TOPIC_CONFIG"),),
        ConfigResource("topic", "c"): (ConfigEntry("retention.ms", "5", "DYNAMIC_TOPIC_CONFIG"),),
    }
    assert throttle_configs.find_leftover(configs) == LeftoverThrottles((1,), ("a",))


def test_a_default_rate_is_known_beside_the_rate_of_a_broker_and_holds_without_one():
    name = throttle_configs.LEADER_RATE
    default = Synonym(name, "10", "DYNAMIC_DEFAULT_BROKER_CONFIG")
    configs = throttle_configs.throttle_configs(
        {
            ConfigResource("broker", "1"): (ConfigEntry(*default),),
            ConfigResource("broker", "2"): (ConfigEntry(name, "50", "DYNAMIC_BROKER_CONFIG", synonyms=(default,)),),
        }
    )
    keys = [ConfigKey("broker", broker, name) for broker in "12"]
    assert [configs[key] for key in keys] == [None, "50"]
    assert [throttle_configs.value_in_force(key, configs) for key in keys] == ["10", "50"]
    assert configs[ConfigKey(throttle_configs.DEFAULT, "2", name)] == "10"


def test_a_rate_has_the_mark_that_only_its_synonym_shows() -> None:
    name = throttle_configs.LEADER_RATE
    synonyms = (Synonym(name, "050", "DYNAMIC_BROKER_CONFIG"),)
    entry = ConfigEntry(name, "50", "DYNAMIC_BROKER_CONFIG", synonyms=synonyms)
    assert (
        throttle_configs.throttle_configs({ConfigResource("broker", "1"): (entry,)})[ConfigKey("broker", "1", name)]
        == "050"
    )
