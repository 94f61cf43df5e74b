"""Seeded simulations of whole nodes: the metadata quorum, the controller, and the durability of their state."""

import asyncio
import re
from collections.abc import Callable, Coroutine
from random import Random
from uuid import UUID

import pytest

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import NodeId
from kcli_protocol.messages.broker_registration import BrokerRegistrationRequest, Feature, Listener
from kcli_protocol.messages.create_topics import CreatableTopic, CreateTopicsRequest
from kcli_server.metadata.controller.controller_result import ControllerResult
from kcli_server.metadata.image import Image
from kcli_server.metadata.metadata_records import NoOpRecord
from kcli_server.metadata.record_format import encode
from kcli_server.model.features import LATEST_METADATA_VERSION
from kcli_server.quorum.metadata_quorum import QUORUM_STATE
from kcli_server.raft.election_state import parse_state
from tests.sim import quorum_world
from tests.sim.inodes import Temper
from tests.sim.loop import simulate
from tests.sim.nodes import DATA, SimNodes
from tests.support import ROOT
from tests.support.server_parts.simulated_waiting import until
from tests.support.servers.nodes import CLUSTER_ID
from tests.support.thorough import seeds

SEEDS = seeds(1, thorough=12)


@pytest.mark.parametrize("seed", SEEDS)
def test_acknowledged_metadata_changes_are_never_lost(seed: int) -> None:
    quorum_world.run(seed)


def test_quorum_simulation_is_deterministic_for_a_seed() -> None:
    """The same seed gives the same trace, line for line."""

    def traced() -> list[str]:
        lines: list[str] = []
        quorum_world.run(3, 5, lines.append)
        return lines

    first = traced()
    assert len(first) > 10
    assert traced() == first


async def fenced_after(nodes: SimNodes, broker_id: int, seconds: float) -> float | None:
    """Return the seconds until the active controller has fenced a broker; None if that takes longer than `seconds`."""
    now = asyncio.get_running_loop().time
    began = now()
    while now() < began + seconds:
        await asyncio.sleep(0.01)
        leader = nodes.leader()
        if leader is not None and nodes[leader].broker.image.brokers[NodeId(broker_id)].fenced:
            return now() - began
    return None


def play(main: Callable[[SimNodes], Coroutine[None, None, None]], seed: int = 7, **shape: int) -> None:
    async def played() -> None:
        nodes = SimNodes(Random(seed), **(shape or {"combined": 3}))  # type: ignore[arg-type]
        await nodes.up()
        await main(nodes)
        assert nodes.problems == []

    simulate(played(), Random(seed))


def test_broker_whose_process_died_is_fenced_after_a_short_grace_period() -> None:
    async def main(nodes: SimNodes) -> None:
        leader = nodes.leader()
        assert leader is not None
        victim = (leader + 1) % 3
        nodes.crash(victim)
        took = await fenced_after(nodes, victim, 5)
        assert took is not None
        assert 0.05 <= took < 0.5, "broker.gone.grace.ms"

    play(main)


def test_crashed_active_controllers_broker_is_fenced_by_the_next_controller() -> None:
    async def main(nodes: SimNodes) -> None:
        leader = nodes.leader()
        assert leader is not None
        nodes.crash(leader)
        took = await fenced_after(nodes, leader, 5)
        assert took is not None
        assert took < 1

    play(main)


@pytest.mark.parametrize("is_active_controller", [False, True])
async def test_the_manuals_recipe_fences_a_killed_broker_only_when_its_session_ends(is_active_controller: bool) -> None:
    page = (ROOT / "docs/reference/broker-compatibility.md").read_text()
    page = page.partition("### Fail over as slowly as Kafka")[2].partition("\n#")[0]
    configs = dict(re.findall(r"--config ([\w.]+)=(\d+)", page))
    assert configs == dict(re.findall(r'config=\{"([\w.]+)": "(\d+)"\}', page))
    nodes = SimNodes(Random(7), combined=3, properties=configs)
    await nodes.up()
    leader = nodes.leader()
    assert leader is not None
    victim = leader if is_active_controller else (leader + 1) % 3
    nodes.crash(victim)
    took = await fenced_after(nodes, victim, 10)
    assert took is not None
    assert took >= 7, "broker.session.timeout.ms, less one broker.heartbeat.interval.ms"


