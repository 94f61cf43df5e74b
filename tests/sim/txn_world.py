"""Seeded simulation of exactly-once consume-transform-produce while nodes crash and links are cut.

    report = run(seed)      # raises AssertionError on a violation; the same seed gives the same trace

Copiers, using transaction version 1 or 2, copy numbers into four partitions and commit their offsets in the same
transaction. Two copiers may share a transactional ID and fence each other. Coordinators, leaders and controllers crash
while read_committed consumers watch. Checks at the end (tests/support/workloads/txn_history.py): no duplicates, no
loss, no partial transactions, no aborted reads, no hanging transactions, and byte-identical replicas.
"""

import asyncio
from collections.abc import Callable
from dataclasses import dataclass

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode
from kcli_protocol.ids import NO_LEADER
from kcli_protocol.messages.fetch import FetchPartition, FetchRequest, FetchTopic
from kcli_protocol.records import batch, body
from kcli_server.metadata.image import Image
from tests.sim import quorum_world, replicated_world
from tests.sim.actors import Place
from tests.sim.client import Broken
from tests.sim.nodes import SimNodes
from tests.sim.quorum_world import HEAL_S, WatchedNode
from tests.sim.replicated_world import PLACES, QUIET, TOPICS
from tests.sim.story import no_trace
from tests.sim.txn_client import Copier, Hosts, TxnClient
from tests.support.workloads.txn_history import Read, TxnHistory, check

READ_COMMITTED = 1
# Virtual inputs: their records are the numbers from 0, and are not stored.
SOURCES = (Place("plain", 0), Place("plain", 1))
NUMBERS_OF_SHARDS = ("transaction.state.log.num.partitions", "offsets.topic.num.partitions")
TRANSACTIONAL = QUIET | {
    "transaction.state.log.replication.factor": "3",
    "transaction.state.log.min.isr": "2",
    "transaction.abort.timed.out.transaction.cleanup.interval.ms": "500",
    "offsets.topic.replication.factor": "3",
    "request.timeout.ms": "3000",
}
ENDED_S = 30


@dataclass
class Report(replicated_world.Report):
    commits: int = 0
    lives: int = 0


