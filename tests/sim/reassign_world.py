"""Seeded simulation of overlapping reassignments, cancellations, elections and deletions, with crashes and cut links.

    report = run(seed)      # raises AssertionError on a violation; the same seed gives the same trace

Invariants, in addition to those of `replicated_world`: every reassignment completes or is canceled, and no node keeps a
replica on disk that is not assigned to it. In half of the runs, reassignments are throttled below the produce rate
until the faults end.
"""

import asyncio
import contextlib
from collections.abc import Callable
from dataclasses import dataclass, replace

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages.alter_partition_reassignments import (
    AlterPartitionReassignmentsRequest,
    ReassignablePartition,
    ReassignableTopic,
)
from kcli_protocol.messages.elect_leaders import ElectLeadersRequest, TopicPartitions
from kcli_protocol.messages.incremental_alter_configs import (
    AlterableConfig,
    AlterConfigsResource,
    IncrementalAlterConfigsRequest,
)
from kcli_server.broker.replication.replication_throttles import FOLLOWER_RATE, FOLLOWERS, LEADER_RATE, LEADERS
from kcli_server.log.file_names import DIRECTORY_STRAY
from kcli_server.metadata.controller.reassignments import is_reassigning
from kcli_server.metadata.image import Image
from kcli_server.model.configs.definition import ResourceType
from tests.sim import quorum_world, replicated_world
from tests.sim.actors import Place
from tests.sim.client import Broken, Client
from tests.sim.nodes import DATA, SimNodes
from tests.sim.quorum_world import HEAL_S, WatchedNode
from tests.sim.replicated_world import PATIENCE_S, QUIET, TOPICS
from tests.sim.story import no_trace

SET, DELETE, THROTTLED = 0, 1, 2_000  # bytes a second
METADATA = "__cluster_metadata-0"
SHAPES = ({"combined": 3, "brokers": 1}, {"combined": 3, "brokers": 1}, {"controllers": 1, "brokers": 4})
MOVING = QUIET | {"leader.imbalance.check.interval.seconds": "4", "log.segment.delete.delay.ms": "1000"}
REMOVED_S = 10  # time allowed for a removed replica to be deleted from disk
REJECTED = (ErrorCode.NO_REASSIGNMENT_IN_PROGRESS, ErrorCode.INVALID_REPLICA_ASSIGNMENT)


@dataclass
class Report(replicated_world.Report):
    moves: int = 0
    cancels: int = 0
    deletions: int = 0


