"""The planning decisions for a cluster clone."""

import pytest

from kcli.client.model import ZERO_ID, ConfigEntry, Partition, Topic, TopicPartition
from kcli.client.model.groups import CommittedOffset
from kcli.clones import plan
from kcli.clones.plan import ClonedPartition, ClonedTopic, Conflict
from kcli.records.ranges.offset_range import OffsetRange

LOCAL = 1_000_000
CLONED = ClonedTopic("id", "id", LOCAL, (ClonedPartition(5, 20), ClonedPartition(5, None)))


def topic(topic_id: str = "id", epochs: tuple[int, ...] = (3, 4)) -> Topic:
    return Topic("t", topic_id, tuple(Partition(at, 0, (0,), (0,), leader_epoch=e) for at, e in enumerate(epochs)))


@pytest.mark.parametrize(("epoch", "local"), [(-1, LOCAL), (17, LOCAL), (999_990, 2 * LOCAL), (LOCAL + 3, 2 * LOCAL)])
def test_leader_epochs_of_a_clone_start_far_above_those_of_the_source_cluster(epoch: int, local: int) -> None:
    assert plan.first_local_epoch(topic(epochs=(epoch,))) == local


@pytest.mark.parametrize(
    ("partition", "leader_epoch", "epochs", "end", "offset"),
    [
        (0, LOCAL + 2, [(3, 5), (4, 12)], 20, None),
        (0, LOCAL + 2, [(3, 5), (LOCAL + 1, 20)], 23, 20),
        (0, LOCAL + 2, [], 23, 20),  # produced locally, and deleted again
        (1, LOCAL + 2, [(3, 5)], 900, None),  # copied by a run that was killed
        (1, LOCAL + 2, [(3, 5), (LOCAL + 1, 900)], 901, 900),
        (2, 0, [(0, 0)], 4, 0),  # a partition that was added locally
        (2, 0, [], 0, None),
    ],
)
def test_first_locally_produced_offset_of_a_clone_is_found_from_leader_epochs(
    partition, leader_epoch, epochs, end, offset
) -> None:
    assert plan.first_local_offset(CLONED, partition, leader_epoch, epochs, end) == offset


@pytest.mark.parametrize(
    ("local_id", "source", "conflict"),
    [
        ("id", topic(), None),
        ("id", topic(ZERO_ID), None),
        ("other", topic(), Conflict.OTHER_LOCAL_TOPIC),
        ("id", None, Conflict.MISSING_AT_SOURCE),
        ("id", topic("other"), Conflict.RECREATED_AT_SOURCE),
        ("id", topic(ZERO_ID, epochs=(0,)), Conflict.RECREATED_AT_SOURCE),
        ("id", topic(epochs=(0, LOCAL)), Conflict.SOURCE_EPOCH_TOO_HIGH),
    ],
)
def test_pull_continues_a_topic_only_if_its_ids_are_unchanged(
    local_id: str, source: Topic | None, conflict: Conflict | None
) -> None:
    assert plan.topic_conflict(CLONED, local_id, source) == conflict


def test_clone_copies_topic_configs_but_disables_retention_and_compaction() -> None:
    source = [
        ConfigEntry("cleanup.policy", "compact,delete", "DYNAMIC_TOPIC_CONFIG"),
        ConfigEntry("max.message.bytes", "8000000", "STATIC_BROKER_CONFIG"),
        ConfigEntry("compression.type", "producer", "DEFAULT_CONFIG"),
        ConfigEntry("min.insync.replicas", "2", "DYNAMIC_TOPIC_CONFIG"),
        ConfigEntry("retention.ms", "1000", "DYNAMIC_TOPIC_CONFIG"),
    ]
    expected = {"cleanup.policy": "compact,delete", "max.message.bytes": "8000000"}
    assert plan.local_configs(source) == expected | plan.NO_RETENTION | plan.NO_COMPACTION


def test_size_limited_pull_copies_the_tail_of_new_partitions_and_resumes_the_others() -> None:
    ranges = [OffsetRange("new", 0, 0, 1000), OffsetRange("old", 0, 500, 700), OffsetRange("old", 1, 9, 9)]
    assert plan.fit_ranges(ranges, 0.1, [TopicPartition("new", 0)]) == [
        OffsetRange("new", 0, 905, 1000),
        OffsetRange("old", 0, 500, 519),
        OffsetRange("old", 1, 9, 9),
    ]


@pytest.mark.parametrize(("log_end", "epoch"), [(9, -1), (10, 3), (11, 3)])
def test_only_an_offset_beyond_the_end_of_the_clone_loses_its_leader_epoch(log_end: int, epoch: int) -> None:
    assert plan.cloned_offset(CommittedOffset(10, 3, "note"), log_end) == CommittedOffset(10, epoch, "note")
