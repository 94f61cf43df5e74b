"""Which partitioner moves the keys of a copy, and what its journal remembers of that."""

import json
from pathlib import Path

import pytest

from kcli.client.model import TopicPartition
from kcli.client.producer.partitioner import partitions_by_key
from kcli.copying import journal, placement
from kcli.copying.history import CopyHistory
from kcli.copying.plan import RangeEnds, Route
from kcli.errors import ConfigurationError
from kcli.records.ranges.key_hash import recognize
from tests.support import ROOT
from tests.support.project.schemas import validate

JAVA, LIBRDKAFKA, SARAMA = "murmur2_random", "consistent_random", "fnv1a_random"
SCHEMA = json.loads((ROOT / "schemas/journal-copy.schema.json").read_text())
# An interrupted copy from 3 partitions to 5, as kcli 1.2.1 saves it.
JOURNAL_OF_1_2 = {
    "subject": {},
    "remaining": [["a", 0, 5, 9], ["a", 1, 0, 0], ["a", 2, 0, 0]],
    "totals": [5, 50, 0, [5, 0, 7, 7]],
    "round": {
        "ranges": [["a", 0, 5, 7]],
        "routes": [["a", "b", 3, 5, 1048588, LIBRDKAFKA]],
        "writes": [["b", 0, 1, 0, 5, 5, 2, 0]],
        "refused": [],
    },
    "complete": False,
    "read": [["a", 0, 7, 0, True]],
    "written": [["b", 0, 5, 0, True]],
    "firstCopies": [["b", 0, 0]],
    "left": [],
}
JOURNAL_OF_2_0 = JOURNAL_OF_1_2 | {
    "round": JOURNAL_OF_1_2["round"] | {"routes": [["a", "b", 3, 3, 1048588, SARAMA, True]]},
    "partitioners": {"a": SARAMA},
    "ends": {"untilMs": 1000, "partitions": [["a", 0]]},
    "sizes": [["b", 0, 50]],
}
JOURNAL_OF_3_0 = JOURNAL_OF_2_0 | {
    "history": {
        "ranges": [["a", 0, 0, 5]],
        "left": [["a", 0, 2, 3]],
        "producerIds": [1, 9],
        "targets": [["b", 0, 1, 4, 0]],
    }
}
# A complete copy of three records, whose target has rejected the second.
COMPLETE_JOURNAL_OF_3_0 = json.loads(Path(__file__).with_name("journal_of_3_0_0.json").read_text())
# A copy that has created its target, and one that has moved the group billing.
JOURNALS_OF_3_1 = [
    json.loads(Path(__file__).with_name(name).read_text())
    for name in ("journal_of_3_1_0.json", "journal_of_3_1_0_with_groups.json")
]


def placed(partitioner: str | None, key_count: int = 60) -> dict[int, set[bytes]]:
    """Return the keys of three partitions. Without a partitioner, the application has chosen the partitions."""
    keys = [b"key-%d" % number for number in range(key_count)]
    places = partitions_by_key(keys, 3, partitioner) if partitioner else {key: int(key[4:]) % 3 for key in keys}
    return {partition: {key for key in keys if places[key] == partition} for partition in range(3)}


def chosen(keys: dict[int, set[bytes]], target_partitions: int, *, is_compacted: bool) -> str | None:
    route = Route("a", "b", 3, target_partitions)
    return placement.choose_partitioner(route, recognize(keys, 3), is_compacted=is_compacted)


@pytest.mark.parametrize("partitioner", [JAVA, LIBRDKAFKA, SARAMA, None])
def test_with_equal_counts_new_keys_follow_the_hash_of_the_source(partitioner) -> None:
    assert chosen(placed(partitioner), 3, is_compacted=True) == partitioner


@pytest.mark.parametrize(
    ("keys", "is_compacted"), [(placed(JAVA), True), ({}, True), (placed(None), False), (placed(LIBRDKAFKA, 8), False)]
)
def test_another_count_gets_javas_hash_if_nothing_speaks_against_it(keys, is_compacted) -> None:
    assert chosen(keys, 5, is_compacted=is_compacted) == JAVA


@pytest.mark.parametrize(
    ("keys", "is_compacted", "suggested"),
    [(placed(SARAMA), False, SARAMA), (placed(LIBRDKAFKA, 8), True, LIBRDKAFKA), (placed(None), True, LIBRDKAFKA)],
)
def test_another_count_never_gets_a_guessed_hash(keys, is_compacted, suggested) -> None:
    with pytest.raises(ConfigurationError, match="were not placed by Java's partitioner") as refusal:
        chosen(keys, 5, is_compacted=is_compacted)
    assert [word for word in refusal.value.advice.split() if "=" in word] == [
        f"partitioner={suggested}",
        f"partitioner={JAVA}",
    ]


