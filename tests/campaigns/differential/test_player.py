"""The results of a program do not depend on the broker's speed."""

from tests.campaigns.differential.runs import play_all
from tests.support.servers.broker import Broker


def test_the_last_batch_has_the_maximum_append_time(tmp_path):
    produce = "produce by=plain records=a time=0"
    program = ["create message.timestamp.type=LogAppendTime", *[produce, produce, "list_offsets time=max"] * 50]

    (results,) = play_all(Broker, tmp_path, [program])

    assert results[3::3] == [f"NONE leader_epoch=0 offset={offset} time=now" for offset in range(1, 100, 2)]
