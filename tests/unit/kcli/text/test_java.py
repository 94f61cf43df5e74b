"""The order of names in the output of Apache Kafka 4.3.1."""

import pytest

from kcli.text.java import hash_order


@pytest.mark.parametrize(
    "printed",
    [
        ["manual", "conf", "first"],
        ["conf", "defaults", "manual", "first"],
        ["defaults", "a" * 249, "conf", "manual", "with.dot", "first", "empty"],
    ],
)
def test_topics_have_the_order_of_a_java_hash_map(printed: list[str]) -> None:
    assert hash_order(sorted(printed)) == printed
