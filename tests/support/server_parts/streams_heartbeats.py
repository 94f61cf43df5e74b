"""A `DataPlane` that coordinates a streams group, and heartbeats for it."""

from typing import Any

from kcli_protocol.messages.streams_group_heartbeat import (
    StreamsGroupHeartbeatRequest,
)
from kcli_server.metadata import metadata_records as r
from tests.support.server_parts.data_plane import DataPlane
from tests.unit.server.groups.streams.streams_group_simulation import WORD_COUNT
from tests.unit.server.handlers.worlds import plane

JOIN: dict[str, Any] = {
    "rebalance_timeout_ms": 60_000,
    "topology": WORD_COUNT,
    "active_tasks": [],
    "standby_tasks": [],
    "warmup_tasks": [],
}


async def coordinating(level: int = 1, **topics: Any) -> DataPlane:
    data_plane = plane(**topics)
    data_plane.publish(r.FeatureLevelRecord("streams.version", level))
    data_plane.publish(r.ConfigRecord(32, "g", "streams.initial.rebalance.delay.ms", "0"))
    data_plane.create("__consumer_offsets", 1, cleanup_policy="compact")
    for shard in data_plane.broker.group_coordinator:
        assert shard.loading is not None
        await shard.loading
    return data_plane


async def beat(plane: DataPlane, member_id: str, epoch: int, version: int = 0, **fields: Any) -> Any:
    return await plane.call(StreamsGroupHeartbeatRequest("g", member_id, epoch, **fields), version)
