"""Clients authenticate with OAUTHBEARER, using unsigned tokens or tokens from an authorization server.

With `--kafka` the broker is Apache Kafka's: the same tests pass there.
"""

from collections.abc import Iterator
from pathlib import Path

import confluent_kafka
import pytest

from tests.conformance.campaign.walking import SmallKafkaBroker
from tests.support.apache_kafka import kafka
from tests.support.servers.authorization_server import CLIENT, SECRET, AuthorizationServer, authorization_server
from tests.support.servers.broker import kcli
from tests.support.servers.cluster import Cluster
from tests.support.servers.nodes import HOST, Node
from tests.support.waiting import free_port
from tests.support.workloads.clients import create_topic

MODULE = "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required"
HANDLERS = "org.apache.kafka.common.security.oauthbearer.OAuthBearer{}CallbackHandler"
VALUES = [b"%d" % number for number in range(20)]
WAIT_S = 30
ALLOWED = "-Dorg.apache.kafka.sasl.oauthbearer.allowed"


@pytest.fixture(scope="module")
def server() -> Iterator[AuthorizationServer]:
    with authorization_server() as running:
        yield running


@pytest.fixture(scope="module")
def node(
    tmp_path_factory: pytest.TempPathFactory, broker_kind: type[Node], server: AuthorizationServer
) -> Iterator[Node]:
    """A node with the listeners UNSIGNED and SIGNED in addition to the default listener."""
    node = broker_kind(tmp_path_factory.mktemp("bearer"), {"offsets.topic.num.partitions": "1"})
    node.ports = {name: free_port() for name in ("UNSIGNED", "SIGNED")}
    own = ",".join(f"{name}://{HOST}:{port}" for name, port in node.ports.items())
    keys = tmp_path_factory.mktemp("keys") / "keys.json"
    keys.write_bytes(server.keys())
    properties = node.properties
    properties |= {name: f"{properties[name]},{own}" for name in ("listeners", "advertised.listeners")}
    properties["listener.security.protocol.map"] += ",UNSIGNED:SASL_PLAINTEXT,SIGNED:SASL_PLAINTEXT"
    properties["sasl.enabled.mechanisms"] = "OAUTHBEARER"
    properties["listener.name.unsigned.oauthbearer.sasl.jaas.config"] = (
        f'{MODULE} unsecuredLoginStringClaim_sub="node";'
    )
    properties["listener.name.signed.oauthbearer.sasl.jaas.config"] = f"{MODULE};"
    properties["listener.name.signed.oauthbearer.sasl.server.callback.handler.class"] = HANDLERS.format("Validator")
    properties["listener.name.signed.sasl.oauthbearer.jwks.endpoint.url"] = keys.as_uri()
    properties["listener.name.signed.sasl.oauthbearer.expected.issuer"] = "tests"
    properties["listener.name.signed.sasl.oauthbearer.allow.unverified.audience"] = "true"
    with pytest.MonkeyPatch.context() as patch:
        # For the JVM: Apache Kafka loads tokens and keys only from allowed URLs and files.
        patch.setenv("JDK_JAVA_OPTIONS", f"{ALLOWED}.urls={keys.as_uri()},{server.url} {ALLOWED}.files={keys}")
        with node as running:
            yield running


def at(node: Node, listener: str) -> str:
    return f"{HOST}:{node.ports[listener]}"


def test_librdkafka_authenticates_with_an_unsigned_token(node: Node) -> None:
    client_config = {
        "bootstrap.servers": at(node, "UNSIGNED"),
        "security.protocol": "SASL_PLAINTEXT",
        "sasl.mechanism": "OAUTHBEARER",
        "enable.sasl.oauthbearer.unsecure.jwt": True,
        "sasl.oauthbearer.config": "principal=ann",
    }
    topic = create_topic(node.bootstrap)
    producer = confluent_kafka.Producer(client_config)
    for value in VALUES:
        producer.produce(topic, value)
    assert producer.flush(WAIT_S) == 0
    consumer = confluent_kafka.Consumer(client_config | {"group.id": topic, "auto.offset.reset": "earliest"})
    consumer.subscribe([topic])
    assert [message.value() for message in consumer.consume(len(VALUES), WAIT_S)] == VALUES
    consumer.close()


def configs(directory: Path, url: str, secret: str = SECRET) -> Path:
    """Write a client.properties file for Kafka's tools, and return its path."""
    path = directory / "client.properties"
    path.write_text(
        "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=OAUTHBEARER\n"
        f"sasl.login.callback.handler.class={HANDLERS.format('Login')}\nsasl.oauthbearer.token.endpoint.url={url}\n"
        f'sasl.jaas.config={MODULE} clientId="{CLIENT}" clientSecret="{secret}";\n'
    )
    return path


