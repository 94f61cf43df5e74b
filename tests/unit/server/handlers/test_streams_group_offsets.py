"""The offsets of a streams group are deleted or expire only for topics that no member reads."""

import asyncio

from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages.find_coordinator import FindCoordinatorRequest
from kcli_protocol.messages.offset_commit import (
    OffsetCommitRequest,
    OffsetCommitRequestPartition,
    OffsetCommitRequestTopic,
)
from kcli_protocol.messages.offset_delete import (
    OffsetDeleteRequest,
    OffsetDeleteRequestPartition,
    OffsetDeleteRequestTopic,
)
from kcli_protocol.messages.offset_fetch import OffsetFetchRequest, OffsetFetchRequestGroup
from kcli_protocol.messages.streams_group_heartbeat import StreamsGroupHeartbeatRequest, Subtopology, Topology
from tests.support.server_parts.share_node import ShareNode
from tests.support.server_parts.streams_heartbeats import JOIN

TOPICS = ("source", "former-source")
LEAVE = -1
PROPERTIES = """
offsets.retention.minutes=1
offsets.retention.check.interval.ms=5000
metadata.max.idle.interval.ms=0
"""


class Application(ShareNode):
    """A node with the streams group `app`, whose only member reads `source` and has committed in both topics."""

    async def set_up(self) -> None:
        await self.start()
        for name in TOPICS:
            await self.create(name)
        await self.call_api(FindCoordinatorRequest(coordinator_keys=["app"]))  # creates its topic
        await asyncio.sleep(1)
        self.epoch = 0
        await self.heartbeat(**JOIN | {"topology": Topology(0, [Subtopology("0", source_topics=["source"])])})
        await self.run_for(10)
        partitions = [OffsetCommitRequestPartition(0, 5)]
        topics = [OffsetCommitRequestTopic(name, self.topic_id(name), partitions) for name in TOPICS]
        await self.call_api(OffsetCommitRequest("app", self.epoch, "me", topics=topics))
        assert await self.committed_topics() == {*TOPICS}

    async def heartbeat(self, **fields) -> None:
        response = await self.call_api(StreamsGroupHeartbeatRequest("app", "me", self.epoch, **fields))
        assert not response.error_code
        self.epoch = response.member_epoch

    async def run_for(self, seconds: int) -> None:
        for _ in range(seconds // 5):
            await asyncio.sleep(5)
            await self.heartbeat()

    async def leave(self) -> None:
        self.epoch = LEAVE
        await self.heartbeat()

    async def committed_topics(self) -> set[str]:
        (group,) = (
            await self.call_api(OffsetFetchRequest(groups=[OffsetFetchRequestGroup("app", topics=None)]))
        ).groups
        return {self.node.broker.image.topic_names[topic.topic_id] for topic in group.topics}

    async def delete_offsets(self) -> dict[str, int]:
        topics = [OffsetDeleteRequestTopic(name, [OffsetDeleteRequestPartition(0)]) for name in TOPICS]
        response = await self.call_api(OffsetDeleteRequest("app", topics))
        return {topic.name: topic.partitions[0].error_code for topic in response.topics}


async def test_offsets_of_a_source_topic_can_be_deleted_only_without_members() -> None:
    application = Application(PROPERTIES)
    await application.set_up()
    assert await application.delete_offsets() == {"source": ErrorCode.GROUP_SUBSCRIBED_TO_TOPIC, "former-source": 0}
    assert await application.committed_topics() == {"source"}
    await application.leave()
    assert await application.delete_offsets() == {"source": 0, "former-source": 0}
    assert await application.committed_topics() == set()


async def test_offsets_expire_after_their_retention_unless_a_member_reads_their_topic() -> None:
    application = Application(PROPERTIES)
    await application.set_up()
    await application.run_for(55)
    assert await application.committed_topics() == {*TOPICS}
    await application.run_for(15)
    assert await application.committed_topics() == {"source"}
    await application.leave()
    await asyncio.sleep(10)
    assert await application.committed_topics() == set()
