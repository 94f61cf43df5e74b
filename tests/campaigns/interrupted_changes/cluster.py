"""A simulated cluster that advertises real local addresses to its clients, and snapshots of its state ("facts")."""

import asyncio
import contextlib
import io
import json
import time
from pathlib import Path
from random import Random
from typing import NamedTuple

from kcli import cli
from kcli_protocol.messages import describe_share_group_offsets, list_groups, offset_fetch
from kcli_server.model.configs.definition import ResourceType
from kcli_server.node import Node
from tests.sim.doors import BIRTH_MS
from tests.sim.monitor import get
from tests.sim.nodes import CONTROLLER_PORT, PORT, SimNodes
from tests.support.workloads.raw_client import KEYS

CLIENT_PORT = 9094
REGISTRY_PORT = 8081
PROPERTIES = {
    "inter.broker.listener.name": "INTERNAL",
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:ANONYMOUS;User:ann",
    "delegation.token.secret.key": "secret",
    "sasl.enabled.mechanisms": "PLAIN",
    "listener.name.client.plain.sasl.jaas.config": 'PlainLoginModule required user_ann="secret";',
    "auto.create.topics.enable": "false",
    "offsets.topic.replication.factor": "1",
    "offsets.topic.num.partitions": "1",
    "transaction.state.log.replication.factor": "1",
    "transaction.state.log.min.isr": "1",
    "transaction.state.log.num.partitions": "1",
    "share.coordinator.state.topic.replication.factor": "1",
    "share.coordinator.state.topic.min.isr": "1",
    "share.coordinator.state.topic.num.partitions": "1",
    "group.streams.initial.rebalance.delay.ms": "0",
    "fast.paths.off": "",
}


class Layout(NamedTuple):
    """Node 0 is a broker and the only voter; the other controllers observe."""

    brokers: int = 1
    observers: int = 0
    has_registry: bool = False
    has_authentication: bool = False


