"""The topics of a topology: partition counts follow from the source topics, and mismatches are reported."""

from collections.abc import Mapping

import pytest

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_server.groups.modern_group_records import CopartitionGroup, Subtopology, TopicInfo, TopologyValue
from kcli_server.groups.streams.configured_topology import ConfiguredTopology, configure
from kcli_server.groups.streams.configured_topology import StreamsGroupStatus as Status


def configure_topology(topics: Mapping[str, int], *subtopologies: Subtopology) -> ConfiguredTopology:
    return configure(TopologyValue(0, subtopologies), topics.get)


def joining_subtopology(
    *sources: str, own: tuple[TopicInfo, ...], together: bool = True, sinks: tuple[str, ...] = ()
) -> Subtopology:
    """A subtopology that joins source topics with repartition topics."""
    group = CopartitionGroup(tuple(range(len(sources))), (), tuple(range(len(own))))
    return Subtopology("1", sources, (), (), sinks, own, (group,) if together else ())


def test_partition_counts_carry_over_to_the_next_subtopology() -> None:
    topology = configure_topology(
        {"a": 3, "b": 5},
        Subtopology("0", ("a", "b"), repartition_sink_topics=("r",)),
        Subtopology("1", (), (), (TopicInfo("log"),), ("s",), (TopicInfo("r"),)),
        Subtopology("2", (), (), (), (), (TopicInfo("s"),)),
    )
    assert topology.task_counts == {"0": 5, "1": 5, "2": 5}
    assert topology.internal_topic_sizes == {"r": 5, "s": 5, "log": 5}
    assert [topic.name for topic in topology.missing_topics] == ["log", "r", "s"]


def test_copartitioned_topics_have_the_same_partition_count() -> None:
    writer = Subtopology("0", ("a",), repartition_sink_topics=("r",))
    topology = configure_topology({"a": 8, "b": 2}, writer, joining_subtopology("b", own=(TopicInfo("r"),)))
    assert (topology.task_counts, topology.internal_topic_sizes) == ({"0": 8, "1": 2}, {"r": 2})


def test_copartitioned_repartition_topics_adopt_an_explicit_partition_count() -> None:
    writer = Subtopology("0", ("a",), repartition_sink_topics=("q", "r"))
    topology = configure_topology({"a": 8}, writer, joining_subtopology(own=(TopicInfo("q", 3), TopicInfo("r"))))
    assert topology.internal_topic_sizes == {"q": 3, "r": 3}


def test_topology_whose_topics_all_exist_is_ready() -> None:
    topology = configure_topology({"a": 1, "log": 1}, Subtopology("0", ("a",), (), (TopicInfo("log"),)))
    assert (topology.is_ready, topology.missing_topics) == (True, [])


@pytest.mark.parametrize(
    ("topics", "subtopologies", "status", "words"),
    [
        ({}, [Subtopology("0", tuple("abcde"))], Status.MISSING_SOURCE_TOPICS,
         "Source topics a, b, c and 2 additional topics are missing."),
        ({"a": 1, "b": 2}, [joining_subtopology("a", "b", own=())], Status.INCORRECTLY_PARTITIONED_TOPICS,
         "Following topics do not have the same number of partitions: [{a=1, b=2}]"),
        ({"a": 2}, [joining_subtopology("a", own=(TopicInfo("r", 3),), sinks=("r",))],
         Status.INCORRECTLY_PARTITIONED_TOPICS,
         "Number of partitions [3] of repartition topic [r] doesn't match number of partitions [2] of the source"
         " topic."),
        ({"a": 2, "log": 1}, [Subtopology("0", ("a",), (), (TopicInfo("log"),))], Status.INCORRECTLY_PARTITIONED_TOPICS,
         "Existing topic log has different number of partitions: expected 2, found 1"),
    ],
)  # fmt: skip
def test_topology_with_unusable_topics_is_not_ready_and_reports_a_status(
    topics: Mapping[str, int], subtopologies: list[Subtopology], status: Status, words: str
) -> None:
    topology = configure_topology(topics, *subtopologies)
    assert (topology.problem, topology.is_ready, topology.missing_topics) == ((status, words), False, ())


@pytest.mark.parametrize(
    "subtopology",
    [
        Subtopology("0"),
        Subtopology("0", (), (), (), ("r",), (TopicInfo("r"),)),
        Subtopology("0", ("a",), (), (), (), (TopicInfo("r"),)),
        Subtopology("0", ("a",), copartition_groups=(CopartitionGroup((1,)),)),
        Subtopology("0", ("a",), copartition_groups=(CopartitionGroup((-1,)),)),
    ],
    ids=["nothing is read", "a loop", "nobody writes it", "no such topic", "no such topic, from the end"],
)
def test_invalid_topology_is_rejected_with_streams_invalid_topology(subtopology: Subtopology) -> None:
    with pytest.raises(Rejected) as rejected:
        configure_topology({"a": 1}, subtopology)
    assert rejected.value.code is ErrorCode.STREAMS_INVALID_TOPOLOGY
