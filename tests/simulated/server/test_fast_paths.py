"""With any or all fast paths off, clients get the same responses, and replicas hold the same bytes."""

import asyncio
import logging
from typing import NamedTuple

import pytest

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.messages import fetch, produce
from kcli_protocol.records import batch, build
from kcli_server.model.configs.broker_extensions import FAST_PATHS
from tests.sim.doors import BIRTH_MS
from tests.sim.one_partition import BROKERS, Three, play

BATCHES, PAUSE_EVERY, PAUSE_S = 60, 20, 3
ONE_BATCH = 1  # a fetch returns at least one batch, whatever its size


class Responses(NamedTuple):
    offsets: list[int]
    read: list[bytes]
    logs: list[bytes]


def batches() -> list[bytes]:
    """Build the batches of an idempotent producer, mixed with an occasional batch without a producer ID."""
    encoded = []
    for number in range(BATCHES):
        records = [batch.Record(0, BIRTH_MS, None, b"%d" % number * 50)]
        sequence = sum(earlier % 7 != 5 for earlier in range(number))
        producer_fields = {} if number % 7 == 5 else {"producer_id": 7, "producer_epoch": 0, "base_sequence": sequence}
        encoded.append(bytes(build.build(records, **producer_fields)))
    return encoded


async def produce_and_fetch(three: Three) -> Responses:
    """Produce with acks=all, with pauses in which replication goes idle, and then fetch everything."""
    await three.write("the leader knows that it leads")
    topic = three.nodes[0].broker.image.topics["t"]
    client = three.nodes.client(three.registration.leader)
    client.use_newest(ApiKey.PRODUCE)
    client.use_newest(ApiKey.FETCH)
    offsets, read = [], list[bytes]()
    for number, data in enumerate(batches()):
        topics = [produce.TopicProduceData("t", topic.topic_id, [produce.PartitionProduceData(0, data)])]
        response = await client.call(ApiKey.PRODUCE, produce.ProduceRequest(None, -1, 5000, topics))
        (partition,) = response.responses[0].partition_responses
        assert not partition.error_code
        offsets.append(partition.base_offset)
        if number % PAUSE_EVERY == 0:
            await asyncio.sleep(PAUSE_S)
    while len(read) < BATCHES:
        want = fetch.FetchPartition(0, fetch_offset=1 + len(read), partition_max_bytes=ONE_BATCH)
        request = fetch.FetchRequest(session_epoch=-1, max_wait_ms=500, min_bytes=1, topics=[
            fetch.FetchTopic("t", topic.topic_id, [want])
        ])  # fmt: skip
        response = await client.call(ApiKey.FETCH, request)
        read.append(bytes(response.responses[0].partitions[0].records))
    await three.until(lambda: all(three.replica(broker).hw == 1 + BATCHES for broker in BROKERS))
    logs = [bytes(three.replica(broker).read(0, 1 << 20, 1 + BATCHES, minimum_one=True).data) for broker in BROKERS]
    return Responses(offsets, read, logs)


def responses(off: str) -> Responses:
    results = list[Responses]()

    async def main(three: Three) -> None:
        results.append(await produce_and_fetch(three))

    play(main, {"fast.paths.off": off})
    return results[0]


@pytest.fixture(scope="module")
def usual() -> Responses:
    return responses("")


@pytest.mark.parametrize("off", [*FAST_PATHS, ",".join(FAST_PATHS)])
def test_without_a_fast_path_every_response_is_the_same(off: str, usual: Responses) -> None:
    assert responses(off) == usual
    assert usual.offsets == list(range(1, 1 + BATCHES))
    assert usual.read == batches_in(usual.logs[0])[1:]
    assert usual.logs == [usual.logs[0]] * 3


def batches_in(log: bytes) -> list[bytes]:
    return [log[at : at + size] for at, size, _ in batch.frames(log)]


@pytest.mark.parametrize(
    ("off", "api"), [("produce", "produce"), ("follower-fetch", "fetch"), ("consumer-fetch", "fetch")]
)
def test_disabled_fast_path_sends_requests_to_the_general_handler(
    off: str, api: str, caplog: pytest.LogCaptureFixture
) -> None:
    """The general handler logs each request that it sees, so its log lines are counted."""

    def seen(config: str) -> int:
        caplog.clear()
        with caplog.at_level(logging.DEBUG, "kcli_server.requests"):
            responses(config)
        return sum(message.startswith(f"{api} version") for message in caplog.messages)

    assert seen("") + BATCHES // 2 < seen(off)
