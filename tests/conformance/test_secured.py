"""Third-party clients authenticate with a broker, and a secured listener rejects invalid data.

With `--kafka` the broker is Apache Kafka's: the same tests pass there.
"""

import asyncio
import ssl
import struct
import subprocess
from collections.abc import Iterator
from pathlib import Path
from socket import create_connection

import confluent_kafka
import pytest
from aiokafka import AIOKafkaConsumer, AIOKafkaProducer
from kafka import KafkaConsumer, KafkaProducer

from kcli.cluster import certificate_authority
from tests.support.servers.broker import kcli
from tests.support.servers.nodes import HOST, Node
from tests.support.servers.secured import ACCOUNTS, JAAS, MARK, MECHANISMS, Secured
from tests.support.waiting import until
from tests.support.workloads.clients import create_topic

VALUES = [b"%d" % number for number in range(50)]
WAIT_S = 30
VERSIONS = struct.pack(">ihhih", 10, 18, 0, 1, 0)  # a whole ApiVersions request


@pytest.fixture(scope="module")
def secured(tmp_path_factory: pytest.TempPathFactory) -> Secured:
    return Secured(tmp_path_factory.mktemp("stores"))


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory, broker_kind: type[Node], secured: Secured) -> Iterator[Node]:
    node = broker_kind(tmp_path_factory.mktemp("secured"), {"offsets.topic.num.partitions": "1"})
    node.properties |= secured.properties(node)
    with node as running:
        for mechanism in MECHANISMS[1:]:
            for user, password in ACCOUNTS.items():
                added = f"{mechanism}=[password={password}]"
                result = call(
                    running, "configs", "--alter", "--entity-type=users", "--entity-name", user, "--add-config", added
                )
                assert result.returncode == 0, result.stderr
        yield running


def call(node: Node, tool: str, *words: str) -> subprocess.CompletedProcess[bytes]:
    return kcli(tool, "--bootstrap-server", node.bootstrap, *words)


@pytest.mark.parametrize("mechanism", MECHANISMS)
def test_librdkafka_authenticates_with_each_sasl_mechanism(node: Node, secured: Secured, mechanism: str) -> None:
    topic, config = create_topic(node.bootstrap), secured.librdkafka(mechanism=mechanism)
    producer = confluent_kafka.Producer(config)
    for value in VALUES:
        producer.produce(topic, value)
    assert producer.flush(WAIT_S) == 0
    consumer = confluent_kafka.Consumer(config | {"group.id": topic, "auto.offset.reset": "earliest"})
    consumer.subscribe([topic])
    assert [message.value() for message in consumer.consume(len(VALUES), WAIT_S)] == VALUES
    consumer.close()


@pytest.mark.parametrize("mechanism", MECHANISMS)
@pytest.mark.kafka_python
def test_kafka_python_authenticates_with_each_sasl_mechanism(node: Node, secured: Secured, mechanism: str) -> None:
    topic, config = create_topic(node.bootstrap), secured.python(mechanism=mechanism) | {"ssl_cafile": secured.trust}
    producer = KafkaProducer(**config)
    for value in VALUES:
        producer.send(topic, value)
    producer.close()
    consumer = KafkaConsumer(topic, **config, auto_offset_reset="earliest", consumer_timeout_ms=WAIT_S * 1000)
    assert [next(consumer).value for _ in VALUES] == VALUES
    consumer.close()


@pytest.mark.parametrize("mechanism", MECHANISMS)
def test_aiokafka_authenticates_with_each_sasl_mechanism(node: Node, secured: Secured, mechanism: str) -> None:
    topic = create_topic(node.bootstrap)

    async def main() -> list[bytes]:
        config = secured.python(mechanism=mechanism) | {"ssl_context": ssl.create_default_context(cafile=secured.trust)}
        async with AIOKafkaProducer(**config) as producer:
            for value in VALUES:
                await producer.send_and_wait(topic, value)
        async with AIOKafkaConsumer(topic, **config, auto_offset_reset="earliest") as consumer, asyncio.timeout(WAIT_S):
            return [(await anext(consumer)).value for _ in VALUES]

    assert asyncio.run(main()) == VALUES


@pytest.mark.parametrize(
    ("store", "says"), [("client", ""), ("", "rejects this client"), ("foreign", "rejects this client")]
)
def test_ssl_listener_requires_a_trusted_client_certificate(
    node: Node, secured: Secured, store: str, says: str
) -> None:
    shown = {"ssl.keystore.location": getattr(secured, store), "ssl.keystore.type": "PEM"} if store else {}
    config = secured.written(f"ssl-{store}.properties", {**secured.kcli("SSL"), **shown})
    result = kcli("topics", "--list", "--bootstrap-server", secured.bootstrap("SSL"), "--command-config", config)
    assert (result.returncode == 0) == (not says)
    assert says in result.stderr.decode()
    if store == "foreign" and "kcli_server" in node.log:  # ours
        assert "TLS handshake failed: the certificate of CN=carl is rejected: unable to get local issuer" in node.log


