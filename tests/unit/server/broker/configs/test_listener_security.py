"""The broker logs a warning for listeners that allow anonymous access."""

from pathlib import Path
from random import Random

import pytest

from kcli.cluster import certificate_authority
from kcli_security.security_error import SecurityError
from kcli_server import config
from kcli_server.broker.configs.listener_security import ListenerSecurity
from tests.sim.network import MemoryNetwork

PROPERTIES = """
process.roles=broker,controller
node.id=1
controller.quorum.voters=1@localhost:9093
controller.listener.names=CONTROLLER
listeners={}://{},CONTROLLER://localhost:9093
advertised.listeners={}://localhost:9092
listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT
inter.broker.listener.name={}
log.dirs=/d
ssl.keystore.location={}
ssl.truststore.location={}
sasl.enabled.mechanisms=PLAIN
sasl.mechanism.inter.broker.protocol=PLAIN
listener.name.sasl_plaintext.plain.sasl.jaas.config=X required username="a" password="b" user_a="b";
"""


@pytest.mark.parametrize(
    ("name", "address", "more", "warns"),
    [
        ("PLAINTEXT", ":9092", "", True),
        ("PLAINTEXT", "0.0.0.0:9092", "", True),
        ("PLAINTEXT", "broker.example.com:9092", "", True),
        ("PLAINTEXT", "localhost:9092", "", False),
        ("PLAINTEXT", "127.0.0.1:9092", "", False),
        ("PLAINTEXT", "[::1]:9092", "", False),
        ("SSL", ":9092", "", True),
        ("SSL", ":9092", "ssl.client.auth=requested", True),
        ("SSL", ":9092", "ssl.client.auth=required", False),
        ("SASL_PLAINTEXT", ":9092", "", False),
    ],
)
def test_listener_without_authentication_logs_a_warning(
    name: str, address: str, more: str, warns: bool, tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    ours = certificate_authority.create("ours")
    (tmp_path / "trust.pem").write_text(ours.certificate)
    (tmp_path / "node.pem").write_text(certificate_authority.issue(ours, "node", ["localhost"]))
    text = PROPERTIES.format(name, address, name, name, tmp_path / "node.pem", tmp_path / "trust.pem") + more
    ListenerSecurity(config.load(text, "server.properties"), MemoryNetwork(Random(0)).host("node"))
    line = (
        f"anyone who can reach {name}://{address} can use it anonymously: it requires neither SASL authentication nor "
        "a client certificate"
    )
    assert caplog.messages == [line] * warns


def test_inter_broker_sasl_mechanism_must_be_enabled_on_the_listener() -> None:
    """As in Apache Kafka. Without this check, the nodes would start but replicate nothing."""
    text = PROPERTIES.format(*["SASL_PLAINTEXT", "localhost:9092"], *["SASL_PLAINTEXT"] * 2, "", "")
    text = text.replace("protocol=PLAIN", "protocol=SCRAM-SHA-256")
    with pytest.raises(SecurityError, match=r"must be included in sasl\.enabled\.mechanisms") as rejected:
        ListenerSecurity(config.load(text, "server.properties"), MemoryNetwork(Random(0)).host("node"))
    assert rejected.value.advice == "Listener SASL_PLAINTEXT supports PLAIN, but not SCRAM-SHA-256."
