"""A seeded simulation of a share group: producers write and members read, while brokers crash and links are cut.

    report = run(seed)      # raises AssertionError on an anomaly; the same seed gives the same trace

The ledgers (`share_members`) check that an accepted or rejected record is not delivered or accepted again, and that no
record exceeds the delivery count limit. At the end, every record acknowledged to a producer must be accepted, rejected
or archived. Every rejected record must have a dead-letter record, and no accepted record may have one.
"""

import asyncio
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from random import Random

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.ids import SHARE_STATE_TOPIC
from kcli_protocol.messages.incremental_alter_configs import (
    AlterableConfig,
    AlterConfigsResource,
    IncrementalAlterConfigsRequest,
)
from kcli_protocol.messages.produce import PartitionProduceData, ProduceRequest, TopicProduceData
from kcli_protocol.records import batch, body
from kcli_protocol.records.batch import Record
from kcli_protocol.records.build import build
from tests.sim import group_world, quorum_world, replicated_world
from tests.sim.actors import Place
from tests.sim.client import Broken
from tests.sim.nodes import SimNodes
from tests.sim.quorum_world import HEAL_S, WatchedNode
from tests.sim.replicated_world import HW_PROPAGATION_S, QUIET, TOPICS
from tests.sim.share_members import LIMIT, LOCK_MS, Ledger, ShareMember
from tests.sim.story import no_trace

GROUP = 32
MEMBERS = 3  # of each partition
DEAD_LETTERS = "dlq.work"
PLACES = (Place("plain", 0), Place("rolling", 1))
PROPERTIES = QUIET | {
    "min.insync.replicas": "2",
    "offsets.topic.replication.factor": "3",
    "offsets.topic.num.partitions": "2",
    "share.coordinator.state.topic.replication.factor": "3",
    "share.coordinator.state.topic.num.partitions": "2",
    "share.coordinator.snapshot.update.records.per.snapshot": "20",
    "group.share.min.record.lock.duration.ms": "1000",
    "group.share.record.lock.duration.ms": str(LOCK_MS),
    "group.share.delivery.count.limit": str(LIMIT),
}


@dataclass
class Report(replicated_world.Report):
    accepted: int = 0
    dead_letters: int = 0


