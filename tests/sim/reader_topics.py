"""The topics that the reader world consumes: what their logs contain, and what can happen to them."""

import asyncio
from collections.abc import Callable

from kcli.client.model import TopicPartition
from kcli.system.standard_streams import PIPE_BUF
from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages import alter_partition_reassignments as reassignments
from kcli_protocol.messages import produce
from kcli_protocol.messages.create_partitions import CreatePartitionsRequest, CreatePartitionsTopic
from kcli_protocol.messages.create_topics import CreatableTopic, CreateTopicsRequest
from kcli_protocol.messages.delete_topics import DeleteTopicsRequest, DeleteTopicState
from kcli_protocol.messages.list_partition_reassignments import ListPartitionReassignmentsRequest
from kcli_protocol.records.batch import Record, header
from kcli_protocol.records.build import build
from tests.sim.doors import BIRTH_MS
from tests.sim.nodes import DATA, SimNodes

# A line, with its number and line feed, fits into one atomic write. A longer one may be cut short and printed again.
PADDINGS = (1, 90, min(900, PIPE_BUF - 7))


class Topics:
    """Each partition has one replica, and each record is a unique line. Only one change may run at a time."""

    def __init__(self, nodes: SimNodes, trace: Callable[[str], None]) -> None:
        self._nodes = nodes
        self._rng = nodes.rng
        self._trace = trace
        self.partition_of: dict[bytes, TopicPartition] = {}  # of every line that was ever sent
        self.logs: dict[TopicPartition, list[bytes]] = {}  # the acknowledged lines that still exist
        self.epoch_of: dict[bytes, int] = {}  # the leader epoch of every acknowledged line
        self.truncations: list[tuple[TopicPartition, range]] = []  # with the offsets that were lost
        self.crashes = 0

    async def create(self, name: str, partitions: int) -> None:
        self._trace(f"topic {name} is created")
        request = CreateTopicsRequest([CreatableTopic(name, partitions, 1)], 5000)
        assert (await self._call(ApiKey.CREATE_TOPICS, request)).topics[0].error_code == ErrorCode.NONE
        self.logs |= {TopicPartition(name, index): [] for index in range(partitions)}

    async def delete(self, name: str) -> None:
        request = DeleteTopicsRequest([DeleteTopicState(name)], timeout_ms=5000)
        assert (await self._call(ApiKey.DELETE_TOPICS, request)).responses[0].error_code == ErrorCode.NONE

    async def recreate(self, name: str) -> None:
        """Delete a topic, and create it again with as many partitions."""
        await self.delete(name)
        await self.create(name, sum(partition.topic == name for partition in self.logs))

    async def add_topic(self) -> None:
        name = f"t{len(self.logs)}"
        await self.create(name, 1)
        await self.append(TopicPartition(name, 0), 3)

    async def add_partition(self, name: str | None = None) -> None:
        name = name or self._rng.choice([*self.logs]).topic
        added = TopicPartition(name, sum(partition.topic == name for partition in self.logs))
        self._trace(f"{added} is added")
        request = CreatePartitionsRequest([CreatePartitionsTopic(name, added.partition + 1, None)], 5000)
        assert (await self._call(ApiKey.CREATE_PARTITIONS, request)).results[0].error_code == ErrorCode.NONE
        self.logs[added] = []
        await self.append(added, 3)

    async def fill(self, count: int) -> None:
        """Produce `count` records to random partitions."""
        while count > 0:
            size = min(count, self._rng.choice([1, 3, 40, 400]))
            await self.append(self._rng.choice([*self.logs]), size)
            count -= size

    async def move(self) -> None:
        """Give a partition another leader, and wait for that: a Produce request must not be repeated."""
        name, index = self._rng.choice([*self.logs])
        broker = self._rng.choice(self._nodes.brokers)
        self._trace(f"{name}-{index} moves to broker {broker}")
        topic = reassignments.ReassignableTopic(name, [reassignments.ReassignablePartition(index, [broker])])
        await self._call(
            ApiKey.ALTER_PARTITION_REASSIGNMENTS, reassignments.AlterPartitionReassignmentsRequest(topics=[topic])
        )
        is_moving = True
        while is_moving:
            await asyncio.sleep(0.5)
            response = await self._call(ApiKey.LIST_PARTITION_REASSIGNMENTS, ListPartitionReassignmentsRequest())
            is_moving = bool(response.topics)
        await asyncio.sleep(1)  # for the brokers' metadata

    async def restart_broker(self) -> None:
        """Kill a broker, possibly the coordinator, and start it again."""
        node = self._rng.choice(self._nodes.brokers)
        self._kill(node)
        await self._start(node)

    async def corrupt(self) -> None:
        """Change the last byte of a log on its disk for some seconds."""
        partition, node, path = self._any_segment()
        file = self._nodes.nodes[node].disk.open(path)
        position = file.size() - 1
        original = file.pread(1, position)
        self._trace(f"the last batch of {partition} is corrupt")
        file.pwritev([bytes([original[0] ^ 1])], position)
        await asyncio.sleep(self._rng.uniform(1, 6))
        file.pwritev([original], position)
        file.close()

    async def truncate(self) -> None:
        """Let a broker lose the last batches of a log in a crash. Other records then get their offsets."""
        partition, _, _ = self._any_segment()
        lost = await self.lose_batches(partition, lambda starts: self._rng.choice(starts[-3:]))
        await self.append(partition, self._rng.randint(1, 2 * len(lost)))

    async def lose_batches(self, partition: TopicPartition, choose_first: Callable[[list[int]], int] = max) -> range:
        """Crash the partition's broker, cut its log at the chosen file position of a batch, and return the offsets."""
        node, path = self._segment(partition)
        self._kill(node)
        disk = self._nodes.nodes[node].disk
        data = disk.read(path)
        starts = [0]
        while (end := starts[-1] + header(data, starts[-1]).size) < len(data):
            starts.append(end)
        size = choose_first(starts)
        disk.replace(path, data[:size])
        lost = range(header(data, size).base_offset, len(self.logs[partition]))
        self._trace(f"{partition} loses the offsets in {lost}")
        self.truncations.append((partition, lost))
        del self.logs[partition][lost.start :]
        await self._start(node)
        return lost

    def _any_segment(self) -> tuple[TopicPartition, int, str]:
        """Return a partition that has records, its broker, and the path of its only segment."""
        partition = self._rng.choice([partition for partition, log in self.logs.items() if log])
        return partition, *self._segment(partition)

    def _segment(self, partition: TopicPartition) -> tuple[int, str]:
        (node,) = self._nodes[0].broker.image.topics[partition.topic].partitions[partition.partition].replicas
        return node, f"{DATA}/{partition}/{0:020}.log"

    def _kill(self, node: int) -> None:
        self._trace(f"broker {node} is killed")
        self.crashes += 1
        self._nodes.crash(node)

    async def _start(self, node: int) -> None:
        await asyncio.sleep(self._rng.uniform(0.1, 3))
        self._nodes.launch(node)
        await self._nodes.ready(node)

    async def _call(self, api_key: int, request):
        client = self._nodes.client(0)
        client.use_newest(api_key)
        response = await client.call(api_key, request)
        client.disconnect()
        return response

    async def append(self, partition: TopicPartition, count: int) -> None:
        """Send a batch to each broker in turn until the partition's leader accepts it."""
        lines = [b"%06d%s" % (len(self.partition_of) + n, b"x" * self._rng.choice(PADDINGS)) for n in range(count)]
        self.partition_of |= dict.fromkeys(lines, partition)
        now_ms = BIRTH_MS + int(asyncio.get_running_loop().time() * 1000)
        data = build([Record(0, now_ms, None, line) for line in lines], codec=self._rng.choice([0, 0, 1, 4]))
        batches = [produce.PartitionProduceData(partition.partition, bytes(data))]
        topic = produce.TopicProduceData(partition.topic, partition_data=batches)
        brokers = self._nodes.brokers
        for turn in range(1_000):
            node = brokers[turn % len(brokers)]
            client = self._nodes.client(node)
            client.use(ApiKey.PRODUCE, 9)  # this version identifies topics by name
            response = await client.call(ApiKey.PRODUCE, produce.ProduceRequest(None, -1, 5000, [topic]))
            client.disconnect()
            result = response.responses[0].partition_responses[0]
            if not result.error_code:
                assert result.base_offset == len(self.logs[partition])
                self.logs[partition] += lines
                partitions = self._nodes[node].broker.image.topics[partition.topic].partitions
                self.epoch_of |= dict.fromkeys(lines, partitions[partition.partition].leader_epoch)
                return
            await asyncio.sleep(0.01)
        raise AssertionError(f"nobody leads {partition}")
