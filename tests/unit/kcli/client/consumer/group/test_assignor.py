"""The client-side partition assignors produce the same assignments as Kafka's."""

import pytest

from kcli.client.consumer.group.assignor import GroupMember, assign_partitions
from kcli.client.model import TopicPartition


def subscriber(text: str) -> GroupMember:
    """Parse a group member from `id[@instance]: topic ... [= generation partition ...]`."""
    name, _, rest = text.partition(":")
    topics, _, had = rest.partition("=")
    generation, *owned = had.split() or ["-1"]
    member_id, _, instance = name.partition("@")
    partitions = frozenset(TopicPartition(partition[0], int(partition[1:])) for partition in owned)
    return GroupMember(member_id, instance or None, tuple(topics.split()), partitions, int(generation))


@pytest.mark.parametrize(
    ("members", "counts", "expected"),
    [
        (["a: t"], {"t": 2}, "a=t0,t1"),
        (["a: t", "b: t"], {"t": 3}, "a=t0,t1 b=t2"),
        (["b: t", "a: t"], {"t": 3}, "a=t0,t1 b=t2"),
        (["a: t u", "b: t u"], {"t": 3, "u": 3}, "a=t0,t1,u0,u1 b=t2,u2"),
        (["a: t", "b: u"], {"t": 2, "u": 1}, "a=t0,t1 b=u0"),
        (["a: t", "b: t"], {"t": 1}, "a=t0 b="),
        (["a: t"], {}, "a="),
        (["a:", "b: t"], {"t": 1}, "a= b=t0"),
        (["a: t", "z@1: t"], {"t": 1}, "a= z=t0"),
        (["a@2: t", "b@1: t"], {"t": 1}, "a= b=t0"),
    ],
)
def test_range_assignor_gives_contiguous_partitions_of_each_topic(
    members: list[str], counts: dict[str, int], expected: str
) -> None:
    assert format_assignment("range", members, counts) == expected


@pytest.mark.parametrize(
    ("members", "counts", "expected"),
    [
        (["b: t u", "a: t u"], {"t": 3, "u": 3}, "a=t0,t2,u1 b=t1,u0,u2"),
        (["a: t", "b: t u", "c: u"], {"t": 3, "u": 3}, "a=t0,t2 b=t1,u0,u2 c=u1"),
        (["a: t", "z@1: t"], {"t": 1}, "a= z=t0"),
        (["a: t"], {}, "a="),
    ],
)
def test_roundrobin_assignor_alternates_partitions_between_members(
    members: list[str], counts: dict[str, int], expected: str
) -> None:
    assert format_assignment("roundrobin", members, counts) == expected


@pytest.mark.parametrize(
    ("members", "counts", "expected"),
    [
        (["a: t", "b: t"], {"t": 4}, "a=t0,t2 b=t1,t3"),
        (["a: t = 1 t0 t1 t2 t3", "b: t"], {"t": 4}, "a=t0,t1 b=t2,t3"),
        (["a: t = 1 t0 t3", "b: t = 1 t1 t2", "c: t"], {"t": 4}, "a=t0 b=t1,t2 c=t3"),
        (["a: t = 1 t0 t1", "b: t = 2 t0 t1"], {"t": 2}, "a=t1 b=t0"),
        (["a: t = 1 t0", "b: t = 1 t0 t1"], {"t": 2}, "a=t0 b=t1"),
        (["a: t = 1 t7 u0", "b: t"], {"t": 2, "u": 1}, "a=t0 b=t1"),
        (["a: t u", "b: u"], {"t": 1, "u": 3}, "a=t0,u1 b=u0,u2"),
    ],
)
def test_sticky_assignor_preserves_previous_assignments(
    members: list[str], counts: dict[str, int], expected: str
) -> None:
    assert format_assignment("sticky", members, counts) == expected


def test_a_partition_is_not_reassigned_while_a_member_owns_it() -> None:
    members = ["a: t = 1 t0 t1 t2 t3", "b: t"]
    assert format_assignment("cooperative-sticky", members, {"t": 4}) == "a=t0,t1 b="
    assert format_assignment("cooperative-sticky", ["a: t = 2 t0 t1", "b: t = 2"], {"t": 4}) == "a=t0,t1 b=t2,t3"


def format_assignment(assignor: str, members: list[str], counts: dict[str, int]) -> str:
    assignment = assign_partitions(assignor, [subscriber(text) for text in members], counts)
    text = [
        f"{name}={','.join(f'{topic}{index}' for topic, index in partitions)}"
        for name, partitions in sorted(assignment.items())
    ]
    return " ".join(text)
