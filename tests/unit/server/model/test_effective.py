from kcli_server.model.configs import topic
from kcli_server.model.configs.effective import BrokerConfig, Source, log_configs, log_defaults, overridden
from kcli_server.model.log_configs import LogConfig


def test_log_configs_without_overrides_equal_the_defaults() -> None:
    assert log_configs({}, BrokerConfig()) == LogConfig()


def test_topic_config_takes_precedence_over_broker_configs() -> None:
    broker = BrokerConfig({"log.segment.bytes": "2000000"}, {"log.segment.bytes": "3000000"})
    assert log_configs({"segment.bytes": "1048576"}, broker) == LogConfig(segment_bytes=1_048_576)


def test_dynamic_broker_config_overrides_cluster_wide_and_static_configs() -> None:
    static, cluster, dynamic = ({"message.max.bytes": value} for value in ("1", "2", "3"))
    assert log_defaults(BrokerConfig(static)).max_message_bytes == 1
    assert log_defaults(BrokerConfig(static, cluster)).max_message_bytes == 2
    broker = BrokerConfig(static, cluster, dynamic)
    assert log_defaults(broker).max_message_bytes == 3
    assert list(broker.layers("message.max.bytes")) == [
        (Source.DYNAMIC_BROKER, "3"),
        (Source.DYNAMIC_DEFAULT_BROKER, "2"),
        (Source.STATIC_BROKER, "1"),
    ]


def test_retention_and_roll_configs_in_ms_override_minutes_and_hours() -> None:
    """log.retention.ms, then minutes, then hours; log.roll.ms, then hours."""
    hours = BrokerConfig({"log.retention.hours": "1", "log.roll.hours": "2", "log.roll.jitter.hours": "1"})
    assert log_defaults(hours) == LogConfig(retention_ms=3_600_000, segment_ms=7_200_000, segment_jitter_ms=3_600_000)
    minutes = BrokerConfig({**hours.static, "log.retention.minutes": "1"})
    assert log_defaults(minutes).retention_ms == 60_000
    exact = BrokerConfig({**minutes.static, "log.retention.ms": "7", "log.roll.ms": "8", "log.roll.jitter.ms": "9"})
    assert log_defaults(exact) == LogConfig(retention_ms=7, segment_ms=8, segment_jitter_ms=9)


def test_any_negative_retention_means_no_limit() -> None:
    broker = BrokerConfig({"log.retention.hours": "-1", "log.retention.bytes": "-7"})
    assert log_defaults(broker) == LogConfig(retention_ms=-1, retention_bytes=-1)


def test_flush_ms_uses_the_schedulers_interval_by_default() -> None:
    assert log_defaults(BrokerConfig({"log.flush.scheduler.interval.ms": "5"})).flush_ms == 5
    config = BrokerConfig({"log.flush.scheduler.interval.ms": "5", "log.flush.interval.ms": "3"})
    assert log_defaults(config).flush_ms == 3


def test_topic_overrides_are_parsed_into_typed_log_configs() -> None:
    overrides = {
        "cleanup.policy": "compact,delete",
        "compression.type": "zstd",
        "min.cleanable.dirty.ratio": "0.25",
        "unclean.leader.election.enable": "TRUE",
        "remote.storage.enable": "false",
    }
    assert overridden(LogConfig(), overrides) == LogConfig(
        cleanup_policy=frozenset({"compact", "delete"}),
        compression_type="zstd",
        min_cleanable_dirty_ratio=0.25,
        unclean_leader_election_enable=True,
    )


def test_topics_without_overrides_share_the_default_config_object() -> None:
    defaults = log_defaults(BrokerConfig())
    assert overridden(defaults, {}) is defaults


def test_producer_id_expiration_ms_comes_from_the_broker_config() -> None:
    assert log_defaults(BrokerConfig({"producer.id.expiration.ms": "9"})).producer_id_expiration_ms == 9


def test_internal_segment_bytes_allows_small_segments() -> None:
    """KIP-1030: the minimum of segment.bytes is 1 MB."""
    overrides = {"segment.bytes": "1048576", "internal.segment.bytes": "500"}
    assert topic.check(overrides)["internal.segment.bytes"] == 500
    assert overridden(LogConfig(), overrides).segment_bytes == 500
