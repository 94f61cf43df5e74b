"""Members of a streams group in a simulated cluster, with active and standby tasks.

Each topic is read by a separate subtopology, which keeps its state in a changelog. A task therefore corresponds to a
partition, and the consumers' ledger (`group_members`) checks who runs it. The coordinator creates the changelog topics.
"""

import asyncio
from typing import Any

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.messages.streams_group_heartbeat import (
    StreamsGroupHeartbeatRequest,
    Subtopology,
    TaskIds,
    TopicInfo,
    Topology,
)
from tests.sim.group_members import REBALANCE_MS
from tests.sim.modern_members import JOINING, EitherMember

PROCESSES, REPLICAS = 3, 3


class StreamsMember(EitherMember):
    """A member of a streams group. `standby` lists the topic partitions of its standby tasks."""

    standby: tuple[tuple[str, int], ...] = ()

    async def _join(self) -> None:
        if self.generation < 0:
            self._lives += not self.member_id
            self.modern = True
            self.member_id = self.member_id or f"{self.name}.{self._lives}"
            self.positions, self.standby = {}, ()
            await self._report(JOINING)

    async def _leave(self) -> None:
        self.positions = {}
        await self._call(ApiKey.STREAMS_GROUP_HEARTBEAT, StreamsGroupHeartbeatRequest(self.group, self.member_id, -1))

    async def _report(self, epoch: int) -> None:
        """Send a heartbeat with all tasks of the member, because an earlier response may have been lost."""
        request = StreamsGroupHeartbeatRequest(
            self.group,
            self.member_id,
            epoch,
            active_tasks=[TaskIds(place.topic, [place.index]) for place in self.positions],
            standby_tasks=[TaskIds(topic, [index]) for topic, index in self.standby],
            warmup_tasks=[],
        )
        if epoch == JOINING:
            request.topology, request.rebalance_timeout_ms = self._topology(), REBALANCE_MS
            request.process_id = f"p{sum(map(ord, self.name)) % PROCESSES}"
        request_time, sent_s = self.ledger.time, asyncio.get_running_loop().time()
        response: Any = await self._call(ApiKey.STREAMS_GROUP_HEARTBEAT, request)
        self.in_session_s = sent_s
        if response.active_tasks is None:
            places = list(self.positions)
        else:
            assigned = {(tasks.subtopology_id, index) for tasks in response.active_tasks for index in tasks.partitions}
            places = [place for place in self.places if (place.topic, place.index) in assigned]
            self.standby = tuple(
                (tasks.subtopology_id, index) for tasks in response.standby_tasks for index in tasks.partitions
            )
        if response.member_epoch == epoch:
            self.ledger.assert_sole_owner(
                self.member_id, epoch, [place for place in self.positions if place in places], request_time
            )
        self.ledger.owns(self.member_id, response.member_epoch, places)
        self.ledger.reads(self, places)
        retained = {place: self.positions[place] for place in places if place in self.positions}
        await self._read_positions(response.member_epoch, [place for place in places if place not in retained])
        self.positions = {**self.positions, **retained}
        self.generation = response.member_epoch

    def _topology(self) -> Topology:
        topics = sorted({place.topic for place in self.places})
        changelogs = {name: TopicInfo(f"{self.group}-{name}-changelog", replication_factor=REPLICAS) for name in topics}
        return Topology(0, [Subtopology(name, [name], state_changelog_topics=[changelogs[name]]) for name in topics])
