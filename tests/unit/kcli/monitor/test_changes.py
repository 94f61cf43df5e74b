import pytest

from kcli.monitor.changes import find_changes
from tests.unit.kcli.monitor.polls import poll

BEFORE = "broker 1 2 3\ntopic orders 1:123:123 2:231:231\ngroup g Classic consumer Stable\nmember g m-1 orders:0"


@pytest.mark.parametrize(
    ("then", "lines"),
    [
        ("", []),
        ("topic orders 2:123:123 2:231:231", ["neutral Partition with a new leader: orders-0"]),
        ("topic orders 1:123:12 2:231:23", ["bad 2 partitions with fewer replicas in sync: orders-0, orders-1"]),
        ("topic orders -:123:1 2:231:231", ["bad Partition without a leader: orders-0"]),
        ("broker 3 gone", ["bad Broker 3 is down"]),
        ("mute 3", ["bad Broker 3 is down"]),
        ("broker 4", ["good Broker 4 is up"]),
        ("topic bills 1:1:1", ["neutral Topic created: bills"]),
        ("group h Classic consumer Empty", []),
    ],
)
def test_each_kind_of_cluster_change_is_reported_in_one_line(tmp_path, then: str, lines: list[str]) -> None:
    changes = find_changes(poll(tmp_path, BEFORE), poll(tmp_path, f"{BEFORE}\n{then}"))
    text = [f"{change.tone} {change.text}" for change in changes]
    assert len(text) == len(lines)
    assert all(line.startswith(start) for line, start in zip(text, lines, strict=True)), text


def test_monitor_marks_partition_and_group_recoveries_as_good_changes(tmp_path) -> None:
    trouble = poll(tmp_path, "broker 1 2\ntopic orders -:12:1 1:12:1\ngroup g Classic consumer Empty")
    well = "broker 1 2\ntopic orders 1:12:12 1:12:12\ngroup g Classic consumer Stable\nmember g m orders:0"
    assert [change.text for change in find_changes(trouble, poll(tmp_path, well)) if change.tone == "good"] == [
        "Partition with a leader again: orders-0",
        "2 partitions in sync again: orders-0, orders-1",
        "Group with members again: g",
    ]


MOVING = "topic t 1:132:12\nmove t 0 +3 -2"
FAILED_WHILE_MOVING = "topic t 1:132:1\nmove t 0 +3 -2"


@pytest.mark.parametrize(
    ("before", "after", "texts"),
    [
        pytest.param("topic t 1:12:12", MOVING, [], id="a move begins"),
        pytest.param(MOVING, "topic t 1:13:13", [], id="a move ends"),
        pytest.param(MOVING, "topic t 1:123:13\nmove t 0 +2 -3", [], id="a move ends, and the way back begins"),
        pytest.param("topic t 1:123:12\nmove t 0 +3", "topic t 1:123:123", [], id="a replica is added"),
        pytest.param("topic t 1:123:123", "topic t 1:12:12", [], id="a replica is removed"),
        pytest.param("topic t 1:123:1", "topic t 1:123:12", [], id="one of two replicas returns"),
        pytest.param("topic t 1:123:12", "topic t 1:12:12", [], id="a dead replica is removed"),
        pytest.param(MOVING, FAILED_WHILE_MOVING, ["Partition with fewer replicas in sync: t-0"], id="a failure"),
        pytest.param(FAILED_WHILE_MOVING, MOVING, ["Partition in sync again: t-0"], id="a recovery"),
        pytest.param(FAILED_WHILE_MOVING, "topic t 1:13:13", ["Partition in sync again: t-0"], id="a replacement"),
    ],
)
def test_only_failures_and_recoveries_during_a_reassignment_are_events(tmp_path, before, after, texts):
    changes = find_changes(poll(tmp_path, f"broker 1 2 3\n{before}"), poll(tmp_path, f"broker 1 2 3\n{after}"))
    assert [change.text for change in changes] == texts
