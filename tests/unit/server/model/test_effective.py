from kcli_server.model.log_settings import LogSettings
from kcli_server.model.settings import topic
from kcli_server.model.settings.effective import BrokerSettings, Source, log_defaults, log_settings, overridden


def test_log_configs_without_overrides_equal_the_defaults() -> None:
    assert log_settings({}, BrokerSettings()) == LogSettings()


def test_topic_config_takes_precedence_over_broker_configs() -> None:
    broker = BrokerSettings({"log.segment.bytes": "2000000"}, {"log.segment.bytes": "3000000"})
    assert log_settings({"segment.bytes": "1048576"}, broker) == LogSettings(segment_bytes=1_048_576)


def test_dynamic_broker_config_overrides_cluster_wide_and_static_configs() -> None:
    static, cluster, dynamic = ({"message.max.bytes": value} for value in ("1", "2", "3"))
    assert log_defaults(BrokerSettings(static)).max_message_bytes == 1
    assert log_defaults(BrokerSettings(static, cluster)).max_message_bytes == 2
    broker = BrokerSettings(static, cluster, dynamic)
    assert log_defaults(broker).max_message_bytes == 3
    assert list(broker.layers("message.max.bytes")) == [
        (Source.DYNAMIC_BROKER, "3"),
        (Source.DYNAMIC_DEFAULT_BROKER, "2"),
        (Source.STATIC_BROKER, "1"),
    ]


def test_retention_and_roll_configs_in_ms_override_minutes_and_hours() -> None:
    """log.retention.ms, then minutes, then hours; log.roll.ms, then hours."""
    hours = BrokerSettings({"log.retention.hours": "1", "log.roll.hours": "2", "log.roll.jitter.hours": "1"})
    assert log_defaults(hours) == LogSettings(retention_ms=3_600_000, segment_ms=7_200_000, segment_jitter_ms=3_600_000)
    minutes = BrokerSettings({**hours.static, "log.retention.minutes": "1"})
    assert log_defaults(minutes).retention_ms == 60_000
    exact = BrokerSettings({**minutes.static, "log.retention.ms": "7", "log.roll.ms": "8", "log.roll.jitter.ms": "9"})
    assert log_defaults(exact) == LogSettings(retention_ms=7, segment_ms=8, segment_jitter_ms=9)


def test_any_negative_retention_means_no_limit() -> None:
    broker = BrokerSettings({"log.retention.hours": "-1", "log.retention.bytes": "-7"})
    assert log_defaults(broker) == LogSettings(retention_ms=-1, retention_bytes=-1)


def test_flush_ms_uses_the_schedulers_interval_by_default() -> None:
    assert log_defaults(BrokerSettings({"log.flush.scheduler.interval.ms": "5"})).flush_ms == 5
    settings = BrokerSettings({"log.flush.scheduler.interval.ms": "5", "log.flush.interval.ms": "3"})
    assert log_defaults(settings).flush_ms == 3


def test_topic_overrides_are_parsed_into_typed_log_configs() -> None:
    overrides = {
        "cleanup.policy": "compact,delete",
        "compression.type": "zstd",
        "min.cleanable.dirty.ratio": "0.25",
        "unclean.leader.election.enable": "TRUE",
        "remote.storage.enable": "false",
    }
    assert overridden(LogSettings(), overrides) == LogSettings(
        cleanup_policy=frozenset({"compact", "delete"}),
        compression_type="zstd",
        min_cleanable_dirty_ratio=0.25,
        unclean_leader_election_enable=True,
    )


def test_topics_without_overrides_share_the_default_config_object() -> None:
    defaults = log_defaults(BrokerSettings())
    assert overridden(defaults, {}) is defaults


def test_producer_id_expiration_ms_comes_from_the_broker_config() -> None:
    assert log_defaults(BrokerSettings({"producer.id.expiration.ms": "9"})).producer_id_expiration_ms == 9


def test_internal_segment_bytes_allows_small_segments() -> None:
    """KIP-1030: the minimum of segment.bytes is 1 MB."""
    overrides = {"segment.bytes": "1048576", "internal.segment.bytes": "500"}
    assert topic.check(overrides)["internal.segment.bytes"] == 500
    assert overridden(LogSettings(), overrides).segment_bytes == 500
