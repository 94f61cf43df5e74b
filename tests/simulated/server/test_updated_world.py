"""Upgrading from kcli 0.1: groups keep their offsets, members continue, and no group has two coordinators."""

import asyncio
from collections.abc import Callable
from random import Random
from typing import Any

import pytest

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode
from kcli_protocol.hashing import partition_for
from kcli_protocol.ids import OFFSETS_TOPIC
from kcli_protocol.messages.delete_groups import DeleteGroupsRequest
from kcli_protocol.messages.find_coordinator import FindCoordinatorRequest
from kcli_protocol.messages.list_groups import ListGroupsRequest
from kcli_protocol.messages.offset_commit import (
    OffsetCommitRequest,
    OffsetCommitRequestPartition,
    OffsetCommitRequestTopic,
)
from kcli_protocol.messages.offset_fetch import OffsetFetchRequest, OffsetFetchRequestGroup
from kcli_server.model.coordinator_partitions import previous_partition_for
from tests.sim import quorum_world
from tests.sim.client import Broken
from tests.sim.loop import simulate
from tests.sim.nodes import SimNodes
from tests.sim.updated_world import Groups, run
from tests.support.server_parts.version_0_1 import version_0_1
from tests.support.thorough import seeds

pytestmark = pytest.mark.long

# Retriable errors. The last comes from a coordinator that has not yet learned of the topic.
PASSING = (
    ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
    ErrorCode.NOT_COORDINATOR,
    ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
)
SHARDS = 5
NAMES = [f"orders-{number}" for number in range(12)]
PROPERTIES = {"offsets.topic.num.partitions": str(SHARDS)}


@pytest.mark.parametrize("seed", seeds(2, thorough=4))
def test_commits_survive_an_upgrade_and_transactions_stay_atomic(seed: int) -> None:
    assert run(seed).commits > 10


class Quiet(Groups):
    """A simulation without faults, in which only the upgrade happens."""

    async def _inject_faults(self) -> None:
        self._beheading = False
        for member in self.members:
            member.behaving = True
        await self.shared()
        before = {group: ledger.generations.copy() for group, ledger in self.ledgers.items()}
        await self._update()
        commits = sum(ledger.commits for ledger in self.ledgers.values())
        await asyncio.sleep(3)
        assert sum(ledger.commits for ledger in self.ledgers.values()) > commits, "members go on committing"
        assert {group: ledger.generations for group, ledger in self.ledgers.items()} == before, "there was a rebalance"


@pytest.mark.parametrize("seed", seeds(1, thorough=2))
def test_group_members_continue_without_a_rebalance_after_an_upgrade_from_kcli_0_1(seed: int) -> None:
    quorum_world.run(seed, 0, make=Quiet)


class Cluster:
    """Simulated nodes with a simple client for their group coordinators. Offsets are committed for the only topic."""

    def __init__(self, nodes: int, replicas: int) -> None:
        properties = PROPERTIES | {"offsets.topic.replication.factor": str(replicas)}
        self.nodes = SimNodes(Random(0), combined=nodes, properties=properties)

    async def restart(self, *, without: int = -1) -> None:
        """Kill what runs, and start all nodes but one."""
        for node in self.nodes.nodes:
            if node.process.alive:
                self.nodes.crash(node.id)
        up = [node.id for node in self.nodes.nodes if node.id != without]
        for node_id in up:
            self.nodes.launch(node_id)
        await self.nodes.ready(*up)

    async def call_coordinator(
        self, group: str, key: int, version: int, request: Any, code: Callable[[Any], int]
    ) -> Any:
        """Send a request to the group's coordinator, retrying on retriable errors, and return the response."""
        async with asyncio.timeout(60):
            while True:
                await asyncio.sleep(0.1)
                try:
                    coordinator = (
                        await self._call(self._any(), ApiKey.FIND_COORDINATOR, 4, _find_coordinator_request(group))
                    ).coordinators[0]
                    if not coordinator.error_code:
                        response = await self._call(coordinator.node_id, key, version, request)
                        if code(response) not in PASSING:
                            return response
                except Broken:
                    pass  # the coordinator is looked up again

    def _any(self) -> int:
        return next(node.id for node in self.nodes.nodes if node.process.alive)

    async def _call(self, node_id: int, key: int, version: int, request: Any) -> Any:
        client = self.nodes.client(node_id)
        client.use(key, version)
        try:
            return await client.call(key, request)
        finally:
            client.disconnect()

    async def commit(self, group: str, offset: int) -> None:
        topic = OffsetCommitRequestTopic(OFFSETS_TOPIC, partitions=[OffsetCommitRequestPartition(0, offset)])
        response = await self.call_coordinator(
            group, ApiKey.OFFSET_COMMIT, 9, OffsetCommitRequest(group, topics=[topic]), _commit_code
        )
        assert _commit_code(response) == ErrorCode.NONE

    async def offsets(self) -> dict[str, int]:
        """Return the committed offset of each group, omitting groups without one."""
        results = {}
        for group in NAMES:
            request = OffsetFetchRequest(groups=[OffsetFetchRequestGroup(group, topics=None)])
            response = await self.call_coordinator(
                group, ApiKey.OFFSET_FETCH, 8, request, lambda result: int(result.groups[0].error_code)
            )
            for topic in response.groups[0].topics:
                results[group] = topic.partitions[0].committed_offset
        return results

    async def listed(self) -> list[str]:
        responses = [await self._call(node.id, ApiKey.LIST_GROUPS, 5, ListGroupsRequest()) for node in self.nodes.nodes]
        return sorted(group.group_id for response in responses for group in response.groups)

    def ends(self) -> list[int]:
        """Return the log end offset of each __consumer_offsets partition."""
        shards = {
            shard.index: shard for node in self.nodes.nodes for shard in self.nodes[node.id].broker.group_coordinator
        }
        return [shards[index].partition.leo for index in range(SHARDS)]


