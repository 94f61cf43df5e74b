"""Reassignment documents, and whether a plan still fits the cluster."""

import json
from contextlib import nullcontext
from pathlib import Path
from typing import Any

import jsonschema
import pytest
from hypothesis import given
from hypothesis import strategies as st

from kcli.client.model import TopicPartition
from kcli.client.model.moves import LogDirectory, ReassignmentPlan, ReplicaKey, StoredReplica, TargetReplicas
from kcli.errors import ConfigurationError
from kcli.files import documents
from kcli.reassignments.rules import checks
from kcli.reassignments.rules.partition_status import log_dir_statuses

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
def test_a_plan_is_accepted_exactly_if_it_matches_its_schema(document: Any) -> None:
    with nullcontext() if VALIDATOR.is_valid(document) else pytest.raises(ConfigurationError):
        documents.check(document, "reassignment", "plan.json")


@pytest.mark.parametrize("partition", [-1, 1 << 31, 1 << 70, True, 1.5, "0"])
def test_an_invalid_partition_number_is_reported_with_its_place(partition: object) -> None:
    rows = [{"topic": "a", "partition": number, "replicas": [1]} for number in (0, partition)]
    with pytest.raises(ConfigurationError, match=r"partitions\[1\].partition"):
        documents.check({"partitions": rows}, "reassignment", "plan.json")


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
