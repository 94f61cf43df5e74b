"""A node with secured listeners: certificates, users, and the configs of each client library."""

from collections.abc import Mapping
from pathlib import Path
from typing import Any

from kcli.cluster import certificate_authority
from tests.support.servers.nodes import HOST, Node
from tests.support.waiting import free_port

JAAS = 'org.apache.kafka.common.security.{}LoginModule required username="{}" password="{}"{};'
MARK = "hunter"  # appears in every password, and nowhere else
ACCOUNTS = {"admin": f"{MARK}1's", "ann": f"{MARK}2", "bob": f"{MARK}3"}
MECHANISMS = ("PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512")


class Secured:
    """Keystores and a truststore in a directory, and the listeners SSL, SASL_SSL and SASL_PLAINTEXT on free ports."""

    def __init__(self, directory: Path) -> None:
        self.directory = directory
        self.ports = {name: free_port() for name in ("SSL", "SASL_SSL", "SASL_PLAINTEXT")}
        ours, others = certificate_authority.create("tests"), certificate_authority.create("others")
        self.trust = self._write_file("trust.pem", ours.certificate)
        self.key = self._write_file("node.pem", certificate_authority.issue(ours, "node", ["localhost", HOST]))
        self.client = self._write_file("client.pem", certificate_authority.issue(ours, "carl"))
        self.foreign = self._write_file("foreign.pem", certificate_authority.issue(others, "carl"))

    def _write_file(self, name: str, text: str) -> str:
        path = self.directory / name
        path.write_text(text)
        return str(path)

    def properties(self, node: Node) -> dict[str, str]:
        """The configs that add these listeners to `node`."""
        own = {name: f"{name}://{HOST}:{port}" for name, port in self.ports.items()}
        users = "".join(f' user_{name}="{password}"' for name, password in ACCOUNTS.items())
        return {
            "listeners": ",".join((node.properties["listeners"], *own.values())),
            "advertised.listeners": ",".join((node.properties["advertised.listeners"], *own.values())),
            "listener.security.protocol.map": ",".join(
                (node.properties["listener.security.protocol.map"], *(f"{name}:{name}" for name in own))
            ),
            "ssl.keystore.type": "PEM",
            "ssl.keystore.location": self.key,
            "ssl.truststore.type": "PEM",
            "ssl.truststore.location": self.trust,
            "listener.name.ssl.ssl.client.auth": "required",
            "listener.name.ssl.ssl.principal.mapping.rules": "RULE:^CN=(.*)$/$1/",
            "sasl.enabled.mechanisms": ",".join(MECHANISMS),
        } | {
            f"listener.name.{listener}.{mechanism.lower()}.sasl.jaas.config": (
                JAAS.format("plain.Plain", "admin", ACCOUNTS["admin"], users)
                if mechanism == "PLAIN"
                else "org.apache.kafka.common.security.scram.ScramLoginModule required;"
            )
            for listener in ("sasl_ssl", "sasl_plaintext")
            for mechanism in MECHANISMS
        }

    def bootstrap(self, listener: str) -> str:
        return f"{HOST}:{self.ports[listener]}"

    def kcli(self, listener: str, user: str = "ann", mechanism: str = "PLAIN", **more: str) -> Mapping[str, str]:
        """Return client configs under Kafka's names; in `more`, `_` stands for `.`."""
        module = "plain.Plain" if mechanism == "PLAIN" else "scram.Scram"
        configs = {"security.protocol": listener, "ssl.truststore.type": "PEM", "ssl.truststore.location": self.trust}
        if listener.startswith("SASL"):
            jaas = JAAS.format(module, user, ACCOUNTS[user], "")
            configs |= {"sasl.mechanism": mechanism, "sasl.jaas.config": jaas}
        return configs | {name.replace("_", "."): text for name, text in more.items()}

    def written(self, name: str, configs: Mapping[str, str]) -> str:
        """Write these configs to a file; return its path."""
        return self._write_file(name, "".join(f"{key}={text}\n" for key, text in configs.items()))

    def librdkafka(self, user: str = "ann", mechanism: str = "PLAIN", password: str | None = None) -> dict[str, Any]:
        return {
            "bootstrap.servers": self.bootstrap("SASL_SSL"),
            "security.protocol": "SASL_SSL",
            "sasl.mechanism": mechanism,
            "sasl.username": user,
            "sasl.password": password or ACCOUNTS[user],
            "ssl.ca.location": self.trust,
        }

    def python(self, user: str = "ann", mechanism: str = "PLAIN") -> dict[str, Any]:
        """Return SASL_SSL client configs for kafka-python and aiokafka."""
        return {
            "bootstrap_servers": self.bootstrap("SASL_SSL"),
            "security_protocol": "SASL_SSL",
            "sasl_mechanism": mechanism,
            "sasl_plain_username": user,
            "sasl_plain_password": ACCOUNTS[user],
        }
