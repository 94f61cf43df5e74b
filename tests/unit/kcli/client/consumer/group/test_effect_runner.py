"""The requests of a member as protocol messages."""

from uuid import UUID

from kcli.client.connection import Connection
from kcli.client.consumer.group.classic_member import ClassicMember
from kcli.client.consumer.group.effect_runner import CoordinatorRequests
from kcli.client.consumer.group.effects import ConsumerHeartbeat, Heartbeat, JoinGroup, SyncGroup
from kcli.client.consumer.group.group_requests import MemberEpoch
from kcli.client.consumer.group.group_settings import GroupSettings
from kcli.client.pipeline.network import Network
from kcli_protocol.messages.consumer_group_heartbeat import ConsumerGroupHeartbeatRequest, TopicPartitions
from kcli_protocol.messages.heartbeat import HeartbeatRequest
from kcli_protocol.messages.metadata import MetadataResponse, MetadataResponseTopic
from kcli_protocol.messages.sync_group import SyncGroupRequest, SyncGroupRequestAssignment

SETTINGS = GroupSettings("g", instance="i", rack="here", remote_assignor="uniform")
ME = MemberEpoch("me", 5)


def message(request: JoinGroup | SyncGroup | Heartbeat | ConsumerHeartbeat) -> object:
    with Network(Connection((("h", 1),), {})) as network:
        network.topology.update(MetadataResponse(topics=[MetadataResponseTopic(0, "t", UUID(int=5))]), whole=True)
        pump = CoordinatorRequests(
            network, SETTINGS, ClassicMember(SETTINGS, ["t"]), lambda event: None, lambda offsets, error: None
        )
        return pump._message(request)


def test_a_member_of_the_classic_protocol() -> None:
    rows = [SyncGroupRequestAssignment("you", b"abc")]
    expected = SyncGroupRequest("g", 5, "me", "i", "consumer", "range", rows)
    assert message(SyncGroup(ME, {"you": b"abc"}, "range")) == expected
    assert message(Heartbeat(ME)) == HeartbeatRequest("g", 5, "me", "i")
    joins = message(JoinGroup("me", ("t",)))
    assert [row.name for row in joins.protocols] == ["range", "cooperative-sticky"]  # type: ignore[attr-defined]


def test_a_member_of_the_consumer_protocol_says_all_that_it_may_say() -> None:
    """Offsets of a deleted topic cannot be reported."""
    owned = frozenset({("t", 2), ("t", 0), ("gone", 1)})
    expected = ConsumerGroupHeartbeatRequest(
        "g", "me", 5, "i", "here", 300_000, ("t",), None, "uniform", [TopicPartitions(UUID(int=5), (0, 2))]
    )
    assert message(ConsumerHeartbeat(ME, ("t",), owned)) == expected