def test_a_hash_that_sends_all_keys_to_one_partition_explains_nothing() -> None:
    """With two partitions, FNV-1a depends only on the lowest bit of each byte."""
    keys = {partition: {bytes([partition * 60 + 2 * number]) for number in range(30)} for partition in range(2)}
    assert recognize(keys, 2).fitting_keys == 0


def test_a_hash_is_recognized_before_the_new_partitions_of_a_topic_have_records() -> None:
    assert recognize(placed(LIBRDKAFKA), 7) == ("consistent", 60, 60)


@pytest.mark.parametrize(
    "document", [JOURNAL_OF_1_2, JOURNAL_OF_2_0, JOURNAL_OF_3_0, COMPLETE_JOURNAL_OF_3_0, *JOURNALS_OF_3_1]
)
def test_the_journal_of_each_release_is_saved_again_unchanged(document) -> None:
    validate(document, SCHEMA)
    saved = json.loads(json.dumps(journal.to_document(journal.from_document(document))))
    assert {"subject": document["subject"], **saved} == document


def test_any_earlier_record_may_be_a_copy_if_a_journal_has_no_history() -> None:
    writes = [["b", 0, 1, 0, 5, 5, 2, 0], ["b", 1, 1, 0, 0, 3, 2, 0]]
    fields = {"round": JOURNAL_OF_2_0["round"] | {"writes": writes}, "left": [[["a", 0, 2, 3], "too large"]]}
    history = journal.history_of(journal.from_document(JOURNAL_OF_2_0 | fields))
    assert history == CopyHistory(producer_ids={1}, targets={("b", 0): (0, 0, 5), ("b", 1): (3, 0, 0)})


def test_a_journal_of_3_0_has_not_counted_the_copies_in_another_partition_count() -> None:
    document = COMPLETE_JOURNAL_OF_3_0 | {"history": COMPLETE_JOURNAL_OF_3_0["history"] | {"targets": []}}
    state = journal.from_document(document)
    assert journal.history_of(state) == state.history._replace(targets=dict.fromkeys(state.written, (0, 0, 0)))


def test_a_journal_has_the_moved_groups_the_created_topics_and_a_time() -> None:
    created, moved = map(journal.from_document, JOURNALS_OF_3_1)
    assert (created.history.created_topics, moved.caught_up_ms) == ({"history"}, 1799553692712)
    assert moved.history.moved_groups == {
        "billing": ({("orders", 0): 600, ("orders", 1): 600}, {("archive", 0): 600, ("archive", 1): 600})
    }


def test_a_journal_has_the_partitioners_and_the_ends_of_ranges() -> None:
    state = journal.from_document(JOURNAL_OF_2_0)
    assert (state.partitioners, state.ends) == ({"a": SARAMA}, RangeEnds(1000, frozenset({TopicPartition("a", 0)})))
    assert state.round.routes["a"].moves_new_keys


@pytest.mark.parametrize(
    ("document", "target_partitions", "expected"),
    [
        (JOURNAL_OF_1_2, 5, LIBRDKAFKA),
        (JOURNAL_OF_1_2 | {"round": None}, 5, None),
        (JOURNAL_OF_1_2 | {"round": None, "written": []}, 5, None),
        (JOURNAL_OF_1_2 | {"round": None}, 3, None),
        (JOURNAL_OF_2_0 | {"round": None}, 3, SARAMA),
    ],
)
def test_a_copy_that_has_written_records_keeps_its_placement(document, target_partitions, expected) -> None:
    route, earlier = Route("a", "b", 3, target_partitions), journal.from_document(document)
    assert placement.is_placed(route, earlier, has_all_partitions=True)
    assert placement.earlier_partitioner(route, earlier) == expected


def test_the_placement_is_open_until_a_key_was_moved() -> None:
    earlier = journal.from_document(JOURNAL_OF_1_2 | {"round": None})
    to_an_unwritten_target, from_a_grown_source = Route("a", "c", 3, 5), Route("a", "b", 4, 3)
    assert not placement.is_placed(to_an_unwritten_target, earlier, has_all_partitions=True)
    assert not placement.is_placed(from_a_grown_source, earlier, has_all_partitions=True)


@pytest.mark.parametrize(("partitioner", "moves"), [(JAVA, True), ("random", False)])
def test_only_a_partitioner_with_a_hash_moves_keys_that_get_another_schema_id(partitioner, moves):
    assert placement.with_partitioner(Route("a", "b", 3, 3, None), partitioner).moves_new_keys == moves
