"""The comparison ignores a known difference only in the situation that causes it."""

import pytest

from kcli_protocol.ids import NO_LEADER
from tests.campaigns.differential.decisions.controller_steps import ControllerStep, Outcome
from tests.campaigns.differential.decisions.mismatches import Mismatch, find_mismatches, known_case
from tests.campaigns.differential.decisions.runs import COMPONENTS
from tests.campaigns.differential.known_differences import NO_DIRECTORY, agree
from tests.support import ROOT
from tests.unit.server.metadata.controller.partition_images import ONE, ZERO, image, partition


@pytest.mark.parametrize(("segments", "is_known"), [("0.log 1.log", True), ("1.log", False), ("1.log 2.log", False)])
def test_kafka_may_miss_a_timestamp_only_after_an_emptied_segment(segments, is_known):
    files = f"{segments} partition.metadata\n1.log: 1..1 epoch=0 78B create=now/now t1/1/-1 marker 1:abort@now"
    kafka_results = [files, "NONE leader_epoch=-1 offset=-1 time=none"]
    kcli_result = "NONE leader_epoch=0 offset=1 time=now"

    assert agree(["compact", "list_offsets time=-10"], kafka_results, kcli_result) == is_known


@pytest.mark.parametrize(
    ("offset", "ending", "is_known"),
    [
        (6, "", True),
        (5, "", False),
        (0, " next_segment=5\n0..4 epoch=0", True),
        (0, " next_segment=5\n0..2 epoch=0", False),
        (0, "\n0..4 epoch=0", False),
    ],
)
def test_kcli_may_wait_longer_than_kafka_only_without_a_backlog(offset, ending, is_known):
    result = "NONE high_watermark=9 last_stable_offset=5 log_start_offset=0 aborted=[] waits={}" + ending
    step = f"fetch offset={offset} isolation=1 min_bytes=6000"

    assert agree([step], [result.format(False)], result.format(True)) == is_known


@pytest.mark.parametrize(
    ("segments", "batches", "is_known"),
    [("0.log", "", True), ("3.log", "", False), ("0.log 3.log", "", False), ("0.log", "\n0.log: 0..0 epoch=0", False)],
)
def test_kcli_may_lack_the_directory_only_of_a_log_that_has_never_had_a_record(segments, batches, is_known):
    files = f"{segments} leader-epoch-checkpoint partition.metadata\nepochs: [(0, 0)]{batches}"

    assert agree(["files"], [files], NO_DIRECTORY) == is_known


@pytest.mark.parametrize("component", COMPONENTS)
def test_each_known_difference_has_a_row_in_the_manual(component):
    manual = (ROOT / "docs/reference/broker-compatibility.md").read_text(encoding="utf-8")

    assert [case for case in COMPONENTS[component].known_differences if f"\n| {case} | " not in manual] == []


@pytest.mark.parametrize(
    ("replicas", "elr", "case"),
    [((ZERO, ONE), (), "all replicas of a partition have crashed"), ((ZERO, ONE), (ONE,), None), ((ZERO,), (), None)],
)
def test_kcli_may_keep_a_partition_offline_only_to_compare_logs(replicas, elr, case):
    offline = image(partition(replicas, (), leader=NO_LEADER, eligible_leader_replicas=elr, last_known_elr=(ZERO,)))
    online = image(partition(replicas, (ZERO,), leader_recovery_state=1))
    step = ControllerStep("heartbeat", None, None, before=offline, kafka=Outcome(online), kcli=Outcome(offline))

    known_differences = COMPONENTS["controller"].known_differences
    assert {known_case(known_differences, step, mismatch) for mismatch in step.mismatches} == {case}


def test_mismatches_include_nested_and_missing_fields():
    kafka = {"members": [{"epoch": 1}, {"epoch": 2}], "state": "Stable"}
    kcli = {"members": [{"epoch": 1}, {"epoch": 3}], "leader": "a"}

    assert [*find_mismatches(kafka, kcli)] == [
        Mismatch(("members", "epoch"), 2, 3),
        Mismatch(("state",), "Stable", None),
        Mismatch(("leader",), None, "a"),
    ]
