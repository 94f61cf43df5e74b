"""Containers of the image, started as compose files, Testcontainers and users start them."""

import shlex
from pathlib import Path

import pytest
import yaml
from cryptography import x509
from cryptography.hazmat.primitives.asymmetric.ec import EllipticCurvePrivateKey
from cryptography.hazmat.primitives.serialization import BestAvailableEncryption, load_pem_private_key, pkcs12

from kcli.cluster import certificate_authority
from tests.support import ROOT
from tests.support.machines.image import Container, Engine
from tests.support.waiting import until

SECONDS = 60
pytestmark = pytest.mark.timeout(900)  # the first test builds the image
STARTED, RUNNING = "Kafka Server started", "Transitioning from RECOVERY to RUNNING"
NODE = {
    "CLUSTER_ID": "GroKzipzQXW56Q9_12xD8Q",
    "KAFKA_NODE_ID": "1",
    "KAFKA_PROCESS_ROLES": "broker,controller",
    "KAFKA_CONTROLLER_LISTENER_NAMES": "CONTROLLER",
    "KAFKA_CONTROLLER_QUORUM_VOTERS": "1@localhost:9094",
    "KAFKA_INTER_BROKER_LISTENER_NAME": "BROKER",
    "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP": "BROKER:PLAINTEXT,PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT",
    "KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR": "1",
}


def wait_until_serving(container: Container, line: str = STARTED) -> None:
    until(lambda: line in container.log, SECONDS, line)


def check_control_commands(docker: Engine, kafka: Container, at: str) -> None:
    """Check that faults, request tracing, waits and a reset work by docker exec, for a client outside the container."""
    kafka.sh("kcli cluster fault --request Produce --topic b --lose-response --times 1")
    kafka.sh("kcli cluster requests --request Produce --max-requests 2 > /tmp/requests 2>&1 &")
    until(lambda: "Watching" in kafka.sh("cat /tmp/requests"), SECONDS, "the recording")
    docker.sh(f"echo twice | kcli produce b {at} --command-property enable.idempotence=false")
    assert kafka.sh("kcli cluster wait --fault 1") == "Fault 1 has fired 1 time.\n"
    until(lambda: kafka.sh("cat /tmp/requests").count("Produce") == 2, SECONDS, "both requests")
    assert docker.sh(f"kcli consume b {at} --group readers --from-beginning --max 2") == "twice\ntwice\n"
    assert "has consumed all records" in kafka.sh("kcli cluster wait --group readers --consumed")
    assert kafka.sh("kcli cluster leader b-0") == "Broker 1 leads b-0.\n"
    kafka.sh("kcli cluster reset --yes")
    assert docker.sh(f"kcli topics {at} --list").split() == []


def test_container_without_arguments_runs_a_broker_and_stops_cleanly(docker: Engine) -> None:
    kafka = docker.run("plain", {})
    wait_until_serving(kafka)
    assert kafka.is_healthy()
    assert "interpreted" not in kafka.sh("kcli --version")
    kafka.sh("nc -z localhost 9092")  # a usual health check of compose files
    kafka.sh("/opt/kafka/bin/kafka-topics.sh --bootstrap-server localhost:9092 --create --topic orders")
    assert kafka.sh("kafka-topics --bootstrap-server localhost:9092 --list") == "orders\n"
    assert kafka.stop() == 0
    assert "has stopped" in kafka.log


def test_container_stopped_during_startup_exits_without_being_killed(docker: Engine) -> None:
    """The first process of a container gets no signal for which it has no handler."""
    for line in ("===> User", "===> Configuring", "===> Using provided cluster id"):
        kafka = docker.run("early", {})
        until(lambda kafka=kafka, line=line: line in kafka.log, SECONDS, line)
        assert kafka.stop() == 0


