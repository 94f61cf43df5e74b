"""The comparison ignores a known difference only in the situation that causes it."""

import pytest

from tests.campaigns.differential.known_differences import agree


@pytest.mark.parametrize(("segments", "is_known"), [("0.log 1.log", True), ("1.log", False), ("1.log 2.log", False)])
def test_kafka_may_miss_a_timestamp_only_after_an_emptied_segment(segments, is_known):
    files = f"{segments} partition.metadata\n1.log: 1..1 epoch=0 78B create=now/now t1/1/-1 marker 1:abort@now"
    kafka_results = [files, "NONE leader_epoch=-1 offset=-1 time=none"]
    kcli_result = "NONE leader_epoch=0 offset=1 time=now"

    assert agree(["compact", "list_offsets time=-10"], kafka_results, kcli_result) == is_known
