"""Filters for topics, and the other options of kcli topics."""

import pytest

from kcli.client.model import Partition, Reassignment, Topic, TopicDescription, TopicListing
from kcli.errors import Failure
from kcli.topics.plan import selection as plan
from tests.support.call_counts import counted_calls


@pytest.mark.parametrize(
    ("expression", "name", "expected"),
    [
        ("yes1,yes2", "yes2", True),
        ("yes1,yes2", "no1", False),
        (".+", "alltopics", True),
        (".+", "__consumer_offsets", True),
        ("included-topic.+", "included-topic1", True),
        ("included-topic.+", "no1", False),
        (r"test-(?!bad\b)[\w]+", "test-good", True),
        (r"test-(?!bad\b)[\w]+", "test-bad", False),
        ("'quoted'", "quoted", True),
        ("a b", "ab", True),
        ("a", "ab", False),
        (None, "anything", True),
    ],
)
def test_topic_regex_must_match_the_whole_topic_name(expression: str | None, name: str, expected: bool) -> None:
    """Source: Kafka's TopicFilterTest."""
    assert plan.topic_matcher(expression)(name) is expected


@pytest.mark.parametrize("name", ["__consumer_offsets", "__transaction_state", "__share_group_state"])
def test_an_expression_can_exclude_internal_topics(name: str) -> None:
    assert not plan.topic_matcher(".+", exclude_internal=True)(name)
    assert not plan.topic_matcher(None, exclude_internal=True)(name)
    assert plan.topic_matcher(".+", exclude_internal=True)("other")


@pytest.mark.parametrize(
    ("expression", "expected"),
    [
        ("orders", "orders"),
        (" 'orders' ", "orders"),
        ("a.b", None),
        ("a,b", None),
        ("", None),
        (None, None),
        ("a*", None),
    ],
)
def test_literal_topic_name_is_recognized_without_listing_topics(expression: str | None, expected: str | None) -> None:
    assert plan.single_name(expression) == expected


def test_an_assignment_lists_the_brokers_of_each_partition() -> None:
    """Source: Kafka's TopicCommandTest.testParseAssignment."""
    assert plan.parse_assignment("5:4,3:2,1:0") == ((5, 4), (3, 2), (1, 0))
    assert plan.parse_assignment(" 1 : 2 ,3:4,") == ((1, 2), (3, 4))
    assert plan.parse_assignment(",") == ()


@pytest.mark.parametrize(
    ("text", "complaint"),
    [
        ("5:5", "Partition replica lists may not contain duplicate entries: 5"),
        ("1:2:1:2:1", "Partition replica lists may not contain duplicate entries: 1,2"),
        ("5:4:3,2:1", "Partition 1 has different replication factor: [2, 1]"),
        ("1,,2", 'For input string: ""'),
        ("a", 'For input string: "a"'),
        ("2147483648", 'For input string: "2147483648"'),
    ],
)
def test_invalid_replica_assignment_is_rejected(text: str, complaint: str) -> None:
    with pytest.raises(Failure) as failure:
        plan.parse_assignment(text)
    assert failure.value.message == complaint


def test_config_options_are_split_as_in_the_java_tool() -> None:
    assert plan.parse_configs([" a = 1 ", "b=2", "a=3"]) == {"a": "3", "b": "2"}
    for text in ("a", "a=", "a=b=c", "="):
        with pytest.raises(Failure, match="requirement failed"):
            plan.parse_configs([text])


def test_replica_being_added_does_not_make_a_partition_under_replicated() -> None:
    """Source: Kafka's TopicCommandTest.testIsNotUnderReplicatedWhenAdding."""
    partition = Partition(0, 1, (1, 2), (1,))
    move = Reassignment("t", 0, (1, 2), (2,), ())
    topic = TopicDescription(Topic("t", "", (partition,)), (), 1, {0: move})
    assert (topic.factor(partition), topic.replication_factor) == (1, 1)
    assert plan.unhealthy_partitions(topic, [plan.UNDER_REPLICATED], frozenset({1, 2})) == ()


def test_a_finished_reassignment_does_not_change_the_replication_factor() -> None:
    partition = Partition(0, 1, (1, 2), (1,))
    topic = TopicDescription(Topic("t", "", (partition,)), (), 1, {0: Reassignment("t", 0, (), (7,), (8,))})
    assert topic.factor(partition) == 2


def test_topic_without_partitions_has_replication_factor_zero() -> None:
    assert TopicDescription(Topic("t", "", ()), (), 1, {}).replication_factor == 0


def test_padded_base64_topic_id_is_normalized() -> None:
    assert plan.parse_topic_id("AAAAAAAAAAAAAAAAAAAAAA==") == "AAAAAAAAAAAAAAAAAAAAAA"


OFFSETS = "__consumer_offsets"


@pytest.mark.parametrize(
    ("expression", "names", "spared", "internal"),
    [
        ("a.b", ["a.b"], ["a-b"], []),
        ("a.b,c.", ["a.b", "c1", "c2"], ["a-b"], []),
        ("a.c", [], [], []),
        ("a.b|x", ["a.b"], ["a-b"], []),
        ("(a.b)", ["a-b", "a.b"], [], []),
        (".*", ["a-b", "a.b", "c1", "c2"], [], [OFFSETS]),
        ("__consumer.offsets", [], [], [OFFSETS]),
        (f"{OFFSETS},c1", [OFFSETS, "c1"], [], []),
        (f"{OFFSETS}|c.*", [OFFSETS, "c1", "c2"], [], []),
    ],
)
def test_literal_topic_name_selects_only_that_topic_and_a_regex_skips_internal_topics(
    expression: str, names: list[str], spared: list[str], internal: list[str]
) -> None:
    topics = [TopicListing(name, "", False) for name in (OFFSETS, "a-b", "a.b", "c1", "c2")]
    choice = plan.choose_topics(expression, topics)
    assert [list(part) for part in (choice.names, choice.spared, choice.internal)] == [names, spared, internal]


def test_choosing_topics_by_a_pattern_takes_linear_time() -> None:
    class CountedName(str):
        def __hash__(self) -> int:
            return super().__hash__()

    def hash_count(topic_count: int) -> int:
        topics = [TopicListing(CountedName(f"test-{number}"), "", False) for number in range(topic_count)]
        with counted_calls() as calls:
            assert len(plan.choose_topics("test-.*", topics).names) == topic_count
        return calls[CountedName.__hash__.__qualname__]

    assert 0 < hash_count(200) <= 2 * hash_count(100)