@pytest.mark.parametrize("seed", range(10))
def test_create_topics_after_a_controller_crash_waits_only_for_the_election(seed: int) -> None:
    """This holds both for a node that forwards the request, and for a node that becomes the controller meanwhile."""

    async def main(nodes: SimNodes) -> None:
        leader = nodes.leader()
        assert leader is not None
        nodes.crash(leader)
        began = asyncio.get_running_loop().time()
        for node_id in ((leader + 1) % 3, (leader + 2) % 3):
            client = nodes.client(node_id)
            client.use_newest(ApiKey.CREATE_TOPICS)
            new_topic = CreatableTopic(f"asked-of-{node_id}", 1, 1)
            response = await client.call(ApiKey.CREATE_TOPICS, CreateTopicsRequest([new_topic], 5000))
            assert response.topics[0].error_code == ErrorCode.NONE
        assert asyncio.get_running_loop().time() - began < 3

    play(main, seed)


def test_partitioned_broker_is_fenced_only_when_its_session_expires() -> None:
    """No connection to the broker is rejected, so it may be alive, with only the network down."""

    async def main(nodes: SimNodes) -> None:
        for node_id in range(3):
            nodes.network.cut(f"node{node_id}", "node3")
            nodes.network.cut("node3", f"node{node_id}")
        took = await fenced_after(nodes, 3, 20)
        assert took is not None
        assert 6.5 < took < 10  # 9 s after its last heartbeat
        nodes.network.mend()
        await until(lambda: not nodes[0].broker.image.brokers[NodeId(3)].fenced, 10)

    play(main, combined=3, brokers=1)


def test_killed_broker_registers_again_without_waiting_for_its_old_session() -> None:
    """The broker's previous incarnation no longer has a connection, and so no claim to the id."""

    async def main(nodes: SimNodes) -> None:
        leader = nodes.leader()
        assert leader is not None
        victim = (leader + 1) % 3
        nodes.crash(victim)
        nodes.launch(victim)
        began = asyncio.get_running_loop().time()
        await nodes.ready(victim)
        assert asyncio.get_running_loop().time() - began < 1

    play(main)


def test_clean_stop_completes_a_controlled_shutdown_within_a_second() -> None:
    async def main(nodes: SimNodes) -> None:
        began = asyncio.get_running_loop().time()
        await nodes.stop(0)
        assert asyncio.get_running_loop().time() - began < 1
        await until(lambda: nodes[1].broker.image.brokers[NodeId(0)].fenced, 5)
        assert nodes[1].broker.image.brokers[NodeId(0)].in_controlled_shutdown

    play(main)


def test_second_node_with_a_live_brokers_id_gets_duplicate_registration() -> None:
    async def main(nodes: SimNodes) -> None:
        leader = nodes.leader()
        assert leader is not None
        twin = next(broker for broker in nodes.brokers if broker not in nodes.voters)
        registered = nodes[leader].broker.image.brokers[NodeId(twin)]
        client = nodes.client(leader, controller=True)
        client.use_newest(ApiKey.BROKER_REGISTRATION)
        request = BrokerRegistrationRequest(
            twin,
            CLUSTER_ID,
            UUID(int=1 << 100),
            [Listener("PLAINTEXT", "elsewhere", 9092, 0)],
            [Feature("metadata.version", 1, 100)],
            log_dirs=[UUID(int=1 << 101)],
        )
        response = await client.call(ApiKey.BROKER_REGISTRATION, request)
        assert response.error_code == ErrorCode.DUPLICATE_BROKER_REGISTRATION
        assert nodes[leader].broker.image.brokers[NodeId(twin)] == registered

    play(main, combined=3, brokers=1)


def test_acknowledged_metadata_survives_a_power_cut_of_all_nodes() -> None:
    """A majority has the record on disk, and not only in memory, before the response is sent."""

    async def main(nodes: SimNodes) -> None:
        for number in range(5):
            client = nodes.client(number % 3)
            client.use_newest(ApiKey.CREATE_TOPICS)
            response = await client.call(
                ApiKey.CREATE_TOPICS, CreateTopicsRequest([CreatableTopic(f"t{number}", 1, 1)], 5000)
            )
            assert response.topics[0].error_code == ErrorCode.NONE
            for node in nodes.nodes:
                nodes.crash(node.id, power=True, temper=Temper.LOSE)
            await nodes.up()
            assert {f"t{index}" for index in range(number + 1)} <= nodes[0].broker.image.topics.keys()

    play(main)


def test_the_quorum_state_of_each_voter_is_on_disk() -> None:
    async def main(nodes: SimNodes) -> None:
        leader = nodes.leader()
        for node in nodes.nodes:
            core = nodes[node.id].quorum.core
            state = parse_state(node.disk.read(f"{DATA}/__cluster_metadata-0/{QUORUM_STATE}"))
            assert (state.epoch, state.leader_id) == (core.epoch, leader)

    play(main)


