"""Moves between the log directories of a broker: whatever happens in the middle, nothing is lost or left over."""

import asyncio
from itertools import pairwise
from random import Random
from typing import Any

import pytest

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages.alter_replica_log_dirs import (
    AlterReplicaLogDir,
    AlterReplicaLogDirsRequest,
    AlterReplicaLogDirTopic,
)
from kcli_protocol.messages.delete_records import DeleteRecordsPartition, DeleteRecordsRequest, DeleteRecordsTopic
from kcli_protocol.messages.describe_log_dirs import DescribeLogDirsRequest
from kcli_protocol.messages.incremental_alter_configs import (
    AlterableConfig,
    AlterConfigsResource,
    IncrementalAlterConfigsRequest,
)
from kcli_server.metadata.controller import configs
from kcli_server.model.configs.definition import ResourceType
from tests.sim.client import Broken
from tests.sim.one_partition import BROKERS, Three, play
from tests.support.server_parts.logs import stored_records
from tests.support.thorough import seeds

ONE, TWO = "/data", "/other"
DIRS = {"log.dirs": f"{ONE},{TWO}", "log.segment.delete.delay.ms": "1000"}
SLOW = 20_000  # bytes a second


async def send_request(three: Three, broker: int, api_key: int, request: Any) -> Any:
    client = three.nodes.client(broker)
    client.use_newest(api_key)
    try:
        return await client.call(api_key, request)
    finally:
        client.disconnect()


async def move(three: Three, broker: int, path: str, topic: str = "t") -> ErrorCode:
    request = AlterReplicaLogDirsRequest([AlterReplicaLogDir(path, [AlterReplicaLogDirTopic(topic, [0])])])
    response = await send_request(three, broker, ApiKey.ALTER_REPLICA_LOG_DIRS, request)
    return ErrorCode(response.results[0].partitions[0].error_code)


async def described(three: Three, broker: int) -> dict[str, list[tuple[int, bool]]]:
    """Return (offset lag, is future replica) of each replica in DescribeLogDirs, by log directory."""
    response = await send_request(three, broker, ApiKey.DESCRIBE_LOG_DIRS, DescribeLogDirsRequest(None))
    return {
        result.log_dir: [
            (partition.offset_lag, partition.is_future_key) for topic in result.topics for partition in topic.partitions
        ]
        for result in response.results
    }


def directories(three: Three, broker: int) -> dict[str, list[str]]:
    """List topic t's partition directories in each log directory, without the unique ID of future or deleted logs."""
    disk = three.nodes.nodes[broker].disk
    return {
        path: [f"{name.split('.')[0]}{'-' + name.rsplit('-', 1)[1] if '.' in name else ''}" for name in disk.list(path)
               if name.startswith("t-")]
        for path in (ONE, TWO)
    }  # fmt: skip


def where(three: Three, broker: int) -> str:
    log = three.replica(broker).log
    return three.nodes[broker].broker.logs.dir_of(log).path


def is_directory_registered(three: Three, broker: int) -> bool:
    """Return whether the controller has recorded the log directory that the replica is in."""
    directory = three.nodes[broker].broker.logs.dir_of(three.replica(broker).log).directory_id
    registration = three.registration
    return registration.directory(registration.replicas[broker - 1]) == directory


async def limit(three: Three, rate: int | None) -> None:
    config = AlterableConfig("replica.alter.log.dirs.io.max.bytes.per.second", 0 if rate else 1, str(rate))
    request = IncrementalAlterConfigsRequest([AlterConfigsResource(ResourceType.BROKER, "", [config])])
    await three.nodes[0].broker.controller.decide(lambda image: configs.alter_configs_incrementally(image, {}, request))


async def settled(three: Three, broker: int, path: str) -> None:
    await three.until(lambda: where(three, broker) == path and is_directory_registered(three, broker))
    other = TWO if path == ONE else ONE
    await three.until(lambda: directories(three, broker) == {path: ["t-0"], other: []})


async def wait_for_replication(three: Three, written: list[str]) -> None:
    """Wait until all replicas are in sync and hold exactly `written`, ignoring duplicates from retried writes."""

    def once(broker: int) -> list[str]:
        values = three.values(broker)
        return [value for before, value in pairwise(["", *values]) if value != before]

    await three.in_sync()
    await three.until(lambda: all(once(broker) == written for broker in BROKERS))


def elsewhere(three: Three, broker: int) -> str:
    return TWO if where(three, broker) == ONE else ONE


@pytest.mark.parametrize("broker", BROKERS)
def test_replica_moves_between_log_dirs_without_loss_during_writes(broker: int) -> None:
    async def main(three: Three) -> None:
        values = [f"{number}" for number in range(20)]
        await three.write(*values)
        target = elsewhere(three, broker)
        assert await move(three, broker, target) == ErrorCode.NONE
        for value in ("a", "b", "c"):
            await three.write(value)
        await settled(three, broker, target)
        await three.write("d")
        await three.whole(*values, "a", "b", "c", "d")
        assert (await described(three, broker))[target] == [(0, False)]
        three.nodes.crash(broker)
        three.nodes.launch(broker)
        await three.nodes.ready(broker)
        await three.whole(*values, "a", "b", "c", "d")
        assert where(three, broker) == target

    play(main, DIRS)