@pytest.mark.parametrize("listener", ["SSL", "SASL_SSL", "SASL_PLAINTEXT"])
def test_garbage_on_a_secured_listener_closes_only_that_connection(node: Node, secured: Secured, listener: str) -> None:
    for request in (b"GET / HTTP/1.1\r\n\r\n", struct.pack(">ihhihi", 14, 3, 0, 1, 0, 0), b"\x16\x03\x01\xff\xff" * 99):
        with create_connection((HOST, secured.ports[listener]), WAIT_S) as strange:
            strange.sendall(request)
            response = b"".join(iter(lambda: cut(strange.recv, 1000), b""))
            assert len(response) < 10, "an alert of TLS, at most"
    with create_connection((HOST, node.port), WAIT_S) as good:
        good.sendall(VERSIONS)
        assert good.recv(4)


def cut(receive: object, size: int) -> bytes:
    try:
        return receive(size)  # type: ignore[operator, no-any-return]
    except ConnectionResetError:
        return b""


def test_stalled_tls_handshakes_do_not_block_other_clients(node: Node, secured: Secured) -> None:
    slow = [create_connection((HOST, secured.ports["SASL_SSL"]), WAIT_S) for _ in range(600)]
    context = ssl.create_default_context(cafile=secured.trust)
    with context.wrap_socket(
        create_connection((HOST, secured.ports["SASL_SSL"]), WAIT_S), server_hostname=HOST
    ) as good:
        good.sendall(VERSIONS)
        assert good.recv(4)
    for connection in slow:
        connection.close()


def test_keystore_can_be_replaced_while_the_broker_runs(node: Node, secured: Secured, tmp_path: Path) -> None:
    """KIP-226: the keystore is reloaded when the same path is set again."""
    name = "listener.name.ssl.ssl.keystore.location"
    unverified = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    unverified.check_hostname, unverified.verify_mode = False, ssl.CERT_NONE

    def shown() -> bytes | None:
        with create_connection((HOST, secured.ports["SSL"]), WAIT_S) as plain, unverified.wrap_socket(plain) as there:
            return there.getpeercert(binary_form=True)

    old = shown()
    absent = call(
        node, "configs", "--alter", "--entity-type=brokers", "--entity-name=0", "--add-config", f"{name}=/nowhere.pem"
    )
    assert b"Validation of dynamic config update of SSLFactory failed" in absent.stderr
    other = tmp_path / "other.pem"
    other.write_text(certificate_authority.issue(certificate_authority.create("tests"), "node", ["elsewhere"]))
    elsewhere = call(
        node, "configs", "--alter", "--entity-type=brokers", "--entity-name=0", "--add-config", f"{name}={other}"
    )
    assert b"Keystore SubjectAltNames do not match" in elsewhere.stderr
    assert shown() == old
    renewed = Secured(tmp_path)
    result = call(
        node, "configs", "--alter", "--entity-type=brokers", "--entity-name=0", "--add-config", f"{name}={renewed.key}"
    )
    assert result.returncode == 0, result.stderr
    until(lambda: shown() != old, WAIT_S, "the new certificate")


def test_passwords_never_appear_in_logs_or_responses(node: Node, secured: Secured) -> None:
    """Neither authentication nor configs write a password to a log or a response, at any log level."""
    broker = ("--entity-type=brokers", "--entity-name=0")
    if "kcli_server" in node.log:  # ours
        result = call(node, "configs", "--alter", "--broker-logger=0", "--add-config", "kcli_server=DEBUG")
        assert result.returncode == 0, result.stderr
    for mechanism in MECHANISMS:
        for user, password in (("ann", ACCOUNTS["ann"]), ("ann", f"{MARK}4"), ("nobody", f"{MARK}5")):
            jaas = JAAS.format("plain.Plain" if mechanism == "PLAIN" else "scram.Scram", user, password, "")
            config = secured.written(
                "login.properties", {**secured.kcli("SASL_SSL", mechanism=mechanism), "sasl.jaas.config": jaas}
            )
            result = kcli(
                "topics", "--list", "--bootstrap-server", secured.bootstrap("SASL_SSL"), "--command-config", config
            )
            assert (result.returncode == 0) == (password == ACCOUNTS["ann"])
            assert MARK not in result.stderr.decode()
    name = "listener.name.sasl_ssl.plain.sasl.jaas.config"
    secret = f"{name}=[{JAAS.format('plain.Plain', 'x', f'{MARK}6', '')}]"
    for words in (("--alter", "--add-config", secret), ("--describe", "--all"), ("--describe", "--output", "json")):
        result = call(node, "configs", *broker, *words)
        assert result.returncode == 0, result.stderr
        assert MARK not in (result.stdout + result.stderr).decode()
    assert name in result.stdout.decode()
    assert MARK not in node.log
