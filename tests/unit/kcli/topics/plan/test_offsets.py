"""The partitions and the time that the options of kcli get-offsets select."""

import pytest

from kcli.client.model import TopicPartition
from kcli.client.model.offsets import RecordDeletion
from kcli.errors import Failure
from kcli.topics.plan import offsets

PARTITIONS = [
    TopicPartition(topic, index) for topic in ("orders", "orders-eu", "__consumer_offsets") for index in range(4)
]


def chosen(rules: str, *, exclude_internal: bool = False) -> list[str]:
    matches = offsets.rule_filter(rules, exclude_internal=exclude_internal)
    return [f"{topic}:{index}" for topic, index in PARTITIONS if matches(topic, index)]


@pytest.mark.parametrize(
    ("rules", "expected"),
    [
        ("orders", ["orders:0", "orders:1", "orders:2", "orders:3"]),
        ("orders:", ["orders:0", "orders:1", "orders:2", "orders:3"]),
        ("orders:2", ["orders:2"]),
        ("orders:2,,", ["orders:2"]),
        (",", []),
        ("orders:1-3", ["orders:1", "orders:2"]),
        ("orders:2-", ["orders:2", "orders:3"]),
        ("orders:-1", ["orders:0"]),
        ("orders:-", ["orders:0", "orders:1", "orders:2", "orders:3"]),
        (":3", ["orders:3", "orders-eu:3", "__consumer_offsets:3"]),
        ("orders.*:3,__.*:0", ["orders:3", "orders-eu:3", "__consumer_offsets:0"]),
        ("orders:0, orders-eu:0", ["orders:0", "orders-eu:0"]),
    ],
)
def test_get_offsets_topic_partitions_option_selects_the_matching_partitions(rules: str, expected: list[str]) -> None:
    assert chosen(rules) == expected


def test_rules_can_exclude_internal_topics() -> None:
    assert chosen(":3", exclude_internal=True) == ["orders:3", "orders-eu:3"]


def test_empty_topic_name_matches_nothing_but_omitted_topic_matches_all() -> None:
    """`--topic "$UNSET"` must not select all topics."""
    assert [offsets.partition_filter(topic, None, exclude_internal=False)("orders", 0) for topic in ("", None)] == [
        False,
        True,
    ]


@pytest.mark.parametrize("rule", ["orders:a", "orders:1:2", "orders:1-2-3", "orders:+1"])
def test_invalid_topic_partitions_rule_is_reported(rule: str) -> None:
    with pytest.raises(Failure, match="Invalid rule specification"):
        offsets.rule_filter(f"orders,{rule}", exclude_internal=False)


@pytest.mark.parametrize(
    ("text", "place"),
    [("latest", -1), ("earliest-pending-upload", -6), ("-9", -9), ("+5", 5), ("0", 0), (str(2**63 - 1), 2**63 - 1)],
)
def test_get_offsets_time_option_accepts_a_keyword_or_a_number(text: str, place: int) -> None:
    assert offsets.parse_time(text, 0).ms == place


@pytest.mark.parametrize("text", ["", "Latest", "1.5", "noon", str(2**63), "1 "])
def test_malformed_time_argument_is_rejected(text: str) -> None:
    with pytest.raises(Failure, match="Malformed time argument"):
        offsets.parse_time(text, 0)


@pytest.mark.parametrize("text", ["a", "1,,2", "1,", "1.0"])
def test_non_numeric_partitions_option_is_rejected(text: str) -> None:
    with pytest.raises(Failure, match="--partitions expects a comma separated list"):
        offsets.partition_filter("t", text, exclude_internal=False)


def test_partitions_are_sorted_as_text() -> None:
    partitions = [TopicPartition("t", 2), TopicPartition("t", 10), TopicPartition("t-1", 0), TopicPartition("a", 3)]
    assert offsets.sort_as_text(partitions) == [("a", 3), ("t-1", 0), ("t", 10), ("t", 2)]


def test_record_deletion_never_moves_the_log_start_offset_back() -> None:
    """A broker never moves the log start offset back; -1 means the log end."""
    offsets_by_partition = {TopicPartition("t", 0): 3, TopicPartition("t", 1): 9, TopicPartition("t", 2): -1}
    starts, ends = dict.fromkeys(offsets_by_partition, 5), dict.fromkeys(offsets_by_partition, 12)
    assert offsets.record_deletions(offsets_by_partition, starts, ends) == (
        RecordDeletion(("t", 0), 5, 5, 12),
        RecordDeletion(("t", 1), 5, 9, 12),
        RecordDeletion(("t", 2), 5, 12, 12),
    )