def test_a_missing_variable_is_reported_as_in_kafkas_image(docker: Engine) -> None:
    wrong = docker.run("wrong", {"KAFKA_ADVERTISED_LISTENERS": "SSL://localhost:9092", "CLUSTER_ID": "x"})
    assert wrong.wait() == 1
    assert wrong.log.endswith("SSL is enabled.\nKAFKA_SSL_KEYSTORE_FILENAME environment variable not set\n")
    wrong = docker.run("wrong", {"KAFKA_NUM_PARTITIONS": "3"})
    assert wrong.wait() == 1
    assert 'Missing required configuration "process.roles" which has no default value.' in wrong.log


# What the Kafka modules of Testcontainers run when they know the port. Python and Go prepare the node themselves.
STEPS = """
sed -i '/KAFKA_ZOOKEEPER_CONNECT/d' /etc/confluent/docker/configure
echo 'kafka-storage format --ignore-formatted -t {id} -c /etc/kafka/kafka.properties' >> /etc/confluent/docker/configure
. /etc/confluent/docker/bash-config
/etc/confluent/docker/configure
/etc/confluent/docker/launch
"""
SCRAM = """
echo 'kafka-storage format --ignore-formatted -t "{id}" -c /etc/kafka/kafka.properties \
--add-scram "SCRAM-SHA-512=[name=ann,password=secret]"' >> /etc/confluent/docker/configure
/etc/confluent/docker/run
"""


@pytest.mark.parametrize(
    ("language", "steps", "line"),
    [
        ("java", "/etc/kafka/docker/run", RUNNING),
        ("java-confluent", "/etc/confluent/docker/run", RUNNING),
        ("python", STEPS.format(id=NODE["CLUSTER_ID"]), STARTED),
        ("go", "echo '' > /etc/confluent/docker/ensure" + STEPS.format(id='"$(kafka-storage random-uuid)"'), RUNNING),
        ("node", SCRAM.format(id=NODE["CLUSTER_ID"]), RUNNING),
    ],
)
def test_testcontainers_kafka_modules_can_start_the_image(docker: Engine, language: str, steps: str, line: str) -> None:
    """The container waits for a script that Testcontainers copies into it once the port is known."""
    variables = NODE | {  # not every shell passes on a variable with a hyphen in its name
        "KAFKA_LISTENERS": "PLAINTEXT://0.0.0.0:9093,BROKER://0.0.0.0:9092,CONTROLLER://0.0.0.0:9094",
        "KAFKA_LISTENER_NAME_SECURE_SCRAM-SHA-512_SASL_JAAS_CONFIG": "ScramLoginModule required;",
    }
    waiting = "while [ ! -f /tmp/start.sh ]; do sleep 0.1; done; /tmp/start.sh"
    kafka = docker.run(language, variables, ["sh", "-c", waiting])
    port = docker.publish(language, 9093)
    advertised = f"PLAINTEXT://localhost:{port},BROKER://{language}:9092"
    script = f"#!/bin/bash\nexport KAFKA_ADVERTISED_LISTENERS={advertised}\n{steps}\n"
    kafka.sh(f"printf %s {shlex.quote(script)} > /tmp/new; chmod 777 /tmp/new; mv /tmp/new /tmp/start.sh")
    wait_until_serving(kafka, line)
    at = f"--bootstrap-server localhost:{port}"
    docker.sh(f"kcli topics {at} --create --topic a; echo hello | kcli console-producer {at} --topic a")
    assert docker.sh(f"kcli console-consumer {at} --topic a --from-beginning --max-messages 1") == "hello\n"
    configs = kafka.sh("cat $(ls /etc/kafka/kafka.properties /opt/kafka/config/server.properties 2>/dev/null)")
    assert "listener.name.secure.scram-sha-512.sasl.jaas.config=ScramLoginModule required;" in configs
    users = docker.sh(f"kcli configs {at} --describe --entity-type users")
    assert ("ann" in users) == (language == "node")
    check_control_commands(docker, kafka, at)
    assert docker.sh(f"kcli configs {at} --describe --entity-type users") == users
    kafka.end()