class Cluster(SimNodes):
    """A simulated cluster; `ports` holds the real local port that each broker advertises."""

    node_class = Node

    def __init__(self, cluster_id, layout, ports, directory):
        self.id = cluster_id
        self.layout = layout
        self._ports = ports
        self._directory = directory
        other_nodes = layout.brokers - 1 + layout.observers
        super().__init__(Random(cluster_id), combined=1, brokers=other_nodes, make=self.node_class)
        for node in self.nodes:
            node.clock.skew_ms = time.time_ns() // 1_000_000 - BIRTH_MS

    def config(self, node):
        is_observer = node.id >= self.layout.brokers
        roles = "controller" if is_observer else node.roles
        listeners = {
            "broker": f"INTERNAL://{node.host}:{PORT},CLIENT://{node.host}:{CLIENT_PORT}",
            "controller": f"CONTROLLER://{node.host}:{CONTROLLER_PORT}",
        }
        protocol = "SASL_PLAINTEXT" if self.layout.has_authentication else "PLAINTEXT"
        properties = PROPERTIES | {
            "process.roles": roles,
            "node.id": node.id,
            "controller.quorum.bootstrap.servers": f"node0:{CONTROLLER_PORT}",
            "controller.listener.names": "CONTROLLER",
            "listeners": ",".join(listeners[role] for role in roles.split(",")),
            "listener.security.protocol.map": f"INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT,CLIENT:{protocol}",
            "log.dirs": self._directory / node.host,
        }
        if not is_observer:
            client = f"CLIENT://127.0.0.1:{self._ports[node.id]}"
            properties["advertised.listeners"] = f"INTERNAL://{node.host}:{PORT},{client}"
        if self.layout.has_registry:
            properties["schema.registry.listener"] = f"0.0.0.0:{REGISTRY_PORT}"
        return "".join(f"{name}={value}\n" for name, value in properties.items())

    def properties_file(self, node_id):
        return self._directory / f"node{node_id}.properties"

    def _format(self, node):
        """Format a real directory with kcli, and copy its files to the node's simulated disk."""
        self._directory.mkdir(exist_ok=True)
        self.properties_file(node.id).write_text(self.config(node))
        quorum = "--standalone" if node.id == 0 else "--no-initial-controllers"
        with contextlib.redirect_stdout(io.StringIO()):
            assert cli.run(["storage", "format", "-t", self.id, "-c", str(self.properties_file(node.id)), quorum]) == 0
        for path in filter(Path.is_file, (self._directory / node.host).rglob("*")):
            node.disk.make_dirs(str(path.parent))
            node.disk.replace(str(path), path.read_bytes())

    async def call(self, request, node_id=0):
        """Send a request directly to a node, bypassing the client port, and return the response."""
        key = KEYS[type(request).__module__.rpartition(".")[2]]
        client = self.client(node_id)
        client.use_newest(key)
        try:
            return await client.call(key, request)
        finally:
            client.disconnect()

    async def facts(self):
        """Return all cluster state that commands can change, keyed by tuples that begin with the kind of state."""
        await asyncio.sleep(0.05)  # until all nodes have the same metadata
        facts = dict(self._metadata_facts())
        if "__consumer_offsets" in self[0].broker.image.topics:
            facts |= await self._group_facts()
        if self.layout.has_registry:
            facts |= await self._registry_facts()
        return facts

    def with_token(self, line):
        """Replace {token} in a command line with the id of the cluster's delegation token."""
        return line.replace("{token}", next(iter(self[0].broker.image.tokens), ""))

    def _metadata_facts(self):
        image = self[0].broker.image
        for name, topic in image.topics.items():
            if not name.startswith("_"):
                yield ("topic", name), topic.topic_id
                for index, partition in topic.partitions.items():
                    yield from self._partition_facts(name, index, partition)
        for resource, configs in image.configs.items():
            if not resource.name.startswith("_"):
                kind = f"{ResourceType(resource.type).name.lower()} config"
                yield from (((kind, resource.name, name), value) for name, value in configs.items())
        for entity, quotas in image.quotas.items():
            yield from ((("quota", *map(str, entity), name), value) for name, value in quotas.items())
        yield from ((("acl", acl.principal, acl.operation), True) for acl in image.acls.values())
        yield from ((("password", *key), record.iterations) for key, record in image.scram.items())
        yield from ((("feature", name), level) for name, level in image.features.items())
        yield from ((("broker", node_id), True) for node_id in image.brokers)
        yield from ((("controller", node_id), True) for node_id in image.controllers)
        yield ("voters",), len(self[0].quorum.core.voters.voters)
        # A token's id and its exact times differ between runs.
        lifetimes_ms = (token.expiration_timestamp - token.issue_timestamp for token in image.tokens.values())
        yield ("tokens",), sorted(round(lifetime_ms / 3_600_000) for lifetime_ms in lifetimes_ms)

    def _partition_facts(self, topic, index, partition):
        yield ("replicas", topic, index), partition.replicas
        yield ("leader", topic, index), partition.leader
        if partition.adding_replicas or partition.removing_replicas:
            yield ("moving", topic, index), True
        if partition.leader >= 0:
            log = self[partition.leader].broker.partition(topic, index)
            yield ("records", topic, index), (log.log_start_offset, log.leo)
            yield ("open transaction", topic, index), log.lso < log.hw

    async def _group_facts(self):
        facts = {}
        for group in (await self.call(list_groups.ListGroupsRequest())).groups:
            facts["group", group.group_id] = True
            if group.group_type.lower() == "share":
                query = describe_share_group_offsets.DescribeShareGroupOffsetsRequestGroup(group.group_id, None)
                response = await self.call(describe_share_group_offsets.DescribeShareGroupOffsetsRequest([query]))
                topics = response.groups[0].topics
                offsets = [
                    (topic.topic_name, partition.partition_index, partition.start_offset)
                    for topic in topics
                    for partition in topic.partitions
                ]
            else:
                query = offset_fetch.OffsetFetchRequestGroup(group.group_id, topics=None)
                topics = (await self.call(offset_fetch.OffsetFetchRequest(groups=[query]))).groups[0].topics
                names = self[0].broker.image.topic_names
                offsets = [
                    (topic.name or names[topic.topic_id], partition.partition_index, partition.committed_offset)
                    for topic in topics
                    for partition in topic.partitions
                ]
            facts |= {
                ("offset", topic, index, group.group_id): offset for topic, index, offset in offsets if offset >= 0
            }
        return facts

    async def _registry_facts(self):
        async def read(path):
            return json.loads((await get(self.network.host("client"), "node0", path, port=REGISTRY_PORT)).body)

        facts = {}
        for subject in await read("/subjects?deleted=true"):
            facts["compatibility", subject] = (await read(f"/config/{subject}")).get("compatibilityLevel")
            for version in await read(f"/subjects/{subject}/versions?deleted=true"):
                path = f"/subjects/{subject}/versions/{version}"
                is_active = "schema" in await read(path)
                facts["schema", subject, version] = (await read(f"{path}?deleted=true"))["schema"], is_active
        return {key: value for key, value in facts.items() if value is not None}
