"""DescribeConfigs against what `kafka-configs.sh --describe --all` printed for Kafka (kafka_describes_*)."""

from pathlib import Path

from kcli_protocol.ids import ZERO_UUID, TopicId
from kcli_server.metadata import config_descriptions
from kcli_server.metadata import metadata_records as r
from kcli_server.metadata.config_descriptions import DescribedConfig
from kcli_server.metadata.configs_lookup import broker_configs
from kcli_server.metadata.delta import apply_records
from kcli_server.metadata.image import Image
from kcli_server.model.configs.definition import ResourceType, Type
from kcli_server.model.configs.effective import BrokerConfig, Source

HERE = Path(__file__).parent
STATIC = {
    "process.roles": "broker,controller",
    "node.id": "1",
    "broker.id": "1",
    "listeners": "PLAINTEXT://localhost:29093,CONTROLLER://localhost:29193",
    "advertised.listeners": "PLAINTEXT://localhost:29093",
    "listener.security.protocol.map": "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT",
    "controller.listener.names": "CONTROLLER",
    "inter.broker.listener.name": "PLAINTEXT",
    "controller.quorum.voters": "0@localhost:29192,1@localhost:29193,2@localhost:29194",
    "log.dirs": "/logs/d1",
    "num.io.threads": "8",
    "num.network.threads": "3",
    "num.partitions": "1",
    "group.initial.rebalance.delay.ms": "0",
    "offsets.topic.replication.factor": "3",
    "transaction.state.log.replication.factor": "3",
    "transaction.state.log.min.isr": "1",
}
NAMES = {
    Source.TOPIC: "DYNAMIC_TOPIC_CONFIG",
    Source.DYNAMIC_BROKER: "DYNAMIC_BROKER_CONFIG",
    Source.DYNAMIC_DEFAULT_BROKER: "DYNAMIC_DEFAULT_BROKER_CONFIG",
    Source.STATIC_BROKER: "STATIC_BROKER_CONFIG",
    Source.DEFAULT: "DEFAULT_CONFIG",
    Source.DYNAMIC_CLIENT_METRICS: "DYNAMIC_CLIENT_METRICS_CONFIG",
    Source.DYNAMIC_GROUP: "DYNAMIC_GROUP_CONFIG",
}


def describe_topic(metadata: Image, broker: BrokerConfig, name: str) -> list[DescribedConfig]:
    defaults = config_descriptions.describe_topic_defaults(broker)
    return config_descriptions.with_overrides(defaults, metadata.config(ResourceType.TOPIC, name))


def image(*configs: tuple[ResourceType, str, str, str]) -> Image:
    least = r.ConfigRecord(ResourceType.BROKER, "", "min.insync.replicas", "1")
    topic = r.TopicRecord("orders", TopicId(ZERO_UUID))
    return apply_records(Image(), (topic, least, *(r.ConfigRecord(*config) for config in configs)))


def format_entries(entries: list[DescribedConfig]) -> list[str]:
    """Format entries as kafka-configs.sh does: null for a missing value, and an empty string for an empty default."""
    return [format_entry(entry) for entry in entries]


def format_entry(entry: DescribedConfig) -> str:
    synonyms = ", ".join(f"{NAMES[synonym.source]}:{synonym.name}={synonym.value}" for synonym in entry.synonyms)
    value = "null" if entry.value is None else entry.value
    return f"{entry.name}={value} sensitive={str(entry.sensitive).lower()} synonyms={{{synonyms}}}"


def recorded(name: str) -> list[str]:
    return (HERE / f"kafka_describes_{name}.txt").read_text().splitlines()


def entry_named(entries: list[DescribedConfig], name: str) -> DescribedConfig:
    return next(entry for entry in entries if entry.name == name)


def test_a_topic_is_described_as_by_kafka() -> None:
    metadata = image()
    assert format_entries(describe_topic(metadata, broker_configs(metadata, STATIC, 1), "orders")) == recorded("topic")


def test_a_broker_is_described_as_by_kafka() -> None:
    threads = "log.cleaner.threads"
    metadata = image((ResourceType.BROKER, "", threads, "2"), (ResourceType.BROKER, "1", threads, "2"))
    assert format_entries(config_descriptions.describe_broker(broker_configs(metadata, STATIC, 1))) == recorded(
        "broker"
    )


def test_a_group_is_described_as_by_kafka() -> None:
    metadata = image(
        (ResourceType.GROUP, "g1", "consumer.session.timeout.ms", "46000"),
        (ResourceType.GROUP, "g1", "share.auto.offset.reset", "earliest"),
    )
    assert format_entries(config_descriptions.describe_group(metadata, BrokerConfig(), "g1")) == recorded("group")


