"""kcli creates, describes, renews and expires delegation tokens, and authenticates with one.

With `--kafka` the broker is Apache Kafka's: the same tests pass there.
"""

import json
import subprocess
from collections.abc import Iterator

import pytest

from tests.support.servers.broker import kcli
from tests.support.servers.nodes import HOST, Node
from tests.support.waiting import free_port, until
from tests.support.workloads.clients import create_topic

MODULES = "org.apache.kafka.common.security"


@pytest.fixture(scope="module")
def address(tmp_path_factory: pytest.TempPathFactory, broker_kind: type[Node]) -> Iterator[str]:
    node, port = broker_kind(tmp_path_factory.mktemp("tokens"), {"offsets.topic.num.partitions": "1"}), free_port()
    properties = node.properties
    for name in ("listeners", "advertised.listeners"):
        properties[name] += f",LOGINS://{HOST}:{port}"
    properties["listener.security.protocol.map"] += ",LOGINS:SASL_PLAINTEXT"
    properties["sasl.enabled.mechanisms"] = "PLAIN,SCRAM-SHA-256"
    properties["listener.name.logins.plain.sasl.jaas.config"] = (
        f'{MODULES}.plain.PlainLoginModule required user_ann="a";'
    )
    properties["listener.name.logins.scram-sha-256.sasl.jaas.config"] = f"{MODULES}.scram.ScramLoginModule required;"
    properties["delegation.token.secret.key"] = "key"
    with node as running:
        create_topic(running.bootstrap, "known")
        yield f"{HOST}:{port}"


def run(address: str, mechanism: str, options: str, *words: str) -> subprocess.CompletedProcess[bytes]:
    module = "plain.PlainLoginModule" if mechanism == "PLAIN" else "scram.ScramLoginModule"
    properties = ["security.protocol=SASL_PLAINTEXT", f"sasl.mechanism={mechanism}"]
    properties.append(f"sasl.jaas.config={MODULES}.{module} required {options};")
    typed = [word for line in properties for word in ("--command-property", line)]
    return kcli(words[0], "--bootstrap-server", address, *typed, *words[1:])


def as_ann(address: str, *words: str) -> str:
    result = run(address, "PLAIN", 'username="ann" password="a"', "delegation-tokens", *words)
    assert result.returncode == 0, result.stderr
    return result.stdout.decode()


def test_delegation_token_is_created_used_renewed_and_expired(address: str) -> None:
    token = json.loads(as_ann(address, "--create", "--max-life-time-period", "-1", "--output", "json"))["token"]
    jaas_options = f'username="{token["id"]}" password="{token["hmac"]}" tokenauth="true"'

    def listed() -> subprocess.CompletedProcess[bytes]:
        return run(address, "SCRAM-SHA-256", jaas_options, "topics", "--list")

    until(lambda: b"known" in listed().stdout, 20, "the token to be known")
    assert token["id"] in as_ann(address, "--describe")
    renewed = as_ann(address, "--renew", "--renew-time-period", "60000", "--hmac", token["hmac"], "--output", "json")
    assert json.loads(renewed)["expiresMs"] < token["expiresMs"]
    as_ann(address, "--expire", "--expiry-time-period", "-1", "--hmac", token["hmac"])
    until(lambda: listed().returncode == 1, 20, "the token to be gone")
    assert token["id"] not in as_ann(address, "--describe")
