"""Members that change between the classic and the consumer protocol, so that groups are upgraded while brokers crash.

Both use the same ledger, with a member's epoch as its generation. A partition has one owner in each, whatever the
protocol.
"""

import asyncio
from collections.abc import Callable, Mapping, Sequence
from random import Random
from typing import Any
from uuid import UUID

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.messages.consumer_group_heartbeat import ConsumerGroupHeartbeatRequest, TopicPartitions
from tests.sim.actors import Place
from tests.sim.client import Client
from tests.sim.group_members import HEARTBEAT_S, REBALANCE_MS, Ledger, Member

JOINING, LEFT = 0, -1


class EitherMember(Member):
    """A member that picks the classic or the consumer protocol each time it joins. `ids` has the topic ids by name."""

    def __init__(
        self,
        name: str,
        group: str,
        places: Sequence[Place],
        ledger: Ledger,
        rng: Random,
        find: Callable[[int], Client],
        ids: Mapping[str, UUID],
    ) -> None:
        super().__init__(name, group, places, ledger, rng, find)
        self._ids = ids
        self._lives = 0
        self.modern = rng.random() < 0.5

    async def _join(self) -> None:
        if self.generation >= 0:
            return
        if not self.member_id:
            self._lives += 1
            self.modern = self.rng.random() < 0.5
        if not self.modern:
            await super()._join()
            return
        self.member_id = self.member_id or f"{self.name}.{self._lives}"
        self.positions = {}
        await self._report(JOINING)

    async def _work(self) -> None:
        while self.modern and not (self.stopping or self.dead):
            await asyncio.sleep(self.rng.uniform(0.5, 1) * HEARTBEAT_S)
            if not self.behaving and self.rng.random() < 0.02:
                await self._misbehave()
                return
            if self.positions and self.rng.random() < 0.7:
                await self._commit()
            await self._report(self.generation)
        await super()._work()

    async def _leave(self) -> None:
        if not self.modern:
            await super()._leave()
            return
        self.positions = {}
        await self._call(
            ApiKey.CONSUMER_GROUP_HEARTBEAT, ConsumerGroupHeartbeatRequest(self.group, self.member_id, LEFT)
        )

    async def _report(self, epoch: int) -> None:
        """Send a full heartbeat, because an earlier response may have been lost."""
        ids = self._ids
        owned = [TopicPartitions(ids[partition.topic], [partition.index]) for partition in self.positions]
        request = ConsumerGroupHeartbeatRequest(
            self.group,
            self.member_id,
            epoch,
            rebalance_timeout_ms=REBALANCE_MS,
            subscribed_topic_names=sorted({partition.topic for partition in self.places}),
            topic_partitions=owned,
        )
        sent_at, sent_s = self.ledger.time, asyncio.get_running_loop().time()
        response: Any = await self._call(ApiKey.CONSUMER_GROUP_HEARTBEAT, request)
        assigned = {
            (topic.topic_id, index) for topic in response.assignment.topic_partitions for index in topic.partitions
        }
        partitions = [partition for partition in self.places if (ids[partition.topic], partition.index) in assigned]
        if response.member_epoch == epoch:
            still = [partition for partition in self.positions if partition in partitions]
            self.ledger.assert_sole_owner(self.member_id, epoch, still, sent_at)
        self.in_session_s = sent_s
        self.ledger.owns(self.member_id, response.member_epoch, partitions)
        self.ledger.reads(self, partitions)
        positions = {partition: self.positions[partition] for partition in partitions if partition in self.positions}
        await self._read_positions(
            response.member_epoch, [partition for partition in partitions if partition not in positions]
        )
        self.positions = {**self.positions, **positions}
        self.generation = response.member_epoch
