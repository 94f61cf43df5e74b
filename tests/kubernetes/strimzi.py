"""Brokers as pods, with the services and Secrets that Strimzi's operator would create, and the Role of the guide.

| port | security | the brokers advertise |
|---|---|---|
| 9092 | none | their pod IPs |
| 9093 | TLS and SCRAM | Strimzi's names |
| 9094 | mTLS | names with a domain and a final dot, as Redpanda's chart does |
| 9095 | none | a service for each broker |
"""

import re
import secrets
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from functools import partial
from pathlib import Path

from kcli.cluster import certificate_authority
from kcli_security import stores
from tests.kubernetes.control_plane import HOST, START_S, ControlPlane, resource
from tests.support import ROOT
from tests.support.servers.broker import Broker, kcli
from tests.support.servers.nodes import SMALL_INTERNAL_TOPICS
from tests.support.waiting import SLOW_STEP_S, free_port, until

NAMESPACE = "kafka"
BOOTSTRAP = "my-cluster-kafka-bootstrap"
HEADLESS = "my-cluster-kafka-brokers"
LISTENERS = {"IP": 9092, "SCRAM": 9093, "MTLS": 9094, "SERVICE": 9095}
PROTOCOLS = "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,IP:PLAINTEXT,SCRAM:SASL_SSL,MTLS:SSL,SERVICE:PLAINTEXT"
SCRAM_MODULE = "org.apache.kafka.common.security.scram.ScramLoginModule"
GUIDE = ROOT / "docs" / "guides" / "kubernetes.md"


def guide_blocks(language: str) -> list[str]:
    return re.findall(rf"(?s)```{language}\n(.*?)```", GUIDE.read_text())


def pod_name(node_id: int) -> str:
    return f"my-cluster-kafka-{node_id}"


class Kafka:
    def __init__(self, directory: Path, kubernetes: ControlPlane, broker_count: int) -> None:
        self.kubernetes = kubernetes
        self.cluster_id = secrets.token_hex(10) + "AA"
        self.password = secrets.token_hex(12)
        self.nodes = [Broker(directory / f"broker-{node_id}", node_id=node_id) for node_id in range(broker_count)]
        self.ports = [{port: free_port() for port in LISTENERS.values()} for _ in self.nodes]
        self._authority = certificate_authority.create("my-cluster")
        for node in self.nodes:
            self._configure(node)

    def replace_pod(self, node: Broker) -> None:
        node.stop()
        self.kubernetes.delete_pod(NAMESPACE, pod_name(node.node_id))
        self.create_pod(node)
        node.start()

    def create_pod(self, node: Broker) -> None:
        name = pod_name(node.node_id)
        labels = {"cluster": "my-cluster", "pod": name}
        ip = self.kubernetes.start_pod(NAMESPACE, name, labels, self.ports[node.node_id])
        host = f"{name}.{HEADLESS}.{NAMESPACE}.svc"
        node.properties["advertised.listeners"] = (
            f"PLAINTEXT://{node.bootstrap},IP://{ip}:9092,SCRAM://{host}:9093,MTLS://{host}.cluster.local.:9094,"
            f"SERVICE://broker-{node.node_id}.{NAMESPACE}.svc:9095"
        )

    def create_resources(self) -> None:
        user = certificate_authority.issue(self._authority, "my-tls-user")
        contents = {
            "my-cluster-cluster-ca-cert": {"ca.crt": self._authority.certificate},
            "my-user": {"sasl.jaas.config": f'{SCRAM_MODULE} required username="my-user" password="{self.password}";'},
            "my-tls-user": {"user.crt": stores.certificates(user), "user.key": stores.private_key(user)},
        }
        selectors = {name: {"cluster": "my-cluster"} for name in (BOOTSTRAP, HEADLESS)}
        selectors |= {f"broker-{node.node_id}": {"pod": pod_name(node.node_id)} for node in self.nodes}
        ports = [{"name": f"tcp-{port}", "port": port} for port in self.ports[0]]
        self.kubernetes.create(
            NAMESPACE,
            resource("Namespace", NAMESPACE),
            *(resource("Secret", name, stringData=data) for name, data in contents.items()),
            *(
                resource("Service", name, spec={"selector": labels, "ports": ports})
                for name, labels in selectors.items()
            ),
        )
        self.kubernetes.kubectl(NAMESPACE, "create", "-f", "-", stdin=guide_blocks("yaml")[0])
        for command in (
            "create rolebinding dev --role=kcli --user=dev",
            "create role viewer --verb=get,list --resource=pods,services",
            "create rolebinding viewer --role=viewer --user=viewer",
        ):
            self.kubernetes.kubectl(NAMESPACE, *command.split())
        for user in ("dev", "viewer"):
            self.kubernetes.wait_allowed(user, NAMESPACE, "list", "pods")

    def _configure(self, node: Broker) -> None:
        host = f"{pod_name(node.node_id)}.{HEADLESS}.{NAMESPACE}.svc"
        keystore = node.directory / "broker.pem"
        keystore.write_text(
            certificate_authority.issue(self._authority, "broker", [BOOTSTRAP, host, f"{host}.cluster.local"])
        )
        truststore = node.directory / "ca.crt"
        truststore.write_text(self._authority.certificate)
        ports = self.ports[node.node_id]
        node.cluster_id = self.cluster_id
        node.properties["listeners"] += "".join(f",{name}://{HOST}:{ports[port]}" for name, port in LISTENERS.items())
        node.properties |= SMALL_INTERNAL_TOPICS | {
            "controller.quorum.voters": ",".join(f"{n.node_id}@{HOST}:{n.controller_port}" for n in self.nodes),
            "listener.security.protocol.map": PROTOCOLS,
            "offsets.topic.replication.factor": str(len(self.nodes)),
            "default.replication.factor": str(len(self.nodes)),
            "sasl.enabled.mechanisms": "SCRAM-SHA-512",
            "listener.name.scram.scram-sha-512.sasl.jaas.config": f"{SCRAM_MODULE} required;",
            "listener.name.mtls.ssl.client.auth": "required",
            "ssl.keystore.type": "PEM",
            "ssl.keystore.location": str(keystore),
            "ssl.truststore.type": "PEM",
            "ssl.truststore.location": str(truststore),
        }


def _knows_user(node: Broker) -> bool:
    return b"SCRAM-SHA-512" in kcli("configs", "--describe", "--user=my-user", "-b", node.bootstrap).stdout


@contextmanager
def running_kafka(directory: Path, broker_count: int) -> Iterator[Kafka]:
    """Start a Kubernetes cluster with Kafka. All such clusters have the same names, but not the same cluster id."""
    with ExitStack() as cleanup:
        kubernetes = cleanup.enter_context(ControlPlane(directory / "kubernetes"))
        kafka = Kafka(directory, kubernetes, broker_count)
        kubernetes.wait_ready()
        kafka.create_resources()
        for node in kafka.nodes:
            kafka.create_pod(node)
            node.format()
            cleanup.callback(node.kill)
            node.launch()
        for node in kafka.nodes:
            node.wait_ready()
        credential = f"--add-config=SCRAM-SHA-512=[password={kafka.password}]"
        result = kcli("configs", "--alter", "--user=my-user", credential, "-b", kafka.nodes[0].bootstrap)
        assert result.returncode == 0, result.stderr
        for node in kafka.nodes:
            until(partial(_knows_user, node), START_S, "the user at each broker", SLOW_STEP_S)
        yield kafka