class World(replicated_world.World):
    def __init__(self, seed: int, seconds: float, trace: Callable[[str], None]) -> None:
        super().__init__(seed, seconds, trace)
        self.report: Report = Report(seed)
        shape = self.rng.choice(SHAPES)
        self.nodes = SimNodes(self.rng, **shape, properties=MOVING, trace=trace, make=WatchedNode)
        name = self.rng.choice(sorted(TOPICS))
        self.topics = {name: TOPICS[name]}  # few partitions, so that reassignments overlap
        self.stop_s = PATIENCE_S  # with throttled replicas, a leader that is shutting down finds no successor
        self._trace, self._calm = trace, False

    async def _inject_faults(self) -> None:
        self._throttled = self.rng.random() < 0.5
        if self._throttled:
            await self._throttle(SET)
        loop = asyncio.get_running_loop()
        mover, death = loop.create_task(self._move()), loop.create_task(self._crash_once())
        await super()._inject_faults()
        await death
        self._calm = True
        await mover

    async def _move(self) -> None:
        """Keep sending reassignments, cancellations and elections to random brokers until the faults end."""
        await self._begin()
        while not self._calm:
            await asyncio.sleep(self.rng.choice([0.02, 0.2, 1.0]))
            place = self.rng.choice(self.places)
            client = self.nodes.client(self.rng.choice(self.nodes.brokers))
            client.patience_s = PATIENCE_S
            try:
                if self.rng.random() < 0.2:
                    await self._move_temporary_topic(client)
                elif self.rng.random() < 0.2:
                    partitions = [TopicPartitions(place.topic, [place.index])]
                    selection = self.rng.choice([None, partitions])
                    await client.call(
                        ApiKey.ELECT_LEADERS, ElectLeadersRequest(topic_partitions=selection, timeout_ms=5000)
                    )
                else:
                    await self._reassign(client, place)
            except Broken:
                continue
            finally:
                client.disconnect()

    async def _crash_once(self) -> None:
        """Crash a node at a random time, so that every run has at least one crash."""
        await asyncio.sleep(self.rng.uniform(0.05, self.seconds))
        await self._crash()

    async def _begin(self) -> None:
        """Reassign a partition, cancel, and reassign it again, so that every run has a reassignment.

        Retry until one is accepted.
        """
        while not self.report.moves:
            place, client = self.rng.choice(self.places), self.nodes.client(self.rng.choice(self.nodes.brokers))
            topic = self.image.topics.get(place.topic)
            try:
                if topic is not None:
                    current = topic.partitions[place.index].replicas
                    free = [
                        broker for broker in self.nodes.brokers if broker not in current
                    ]  # none while one is being added
                    target = [self.rng.choice(free or current[:1]), *current[1:3]]
                    for replicas in (target, None, target):
                        await self._request_reassignment(client, place, replicas)
            except Broken:
                pass
            finally:
                client.disconnect()
            if not self.report.moves:
                await asyncio.sleep(0.1)

    async def _throttle(self, operation: int) -> None:
        """Set or remove the replication throttle."""
        config = AlterableConfig("", operation, "*")
        rates = [replace(config, name=name, value=str(THROTTLED)) for name in (LEADER_RATE, FOLLOWER_RATE)]
        replica_configs = [replace(config, name=name) for name in (LEADERS, FOLLOWERS)]
        resources = [AlterConfigsResource(ResourceType.TOPIC, topic, replica_configs) for topic in self.topics]
        resources.append(AlterConfigsResource(ResourceType.BROKER, "", rates))
        while True:
            client = self.nodes.client(self.rng.choice(self.nodes.brokers))
            try:
                response = await client.call(
                    ApiKey.INCREMENTAL_ALTER_CONFIGS, IncrementalAlterConfigsRequest(resources)
                )
            except Broken:
                continue
            finally:
                client.disconnect()
            if not any(response.error_code for response in response.responses):
                return
            await asyncio.sleep(0.1)

    async def _move_temporary_topic(self, client: Client) -> None:
        """Create a temporary topic if there is none, move it, and delete it during the move."""
        if not self._temporary_topics():
            await self._create(client)
        temporary = self._temporary_topics()
        if not temporary:
            return
        name = self.rng.choice(temporary)
        await self._request_reassignment(
            client, Place(name, 0), self.rng.sample(self.nodes.brokers, self.rng.randint(1, 3))
        )
        if self.rng.random() < 0.6:
            await self._delete(client, name)
            self.report.deletions += 1

    def _temporary_topics(self) -> list[str]:
        return [name for name, exists in self.created.items() if exists and name not in self.topics]

    async def _reassign(self, client: Client, place: Place) -> None:
        replicas = self.rng.sample(self.nodes.brokers, self.rng.randint(2, 3))
        if self.rng.random() < 0.7:
            await self._request_reassignment(client, place, replicas)
        if self.rng.random() < 0.5:  # cancel immediately, before the reassignment completes
            await self._request_reassignment(client, place, None)

    async def _request_reassignment(self, client: Client, place: Place, replicas: list[int] | None) -> None:
        partition = ReassignablePartition(place.index, replicas)
        request = AlterPartitionReassignmentsRequest(5000, topics=[ReassignableTopic(place.topic, [partition])])
        response = await client.call(ApiKey.ALTER_PARTITION_REASSIGNMENTS, request)
        if response.error_code == ErrorCode.NONE:
            code = response.responses[0].partitions[0].error_code
            assert code == ErrorCode.NONE or code in REJECTED, f"{request} was told {ErrorCode(code).name}"
            self._trace(f"{place} to {replicas}: {ErrorCode(code).name}")
            self.report.moves += replicas is not None and code == ErrorCode.NONE
            self.report.cancels += replicas is None and code == ErrorCode.NONE

    # -- checks

    @staticmethod
    def _moving(image: Image) -> list[str]:
        partitions = image.all_partitions()
        return [
            f"{topic.name}-{index} still moves: {partition}"
            for topic, index, partition in partitions
            if is_reassigning(partition)
        ]

    async def _in_sync(self) -> None:
        """Remove the throttle, and wait until all reassignments have finished and the replicas are in sync."""
        if self._throttled:
            await self._throttle(DELETE)
        try:
            async with asyncio.timeout(HEAL_S):
                while True:
                    await asyncio.sleep(0.05)
                    if self.nodes.leader() is None:
                        continue
                    if not self._moving(self.image):
                        break
                    await self._cancel_endless_moves()
        except TimeoutError:
            raise AssertionError("\n".join(self._moving(self.image))) from None
        await super()._in_sync()

    async def _cancel_endless_moves(self) -> None:
        """Cancel reassignments that list a replica as both adding and removing.

        A second reassignment can cause this state, as in Apache Kafka.
        """
        for topic, index, partition in [*self.image.all_partitions()]:
            if {*partition.adding_replicas} & {*partition.removing_replicas}:
                client = self.nodes.client(self.rng.choice(self.nodes.brokers))
                with contextlib.suppress(Broken):
                    await self._request_reassignment(client, Place(topic.name, index), None)
                client.disconnect()

    async def _judge(self) -> None:
        await super()._judge()
        until_s = asyncio.get_running_loop().time() + REMOVED_S
        while left := [problem for node in self.nodes.nodes for problem in self._left_over(node.id)]:
            assert asyncio.get_running_loop().time() < until_s, "\n".join(left)
            await asyncio.sleep(0.1)

    def _left_over(self, node_id: int) -> list[str]:
        """Report replica directories that the node should no longer have.

        Directories of topics deleted while it was offline are renamed as stray, and ignored.
        """
        topics = self.image.topics
        disk = self.nodes.nodes[node_id].disk
        directories = [name for name in disk.list(DATA) if disk.is_dir(f"{DATA}/{name}") and name != METADATA]
        directories = [name for name in directories if not name.endswith(DIRECTORY_STRAY)]
        assigned = {
            f"{name}-{index}"
            for name, topic in topics.items()
            for index, partition in topic.partitions.items()
            if node_id in partition.replicas
        }
        return [f"node {node_id} still has {name}" for name in directories if name not in assigned]


def run(seed: int, seconds: float = 12, trace: Callable[[str], None] = no_trace) -> Report:
    """Run one reassignment simulation. Raises AssertionError, which includes the seed."""
    report = quorum_world.run(seed, seconds, trace, World)
    assert isinstance(report, Report)
    return report
