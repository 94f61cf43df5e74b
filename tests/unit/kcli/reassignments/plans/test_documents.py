"""Reassignment documents, and whether a plan still fits the cluster."""

import json
from pathlib import Path
from typing import Any

import jsonschema
import pytest
from hypothesis import given
from hypothesis import strategies as st

from kcli.client.model import TopicPartition
from kcli.client.model.moves import LogDirectory, ReassignmentPlan, ReplicaKey, StoredReplica, TargetReplicas
from kcli.reassignments.plans import checks, documents
from kcli.reassignments.plans.partition_status import log_dir_statuses

SCHEMA = json.loads((Path(__file__).parents[5] / "schemas/reassignment.schema.json").read_text())
VALIDATOR = jsonschema.Draft202012Validator(SCHEMA)
ODD: st.SearchStrategy[Any] = st.sampled_from(
    [None, True, 0, -1, 1 << 40, 1.0, 1.5, "", "a", [], [0], [-1], ["any"], [""], {}, {"partitions": []}]
)


def odd(fields: tuple[str, ...], usual: dict[str, Any]) -> st.SearchStrategy[Any]:
    """Return a strategy for `usual` with some fields removed or replaced by unusual values."""
    changed = st.dictionaries(st.sampled_from(fields), ODD, max_size=2)
    missing_fields = st.sets(st.sampled_from(fields), max_size=1)
    return st.builds(
        lambda new, less: {k: v for k, v in (usual | new).items() if k not in less}, changed, missing_fields
    )


ROW = odd(
    ("topic", "partition", "replicas", "log_dirs"),
    {"topic": "a", "partition": 0, "replicas": [1, 2], "log_dirs": ["any", "/a"]},
)
ROWS = st.lists(st.one_of(ROW, ROW, ODD), max_size=2)
DOCUMENT = ROWS.flatmap(
    lambda partitions: odd(
        ("version", "partitions", "cluster_id", "former"),
        {
            "version": 1,
            "partitions": partitions,
            "cluster_id": "c",
            "former": {"version": 1, "partitions": partitions[:1]},
        },
    )
)


@given(st.one_of(DOCUMENT, ODD))
def test_fast_plan_check_accepts_only_schema_valid_documents(document: Any) -> None:
    assert not documents.is_valid_plan(document) or VALIDATOR.is_valid(document)


TOPICS = jsonschema.Draft202012Validator(
    json.loads((Path(__file__).parents[5] / "schemas/topics-to-move.schema.json").read_text())
)
TOPIC_ROWS = st.lists(odd(("topic",), {"topic": "a"}) | ODD, max_size=2)


@given(TOPIC_ROWS.flatmap(lambda topics: odd(("version", "topics"), {"version": 1, "topics": topics})) | ODD)
def test_fast_topics_check_accepts_only_schema_valid_documents(document: Any) -> None:
    assert not documents.is_valid_topics_document(document) or TOPICS.is_valid(document)


def test_fast_topics_check_accepts_a_typical_document() -> None:
    assert documents.is_valid_topics_document({"version": 1, "topics": [{"topic": "orders"}]})


@pytest.mark.parametrize(
    "text",
    [
        "{}",
        '{"partitions": [{"topic": "a", "partition": 0, "replicas": [1]}]}',
        '{"version": 1, "partitions": [{"topic": "a", "partition": 0, "replicas": [1], "log_dirs": ["any"]}],'
        ' "cluster_id": "c", "former": {"version": 1, "partitions": []}, "other": 5}',
    ],
)
def test_fast_plan_check_accepts_typical_plans(text: str) -> None:
    assert documents.is_valid_plan(json.loads(text))


@pytest.mark.parametrize("partition", [-1, 1 << 31, True, 1.0, "0"])
def test_fast_plan_check_rejects_invalid_partition_numbers(partition: object) -> None:
    assert not documents.is_valid_plan({"partitions": [{"topic": "a", "partition": partition, "replicas": [1]}]})


@pytest.mark.parametrize(("now", "changes"), [((1, 2), 0), ((2, 1), 0), ((3, 4), 0), ((1, 3), 1)])
def test_plan_is_stale_for_a_partition_whose_replicas_are_neither_original_nor_planned(
    now: tuple[int, ...], changes: int
) -> None:
    plan = ReassignmentPlan((TargetReplicas("a", 0, (3, 4)),), "c", {TopicPartition("a", 0): (1, 2)})
    assert len(checks.changed_partitions(plan, {TopicPartition("a", 0): now})) == changes


def test_replica_in_an_offline_log_dir_is_reported_as_having_no_directory() -> None:
    offline = LogDirectory("/b", 56, (StoredReplica("a", 0, 5, 0, False),))
    (status,) = log_dir_statuses({ReplicaKey("a", 0, 1): "/b"}, {1: (offline,)})
    assert status.state == "no directory"
