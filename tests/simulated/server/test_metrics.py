"""A node's metrics reflect what clients did, whether a fast path or the general handler served them."""

import asyncio
import json

import pytest

from kcli_protocol import api
from kcli_protocol.api_keys import ApiKey
from kcli_protocol.messages import alter_partition_reassignments as reassignments
from kcli_protocol.messages import fetch, produce
from kcli_protocol.records import batch, build
from kcli_server.metrics.pages import MAX_CONNECTIONS
from kcli_server.model.configs.broker_extensions import FAST_PATHS
from kcli_server.net.http_server import IDLE_SECONDS, MAX_HEADER_BYTES
from tests.sim.doors import BIRTH_MS
from tests.sim.monitor import LISTENER, PORT, Scrape, get
from tests.sim.one_partition import BROKERS, Three, play

BATCHES, RECORDS = 40, 3
TOPICS = "kafka_server_brokertopicmetrics"
REQUESTS = "kafka_network_requestmetrics"


async def scrape(three: Three, node: int) -> Scrape:
    page = await get(three.nodes.network.host("monitor"), f"node{node}", "/metrics")
    assert (page.status, page.kind.partition(";")[0]) == (200, "text/plain")
    return Scrape(page.body)


@pytest.mark.parametrize("off", ["", ",".join(FAST_PATHS)])
def test_metrics_match_client_traffic_with_and_without_fast_paths(off: str) -> None:
    async def main(three: Three) -> None:
        await three.write("the leader knows that it leads")
        leader, topic = three.registration.leader, three.nodes[0].broker.image.topics["t"]
        before = await scrape(three, leader)
        client = three.nodes.client(leader)
        client.use_newest(ApiKey.PRODUCE)
        client.use_newest(ApiKey.FETCH)
        written = read = 0
        for number in range(BATCHES):
            records = [batch.Record(offset, BIRTH_MS, None, b"%d" % number * 9) for offset in range(RECORDS)]
            data = bytes(build.build(records))
            topic_data = [produce.TopicProduceData("t", topic.topic_id, [produce.PartitionProduceData(0, data)])]
            response = await client.call(ApiKey.PRODUCE, produce.ProduceRequest(None, -1, 5000, topic_data))
            assert not response.responses[0].partition_responses[0].error_code
            written += len(data)
        for number in range(BATCHES):
            want = fetch.FetchPartition(0, fetch_offset=1 + number * RECORDS, partition_max_bytes=1)
            topics = [fetch.FetchTopic("t", topic.topic_id, [want])]
            request = fetch.FetchRequest(session_epoch=-1, max_wait_ms=500, min_bytes=1, topics=topics)
            read += len((await client.call(ApiKey.FETCH, request)).responses[0].partitions[0].records)
        await three.until(lambda: all(three.replica(broker).hw == three.replica(leader).leo for broker in BROKERS))
        after = {node: await scrape(three, node) for node in BROKERS}

        def grew(name: str, **labels: str) -> float:
            return after[leader].value(name, **labels) - before.value(name, **labels)

        assert grew(f"{TOPICS}_messagesin_total", topic="t") == BATCHES * RECORDS
        assert grew(f"{TOPICS}_bytesin_total", topic="t") == written
        assert grew(f"{TOPICS}_totalproducerequests_total") == BATCHES
        assert after[leader].value(f"{TOPICS}_bytesout_total", topic="t") == read == written
        assert grew(f"{TOPICS}_replicationbytesout_total") == 2 * written
        log_size = after[leader].value("kafka_log_log_size", topic="t", partition="0")
        for node in {*BROKERS} - {leader}:
            assert after[node].value(f"{TOPICS}_replicationbytesin_total") == log_size
            assert after[node].value(f"{TOPICS}_messagesin_total") == 0
        version = str(api.served_versions(ApiKey.PRODUCE)[1])
        assert grew(f"{REQUESTS}_requests_total", request="Produce", version=version) == BATCHES
        assert grew(f"{REQUESTS}_errors_total", request="Produce", error="NONE") == BATCHES
        version = str(api.served_versions(ApiKey.FETCH)[1])
        fetches = after[leader].value(f"{REQUESTS}_requests_total", request="FetchConsumer", version=version)
        assert fetches == BATCHES
        assert sum(metrics.value("kafka_server_replicamanager_leadercount") for metrics in after.values()) == 1
        assert sum(metrics.value("kafka_cluster_partition_replicascount", topic="t", partition="0")
                   for metrics in after.values()) == 3  # fmt: skip

    play(main, {"fast.paths.off": off, **LISTENER})


def test_a_lost_replica_is_reported_by_the_leader_and_the_controller() -> None:
    async def main(three: Three) -> None:
        leader = three.registration.leader
        lost = min({*BROKERS} - {leader})
        await three.gone(lost)
        await three.until(lambda: len(three.replica(leader).require_leader().isr) == 2)
        metrics, controller = await scrape(three, leader), await scrape(three, 0)
        assert metrics.value("kafka_server_replicamanager_underreplicatedpartitions") == 1
        assert metrics.value("kafka_cluster_partition_atminisr", topic="t", partition="0") == 1
        assert controller.value("kafka_controller_kafkacontroller_fencedbrokercount") == 1
        assert controller.value("kafka_controller_kafkacontroller_offlinepartitionscount") == 0
        registration = "kafka_controller_kafkacontroller_brokerregistrationstate"
        assert [controller.value(registration, broker=str(broker)) for broker in (lost, leader)] == [10, 30]
        await asyncio.sleep(5)  # of virtual time: longer than between two heartbeats
        controller, silence = (
            await scrape(three, 0),
            "kafka_controller_kafkacontroller_timesincelastheartbeatreceivedms",
        )
        assert controller.value(silence, broker=str(lost)) >= 5_000 > controller.value(silence, broker=str(leader))
        three.nodes.launch(lost)
        await three.in_sync()
        assert (await scrape(three, leader)).value("kafka_server_replicamanager_isrexpands_total") >= 1

    play(main, LISTENER)