class World(replicated_world.World):
    shards = 2  # partitions of __consumer_offsets and of __transaction_state
    names = (("t0", "g0"), ("t1", "g1"))  # the transactional id and the group of each source's copiers

    def __init__(self, seed: int, seconds: float, trace: Callable[[str], None]) -> None:
        super().__init__(seed, seconds, trace)
        self.report: Report = Report(seed)
        shards = dict.fromkeys(NUMBERS_OF_SHARDS, str(self.shards))
        shape = self.rng.choice([{"combined": 3}, {"combined": 3}, {"combined": 3, "brokers": 1}])
        self.nodes = SimNodes(self.rng, **shape, properties=TRANSACTIONAL | shards, trace=trace, make=WatchedNode)
        self.transaction_history, self.copiers = TxnHistory(), list[Copier]()
        self._calm = False
        self._epochs: dict[str, int] = {}

    async def run(self) -> quorum_world.Report:
        await self.nodes.up()
        for name, config in TOPICS.items():
            await self._make_topic(name, config)
        await self._wait_until_converged()
        for number, source in enumerate(SOURCES):
            for twin in "ab"[: self.rng.randint(1, 2)]:
                copier = self._copier(f"{number}{twin}", number, source)
                self.copiers.append(copier)
        loop = asyncio.get_running_loop()
        self._actors += [loop.create_task(copier.run()) for copier in self.copiers]
        self._actors += [loop.create_task(self._watch(place)) for place in PLACES[:2]]
        await asyncio.sleep(2)  # let the coordinators' internal topics be created
        await self._inject_faults()
        await self._heal()
        await self._in_sync()
        await asyncio.sleep(self.rng.uniform(0, 3))
        self._calm = True
        for copier in self.copiers:
            copier.stopping = True
        async with asyncio.timeout(5 * HEAL_S):
            await asyncio.gather(*self._actors)
        await self._judge()
        self.report.records = len(self.transaction_history.final)
        self.report.read = len(self.transaction_history.reads)
        self.report.commits = sum(copier.commits for copier in self.copiers)
        self.report.lives = sum(copier.lives for copier in self.copiers)
        self.report.elections = sum(partition.leader_epoch for _, _, partition in self.image.all_partitions())
        return self.report

    # -- clients

    def _copier(self, name: str, number: int, source: Place) -> Copier:
        version = self.rng.choice([1, 2])
        transactional_id, group = self.names[number]
        client = TxnClient(
            self.rng, self._hosts(), transactional_id, version, self._node_leading, self._topic_id, self._timestamp_ms
        )
        return Copier(client, name, group, source, PLACES, self.transaction_history.attempts)

    def _hosts(self) -> Hosts:
        return Hosts(self.nodes.client, lambda: self.rng.choice(self.nodes.brokers))

    def _timestamp_ms(self) -> int:
        return self.nodes.nodes[0].clock.timestamp_ms()

    def _node_leading(self, place: Place) -> int | None:
        topic = self.image.topics.get(place.topic)
        registration = None if topic is None else topic.partitions.get(place.index)
        return None if registration is None or registration.leader == NO_LEADER else int(registration.leader)

    def _epoch_of(self, place: Place) -> int:
        """Return the partition's highest leader epoch seen so far.

        A client never goes back to an earlier epoch (KIP-320).
        """
        topic = self.image.topics.get(place.topic)
        registration = None if topic is None else topic.partitions.get(place.index)
        known = -1 if registration is None else registration.leader_epoch
        self._epochs[str(place)] = max(known, self._epochs.get(str(place), -1))
        return self._epochs[str(place)]

    async def _watch(self, place: Place) -> None:
        """Keep reading the partition with read_committed, and record the reads in the history."""
        position, hosts = 0, self._hosts()
        while not self._calm:
            await asyncio.sleep(self.rng.uniform(0.02, 0.3))
            reads, position, _ = await self._read(hosts, place, position)
            self.transaction_history.reads += reads
        hosts.close()

    async def _read(self, hosts: Hosts, place: Place, position: int) -> tuple[list[Read], int, tuple[int, int]]:
        """Send one read_committed Fetch.

        Return the records, the next position and (LSO, HW), which is (-1, -1) on failure.
        """
        leader = self._node_leading(place)
        if leader is None:
            return [], position, (-1, -1)  # followers could serve the fetch (KIP-392), but may be behind
        topic = FetchTopic(
            place.topic,
            self._topic_id(place.topic),
            [FetchPartition(place.index, self._epoch_of(place), position, partition_max_bytes=1 << 16)],
        )
        request = FetchRequest(
            max_wait_ms=100, min_bytes=1, max_bytes=1 << 16, isolation_level=READ_COMMITTED, topics=[topic]
        )
        try:
            response = await hosts.call(leader, ApiKey.FETCH, 12, request)
        except Broken:
            return [], position, (-1, -1)
        partition = response.responses[0].partitions[0]
        if partition.error_code:
            assert partition.error_code != ErrorCode.OFFSET_OUT_OF_RANGE, f"{place} ends before {position}"
            return [], position, (-1, -1)
        now_ns = round(asyncio.get_running_loop().time() * 1e9)
        reads, position = _committed_reads(partition, str(place), position, now_ns)
        return reads, position, (partition.last_stable_offset, partition.high_watermark)

    # -- checks

    @staticmethod
    def _lagging(image: Image) -> list[str]:
        return [
            f"{topic.name}-{index}: {registration}"
            for topic, index, registration in image.all_partitions()
            if set(registration.isr) != set(registration.replicas) or registration.leader < 0
        ]

    async def _judge(self) -> None:
        hosts = self._hosts()
        await self._all_ended(hosts)
        for place in PLACES:
            reads, position, ends = await self._read(hosts, place, 0)
            while ends != (position, position):
                more, position, ends = await self._read(hosts, place, position)
                reads += more
            self.transaction_history.final += [read._replace(time_ns=-1) for read in reads]
        reader = self._copier("judge", 0, SOURCES[0]).client
        self.transaction_history.positions = {
            str(source): await reader.position(group, source)
            for (_, group), source in zip(self.names, SOURCES, strict=True)
        }
        reader.hosts.close()
        hosts.close()
        anomalies = check(self.transaction_history)
        assert not anomalies, "\n".join(map(str, anomalies[:10]))
        await asyncio.sleep(2)  # let the followers learn the last high watermark
        for place in PLACES:
            self._same_bytes(place)
        await quorum_world.World._judge(self)

    async def _all_ended(self, hosts: Hosts) -> None:
        """Wait until the LSO reaches the high watermark in every partition.

        Each open transaction must time out and abort.
        """
        try:
            async with asyncio.timeout(ENDED_S):
                for place in PLACES:
                    lso, hw = -1, 0
                    while lso != hw or hw < 0:
                        await asyncio.sleep(0.2)
                        _, _, (lso, hw) = await self._read(hosts, place, 0)
        except TimeoutError:
            raise AssertionError(f"a transaction hangs in {place}: {lso} of {hw} is stable") from None


def _committed_reads(partition: object, place: str, position: int, now_ns: int) -> tuple[list[Read], int]:
    """Return the records that a read_committed consumer sees (no aborted records or markers), and the next position."""
    aborted = sorted(
        ((txn.first_offset, txn.producer_id) for txn in partition.aborted_transactions or ()), reverse=True
    )  # type: ignore[attr-defined]
    hidden: set[int] = set()
    reads = []
    data = partition.records or b""  # type: ignore[attr-defined]
    for at, head in batch.headers(data):
        while aborted and aborted[-1][0] <= head.last_offset:
            hidden.add(aborted.pop()[1])
        if head.is_control:
            hidden.discard(head.producer_id)
        elif head.producer_id not in hidden:
            reads += [
                Read(place, record.offset, bytes(record.value or b"").decode(), now_ns)
                for record in body.of_batch(data, at)
                if record.offset >= position
            ]
        position = max(position, head.next_offset)
    return reads, position


def run(seed: int, seconds: float = 10, trace: Callable[[str], None] = no_trace) -> Report:
    """Run one transaction simulation. Raises AssertionError, which includes the seed."""
    report = quorum_world.run(seed, seconds, trace, World)
    assert isinstance(report, Report)
    return report
