"""The requests of a member as protocol messages."""

from uuid import UUID

from kcli.client.connection import Connection
from kcli.client.consumer.group.classic_member import ClassicMember
from kcli.client.consumer.group.effect_runner import CoordinatorRequests
from kcli.client.consumer.group.effects import ConsumerHeartbeat, Heartbeat, JoinGroup, SyncGroup
from kcli.client.consumer.group.group_configs import GroupConfig
from kcli.client.consumer.group.group_requests import MemberEpoch
from kcli.client.pipeline.network import Network
from kcli_protocol.messages.consumer_group_heartbeat import ConsumerGroupHeartbeatRequest, TopicPartitions
from kcli_protocol.messages.heartbeat import HeartbeatRequest
from kcli_protocol.messages.metadata import MetadataResponse, MetadataResponseTopic
from kcli_protocol.messages.sync_group import SyncGroupRequest, SyncGroupRequestAssignment

CONFIGS = GroupConfig("g", instance="i", rack="here", remote_assignor="uniform")
ME = MemberEpoch("me", 5)


def message(request: JoinGroup | SyncGroup | Heartbeat | ConsumerHeartbeat) -> object:
    with Network(Connection((("h", 1),), {})) as network:
        network.topology.update(MetadataResponse(topics=[MetadataResponseTopic(0, "t", UUID(int=5))]), whole=True)
        pump = CoordinatorRequests(
            network, CONFIGS, ClassicMember(CONFIGS, ["t"]), lambda event: None, lambda offsets, error: None
        )
        return pump._message(request)


def test_classic_member_builds_join_sync_and_heartbeat_requests() -> None:
    assignments = [SyncGroupRequestAssignment("you", b"abc")]
    expected = SyncGroupRequest("g", 5, "me", "i", "consumer", "range", assignments)
    assert message(SyncGroup(ME, {"you": b"abc"}, "range")) == expected
    assert message(Heartbeat(ME)) == HeartbeatRequest("g", 5, "me", "i")
    joins = message(JoinGroup("me", ("t",)))
    assert [protocol.name for protocol in joins.protocols] == ["range", "cooperative-sticky"]  # type: ignore[attr-defined]


def test_consumer_group_heartbeat_has_all_fields_and_omits_unknown_topics() -> None:
    """Partitions of a deleted topic cannot be reported, because its topic id is unknown."""
    owned = frozenset({("t", 2), ("t", 0), ("gone", 1)})
    expected = ConsumerGroupHeartbeatRequest(
        "g", "me", 5, "i", "here", 300_000, ("t",), None, "uniform", [TopicPartitions(UUID(int=5), (0, 2))]
    )
    assert message(ConsumerHeartbeat(ME, ("t",), owned)) == expected
