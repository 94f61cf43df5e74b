"""aiokafka: its group members share and take over partitions, and read committed transactions."""

import asyncio
from collections.abc import Callable, Iterator
from typing import Any, Self

import pytest
from aiokafka import AIOKafkaConsumer, AIOKafkaProducer, TopicPartition

from tests.support.servers.nodes import Node
from tests.support.workloads.clients import create_topic, produce

VALUES = [b"%d" % number for number in range(100)]
PARTITIONS = 4
WAIT_S = 60


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory, broker_kind: type[Node]) -> Iterator[Node]:
    configs = {"offsets.topic.num.partitions": "3", "transaction.state.log.num.partitions": "3"}
    with broker_kind(tmp_path_factory.mktemp("aiokafka"), configs) as running:
        yield running


class Reader:
    """A group member with the records that it has read."""

    def __init__(self, node: Node, topic: str, **config: Any) -> None:
        fixed = {"auto_offset_reset": "earliest", "enable_auto_commit": False, "heartbeat_interval_ms": 200}
        self.client = AIOKafkaConsumer(
            topic, bootstrap_servers=node.bootstrap, group_id=f"g-{topic}", **fixed, **config
        )
        self.values: list[bytes] = []

    async def __aenter__(self) -> Self:
        await self.client.start()
        return self

    async def __aexit__(self, *error: object) -> None:
        await self.client.stop()

    async def poll(self) -> None:
        for records in (await self.client.getmany(timeout_ms=50)).values():
            self.values += [record.value for record in records]

    @property
    def partitions(self) -> set[int]:
        return {place.partition for place in self.client.assignment()}


async def read(condition: Callable[[], bool], *readers: Reader) -> None:
    """Poll all members in turn until the condition is true."""
    async with asyncio.timeout(WAIT_S):
        while not condition():
            for reader in readers:
                await reader.poll()


def test_aiokafka_members_share_partitions_take_over_and_resume(node: Node) -> None:
    topic = create_topic(node.bootstrap, partitions=PARTITIONS)
    for partition in range(PARTITIONS):
        produce(node.bootstrap, topic, VALUES[partition::PARTITIONS], partition=partition)

    async def main() -> None:
        async with Reader(node, topic) as stays:
            async with Reader(node, topic) as leaves:
                await read(lambda: len(stays.partitions) == len(leaves.partitions) == PARTITIONS // 2, stays, leaves)
                await read(lambda: set(stays.values + leaves.values) == set(VALUES), stays, leaves)
            await read(lambda: stays.partitions == set(range(PARTITIONS)), stays)
            await read(lambda: set(stays.values) == set(VALUES), stays)
            await stays.client.commit()
        produce(node.bootstrap, topic, [b"later"])
        async with Reader(node, topic) as heir:
            await read(lambda: bool(heir.values), heir)
            assert heir.values == [b"later"]

    asyncio.run(main())


def test_committed_transactions_are_consumed_and_aborted_ones_are_not(node: Node) -> None:
    topic = create_topic(node.bootstrap)
    place = TopicPartition(topic, 0)

    async def main() -> None:
        async with AIOKafkaProducer(bootstrap_servers=node.bootstrap, transactional_id=f"t-{topic}") as writer:
            for value, commit in ((b"1", True), (b"not 2", False), (b"2", True)):
                await writer.begin_transaction()
                await writer.send_and_wait(topic, value)
                await writer.send_offsets_to_transaction({place: int(value[-1:]) + 6}, f"of-{topic}")
                await (writer.commit_transaction() if commit else writer.abort_transaction())
        async with Reader(node, topic, isolation_level="read_committed") as reader:
            await read(lambda: len(reader.values) >= 2, reader)
            assert reader.values == [b"1", b"2"]
        async with AIOKafkaConsumer(bootstrap_servers=node.bootstrap, group_id=f"of-{topic}") as other:
            assert await other.committed(place) == 8

    asyncio.run(main())
