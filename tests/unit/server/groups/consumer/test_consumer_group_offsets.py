"""Consumer groups of KIP-848 with offsets, group lists and the classic protocol."""

from typing import Any

import pytest

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.messages.offset_fetch import OffsetFetchRequestGroup
from kcli_server.groups.group_configs import ConsumerConfig, GroupConfig
from tests.unit.server.groups.consumer.consumer_group_simulation import ConsumerGroupSimulation

JOIN: dict[str, Any] = {"rebalance_timeout_ms": 60_000, "subscribed_topic_names": ["t"], "topic_partitions": []}


# offsets


def test_offset_commit_accepts_any_member_epoch_since_partition_assignment() -> None:
    """KIP-1251. Member a has owned partition 0 since epoch 2, and is in epoch 3."""
    sim = ConsumerGroupSimulation(t=2)
    sim.add_client("a")
    sim.add_client("b")
    sim.run_rounds()
    stale = ErrorCode.STALE_MEMBER_EPOCH
    assert [sim.commit(5, "a", epoch) for epoch in (3, 2, 1, 4)] == [ErrorCode.NONE, ErrorCode.NONE, stale, stale]
    assert [sim.commit(6, "b", epoch) for epoch in (3, 2)] == [ErrorCode.NONE, stale]
    assert sim.commit(7, "x", 3) is ErrorCode.UNKNOWN_MEMBER_ID
    assert sim.commit(7) is ErrorCode.UNKNOWN_MEMBER_ID
    assert sim.commit(7, "a", 3, version=8) is ErrorCode.UNSUPPORTED_VERSION
    sim.consumer_heartbeat("a", -1)
    sim.consumer_heartbeat("b", -1)
    assert sim.commit(8) is ErrorCode.NONE


def test_offset_commit_accepts_an_earlier_epoch_until_the_partition_is_revoked() -> None:
    """KIP-1251. Member a has owned the partition since epoch 2, and must give it up in epoch 3."""
    sim = ConsumerGroupSimulation(t=1, u=1)
    client = sim.add_client("a")
    sim.add_client("b", topics=["u"])
    sim.run_rounds()
    client.topics = ["u"]
    sim.poll(client)
    assert (client.epoch, client.assigned) == (3, frozenset())
    assert [sim.commit(5, "a", epoch) for epoch in (2, 1)] == [ErrorCode.NONE, ErrorCode.STALE_MEMBER_EPOCH]
    sim.poll(client)
    assert sim.commit(6, "a", 2) is ErrorCode.STALE_MEMBER_EPOCH


@pytest.mark.parametrize(
    ("member_id", "epoch", "code"),
    [
        (None, -1, ErrorCode.NONE),
        ("a", 2, ErrorCode.NONE),
        ("a", 1, ErrorCode.STALE_MEMBER_EPOCH),
        ("x", 1, ErrorCode.UNKNOWN_MEMBER_ID),
    ],
)
def test_members_fetch_offsets_with_their_current_epoch(member_id: str | None, epoch: int, code: ErrorCode) -> None:
    sim = ConsumerGroupSimulation(t=1)
    sim.add_client("a")
    request = OffsetFetchRequestGroup("g", member_id, epoch, None)
    try:
        sim.shard.fetch_offsets(request, require_stable=False)
        error_code = ErrorCode.NONE
    except Rejected as e:
        error_code = e.code
    assert error_code is code


# the two protocols


def test_empty_group_converts_between_classic_and_consumer_protocols() -> None:
    sim = ConsumerGroupSimulation(GroupConfig(consumer=ConsumerConfig(upgrades=False, downgrades=False)), t=1)
    (member,) = sim.start_stable_group("c")
    with pytest.raises(
        Rejected, match=r"Cannot upgrade classic group g to .* because online upgrade is disabled\."
    ) as raised:
        sim.consumer_heartbeat("a", 0, **JOIN)
    assert raised.value.code is ErrorCode.GROUP_ID_NOT_FOUND
    sim.commit(3, member, 1)
    sim.leave((member, None))
    sim.add_client("a")
    assert (sim.group.state_name, sim.fetch_offset()) == ("Stable", 3)
    sim.restart()
    assert (sim.group.state_name, sim.fetch_offset()) == ("Stable", 3)
    with pytest.raises(Rejected) as raised:
        sim.join("d")
    assert raised.value.code is ErrorCode.INCONSISTENT_GROUP_PROTOCOL
    sim.consumer_heartbeat("a", -1)
    sim.start_stable_group("d")
    assert [(group.group_type, group.group_state) for group in sim.shard.list_groups((), ())] == [("classic", "Stable")]
    sim.restart()
    assert [(group.group_type, group.group_state) for group in sim.shard.list_groups((), ())] == [("classic", "Stable")]
    assert sim.fetch_offset() == 3


def test_an_unused_classic_member_id_does_not_keep_out_the_new_protocol() -> None:
    sim = ConsumerGroupSimulation(t=2)
    pending_id = sim.join("classic").member_id
    assert sim.heartbeat_error("a", 0, **JOIN) is ErrorCode.NONE
    assert sim.join("classic", pending_id, session_ms=30_000).error_code == ErrorCode.NONE
    sim.advance_ms(20_000)  # the timer of the pending id removes nobody
    assert sim.group.members.keys() == {"a", pending_id}


def test_a_restarted_classic_static_member_takes_its_own_place_in_a_full_group() -> None:
    sim = ConsumerGroupSimulation(GroupConfig(consumer=ConsumerConfig(max_size=2)), t=2)
    sim.add_client("a")
    sim.join("first process", instance="i")
    response = sim.join("second process", instance="i")
    assert sim.group.members.keys() == {"a", response.member_id}
    with pytest.raises(Rejected) as raised:
        sim.join("another instance", instance="j")
    assert raised.value.code is ErrorCode.GROUP_MAX_SIZE_REACHED


def test_list_groups_shows_the_group_type() -> None:
    sim = ConsumerGroupSimulation(t=1)
    sim.add_client("a")
    groups = sim.shard.list_groups((), ["consumer"])
    assert [(group.group_id, group.protocol_type, group.group_state, group.group_type) for group in groups] == [
        ("g", "consumer", "Stable", "consumer")
    ]
    assert sim.shard.list_groups((), ["classic"]) == []
    assert sim.shard.describe_classic_group("g", 6).error_message == "Group g is not a classic group."
