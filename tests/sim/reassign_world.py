"""Replicas that move in a seed: reassignments, others over them, cancels, elections, deletions; crashes, cut links.

    report = run(seed)      # raises AssertionError that names what went wrong; one seed, one trace

All that `replicated_world` asks for, and: every reassignment ends or is cancelled, and no node keeps a replica on its
disk that the metadata gives to others. In half of the worlds what moves is throttled, below the load, till all heals.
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
from kcli_server.log.file_names import FOLDER_STRAY
from kcli_server.metadata.controller.reassignments import is_reassigning
from kcli_server.metadata.image import Image
from kcli_server.model.settings.definition import ResourceType
from tests.sim import quorum_world, replicated_world
from tests.sim.actors import Place
from tests.sim.client import Broken, Client
from tests.sim.nodes import DATA, SimNodes
from tests.sim.quorum_world import HEAL_S, WatchedNode
from tests.sim.replicated_world import PATIENCE_S, QUIET, TOPICS
from tests.sim.story import unheard

SET, DELETE, THROTTLED = 0, 1, 2_000  # bytes a second
METADATA = "__cluster_metadata-0"
SHAPES = ({"combined": 3, "brokers": 1}, {"combined": 3, "brokers": 1}, {"controllers": 1, "brokers": 4})
MOVING = QUIET | {"leader.imbalance.check.interval.seconds": "4", "log.segment.delete.delay.ms": "1000"}
REMOVED_S = 10  # in which a replica that was dropped is gone from the disk
REFUSED = (ErrorCode.NO_REASSIGNMENT_IN_PROGRESS, ErrorCode.INVALID_REPLICA_ASSIGNMENT)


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
        self.topics = {name: TOPICS[name]}  # few partitions, so that one move meets another
        self.stop_s = PATIENCE_S  # where replicas are throttled, a leader finds no successor
        self._trace, self._calm = trace, False

    async def _trouble(self) -> None:
        self._throttled = self.rng.random() < 0.5
        if self._throttled:
            await self._throttle(SET)
        loop = asyncio.get_running_loop()
        mover, death = loop.create_task(self._move()), loop.create_task(self._die())
        await super()._trouble()
        await death
        self._calm = True
        await mover

    async def _move(self) -> None:
        """Request a reassignment, a cancellation or an election from any broker."""
        await self._begin()
        while not self._calm:
            await asyncio.sleep(self.rng.choice([0.02, 0.2, 1.0]))
            place = self.rng.choice(self.places)
            client = self.nodes.client(self.rng.choice(self.nodes.brokers))
            client.patience_s = PATIENCE_S
            try:
                if self.rng.random() < 0.2:
                    await self._pass(client)
                elif self.rng.random() < 0.2:
                    named = [TopicPartitions(place.topic, [place.index])]
                    wanted = self.rng.choice([None, named])
                    await client.call(
                        ApiKey.ELECT_LEADERS, ElectLeadersRequest(topic_partitions=wanted, timeout_ms=5000)
                    )
                else:
                    await self._reassign(client, place)
            except Broken:
                continue
            finally:
                client.disconnect()

    async def _die(self) -> None:
        """Whatever else befalls a world, somebody dies in it."""
        await asyncio.sleep(self.rng.uniform(0.05, self.seconds))
        await self._crash()

    async def _begin(self) -> None:
        """A move, a cancel, and the move again, so that no world is without; when brokers are there to ask."""
        while not self.report.moves:
            place, client = self.rng.choice(self.places), self.nodes.client(self.rng.choice(self.nodes.brokers))
            topic = self.image.topics.get(place.topic)
            try:
                if topic is not None:
                    now = topic.partitions[place.index].replicas
                    free = [
                        broker for broker in self.nodes.brokers if broker not in now
                    ]  # none while one is being added
                    target = [self.rng.choice(free or now[:1]), *now[1:3]]
                    for replicas in (target, None, target):
                        await self._ask(client, place, replicas)
            except Broken:
                pass
            finally:
                client.disconnect()
            if not self.report.moves:
                await asyncio.sleep(0.1)

    async def _throttle(self, operation: int) -> None:
        """Set or remove the throttle."""
        row = AlterableConfig("", operation, "*")
        rates = [replace(row, name=name, value=str(THROTTLED)) for name in (LEADER_RATE, FOLLOWER_RATE)]
        rows = [replace(row, name=name) for name in (LEADERS, FOLLOWERS)]
        resources = [AlterConfigsResource(ResourceType.TOPIC, topic, rows) for topic in self.topics]
        resources.append(AlterConfigsResource(ResourceType.BROKER, "", rates))
        while True:
            client = self.nodes.client(self.rng.choice(self.nodes.brokers))
            try:
                answer = await client.call(ApiKey.INCREMENTAL_ALTER_CONFIGS, IncrementalAlterConfigsRequest(resources))
            except Broken:
                continue
            finally:
                client.disconnect()
            if not any(response.error_code for response in answer.responses):
                return
            await asyncio.sleep(0.1)

    async def _pass(self, client: Client) -> None:
        """Create a temporary topic if there is none, move it, and delete it during the move."""
        if not self._passing():
            await self._create(client)
        passing = self._passing()
        if not passing:
            return
        name = self.rng.choice(passing)
        await self._ask(client, Place(name, 0), self.rng.sample(self.nodes.brokers, self.rng.randint(1, 3)))
        if self.rng.random() < 0.6:
            await self._delete(client, name)
            self.report.deletions += 1

    def _passing(self) -> list[str]:
        return [name for name, there in self.created.items() if there and name not in self.topics]

    async def _reassign(self, client: Client, place: Place) -> None:
        replicas = self.rng.sample(self.nodes.brokers, self.rng.randint(2, 3))
        if self.rng.random() < 0.7:
            await self._ask(client, place, replicas)
        if self.rng.random() < 0.5:  # at once, or it would be done already
            await self._ask(client, place, None)

    async def _ask(self, client: Client, place: Place, replicas: list[int] | None) -> None:
        row = ReassignablePartition(place.index, replicas)
        request = AlterPartitionReassignmentsRequest(5000, topics=[ReassignableTopic(place.topic, [row])])
        answer = await client.call(ApiKey.ALTER_PARTITION_REASSIGNMENTS, request)
        if answer.error_code == ErrorCode.NONE:
            code = answer.responses[0].partitions[0].error_code
            assert code == ErrorCode.NONE or code in REFUSED, f"{request} was told {ErrorCode(code).name}"
            self._trace(f"{place} to {replicas}: {ErrorCode(code).name}")
            self.report.moves += replicas is not None and code == ErrorCode.NONE
            self.report.cancels += replicas is None and code == ErrorCode.NONE

    # -- judgement

    @staticmethod
    def _moving(image: Image) -> list[str]:
        partitions = image.all_partitions()
        return [
            f"{topic.name}-{index} still moves: {each}" for topic, index, each in partitions if is_reassigning(each)
        ]

    async def _in_sync(self) -> None:
        """All reassignments end once all nodes are alive."""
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
        """As in Apache Kafka, a second reassignment can leave a replica both added and removed."""
        for topic, index, partition in [*self.image.all_partitions()]:
            if {*partition.adding_replicas} & {*partition.removing_replicas}:
                client = self.nodes.client(self.rng.choice(self.nodes.brokers))
                with contextlib.suppress(Broken):
                    await self._ask(client, Place(topic.name, index), None)
                client.disconnect()

    async def _judge(self) -> None:
        await super()._judge()
        until_s = asyncio.get_running_loop().time() + REMOVED_S
        while left := [problem for node in self.nodes.nodes for problem in self._left_over(node.id)]:
            assert asyncio.get_running_loop().time() < until_s, "\n".join(left)
            await asyncio.sleep(0.1)

    def _left_over(self, node_id: int) -> list[str]:
        """Folders of replicas that this node should not have. Topics that were deleted while it was offline are
        renamed."""
        topics = self.image.topics
        disk = self.nodes.nodes[node_id].disk
        folders = [name for name in disk.list(DATA) if disk.is_dir(f"{DATA}/{name}") and name != METADATA]
        folders = [name for name in folders if not name.endswith(FOLDER_STRAY)]
        wanted = {
            f"{name}-{index}"
            for name, topic in topics.items()
            for index, each in topic.partitions.items()
            if node_id in each.replicas
        }
        return [f"node {node_id} still has {name}" for name in folders if name not in wanted]


def run(seed: int, seconds: float = 12, trace: Callable[[str], None] = unheard) -> Report:
    """Run one simulation. Raises AssertionError, which names the seed."""
    report = quorum_world.run(seed, seconds, trace, World)
    assert isinstance(report, Report)
    return report
