import pytest

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_server.model import topic_names


@pytest.mark.parametrize("name", ["a", "A.b_c-9", "__consumer_offsets", "...", "x" * 249])
def test_valid_topic_names_are_accepted(name: str) -> None:
    topic_names.check(name)


@pytest.mark.parametrize(
    ("name", "complaint"),
    [
        ("", "the empty string is not allowed"),
        (".", "'.' is not allowed"),
        ("..", "'..' is not allowed"),
        ("x" * 250, f"the length of '{'x' * 250}' is longer than the max allowed length 249"),
        ("a b", "'a b' contains one or more characters other than ASCII alphanumerics, '.', '_' and '-'"),
        ("é", "'é' contains one or more characters other than ASCII alphanumerics, '.', '_' and '-'"),
        ("a\n", "'a\n' contains one or more characters other than ASCII alphanumerics, '.', '_' and '-'"),
    ],
)
def test_invalid_topic_names_get_invalid_topic_exception(name: str, complaint: str) -> None:
    with pytest.raises(Rejected) as rejected:
        topic_names.check(name)
    assert rejected.value.code is ErrorCode.INVALID_TOPIC_EXCEPTION
    assert rejected.value.message == f"Topic name is invalid: {complaint}"


def test_names_that_differ_in_dots_and_underscores_collide() -> None:
    assert collide("a.b_c", "a_b.c")
    assert not collide("a.b", "a-b")
    assert not collide("orders", "Orders")


def test_names_that_differ_in_case_collide_if_the_file_system_ignores_case() -> None:
    assert collide("orders", "Orders", ignores_case=True)
    assert collide("a.b", "a_b", ignores_case=True)
    assert not collide("a.b", "A_b", ignores_case=True)


def collide(existing: str, other: str, *, ignores_case: bool = False) -> bool:
    first, second = (topic_names.keys(name, ignores_case=ignores_case) for name in (existing, other))
    return not {*first}.isdisjoint(second)
