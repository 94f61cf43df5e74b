"""Metrics for alerts about clients: failed authentications, and clients throttled by a quota."""

import pytest

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages.alter_client_quotas import AlterClientQuotasRequest, EntityData, OpData, RequestEntryData
from kcli_server.quotas.quota_keys import PRODUCER_BYTE_RATE
from tests.sim.monitor import LISTENER, Scrape, get
from tests.support.server_parts.sasl_node import World

SOCKETS = "kafka_server_socket_server_metrics"


class Watched(World):
    def __init__(self) -> None:
        super().__init__()
        self.properties += "".join(f"{name}={value}\n" for name, value in LISTENER.items())

    async def scrape(self) -> Scrape:
        return Scrape((await get(self.network.host("monitor"), "node", "/metrics")).body)


async def test_failed_and_successful_authentications_are_counted() -> None:
    world = Watched()
    await world.start()
    for password in ("guess", "another", "secret"):
        await world.authenticate("ann", password)
    metrics, labels = await world.scrape(), {"listener": "SASL_PLAINTEXT", "networkProcessor": "0"}
    assert metrics.value(f"{SOCKETS}_failed_authentication_total", **labels) == 2
    assert metrics.value(f"{SOCKETS}_successful_authentication_total", **labels) == 1
    await world.node.stop()


async def test_throttled_clients_are_listed_by_name() -> None:
    world = Watched()
    await world.start()
    entry = RequestEntryData([EntityData("user", "ann")], [OpData(PRODUCER_BYTE_RATE, 1000.0, False)])
    response = await world.call(ApiKey.ALTER_CLIENT_QUOTAS, AlterClientQuotasRequest([entry], False))
    assert [entry.error_code for entry in response.entries] == [ErrorCode.NONE]
    meter = world.node.broker.quotas.meter("User:ann", "app")
    assert meter is not None
    waited_ms = meter.record_produced(20_000, world.clock.now_ms())
    labels = {"resource": "Produce", "user": "ann", "clientId": ""}
    metrics = await world.scrape()
    assert metrics.value("kafka_server_quota_byte_rate", **labels) == pytest.approx(2000, rel=0.1)
    assert metrics.value("kafka_server_quota_throttle_time", **labels) == pytest.approx(waited_ms, rel=0.01)
    page = await get(world.network.host("monitor"), "node", "/jmx?qry=kafka.server:type=Produce,*")
    assert '"name":"kafka.server:type=Produce,user=ann"' in page.body
    await world.node.stop()