def test_kcli_authenticates_with_a_token_from_the_authorization_server(
    node: Node, server: AuthorizationServer, tmp_path: Path
) -> None:
    topic, auth_options = create_topic(node.bootstrap), ["--command-config", str(configs(tmp_path, server.url))]
    listed = kcli("topics", "--list", "--bootstrap-server", at(node, "SIGNED"), *auth_options)
    assert topic in listed.stdout.decode().split(), listed.stderr
    wrong = ["--command-config", str(configs(tmp_path, server.url, "wrong"))]
    rejected = kcli("topics", "--list", "--bootstrap-server", at(node, "SIGNED"), *wrong)
    assert rejected.returncode == 1
    assert b"rejected the request: invalid_client: wrong secret" in rejected.stderr


def test_a_performance_test_with_kafka_python_authenticates_with_a_token(
    node: Node, server: AuthorizationServer, tmp_path: Path
) -> None:
    connection = "-b", at(node, "SIGNED"), "--command-config", str(configs(tmp_path, server.url))
    options = "--client", "kafka-python", "--num-records", "5"
    result = kcli("producer-perf-test", create_topic(node.bootstrap), *options, *connection)
    assert result.stdout.startswith(b"5 records sent, "), result.stderr


def test_unsigned_token_is_rejected_by_a_validating_listener(node: Node) -> None:
    properties = ["sasl.mechanism=OAUTHBEARER", "security.protocol=SASL_PLAINTEXT"]
    properties.append(f'sasl.jaas.config={MODULE} unsecuredLoginStringClaim_sub="ann";')
    words = [word for line in properties for word in ("--command-property", line)]
    assert kcli("topics", "--list", "--bootstrap-server", at(node, "UNSIGNED"), *words).returncode == 0
    rejected = kcli("topics", "--list", "--bootstrap-server", at(node, "SIGNED"), *words)
    assert rejected.returncode == 1
    assert b'{"status":"invalid_token"}' in rejected.stderr


@pytest.mark.long
def test_kafkas_topics_tool_authenticates_with_oauthbearer(
    node: Node, server: AuthorizationServer, tmp_path: Path
) -> None:
    topic, config_file = create_topic(node.bootstrap), configs(tmp_path, server.url)
    try:
        result = kafka.tool(
            "topics", "--list", "--bootstrap-server", at(node, "SIGNED"), "--command-config", str(config_file)
        )
    except kafka.Unavailable as error:
        pytest.skip(str(error))
    assert topic in result.stdout.decode().split(), result.stderr + result.stdout


def test_nodes_authenticate_to_each_other_with_oauthbearer(
    tmp_path: Path, broker_kind: type[Node], server: AuthorizationServer
) -> None:
    """Configured as Apache Kafka requires: login callback handler configs are prefixed with the mechanism name."""
    keys, own = tmp_path / "keys.json", dict[str, str]()
    keys.write_bytes(server.keys())
    for listener in ("inner", "controller"):
        prefix = f"listener.name.{listener}.oauthbearer."
        own |= {
            f"{prefix}sasl.jaas.config": f'{MODULE} clientId="{CLIENT}" clientSecret="{SECRET}";',
            f"{prefix}sasl.login.callback.handler.class": HANDLERS.format("Login"),
            f"{prefix}sasl.server.callback.handler.class": HANDLERS.format("Validator"),
        }
    own |= {
        "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:SASL_PLAINTEXT,INNER:SASL_PLAINTEXT",
        "sasl.enabled.mechanisms": "OAUTHBEARER",
        "sasl.mechanism.controller.protocol": "OAUTHBEARER",
        "sasl.mechanism.inter.broker.protocol": "OAUTHBEARER",
        "sasl.oauthbearer.token.endpoint.url": server.url,
        "sasl.oauthbearer.jwks.endpoint.url": keys.as_uri(),
        "sasl.oauthbearer.expected.issuer": "tests",
        "sasl.oauthbearer.allow.unverified.audience": "true",
    }
    kind = SmallKafkaBroker if broker_kind is kafka.KafkaBroker else broker_kind
    cluster = Cluster(tmp_path, brokers=2, controllers=1, properties=own, make=kind)
    for node in cluster.brokers:
        inner = f",INNER://{HOST}:{free_port()}"
        node.properties |= {name: node.properties[name] + inner for name in ("listeners", "advertised.listeners")}
        node.properties["inter.broker.listener.name"] = "INNER"
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("JDK_JAVA_OPTIONS", f"{ALLOWED}.urls={keys.as_uri()},{server.url}")
        with cluster:
            result = kcli("topics", "--create", "--topic=t", "--replication-factor=2", "--config=min.insync.replicas=2",
                        "--bootstrap-server", cluster.bootstrap)  # fmt: skip
            assert result.returncode == 0, result.stderr
            producer = confluent_kafka.Producer({"bootstrap.servers": cluster.bootstrap, "acks": "all"})
            producer.produce("t", b"both replicas have it")
            assert producer.flush(WAIT_S) == 0
