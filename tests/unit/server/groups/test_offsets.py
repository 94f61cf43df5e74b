"""Committed offsets: valid callers, stored fields, transactions, deletion and expiry."""

from uuid import UUID

import pytest

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import ZERO_UUID
from kcli_protocol.messages.offset_delete import (
    OffsetDeleteRequest,
    OffsetDeleteRequestPartition,
    OffsetDeleteRequestTopic,
)
from kcli_protocol.messages.offset_fetch import OffsetFetchRequestGroup
from kcli_protocol.messages.txn_offset_commit import (
    TxnOffsetCommitRequest,
    TxnOffsetCommitRequestPartition,
    TxnOffsetCommitRequestTopic,
)
from kcli_server.groups.group_configs import GroupConfig
from kcli_server.model.coordination import Entry
from tests.unit.server.groups.classic_group_simulation import ClassicGroupSimulation

QUICK = GroupConfig(initial_rebalance_delay_ms=0)
DAY_MS = 86_400_000
WEEK_MS = 7 * DAY_MS
OLD_TOPIC, NEW_TOPIC = UUID(int=1001), UUID(int=1002)


def commit_in_transaction(
    sim: ClassicGroupSimulation,
    producer: int,
    offset: int,
    generation: int = -1,
    *,
    topic_id: UUID = ZERO_UUID,
    version: int = 6,
) -> None:
    topics = [TxnOffsetCommitRequestTopic("t", topic_id, [TxnOffsetCommitRequestPartition(0, offset)])]
    request = TxnOffsetCommitRequest("x", "g", producer, 0, generation, topics=topics)
    sim.apply(sim.shard.commit_offsets_in_transaction(request, version, sim.now))


def delete_offsets(sim: ClassicGroupSimulation, topic: str = "t", group: str = "g") -> ErrorCode:
    topics = [OffsetDeleteRequestTopic(topic, [OffsetDeleteRequestPartition(0)])]
    try:
        response = sim.apply(sim.shard.delete_offsets(OffsetDeleteRequest(group, topics), sim.now))
    except Rejected as e:
        return e.code
    return ErrorCode(response.topics[0].partitions[0].error_code)


def delete_group(sim: ClassicGroupSimulation, group: str = "g") -> ErrorCode:
    return ErrorCode(sim.apply(sim.shard.delete_groups([group], sim.now))[0].error_code)


def live_keys(sim: ClassicGroupSimulation) -> set[bytes]:
    """Return the record keys that would remain after compaction."""
    values = {entry.key: entry.value for entry, _ in sim.log if isinstance(entry, Entry)}
    return {key for key, value in values.items() if value is not None}


# who may commit


def test_a_committed_offset_survives_a_failover() -> None:
    sim = ClassicGroupSimulation(QUICK)
    (a,) = sim.start_stable_group("a")
    assert sim.commit(5, a, 1) is ErrorCode.NONE
    assert sim.commit(7, a, 1) is ErrorCode.NONE
    sim.restart()
    assert (sim.fetch_offset(), sim.fetch_offset("u"), sim.fetch_offset(group="h")) == (7, -1, -1)


def test_only_members_of_the_current_generation_can_commit() -> None:
    sim = ClassicGroupSimulation(QUICK)
    a, b = sim.start_stable_group("a", "b")
    assert sim.commit(5, "nobody", 1) is ErrorCode.UNKNOWN_MEMBER_ID
    assert sim.commit(5, a, 2) is ErrorCode.ILLEGAL_GENERATION
    assert sim.commit(5) is ErrorCode.UNKNOWN_MEMBER_ID, "a tool may not while there are members"
    sim.join("a", a)
    assert sim.commit(5, b, 1) is ErrorCode.NONE, "before it joins anew it commits what it has"
    sim.join("b", b)
    assert sim.commit(6, a, 2) is ErrorCode.REBALANCE_IN_PROGRESS
    assert sim.fetch_offset() == 5


def test_non_member_can_commit_for_an_empty_or_missing_group() -> None:
    sim = ClassicGroupSimulation(QUICK)
    assert sim.commit(5) is ErrorCode.NONE
    assert sim.shard.list_groups((), ())[0].group_state == "Empty"
    assert sim.commit(5, "a", 3, group="h") is ErrorCode.GROUP_ID_NOT_FOUND
    assert sim.commit(5, "a", 3, group="h", version=8) is ErrorCode.ILLEGAL_GENERATION
    (a,) = sim.start_stable_group("a")
    sim.leave((a, None))
    assert sim.commit(3) is ErrorCode.NONE
    assert sim.fetch_offset() == 3


def test_a_commit_keeps_a_session_alive() -> None:
    sim = ClassicGroupSimulation(QUICK)
    (a,) = sim.start_stable_group("a")
    for _ in range(3):
        sim.advance_ms(9_000)
        assert sim.commit(5, a, 1) is ErrorCode.NONE


