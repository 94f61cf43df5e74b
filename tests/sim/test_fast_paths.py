"""With each fast path off, or all of them, clients are told the same, and replicas hold the same bytes."""

import asyncio
import logging
from typing import NamedTuple

import pytest

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.messages import fetch, produce
from kcli_protocol.records import batch, build
from kcli_server.model.settings.broker_extensions import FAST_PATHS
from tests.sim.doors import BIRTH_MS
from tests.sim.one_partition import BROKERS, Three, play

BATCHES, PAUSE_EVERY, PAUSE_S = 60, 20, 3
ONE_BATCH = 1  # at least one is given, whatever its size


class Responses(NamedTuple):
    offsets: list[int]
    read: list[bytes]
    logs: list[bytes]


def batches() -> list[bytes]:
    """Of an idempotent producer, with one of a client that has no id now and then."""
    calls = []
    for number in range(BATCHES):
        records = [batch.Record(0, BIRTH_MS, None, b"%d" % number * 50)]
        sequence = sum(each % 7 != 5 for each in range(number))
        known = {} if number % 7 == 5 else {"producer_id": 7, "producer_epoch": 0, "base_sequence": sequence}
        calls.append(bytes(build.build(records, **known)))
    return calls


async def talk(three: Three) -> Responses:
    """Write with acks all, with pauses in which followers and their leader have nothing to say, and read it all."""
    await three.write("the leader knows that it leads")
    topic = three.nodes[0].broker.image.topics["t"]
    client = three.nodes.client(three.registration.leader)
    client.use_newest(ApiKey.PRODUCE)
    client.use_newest(ApiKey.FETCH)
    offsets, read = [], list[bytes]()
    for number, data in enumerate(batches()):
        rows = [produce.TopicProduceData("t", topic.topic_id, [produce.PartitionProduceData(0, data)])]
        answer = await client.call(ApiKey.PRODUCE, produce.ProduceRequest(None, -1, 5000, rows))
        (row,) = answer.responses[0].partition_responses
        assert not row.error_code
        offsets.append(row.base_offset)
        if number % PAUSE_EVERY == 0:
            await asyncio.sleep(PAUSE_S)
    while len(read) < BATCHES:
        want = fetch.FetchPartition(0, fetch_offset=1 + len(read), partition_max_bytes=ONE_BATCH)
        request = fetch.FetchRequest(session_epoch=-1, max_wait_ms=500, min_bytes=1, topics=[
            fetch.FetchTopic("t", topic.topic_id, [want])
        ])  # fmt: skip
        answer = await client.call(ApiKey.FETCH, request)
        read.append(bytes(answer.responses[0].partitions[0].records))
    await three.until(lambda: all(three.replica(each).hw == 1 + BATCHES for each in BROKERS))
    logs = [bytes(three.replica(each).read(0, 1 << 20, 1 + BATCHES, minimum_one=True).data) for each in BROKERS]
    return Responses(offsets, read, logs)


def responses(off: str) -> Responses:
    heard = list[Responses]()

    async def main(three: Three) -> None:
        heard.append(await talk(three))

    play(main, {"fast.paths.off": off})
    return heard[0]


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
def test_a_path_that_is_off_leaves_the_work_to_the_handler(
    off: str, api: str, caplog: pytest.LogCaptureFixture
) -> None:
    """Which logs each request that it sees."""

    def seen(setting: str) -> int:
        caplog.clear()
        with caplog.at_level(logging.DEBUG, "kcli_server.requests"):
            responses(setting)
        return sum(message.startswith(f"{api} version") for message in caplog.messages)

    assert seen("") + BATCHES // 2 < seen(off)