def test_controller_that_lost_its_majority_stops_being_active() -> None:
    async def main(nodes: SimNodes) -> None:
        leader = nodes.leader()
        assert leader is not None
        nodes.network.cut(f"node{leader}", "*")
        nodes.network.cut("*", f"node{leader}")
        await until(lambda: nodes.leader() not in (None, leader), 10)
        await until(lambda: not nodes[leader].controller.active, 10)
        with pytest.raises(Rejected):
            _ = nodes[leader].controller.image

    play(main)


def test_topic_already_exists_is_returned_only_after_the_topic_is_committed() -> None:
    """An uncommitted topic may still be lost, so no client must learn of its existence before the commit."""

    async def main(nodes: SimNodes) -> None:
        leader = nodes.leader()
        assert leader is not None
        for follower in {0, 1, 2} - {leader}:
            nodes.network.cut(f"node{leader}", f"node{follower}")
        responses = []
        for _ in range(2):
            client = nodes.client(leader)
            client.use_newest(ApiKey.CREATE_TOPICS)
            request = CreateTopicsRequest([CreatableTopic("pending", 1, 1)], 5000)
            responses.append(asyncio.ensure_future(client.call(ApiKey.CREATE_TOPICS, request)))
        done, _ = await asyncio.wait(responses, timeout=1)
        assert not done
        nodes.network.mend()
        error_codes = [ErrorCode((await response).topics[0].error_code) for response in responses]
        assert sorted(error_codes) == [ErrorCode.NONE, ErrorCode.TOPIC_ALREADY_EXISTS]

    play(main)


def test_cancelling_one_wait_for_a_metadata_commit_does_not_affect_others() -> None:
    async def main(nodes: SimNodes) -> None:
        leader = nodes.leader()
        assert leader is not None
        controller = nodes[leader].controller

        def nothing(image: Image) -> ControllerResult[str]:
            return ControllerResult((NoOpRecord(),) if first else (), "answered")

        first = True
        task = asyncio.ensure_future(controller.decide(nothing))
        await asyncio.sleep(0)
        first = False
        other = asyncio.ensure_future(controller.decide(nothing))
        await asyncio.sleep(0)
        task.cancel()
        assert await other == "answered"
        assert task.cancelled()

    play(main)


def test_new_controller_does_not_fence_an_unreachable_broker_early() -> None:
    async def main(nodes: SimNodes) -> None:
        leader = nodes.leader()
        assert leader is not None
        for node_id in range(3):
            nodes.network.cut(f"node{node_id}", "node3")
            nodes.network.cut("node3", f"node{node_id}")
        nodes.crash(leader)
        took = await fenced_after(nodes, 3, 5)
        assert took is None

    play(main, combined=3, brokers=1)


@pytest.mark.parametrize("crash", [False, True])
@pytest.mark.parametrize("seed", range(4))
def test_deposed_controllers_log_is_truncated_off_the_event_loop(seed: int, crash: bool) -> None:
    """No response depends on the truncation before it is on disk, whenever the power fails."""

    async def main() -> None:
        nodes = SimNodes(Random(seed), controllers=3)
        for node in nodes.nodes:
            node.slow_s = 0.2
        await nodes.up()
        old = await _until(nodes.leader)
        others = [node_id for node_id in range(3) if node_id != old]
        for peer in others:
            nodes.network.cut(f"node{old}", f"node{peer}")
            nodes.network.cut(f"node{peer}", f"node{old}")
        quorum = nodes[old].quorum
        quorum.append([encode(NoOpRecord(), LATEST_METADATA_VERSION)] * 9)[1].add_done_callback(
            lambda done: done.exception()
        )
        end = quorum.log.leo
        await _until(lambda: nodes.leader() in others)
        nodes.network.mend()
        await _until(lambda: quorum.log.truncation is not None)
        assert quorum.log.leo < end
        if crash:
            nodes.crash(old, power=True)
            nodes.launch(old)
            await nodes.ready(old)
        new = await _until(nodes.leader)
        ends = nodes[new].quorum.log.leo
        await _until(lambda: nodes[old].quorum.log.leo >= ends)
        logs = [bytes(nodes[node_id].quorum.log.read(0, 1 << 20, ends).data) for node_id in range(3)]
        assert logs[0] == logs[1] == logs[2]

    simulate(main(), Random(seed))


async def _until[T](probe: Callable[[], T]) -> T:
    async with asyncio.timeout(60):
        while True:
            await asyncio.sleep(0.001)
            result = probe()
            if result is not None and result is not False:
                return result