def test_log_dir_move_obeys_its_throttle_and_reports_its_lag() -> None:
    async def main(three: Three) -> None:
        await limit(three, SLOW)
        for _ in range(20):
            await three.write("x" * 10_000)
        source, target = where(three, 2), elsewhere(three, 2)
        since = asyncio.get_running_loop().time()
        await move(three, 2, target)
        assert await described(three, 2) in ({source: [(0, False)], target: [(lag, True)]} for lag in (19, 20))
        assert directories(three, 2) == {source: ["t-0"], target: ["t-0-future"]}
        await asyncio.sleep(5)
        ((lag, copy),) = (await described(three, 2))[target]
        assert copy
        assert 8 <= lag <= 12
        await three.until(lambda: where(three, 2) == target)
        took = asyncio.get_running_loop().time() - since
        assert 0.9 <= took * SLOW / 200_000 <= 1.3
        await settled(three, 2, target)

    play(main, DIRS)


def test_moving_back_cancels_a_log_dir_move_and_removes_the_future_log() -> None:
    async def main(three: Three) -> None:
        await limit(three, 10)
        for _ in range(3):
            await three.write("a")
        source, target = where(three, 1), elsewhere(three, 1)
        assert await move(three, 1, target) == ErrorCode.NONE
        assert await move(three, 1, target) == ErrorCode.NONE
        assert directories(three, 1)[target] == ["t-0-future"]
        assert await move(three, 1, source) == ErrorCode.NONE
        assert await move(three, 1, source) == ErrorCode.NONE
        await settled(three, 1, source)
        await three.whole("a", "a", "a")

    play(main, DIRS)


def test_invalid_log_dir_move_is_rejected_but_remembered_for_an_unknown_partition() -> None:
    async def main(three: Three) -> None:
        assert await move(three, 1, "/nowhere") == ErrorCode.LOG_DIR_NOT_FOUND
        assert await move(three, 1, TWO, "none") == ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
        assert await move(three, 1, TWO, "n" * 249) == ErrorCode.INVALID_TOPIC_EXCEPTION
        assert await move(three, 1, ONE, "none") == ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
        directories = {directory.path: directory.directory_id for directory in three.nodes[1].broker.logs.dirs}
        assert three.nodes[1].broker.moves.take_preferred_directory("none", 0) == directories[ONE]
        assert three.nodes[1].broker.moves.take_preferred_directory("none", 0) is None

    play(main, DIRS)


@pytest.mark.parametrize("seed", seeds(4, thorough=25))
def test_broker_crash_at_any_point_of_a_log_dir_move_loses_no_records(seed: int) -> None:
    """Power cuts and kills while replicas move back and forth, with or without a throttle; then all moves finish."""

    async def main(three: Three) -> None:
        rng, written = Random(seed), list[str]()

        async def write() -> None:
            written.append(f"{len(written)}" + "x" * rng.randrange(3000))
            await three.write(written[-1])

        for _ in range(rng.randint(1, 20)):
            await write()
        await limit(three, rng.choice([None, 2000, 20_000]))
        for _ in range(rng.randint(1, 4)):
            broker = rng.choice(BROKERS)
            for mover in rng.sample(BROKERS, rng.randint(1, 3)):
                try:
                    await move(three, mover, rng.choice([ONE, TWO]))
                except Broken:
                    continue
            await asyncio.sleep(rng.choice([0, 0.002, 0.005, 0.01, 0.02, 0.1, 1]))
            await write()
            three.nodes.crash(broker, power=rng.random() < 0.5)
            await write()
            three.nodes.launch(broker)
            await three.nodes.ready(broker)
            await three.in_sync()
        await limit(three, None)
        await wait_for_replication(three, written)
        for broker in BROKERS:
            await three.until(lambda: three.nodes[broker].broker.logs.future_logs.get("t", 0) is None)  # noqa: B023
            await settled(three, broker, where(three, broker))
        await wait_for_replication(three, written)

    play(main, DIRS, seed)


def test_a_move_starts_again_if_the_records_that_it_is_copying_are_deleted() -> None:
    async def main(three: Three) -> None:
        await limit(three, SLOW)
        for _ in range(20):
            await three.write("x" * 10_000)
        await three.write("last")
        leader = three.registration.leader
        target = elsewhere(three, leader)
        assert await move(three, leader, target) == ErrorCode.NONE
        await asyncio.sleep(1)
        [(lag, is_future)] = (await described(three, leader))[target]
        assert is_future
        assert 1 < lag < 21

        deletion = DeleteRecordsRequest([DeleteRecordsTopic("t", [DeleteRecordsPartition(0, 20)])], 30_000)
        response = await send_request(three, leader, ApiKey.DELETE_RECORDS, deletion)
        assert response.topics[0].partitions[0].low_watermark == 20
        await settled(three, leader, target)

        log = three.replica(leader).log
        assert (log.log_start_offset, log.segments[0].base) == (20, 20)
        assert [(record.offset, record.value) for record in stored_records(log)] == [(20, b"last")]

    play(main, DIRS)
