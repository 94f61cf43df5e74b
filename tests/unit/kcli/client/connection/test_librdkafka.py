"""Logins with librdkafka's names of settings, as cloud providers print them, work like those with Kafka's."""

from pathlib import Path

import pytest

from kcli.client.connection import sasl, target
from kcli.errors import Setup
from kcli_security import jaas

CONFLUENT = """
bootstrap.servers=pkc-1.example.com:9092
security.protocol=SASL_SSL
sasl.mechanisms=PLAIN
sasl.username=KEY
sasl.password=a"b\\\\c d
"""


def test_a_name_and_a_password(tmp_path: Path) -> None:
    (tmp_path / "client.properties").write_text(CONFLUENT)
    settings = target.connection(None, str(tmp_path / "client.properties")).settings
    assert settings["sasl.mechanism"] == "PLAIN"
    assert jaas.options(settings["sasl.jaas.config"]) == {"username": "KEY", "password": 'a"b\\c d'}
    assert sasl.principal(settings) == "User:KEY"
    assert not [name for name in settings if name in ("sasl.mechanisms", "sasl.username", "sasl.password")]


def test_certificates(tmp_path: Path) -> None:
    for name in ("ca.pem", "service.cert", "service.key"):
        (tmp_path / name).write_text(f"-- {name} --")
    pairs = [
        f"ssl.ca.location={tmp_path}/ca.pem",
        f"ssl.certificate.location={tmp_path}/service.cert",
        f"ssl.key.location={tmp_path}/service.key",
    ]
    assert target.connection("h:1", None, pairs).settings == {
        "ssl.truststore.location": f"{tmp_path}/ca.pem",
        "ssl.keystore.certificate.chain": "-- service.cert --",
        "ssl.keystore.key": "-- service.key --",
    }


def test_a_password_without_a_name_is_reported() -> None:
    with pytest.raises(Setup, match=r"sasl\.username is not set"):
        target.connection("h:1", None, ["sasl.password=x"])


def test_kafkas_own_words_are_not_overruled() -> None:
    """Other settings are refused as unknown: two logins in one file may belong to two clusters."""
    pairs = ["sasl.jaas.config=x required username=a password=b;", "sasl.username=c", "sasl.password=d"]
    assert target.connection("h:1", None, pairs).settings["sasl.username"] == "c"