def test_commit_metadata_has_a_size_limit() -> None:
    sim = ClassicGroupSimulation(GroupConfig(metadata_max_bytes=10))
    assert sim.commit(5, metadata="x" * 11) is ErrorCode.OFFSET_METADATA_TOO_LARGE
    assert sim.commit(5, metadata="x" * 10) is ErrorCode.NONE


def test_offset_fetch_without_topics_returns_all_offsets_of_the_group() -> None:
    sim = ClassicGroupSimulation()
    sim.commit(5)
    sim.commit(6, topic="u")
    response = sim.shard.fetch_offsets(OffsetFetchRequestGroup("g", topics=None), require_stable=False)
    offsets = [
        (topic.name, [(partition.committed_offset, partition.committed_leader_epoch) for partition in topic.partitions])
        for topic in response.topics
    ]
    assert offsets == [("t", [(5, 3)]), ("u", [(6, 3)])]


# transactions


def test_offsets_of_a_transaction_are_visible_once_it_commits() -> None:
    sim = ClassicGroupSimulation()
    sim.commit(5)
    commit_in_transaction(sim, 7, 10)
    assert sim.fetch_offset() == 5
    assert sim.fetch_offset(require_stable=True) is ErrorCode.UNSTABLE_OFFSET_COMMIT
    sim.restart()
    assert sim.fetch_offset(require_stable=True) is ErrorCode.UNSTABLE_OFFSET_COMMIT
    sim.end_transaction(7, commit=True)
    assert sim.fetch_offset(require_stable=True) == 10
    commit_in_transaction(sim, 7, 20)
    sim.end_transaction(7, commit=False)
    assert sim.fetch_offset(require_stable=True) == 10
    sim.restart()
    assert sim.fetch_offset(require_stable=True) == 10


def test_a_later_plain_commit_wins_over_an_earlier_transactional_one() -> None:
    sim = ClassicGroupSimulation()
    commit_in_transaction(sim, 7, 10)
    sim.commit(5)
    sim.end_transaction(7, commit=True)
    assert sim.fetch_offset() == 5


@pytest.mark.parametrize(("version", "code"), [(5, "ILLEGAL_GENERATION"), (6, "GROUP_ID_NOT_FOUND")])
def test_txn_offset_commit_with_a_generation_fails_for_a_missing_group(version: int, code: str) -> None:
    sim = ClassicGroupSimulation()
    with pytest.raises(Rejected, match=code):
        commit_in_transaction(sim, 7, 10, generation=3, version=version)


def test_offset_delete_also_removes_offsets_pending_in_an_open_transaction() -> None:
    sim = ClassicGroupSimulation()
    commit_in_transaction(sim, 7, 10)
    assert delete_offsets(sim) is ErrorCode.NONE
    sim.end_transaction(7, commit=True)
    assert sim.fetch_offset() == -1


# deleting


def test_offsets_of_a_subscribed_topic_cannot_be_deleted() -> None:
    sim = ClassicGroupSimulation(QUICK)
    (a,) = sim.start_stable_group("a")
    sim.commit(5, a, 1)
    sim.commit(6, a, 1, topic="u")
    assert delete_offsets(sim) is ErrorCode.GROUP_SUBSCRIBED_TO_TOPIC
    assert delete_offsets(sim, "u") is ErrorCode.NONE
    assert (sim.fetch_offset(), sim.fetch_offset("u")) == (5, -1)
    assert delete_offsets(sim, group="h") is ErrorCode.GROUP_ID_NOT_FOUND
    sim.restart()
    assert delete_offsets(sim) is ErrorCode.GROUP_SUBSCRIBED_TO_TOPIC


def test_offsets_of_an_active_connect_group_cannot_be_deleted() -> None:
    sim = ClassicGroupSimulation(QUICK)
    sim.start_stable_group("a", protocol_type="connect")
    assert delete_offsets(sim) is ErrorCode.NON_EMPTY_GROUP


def test_deleting_a_group_deletes_its_offsets() -> None:
    sim = ClassicGroupSimulation(QUICK)
    (a,) = sim.start_stable_group("a")
    sim.commit(5, a, 1)
    commit_in_transaction(sim, 7, 10)
    assert delete_group(sim) is ErrorCode.NON_EMPTY_GROUP
    sim.leave((a, None))
    assert delete_group(sim) is ErrorCode.NONE
    assert (live_keys(sim), sim.shard.list_groups((), ()), sim.fetch_offset()) == (set(), [], -1)
    assert delete_group(sim) is ErrorCode.GROUP_ID_NOT_FOUND
    sim.restart()
    assert (sim.shard.list_groups((), ()), sim.fetch_offset()) == ([], -1)


