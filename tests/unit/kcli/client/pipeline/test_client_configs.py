"""Client configs: each known config has an effect or is rejected, and errors use Kafka's wording."""

from pathlib import Path

import pytest

import kcli
import kcli_security
from kcli.client.pipeline import known_configs
from kcli.client.pipeline.client_configs import FetchConfig, NetworkConfig, ProducerConfig
from kcli.errors import ConfigurationError, Failure
from kcli_protocol.records.batch import CODECS


def test_every_known_client_config_is_read_by_the_code() -> None:
    """The exceptions are the configs listed in `NO_EFFECT`."""
    directories = (Path(package.__file__).parent for package in (kcli, kcli_security))
    sources = (
        path for directory in directories for path in directory.rglob("*.py") if path != Path(known_configs.__file__)
    )
    written = "".join(path.read_text() for path in sources)
    unread = {name for name in known_configs.PRODUCERS | known_configs.CONSUMERS if f'"{name}"' not in written}
    # The value of the first is checked; Confluent's scripts have a reader property with the name of the second.
    assert unread == known_configs.NO_EFFECT - {"buffer.memory.allocation.strategy", "key.serializer"}


def test_consumer_only_and_producer_only_configs_are_identified() -> None:
    texts = dict.fromkeys(["ssl.truststore.location", "group.id", "linger.ms", "x"], "")
    assert known_configs.consumer_only_configs(texts) == ["group.id"]
    assert known_configs.producer_only_configs(texts) == ["linger.ms"]


@pytest.mark.parametrize(
    ("name", "meant", "decisive"),
    [
        ("securty.protocol", "security.protocol", True),
        ("sasl.mechansim", "sasl.mechanism", True),
        ("ssl.trustore.location", "ssl.truststore.location", True),
        ("truststore.location", "ssl.truststore.location", True),
        ("Security.Protocol", "security.protocol", True),
        ("security_protocol", "security.protocol", True),
        ("bootstrap.server", "bootstrap.servers", True),
        ("ssl.of.tomorrow", None, True),
        ("sasl.username", "sasl.jaas.config", True),  # librdkafka's
        ("protocol", "security.protocol", True),
        ("ssl", None, True),
        ("clientid", "client.id", False),
        ("foo", None, False),
    ],
)
def test_unknown_config_is_reported_with_a_suggested_name(name: str, meant: str | None, decisive: bool) -> None:
    assert known_configs.unknown_configs([name]) == [known_configs.UnknownConfig(name, meant, decisive)]


def test_bootstrap_config_name_of_another_tool_is_harmless_if_an_address_is_given() -> None:
    """MirrorMaker and Spark have such names in files that they share with Kafka's tools."""
    for name in ("source.bootstrap.servers", "kafka.bootstrap.servers", "metadata.broker.list"):
        assert known_configs.unknown_configs([name]) == [known_configs.UnknownConfig(name, "bootstrap.servers", True)]
        assert known_configs.unknown_configs([name], addressed=True) == [
            known_configs.UnknownConfig(name, "bootstrap.servers", False)
        ]
    assert known_configs.unknown_configs(["securty.protocol"], addressed=True)[0].affects_connection


def test_a_prefixed_security_config_is_harmless_only_beside_the_config_that_it_copies() -> None:
    copy = "client.sasl.jaas.config"
    assert known_configs.unknown_configs([copy, "sasl.jaas.config"]) == [known_configs.UnknownConfig(copy, None, False)]
    assert known_configs.unknown_configs([copy, "sasl.mechanism"])[0].affects_connection
    assert ("securty.protocol", "security.protocol", True) in known_configs.unknown_configs(
        ["securty.protocol", "protocol"]
    )


def test_typo_in_a_connection_config_name_is_always_detected() -> None:
    known = known_configs.PRODUCERS | known_configs.CONSUMERS
    for name in sorted(
        candidate for candidate in known if candidate.startswith(("bootstrap.", "sasl.", "security.", "ssl."))
    ):
        at = len(name) // 2
        for typed in (name[:at] + name[at + 1 :], name[:at] + "_" + name[at:], name[:at] + "x" + name[at + 1 :]):
            assert known_configs.unknown_configs([typed]) == [known_configs.UnknownConfig(typed, name, True)]


def test_file_with_very_many_unknown_configs_is_rejected() -> None:
    with pytest.raises(ConfigurationError, match=r"100000 of its configs are unknown, e.g. word.0"):
        known_configs.unknown_configs(f"word.{number}" for number in range(100_000))


def test_configs_of_other_kafka_clients_are_not_reported_as_unknown() -> None:
    texts = (
        "schema.registry.url basic.auth.user.info num.stream.threads producer.acks acks group.id sasl.login.class "
        "config.providers.env.class sasl.oauthbearer.scope default.api.timeout.ms node.id"
    )
    assert known_configs.unknown_configs(texts.split(), lambda: {"node.id"}) == []