def _find_coordinator_request(group: str) -> FindCoordinatorRequest:
    return FindCoordinatorRequest(coordinator_keys=[group])


def _commit_code(response: Any) -> int:
    return int(response.topics[0].partitions[0].error_code)


@pytest.mark.parametrize(("nodes", "replicas"), [(1, 1), (3, 3), (3, 1)])
def test_offsets_survive_an_upgrade_from_0_1_and_deleted_groups_stay_deleted(nodes: int, replicas: int) -> None:
    """With fewer replicas than nodes, a group's old offsets are on other nodes."""

    async def main() -> None:
        cluster = Cluster(nodes, replicas)
        expected = {group: number for number, group in enumerate(NAMES)}
        with version_0_1():
            await cluster.restart()
            for group, offset in expected.items():
                await cluster.commit(group, offset)
            await cluster.restart()
            assert await cluster.offsets() == expected
        await cluster.restart()
        assert await cluster.offsets() == expected
        assert await cluster.listed() == sorted(expected), "each group is in one place"
        moved = next(group for group in NAMES if _moves(group))
        request = DeleteGroupsRequest([moved])
        await cluster.call_coordinator(
            moved, ApiKey.DELETE_GROUPS, 2, request, lambda response: int(response.results[0].error_code)
        )
        del expected[moved]
        ends = cluster.ends()
        await cluster.restart()
        assert await cluster.offsets() == expected
        assert cluster.ends() == ends, "what was taken over is not written again"

    simulate(main(), Random(0))


def _moves(group: str) -> bool:
    return partition_for(group, SHARDS) != previous_partition_for(group, SHARDS)


def test_coordinator_stops_waiting_for_an_offline_offsets_partition_from_kcli_0_1(
    caplog: pytest.LogCaptureFixture,
) -> None:
    """The coordinator waits for a while, since a group without its offsets starts over.

    Later commits take precedence.
    """

    async def main() -> None:
        cluster = Cluster(3, 1)
        with version_0_1():
            await cluster.restart()
            for group in NAMES:
                await cluster.commit(group, 1)
        topic = cluster.nodes[0].broker.image.topics[OFFSETS_TOPIC]
        leaders = {index: partition.leader for index, partition in topic.partitions.items()}
        group, gone = next(
            (group, leaders[previous_partition_for(group, SHARDS)])
            for group in NAMES
            if leaders[previous_partition_for(group, SHARDS)] != leaders[partition_for(group, SHARDS)]
        )
        await cluster.restart(without=gone)
        began = asyncio.get_running_loop().time()
        await cluster.commit(group, 2)
        assert 25 < asyncio.get_running_loop().time() - began < 40
        await cluster.restart()
        assert await cluster.offsets() == dict.fromkeys(NAMES, 1) | {group: 2}

    simulate(main(), Random(0))
    assert "serves without groups that version 0.1 may have stored in partition" in caplog.text