def test_cluster_commands_work_if_the_node_advertises_only_a_mapped_port(docker: Engine) -> None:
    port = docker.publish("mapped", 9092)
    variables = NODE | {
        "KAFKA_LISTENERS": "BROKER://:9092,CONTROLLER://:9094",
        "KAFKA_ADVERTISED_LISTENERS": f"BROKER://localhost:{port}",
    }
    kafka = docker.run("mapped", variables)
    wait_until_serving(kafka)
    at = f"--bootstrap-server localhost:{port}"
    check_control_commands(docker, kafka, at)
    assert "group.initial.rebalance.delay.ms=3000 " in docker.sh(f"kcli configs {at} --describe --broker 1 --all")
    assert kafka.stop() == 0


JAAS = 'org.apache.kafka.common.security.plain.PlainLoginModule required username="ann" password="secret"{};'


def test_keystore_passwords_and_jaas_config_come_from_the_secrets_directory(docker: Engine, tmp_path: Path) -> None:
    ours = certificate_authority.create("tests")
    issued = certificate_authority.issue(ours, "node", ["localhost"]).encode()
    key, certificate = load_pem_private_key(issued, None), x509.load_pem_x509_certificate(issued)
    assert isinstance(key, EllipticCurvePrivateKey)
    store = pkcs12.serialize_key_and_certificates(b"node", key, certificate, None, BestAvailableEncryption(b"its own"))
    (tmp_path / "node.p12").write_bytes(store)
    (tmp_path / "password").write_text("its own\n")
    (tmp_path / "jaas.conf").write_text("KafkaServer { " + JAAS.format(' user_ann="secret"') + " };")
    (tmp_path / "trusted.pem").write_text(ours.certificate)
    port = docker.publish("secured", 9092)
    secured = NODE | {
        "KAFKA_LISTENERS": "CLIENTS_SSL://:9092,BROKER://:9093,CONTROLLER://:9094",
        "KAFKA_ADVERTISED_LISTENERS": f"CLIENTS_SSL://localhost:{port},BROKER://secured:9093",
        "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP": "CLIENTS_SSL:SASL_SSL,BROKER:PLAINTEXT,CONTROLLER:PLAINTEXT",
        "KAFKA_SASL_ENABLED_MECHANISMS": "PLAIN",
        "KAFKA_SSL_KEYSTORE_FILENAME": "node.p12",
        "KAFKA_SSL_KEYSTORE_CREDENTIALS": "password",
        "KAFKA_SSL_KEY_CREDENTIALS": "password",
        "KAFKA_OPTS": "-Djava.security.auth.login.config=/etc/kafka/secrets/jaas.conf",
    }
    tmp_path.chmod(0o755)
    kafka = docker.run("secured", secured, volumes=[f"{tmp_path}:/etc/kafka/secrets"])
    wait_until_serving(kafka)
    assert kafka.is_healthy()
    (tmp_path / "client.properties").write_text(
        f"security.protocol=SASL_SSL\nsasl.mechanism=PLAIN\nsasl.jaas.config={JAAS.format('')}\n"
        f"ssl.truststore.type=PEM\nssl.truststore.location={tmp_path}/trusted.pem\n"
    )
    at = f"--bootstrap-server localhost:{port} --command-config {tmp_path}/client.properties"
    assert "Created topic a" in docker.sh(f"kcli topics {at} --create --topic a")
    assert kafka.stop() == 0


