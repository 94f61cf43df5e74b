"""A broker that the controller no longer has registered, or has registered as another incarnation (KIP-631)."""

import asyncio
import logging

import pytest

from kcli_protocol.errors import Rejected
from kcli_protocol.ids import NodeId
from kcli_protocol.messages.unregister_broker import UnregisterBrokerRequest
from kcli_server.metadata.controller import brokers
from tests.sim.one_partition import BROKERS, Three, play

TWO = NodeId(2)


def test_broker_unregistered_while_running_stays_unregistered_until_it_restarts(
    caplog: pytest.LogCaptureFixture,
) -> None:
    async def main(three: Three) -> None:
        await three.write("a")
        epoch = three.nodes[0].broker.image.brokers[TWO].epoch
        forget = UnregisterBrokerRequest(TWO)
        await three.nodes[0].broker.controller.decide(lambda image: brokers.unregister_broker(image, {}, forget))
        await three.until(lambda: TWO not in three.nodes[0].broker.image.brokers)
        await three.write("b")
        await asyncio.sleep(60)
        assert TWO not in three.nodes[0].broker.image.brokers
        await three.nodes.stop(TWO)
        three.nodes.launch(TWO)
        await three.whole("a", "b")
        assert three.nodes[0].broker.image.brokers[TWO].epoch > epoch

    with caplog.at_level(logging.WARNING):
        play(main)
    assert [message for message in caplog.messages if "lost its registration" in message] == [
        "broker 2 has lost its registration; restart it to register: BROKER_ID_NOT_REGISTERED"
    ]


DUPLICATE = (
    "a broker 2 is registered, at node2:9092, and alive. If that was this node before a crash, its session expires "
    "within broker.session.timeout.ms; otherwise, give each node a unique node.id."
)


def test_process_with_a_duplicate_broker_id_warns_once_and_times_out(
    caplog: pytest.LogCaptureFixture,
) -> None:
    async def main(three: Three) -> None:
        broker = three.nodes[2]
        broker.broker.lifecycle._incarnation = broker.broker.rng.uuid()  # as the other process would
        since = asyncio.get_running_loop().time()
        with pytest.raises(Rejected) as rejected:
            await broker.broker.lifecycle.register_broker({})
        assert rejected.value.message == f"Broker 2 could not register in time: {DUPLICATE}"
        assert 60 <= asyncio.get_running_loop().time() - since < 62  # initial.broker.registration.timeout.ms
        assert three.registration.isr == BROKERS

    with caplog.at_level(logging.WARNING):
        play(main)
    messages = [message for message in caplog.messages if "not registered yet" in message]
    assert messages == [f"broker 2 is not registered yet: {DUPLICATE}"]