def test_offsets_of_a_deleted_topic_are_deleted() -> None:
    sim = ClassicGroupSimulation()
    sim.commit(5)
    sim.commit(6, topic="u")
    sim.apply(sim.shard.on_topics_deleted({"u": OLD_TOPIC}, sim.now))
    sim.advance_ms(1)
    assert (sim.fetch_offset(), sim.fetch_offset("u")) == (5, -1)


def test_offsets_of_a_recreated_topic_are_kept_when_the_old_ones_are_deleted() -> None:
    sim = ClassicGroupSimulation()
    sim.commit(5, topic_id=OLD_TOPIC)
    sim.commit(6, group="h", topic_id=OLD_TOPIC)
    sim.apply(sim.shard.on_topics_deleted({"t": OLD_TOPIC}, sim.now))
    sim.commit(1, topic_id=NEW_TOPIC)  # before the cleanup timer has reached this group
    sim.advance_ms(1)
    assert (sim.fetch_offset(), sim.fetch_offset(group="h")) == (1, -1)


def test_offsets_of_a_deleted_topic_do_not_apply_to_a_recreated_one() -> None:
    sim = ClassicGroupSimulation()
    sim.commit(5, topic_id=OLD_TOPIC)  # the group had no coordinator when its topic was deleted
    sim.restart()
    assert (sim.fetch_offset(topic_id=NEW_TOPIC), sim.fetch_offset(topic_id=OLD_TOPIC)) == (-1, 5)


def test_a_transactional_offset_has_the_topic_id() -> None:
    sim = ClassicGroupSimulation()
    commit_in_transaction(sim, 7, 10, topic_id=NEW_TOPIC)
    sim.end_transaction(7, commit=True)
    assert (sim.fetch_offset(topic_id=NEW_TOPIC), sim.fetch_offset(topic_id=OLD_TOPIC)) == (10, -1)


# time


def test_offsets_expire_when_the_group_was_empty_for_the_retention_time() -> None:
    sim = ClassicGroupSimulation(QUICK)
    (a,) = sim.start_stable_group("a", session_ms=60_000)
    sim.commit(5, a, 1)
    for _ in range(int(2 * WEEK_MS / 50_000)):
        sim.advance_ms(50_000)
        sim.heartbeat(a, 1)
    assert sim.fetch_offset() == 5, "its members are there"
    sim.leave((a, None))
    sim.advance_ms(WEEK_MS - 600_000)
    assert sim.fetch_offset() == 5
    sim.advance_ms(2 * 600_000)
    assert (sim.fetch_offset(), live_keys(sim), sim.shard.list_groups((), ())) == (-1, set(), [])


def test_offset_retention_counts_from_the_commit_time_if_the_group_never_had_members() -> None:
    sim = ClassicGroupSimulation()
    sim.commit(5)
    sim.advance_ms(5 * DAY_MS)
    sim.commit(6, topic="u")
    sim.advance_ms(3 * DAY_MS)
    assert (sim.fetch_offset(), sim.fetch_offset("u")) == (-1, 6)
    sim.advance_ms(5 * DAY_MS)
    assert live_keys(sim) == set()


def test_old_clients_can_set_the_retention_time_of_an_offset() -> None:
    sim = ClassicGroupSimulation()
    sim.commit(5, retention_ms=DAY_MS, version=4)
    sim.restart()
    sim.advance_ms(DAY_MS + 600_000)
    assert sim.fetch_offset() == -1


def test_offsets_do_not_expire_during_an_open_transaction() -> None:
    sim = ClassicGroupSimulation()
    sim.commit(5)
    commit_in_transaction(sim, 7, 10)
    sim.advance_ms(2 * WEEK_MS)
    assert sim.fetch_offset() == 5


# lists


def test_groups_are_listed_by_state_and_type() -> None:
    sim = ClassicGroupSimulation(QUICK)
    sim.commit(5, group="h")
    sim.start_stable_group("a")
    groups = [
        (group.group_id, group.protocol_type, group.group_state, group.group_type)
        for group in sim.shard.list_groups((), ())
    ]
    assert groups == [("h", "", "Empty", "classic"), ("g", "consumer", "Stable", "classic")]
    assert [group.group_id for group in sim.shard.list_groups(["stable"], ["CLASSIC"])] == ["g"]
    assert sim.shard.list_groups([], ["consumer"]) == sim.shard.list_groups(["Dead"], []) == []


def test_a_missing_group_is_described_as_dead_or_not_found() -> None:
    sim = ClassicGroupSimulation()
    old, new = sim.shard.describe_classic_group("g", 5), sim.shard.describe_classic_group("g", 6)
    assert (old.error_code, old.group_state) == (0, "Dead")
    assert (new.error_code, new.error_message) == (ErrorCode.GROUP_ID_NOT_FOUND, "Group g not found.")