# Kafka's image cannot create the first SCRAM users, so its users write an entry point that formats again.
WITH_USERS = """
set -e
. /etc/kafka/docker/bash-config
. /etc/kafka/docker/configureDefaults
. /etc/kafka/docker/configure
/opt/kafka/bin/kafka-run-class.sh kafka.docker.KafkaDockerWrapper setup --default-configs-dir /etc/kafka/docker \
  --mounted-configs-dir /mnt/shared/config --final-configs-dir /opt/kafka/config
rm -rf /tmp/kraft-combined-logs
/opt/kafka/bin/kafka-storage.sh format -t "$CLUSTER_ID" -c /opt/kafka/config/server.properties \
  --add-scram 'SCRAM-SHA-256=[name=ann,password=secret]'
exec /opt/kafka/bin/kafka-server-start.sh /opt/kafka/config/server.properties
"""


def test_custom_entry_points_written_for_kafkas_image_still_work(docker: Engine) -> None:
    kafka = docker.run("own", {}, ["bash", "-c", WITH_USERS])
    wait_until_serving(kafka)
    assert "ann" in kafka.sh("kafka-configs --bootstrap-server localhost:9092 --describe --entity-type users")
    assert kafka.stop() == 0


def test_compose_cluster_keeps_its_records_when_containers_are_replaced(docker: Engine) -> None:
    services = yaml.safe_load((ROOT / "docs" / "compose.yaml").read_text())["services"]

    def up() -> dict[str, Container]:
        nodes = {
            name: docker.run(name, service["environment"], volumes=service["volumes"])
            for name, service in services.items()
        }
        for node in nodes.values():
            wait_until_serving(node)
        for name, service in services.items():
            for port, target in (map(int, port_mapping.split(":")) for port_mapping in service["ports"]):
                docker.publish(name, target, port)
        return nodes

    nodes, outside = up(), "--bootstrap-server localhost:9092"
    docker.sh(f"kcli topics {outside} --create --topic orders --partitions 3")
    docker.sh(f"seq 1000 | kcli console-producer {outside} --topic orders")
    assert nodes["kafka-3"].stop() == 0
    read = "kafka-console-consumer --bootstrap-server kafka-2:9092 --topic orders --from-beginning --max-messages 1000"
    assert len(nodes["kafka-1"].sh(read).split()) == 1000
    assert [nodes[name].stop() for name in ("kafka-1", "kafka-2")] == [0, 0]
    nodes = up()
    assert len(nodes["kafka-3"].sh(read).split()) == 1000
    for node in nodes.values():
        node.end()


def write_and_read(kafka: Container, address: str) -> str:
    """Produce a record, and return all records that a new group reads."""
    at = f"--bootstrap-server {address} --topic orders"
    kafka.sh(f"kafka-topics.sh {at} --create --if-not-exists; echo hello | kafka-console-producer.sh {at}")
    return kafka.sh(f"kcli consume {at} --group $RANDOM --from-beginning --until latest")


def test_the_image_has_only_the_programs_of_a_slim_base(docker: Engine) -> None:
    script = "for name in curl wget ps java git nc timeout; do command -v $name || :; done"
    listing = docker.run("slim", {}, ["sh", "-c", script])
    assert listing.wait() == 0
    assert [Path(path).name for path in listing.log.split()] == ["nc", "timeout"]


@pytest.mark.parametrize(
    ("volume", "is_kept"), [("records", True), (f"x/{'0' * 64}", False)], ids=["named", "anonymous"]
)
def test_only_a_volume_of_the_user_keeps_the_records(docker: Engine, volume: str, is_kept: bool) -> None:
    variables = NODE | {"KAFKA_LISTENERS": "BROKER://localhost:9092,CONTROLLER://:9094"}
    for count in (1, 2 if is_kept else 1):
        kafka = docker.run("stored", variables, volumes=[f"{volume}:/var/lib/kafka/data"])
        wait_until_serving(kafka)
        assert write_and_read(kafka, "localhost:9092") == "hello\n" * count
        assert kafka.stop() == 0


def test_records_in_a_volume_for_tmp_stay_visible_beside_an_empty_volume(docker: Engine) -> None:
    volumes = ["temporary:/tmp"]
    for count in (1, 2):
        kafka = docker.run("earlier", {}, volumes=volumes)
        wait_until_serving(kafka)
        assert write_and_read(kafka, "localhost:9092") == "hello\n" * count
        assert kafka.stop() == 0
        volumes.append("unused:/var/lib/kafka/data")