def test_a_replica_that_is_being_added_does_not_count_but_a_failure_during_the_move_does() -> None:
    """Apache Kafka 4.4 reports these values. Source: KIP-352."""

    async def main(three: Three) -> None:
        async def reassign(*replicas: int) -> None:
            topic = reassignments.ReassignableTopic("t", [reassignments.ReassignablePartition(0, [*replicas])])
            client = three.nodes.client(1)
            client.use_newest(ApiKey.ALTER_PARTITION_REASSIGNMENTS)
            request = reassignments.AlterPartitionReassignmentsRequest(5000, topics=[topic])
            await client.call(ApiKey.ALTER_PARTITION_REASSIGNMENTS, request)

        async def values() -> list[float]:
            await three.until(lambda: three.replica(1).partition_epoch == three.registration.partition_epoch)
            metrics = await scrape(three, 1)
            return [
                metrics.value("kafka_server_replicamanager_reassigningpartitions"),
                metrics.value("kafka_server_replicamanager_underreplicatedpartitions"),
                metrics.value("kafka_cluster_partition_underreplicated", topic="t", partition="0"),
                metrics.value("kafka_cluster_partition_replicascount", topic="t", partition="0"),
            ]

        await reassign(1, 2)
        await three.gone(3)  # so that the next move cannot end
        await reassign(1, 3)
        assert await values() == [1, 0, 0, 2]
        await three.gone(2)
        assert await values() == [1, 1, 1, 2]

    play(main, LISTENER)


def test_metrics_listener_serves_healthz_readyz_and_jmx() -> None:
    async def main(three: Three) -> None:
        monitor = three.nodes.network.host("monitor")
        assert await get(monitor, "node1", "/healthz") == (200, "text/plain; charset=utf-8", "ok\n")
        assert (await get(monitor, "node1", "/readyz")).status == 200
        assert (await get(monitor, "node1", "/metrics", "HEAD")).body == ""
        assert (await get(monitor, "node1", "/metrics", "PUT")).status == 405
        assert (await get(monitor, "node1", "/")).status == 404
        name = "kafka.server:type=ReplicaManager,name=PartitionCount"
        assert json.loads((await get(monitor, "node1", f"/jmx?qry={name}")).body) == {
            "beans": [{"name": name, "Value": 1}]
        }
        beans = json.loads((await get(monitor, "node0", "/jmx")).body)["beans"]
        assert {
            "name": "kafka.server:type=KafkaServer,name=ClusterId",
            "Value": three.nodes[0].broker.cluster_id,
        } in beans
        assert (await get(monitor, "node1", "/jmx?qry=no-name")).status == 400
        stopping = asyncio.ensure_future(three.nodes.stop(1))
        await asyncio.sleep(0)
        assert (await get(monitor, "node1", "/readyz")).status == 503
        await stopping

    play(main, LISTENER)


class OnEvent(asyncio.Protocol):
    def __init__(self) -> None:
        self.received, self.ended = b"", asyncio.Event()

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        assert isinstance(transport, asyncio.Transport)
        self.transport = transport

    def data_received(self, data: bytes) -> None:
        self.received += data

    def connection_lost(self, exc: Exception | None) -> None:
        self.ended.set()


async def raw_response(three: Three, sent: bytes) -> bytes:
    """Send raw bytes to the metrics listener, and return what it sends back before it closes the connection."""
    connection = await three.nodes.network.host("monitor").dial(OnEvent, "node1", PORT)
    connection.transport.write(sent)
    async with asyncio.timeout(2 * IDLE_SECONDS):
        await connection.ended.wait()
    return connection.received


def test_metrics_listener_handles_malformed_and_pipelined_http_requests() -> None:
    async def main(three: Three) -> None:
        assert (await raw_response(three, b"\x00\x00\x00\x0f what is this?\r\n\r\n")).startswith(
            b"HTTP/1.1 400 Bad Request"
        )
        endless = b"GET / HTTP/1.1\r\nHost: " + b"a" * 2 * MAX_HEADER_BYTES
        assert (await raw_response(three, endless)).startswith(b"HTTP/1.1 431 ")
        assert await raw_response(three, b"GET /metr") == b""  # an incomplete request
        two = b"GET /healthz HTTP/1.1\r\nHost: a\r\n\r\n" * 2
        assert (await raw_response(three, two)).count(b"HTTP/1.1 200 OK") == 2

    play(main, LISTENER, seed=1)  # with this seed no request arrives in pieces


def test_idle_connections_do_not_block_health_probes() -> None:
    async def main(three: Three) -> None:
        network = three.nodes.network.host("monitor")
        silent = [await network.dial(OnEvent, "node1", PORT) for _ in range(MAX_CONNECTIONS)]
        await asyncio.sleep(1)
        assert (await get(network, "node1", "/healthz")).status == 200
        await asyncio.sleep(1)
        assert [connection.ended.is_set() for connection in silent] == [True, *[False] * (MAX_CONNECTIONS - 1)]

    play(main, LISTENER)