@pytest.mark.parametrize(
    ("name", "same", "other"),
    [
        ("client.dns.lookup", "use_all_dns_ips", "resolve_canonical_bootstrap_servers_only"),
        ("interceptor.classes", "", "x.Interceptor"),
    ],
)
def test_config_of_an_unsupported_feature_accepts_only_the_implemented_value(name: str, same: str, other: str) -> None:
    for configs in (ProducerConfig, FetchConfig):
        assert configs.of({name: same}) == configs()
        with pytest.raises(Failure, match=f"{name}={other} is not supported: this client does not support "):
            configs.of({name: other})


def test_transactional_id_is_rejected_without_transactions_or_idempotence() -> None:
    with pytest.raises(Failure, match=r"transactional\.id=x is not supported"):
        ProducerConfig.of({"transactional.id": "x"})
    with pytest.raises(Failure, match=r"Cannot set a transactional\.id without also enabling idempotence\."):
        ProducerConfig.of({"transactional.id": "x", "acks": "1"}, transactions=True)


@pytest.mark.parametrize(
    ("texts", "words"),
    [
        ({"acks": "7"}, "Invalid value 7 for configuration acks: String must be one of: all, -1, 0, 1"),
        ({"linger.ms": "x"}, "Invalid value x for configuration linger.ms: Not a number of type LONG"),
        ({"batch.size": "-1"}, "Invalid value -1 for configuration batch.size: Value must be at least 0"),
        (
            {"compression.type": "brotli"},
            "Invalid value brotli for configuration compression.type: "
            "String must be one of: none, gzip, snappy, lz4, zstd",
        ),
        (
            {"compression.gzip.level": "0"},
            "Invalid value 0 for configuration compression.gzip.level: Value must be between 1 and 9 or equal to -1",
        ),
        (
            {"compression.type": "zstd", "compression.zstd.level": "99"},
            "Invalid value 99 for configuration compression.zstd.level: Value must be no more than 22",
        ),
        (
            {"enable.idempotence": "true", "acks": "1"},
            "Must set acks to all in order to use the idempotent producer. Otherwise we cannot guarantee idempotence.",
        ),
        (
            {"delivery.timeout.ms": "10"},
            "delivery.timeout.ms should be equal to or larger than linger.ms + request.timeout.ms",
        ),
    ],
)
def test_invalid_producer_configs_get_kafkas_error_messages(texts: dict[str, str], words: str) -> None:
    with pytest.raises(Failure) as failure:
        ProducerConfig.of(texts)
    assert failure.value.message == words


def test_offset_reset_by_duration_requires_a_non_negative_iso_duration() -> None:
    """KIP-1106"""
    config = FetchConfig.of({"auto.offset.reset": "by_duration:PT1H"})
    assert (config.reset, config.reset_duration_ms) == ("by_duration", 3_600_000)
    for text in ("by_duration", "by_duration:", "by_duration:1h", "by_duration:-PT1H"):
        with pytest.raises(Failure, match=f"Invalid value {text} for configuration auto.offset.reset: "):
            FetchConfig.of({"auto.offset.reset": text})


def test_connection_setup_timeout_grows_after_each_failure() -> None:
    """KIP-601"""
    config = NetworkConfig.of({"socket.connection.setup.timeout.ms": "100"})
    assert [config.patience_ms(failures) for failures in (0, 1, 2, 8, 9, 99)] == [
        100,
        200,
        400,
        25_600,
        30_000,
        30_000,
    ]
    assert NetworkConfig(connect_ms=10, connect_max_ms=5).patience_ms(3) == 10


def test_each_codec_uses_its_own_compression_level_config() -> None:
    levels = {"compression.gzip.level": "-1", "compression.lz4.level": "17", "compression.zstd.level": "-5"}
    by_codec = {codec: ProducerConfig.of(levels | {"compression.type": codec}).level for codec in CODECS}
    assert by_codec == {"none": None, "gzip": -1, "snappy": None, "lz4": 17, "zstd": -5}


@pytest.mark.parametrize("texts", [{"acks": "1"}, {"retries": "0"}, {"max.in.flight.requests.per.connection": "6"}])
def test_conflicting_configs_disable_default_idempotence(texts: dict[str, str]) -> None:
    assert not ProducerConfig.of(texts).idempotence
    assert ProducerConfig.of({}).idempotence


@pytest.mark.parametrize(("text", "back"), [("none", False), ("NONE", False), ("rebootstrap", True), (None, True)])
def test_metadata_recovery_strategy_controls_rebootstrap(text: str | None, back: bool) -> None:
    assert NetworkConfig.of({"metadata.recovery.strategy": text} if text else {}).rebootstrap is back