class World(replicated_world.World):
    def __init__(self, seed: int, seconds: float, trace: Callable[[str], None]) -> None:
        super().__init__(seed, seconds, trace)
        self.report: Report = Report(seed)
        self.nodes = SimNodes(self.rng, combined=3, properties=PROPERTIES, trace=trace, make=WatchedNode)
        self.ledgers = {place: Ledger() for place in PLACES}
        self.members: list[ShareMember] = []
        self._writing = True

    _lagging = staticmethod(group_world.World._lagging)  # the coordinators' topics count, too

    async def run(self) -> quorum_world.Report:
        await self.nodes.up()
        for name, config in TOPICS.items():
            await self._make_topic(name, config)
        await self._make_topic(DEAD_LETTERS, {"errors.deadletterqueue.group.enable": "true"})
        await self._wait_until_converged()
        await self._configure_group()
        loop = asyncio.get_running_loop()
        for place, ledger in self.ledgers.items():
            self._actors.append(loop.create_task(self._write(place, ledger)))
            for number in range(MEMBERS):
                rng, lead = Random(self.rng.random()), partial(self._leader_client, place)
                topic_id = self.image.topics[place.topic].topic_id
                name = f"{place.topic}{number}"
                member = ShareMember(name, place, topic_id, ledger, rng, partial(group_world.World._find, self), lead)
                self.members.append(member)
                self._actors.append(loop.create_task(member.run()))
        await self._inject_faults()
        await self._heal()
        await self._in_sync()
        await asyncio.sleep(2)  # the producers may have had no leader to write to so far
        self._writing = False
        for member in self.members:
            member.behaving = True
        await self._all_done()
        await self._check_dead_letters()
        for member in self.members:
            member.stopping = True
        async with asyncio.timeout(5 * HEAL_S):
            await asyncio.gather(*self._actors)
        await quorum_world.World._judge(self)
        await asyncio.sleep(HW_PROPAGATION_S + 1)  # followers learn the last high watermark
        for index in range(2):
            self._same_bytes(Place(SHARE_STATE_TOPIC, index))
        self.report.records = sum(len(ledger.written) for ledger in self.ledgers.values())
        self.report.accepted = sum(len(ledger.done) for ledger in self.ledgers.values())
        return self.report

    async def _configure_group(self) -> None:
        dead_letters = AlterableConfig("errors.deadletterqueue.topic.name", 0, DEAD_LETTERS)
        earliest = AlterableConfig("share.auto.offset.reset", 0, "earliest")
        request = IncrementalAlterConfigsRequest([AlterConfigsResource(GROUP, "workers", [earliest, dead_letters])])
        client = self.nodes.client(self.nodes.brokers[0])
        try:
            response = await client.call(ApiKey.INCREMENTAL_ALTER_CONFIGS, request)
        finally:
            client.disconnect()
        assert not response.responses[0].error_code, response

    async def _write(self, place: Place, ledger: Ledger) -> None:
        rng, client = Random(self.rng.random()), self._leader_client(place)
        client.use_newest(ApiKey.PRODUCE)
        while self._writing:
            count = rng.randint(1, 8)
            data = build([Record(at, 0, None, b"work") for at in range(count)])
            partitions = [PartitionProduceData(place.index, data)]
            topic = TopicProduceData(place.topic, self._topic_id(place.topic), partitions)
            try:
                response = await client.call(
                    ApiKey.PRODUCE, ProduceRequest(acks=-1, timeout_ms=5000, topic_data=[topic])
                )
            except Broken:
                continue
            partition = response.responses[0].partition_responses[0]
            if not partition.error_code:
                ledger.written.update(range(partition.base_offset, partition.base_offset + count))
            await asyncio.sleep(rng.uniform(0, 0.3))
        client.disconnect()

    async def _check_dead_letters(self) -> None:
        """Check the dead-letter topic.

        Members keep fetching, so a new leader writes what its predecessor left unwritten.
        """
        for place, ledger in self.ledgers.items():
            for _ in range(HEAL_S):
                offsets = self._offsets_in_dead_letters(place)
                if ledger.rejected <= offsets:
                    break
                await asyncio.sleep(1)
            else:
                raise AssertionError(f"rejected records of {place} have no letter: {sorted(ledger.rejected - offsets)}")
            unfounded = {
                offset for offset in offsets - ledger.maybe_rejected if ledger.delivered.get(offset, 0) < LIMIT // 2
            }
            assert not unfounded, f"records of {place} have letters without a reason: {sorted(unfounded)}"
            self.report.dead_letters += len(offsets)

    def _offsets_in_dead_letters(self, place: Place) -> set[int]:
        """Return the source offsets in the dead-letter records of `place`, which has its own dead-letter partition."""
        replica = self.nodes[self.nodes.brokers[0]].broker.partition(DEAD_LETTERS, place.index)
        offsets, position = set[int](), 0
        while position < replica.hw:
            batches = replica.read(position, 1 << 20, replica.hw, minimum_one=True)
            records = (record for at, _ in batch.headers(batches.data) for record in body.of_batch(batches.data, at))
            offsets |= {int(dict(record.headers)["__dlq.errors.offset"] or b"") for record in records}
            position = batches.next_offset
        return offsets

    async def _all_done(self) -> None:
        try:
            async with asyncio.timeout(HEAL_S):
                while any(ledger.waits for ledger in self.ledgers.values()):
                    await asyncio.sleep(0.1)
                    for actor in self._actors:
                        if actor.done():
                            actor.result()
        except TimeoutError:
            left = {str(place): ledger.waits[:20] for place, ledger in self.ledgers.items()}
            raise AssertionError(f"records are lost, or nobody gets them: {left}") from None


def run(seed: int, seconds: float = 10, trace: Callable[[str], None] = no_trace) -> Report:
    """Run one simulation. Raises AssertionError, which names the seed."""
    report = quorum_world.run(seed, seconds, trace, World)
    assert isinstance(report, Report)
    return report