FOR_ZOOKEEPER = {
    "KAFKA_BROKER_ID": "1",
    "KAFKA_ZOOKEEPER_CONNECT": "zookeeper:2181",
    "KAFKA_ADVERTISED_LISTENERS": "INTERNAL://legacy:29092,HOST://localhost:9092",
    "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP": "INTERNAL:PLAINTEXT,HOST:PLAINTEXT",
    "KAFKA_INTER_BROKER_LISTENER_NAME": "INTERNAL",
}


def test_a_stack_with_one_zookeeper_broker_and_an_init_service_needs_one_more_variable(docker: Engine) -> None:
    refused = docker.run("legacy", FOR_ZOOKEEPER)
    assert (refused.wait(), "KCLI_SINGLE_BROKER=true" in refused.log) == (1, True)
    kafka = docker.run("legacy", FOR_ZOOKEEPER | {"KCLI_SINGLE_BROKER": "true"})
    script = "cub kafka-ready -b legacy:29092 1 60 && /usr/bin/kafka-topics --bootstrap-server legacy:29092 "
    init = docker.run("init", {}, ["bash", "-c", script + "--create --topic orders"])
    assert (init.wait(), init.log) == (0, "Created topic orders.\n")
    assert write_and_read(kafka, "localhost:9092") == "hello\n"
    assert kafka.sh("cub kafka-ready -b legacy:29092 2 1 2>&1 || :") == "Only 1 of 2 brokers responded within 1 s.\n"
    assert "does not support -z" in kafka.sh("cub kafka-ready -z zookeeper:2181 1 1 2>&1 || :")
    assert kafka.stop() == 0


def test_a_volume_from_zookeeper_mode_is_refused_and_stays_unchanged(docker: Engine, tmp_path: Path) -> None:
    meta = "version=0\nbroker.id=1\ncluster.id=GroKzipzQXW56Q9_12xD8Q\n"
    (tmp_path / "meta.properties").write_text(meta)
    tmp_path.chmod(0o777)
    variables = FOR_ZOOKEEPER | {"KCLI_SINGLE_BROKER": "true"}
    kafka = docker.run("legacy", variables, volumes=[f"{tmp_path}:/var/lib/kafka/data"])
    assert (kafka.wait(), "written in ZooKeeper mode" in kafka.log) == (1, True)
    assert {path.name: path.read_text() for path in tmp_path.iterdir()} == {"meta.properties": meta}


def test_a_stack_for_bitnami_keeps_its_records_and_passes_its_health_check(docker: Engine) -> None:
    variables = {
        "ALLOW_PLAINTEXT_LISTENER": "yes",
        "KAFKA_KRAFT_CLUSTER_ID": "abcdefghijklmnopqrstuv",
        "KAFKA_CFG_NODE_ID": "0",
        "KAFKA_CFG_PROCESS_ROLES": "controller,broker",
        "KAFKA_CFG_LISTENERS": "PLAINTEXT://:9092,CONTROLLER://:9093",
        "KAFKA_CFG_CONTROLLER_QUORUM_VOTERS": "0@localhost:9093",
        "KAFKA_CFG_CONTROLLER_LISTENER_NAMES": "CONTROLLER",
    }
    for count in (1, 2):
        kafka = docker.run("bitnami", variables, volumes=["bitnami:/bitnami/kafka"])
        wait_until_serving(kafka)
        health_check = "/opt/bitnami/kafka/bin/kafka-cluster.sh cluster-id --bootstrap-server localhost:9092"
        assert "abcdefghijklmnopqrstuv" in kafka.sh(health_check)
        assert write_and_read(kafka, "localhost:9092") == "hello\n" * count
        assert kafka.stop() == 0
