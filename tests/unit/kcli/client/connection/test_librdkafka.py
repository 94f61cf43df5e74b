"""Credentials under librdkafka's config names, as cloud providers print them, work like those under Kafka's names."""

from pathlib import Path

import pytest

from kcli.client.connection import sasl, target
from kcli.errors import ConfigurationError
from kcli_security import jaas

CONFLUENT = """
bootstrap.servers=pkc-1.example.com:9092
security.protocol=SASL_SSL
sasl.mechanisms=PLAIN
sasl.username=KEY
sasl.password=a"b\\\\c d
"""


def test_librdkafka_sasl_username_and_password_become_a_jaas_config(tmp_path: Path) -> None:
    (tmp_path / "client.properties").write_text(CONFLUENT)
    configs = target.connection(None, str(tmp_path / "client.properties")).configs
    assert configs["sasl.mechanism"] == "PLAIN"
    assert jaas.options(configs["sasl.jaas.config"]) == {"username": "KEY", "password": 'a"b\\c d'}
    assert sasl.principal(configs) == "User:KEY"
    assert not [name for name in configs if name in ("sasl.mechanisms", "sasl.username", "sasl.password")]


def test_librdkafka_certificate_locations_become_kafka_ssl_configs(tmp_path: Path) -> None:
    for name in ("ca.pem", "service.cert", "service.key"):
        (tmp_path / name).write_text(f"-- {name} --")
    pairs = [
        f"ssl.ca.location={tmp_path}/ca.pem",
        f"ssl.certificate.location={tmp_path}/service.cert",
        f"ssl.key.location={tmp_path}/service.key",
    ]
    assert target.connection("h:1", None, pairs).configs == {
        "ssl.truststore.location": f"{tmp_path}/ca.pem",
        "ssl.keystore.certificate.chain": "-- service.cert --",
        "ssl.keystore.key": "-- service.key --",
    }


def test_sasl_password_without_sasl_username_is_reported() -> None:
    with pytest.raises(ConfigurationError, match=r"sasl\.username is not set"):
        target.connection("h:1", None, ["sasl.password=x"])


def test_librdkafka_credentials_do_not_override_sasl_jaas_config() -> None:
    """The librdkafka configs are rejected as unknown: two sets of credentials may belong to two clusters."""
    pairs = ["sasl.jaas.config=x required username=a password=b;", "sasl.username=c", "sasl.password=d"]
    assert target.connection("h:1", None, pairs).configs["sasl.username"] == "c"