def test_topic_configs_override_broker_configs() -> None:
    """configs.record: after --add-config retention.ms=60000,cleanup.policy=[compact,delete]."""
    metadata = image(
        (ResourceType.TOPIC, "orders", "cleanup.policy", "compact,delete"),
        (ResourceType.TOPIC, "orders", "retention.ms", "60000"),
    )
    entries = describe_topic(metadata, BrokerConfig(), "orders")
    assert [format_entry(entry) for entry in entries if entry.source is Source.TOPIC] == [
        "cleanup.policy=compact,delete sensitive=false synonyms={DYNAMIC_TOPIC_CONFIG:cleanup.policy=compact,delete, "
        "DEFAULT_CONFIG:log.cleanup.policy=delete}",
        "retention.ms=60000 sensitive=false synonyms={DYNAMIC_TOPIC_CONFIG:retention.ms=60000}",
    ]


def test_synonyms_are_listed_only_if_the_broker_config_with_the_same_unit_is_set() -> None:
    hours = describe_topic(image(), BrokerConfig({"log.retention.hours": "1"}), "orders")
    assert format_entry(entry_named(hours, "retention.ms")) == "retention.ms=3600000 sensitive=false synonyms={}"
    exact = describe_topic(image(), BrokerConfig({"log.retention.hours": "1", "log.retention.ms": "5"}), "orders")
    assert format_entry(entry_named(exact, "retention.ms")) == (
        "retention.ms=5 sensitive=false synonyms={STATIC_BROKER_CONFIG:log.retention.ms=5, "
        "STATIC_BROKER_CONFIG:log.retention.hours=1, DEFAULT_CONFIG:log.retention.hours=168}"
    )


def test_cluster_defaults_show_only_values_that_were_set() -> None:
    metadata = image((ResourceType.BROKER, "", "background.threads", "12"))
    assert format_entries(config_descriptions.describe_cluster_defaults(broker_configs(metadata, STATIC))) == [
        "background.threads=12 sensitive=false synonyms={DYNAMIC_DEFAULT_BROKER_CONFIG:background.threads=12}",
        "min.insync.replicas=1 sensitive=false synonyms={DYNAMIC_DEFAULT_BROKER_CONFIG:min.insync.replicas=1}",
    ]


def test_passwords_are_never_shown() -> None:
    entries = config_descriptions.describe_broker(BrokerConfig({"ssl.key.password": "hush", "my.own.token": "hush"}))
    assert "hush" not in repr(entries)
    assert format_entry(entry_named(entries, "ssl.key.password")) == (
        "ssl.key.password=null sensitive=true synonyms={STATIC_BROKER_CONFIG:ssl.key.password=None}"
    )
    unknown = entry_named(entries, "my.own.token")
    assert (unknown.value, unknown.sensitive, unknown.type) == (None, True, 0)


def test_cluster_wide_passwords_are_not_shown() -> None:
    metadata = image(
        (ResourceType.BROKER, "", "my.own.token", "hush"), (ResourceType.BROKER, "", "ssl.key.password", "hush")
    )
    assert "hush" not in repr(config_descriptions.describe_cluster_defaults(broker_configs(metadata, {})))


def test_configs_that_need_a_restart_are_read_only() -> None:
    entries = config_descriptions.describe_broker(BrokerConfig())
    assert [entry_named(entries, name).read_only for name in ("node.id", "log.cleaner.threads", "listeners")] == [
        True,
        False,
        False,
    ]


def test_dynamic_only_throttle_rate_is_described_once_set() -> None:
    name = "leader.replication.throttled.rate"
    metadata = image((ResourceType.BROKER, "1", name, "100"))
    entry = entry_named(config_descriptions.describe_broker(broker_configs(metadata, {}, 1)), name)
    assert format_entry(entry) == f"{name}=100 sensitive=false synonyms={{DYNAMIC_BROKER_CONFIG:{name}=100}}"
    assert (entry.read_only, entry.type) == (False, Type.LONG)


def test_client_metrics_show_set_values_and_defaults() -> None:
    metadata = image((ResourceType.CLIENT_METRICS, "m", "interval.ms", "1000"))
    assert format_entries(config_descriptions.describe_client_metrics(metadata, "m")) == [
        "interval.ms=1000 sensitive=false synonyms={DYNAMIC_CLIENT_METRICS_CONFIG:interval.ms=1000}",
        "match= sensitive=false synonyms={}",
        "metrics= sensitive=false synonyms={}",
    ]


def test_entries_have_a_type_and_documentation() -> None:
    entry = entry_named(describe_topic(image(), BrokerConfig(), "orders"), "retention.bytes")
    assert (entry.type, entry.documentation) == (
        Type.LONG,
        "The size of a partition above which old segments are deleted; -1: no limit.",
    )


def test_only_requested_configs_are_returned() -> None:
    entries = describe_topic(image(), BrokerConfig(), "orders")
    assert [
        config.name for config in config_descriptions.select_configs(entries, ["retention.ms", "no.such", "flush.ms"])
    ] == [
        "flush.ms",
        "retention.ms",
    ]
    assert config_descriptions.select_configs(entries, None) == entries
