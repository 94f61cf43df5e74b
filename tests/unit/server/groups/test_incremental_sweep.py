"""Cleanup of many groups runs in batches, and eventually covers every group."""

from collections.abc import Iterable
from typing import Any
from uuid import UUID

from kcli_server.groups.group_configs import GroupConfig
from kcli_server.groups.group_coordinator_shard import DELETE_TOPIC_OFFSETS, EXPIRE_OFFSETS, GroupCoordinatorShard
from kcli_server.groups.incremental_sweep import MAX_VISITED
from kcli_server.groups.offset_store import StoredOffset, offset_record
from kcli_server.model.coordination import Decision, Now

CONFIGS = GroupConfig()
GROUPS = 2 * MAX_VISITED
OLD = Now(0, CONFIGS.retention_ms + 1)


def shard_with_many_groups(topics: Iterable[str]) -> GroupCoordinatorShard:
    core = GroupCoordinatorShard(CONFIGS)
    for number in range(GROUPS):
        for topic in topics:
            core.replay(offset_record(f"g{number}", topic, 0, StoredOffset(1, 0, "", 0)), number, -1)
    core.is_live = True
    return core


def count_runs(core: GroupCoordinatorShard, key: str, now: Now) -> int:
    """Fire a timer until it no longer reschedules itself to run immediately, and count the runs."""
    for turn in range(1, 100):
        decision: Decision[Any] = core.on_timer(key, now)
        assert len(decision.records) <= 2 * MAX_VISITED
        for entry in decision.records:
            core.replay(entry, GROUPS + turn, -1)
        if all(effect.at_ms > now.ms for effect in decision.effects):
            return turn
    raise AssertionError("it does not end")


def test_expired_groups_are_removed_in_batches() -> None:
    core = shard_with_many_groups(["orders"])
    assert count_runs(core, EXPIRE_OFFSETS, OLD) == 4
    assert not core.groups


def test_topics_deleted_during_a_cleanup_are_cleaned_up_in_all_groups() -> None:
    core = shard_with_many_groups(["orders", "prices"])
    core.on_topics_deleted({"orders": UUID(int=1)}, OLD)
    core.on_timer(DELETE_TOPIC_OFFSETS, OLD)
    core.on_topics_deleted({"prices": UUID(int=2)}, OLD)
    assert count_runs(core, DELETE_TOPIC_OFFSETS, OLD) > 4
    assert not list(core.offsets.group_ids())
