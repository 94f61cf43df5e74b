"""Which silences of a partition are stalls."""

import pytest

from kcli.client.model import TopicPartition
from kcli.perf.stall_watch import StallWatch

PARTITION = TopicPartition("orders", 0)
REVOKED = None


@pytest.mark.parametrize(
    ("checks", "stall_ms"),
    [
        pytest.param([(1000, 0, 0), (3400, 0, 0), (3500, 3500, 9)], 0, id="a short silence"),
        pytest.param([(1000, 1000, 0), (6000, 1000, 0), (6100, 6100, 9)], 4500, id="records follow"),
        pytest.param([(1000, 1000, 0), (6000, 1000, 0), (6100, 6100, 0), (7000, 7000, 9)], 4500, id="a retry follows"),
        pytest.param([(1000, 1000, 0), (6000, 1000, 0), (6100, 6100, 0)], 0, id="an idle partition"),
        pytest.param([(1000, 1000, 0), (6000, 1000, 0)], 4500, id="it continues"),
        pytest.param([(1000, 1000, 0), (6000, 6000, 9)], 0, id="the consumer was busy"),
        pytest.param([(1000, 1000, 0), (2000, REVOKED, 0), (9000, 0, 0), (9100, 9100, 9)], 0, id="a rebalance"),
    ],
)
def test_a_stall_is_a_long_silence_during_which_records_may_have_waited(checks, stall_ms):
    watch = StallWatch(start_ms=0, max_wait_ms=500)
    for polled_ms, served_ms, position in checks:
        watch.check(polled_ms, {} if served_ms is REVOKED else {PARTITION: served_ms}, {PARTITION: position})
    assert watch.longest_ms == stall_ms
