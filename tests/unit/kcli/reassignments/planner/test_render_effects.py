"""The rendered preview of a plan, for clusters that are too large for a golden test."""

import pytest

from kcli.client.model import Broker, TopicPartition
from kcli.reassignments.model import Disk, ReplicaLayout
from kcli.reassignments.planner.comparison import compare
from kcli.reassignments.planner.effects import estimate_effects
from kcli.reassignments.planner.render_effects import preview_text
from kcli.reassignments.rules.directories import layout_after, order_moves


def lines(racks, size=10**9, rate=10**6, has_disks=True):
    """Render a preview: each broker has one partition, and the first broker's moves to the last.

    Other files use 20% of a disk.
    """
    brokers = {broker: Broker(broker, "", 0, rack) for broker, rack in enumerate(racks)}
    partitions = {("t", broker): (broker,) for broker in brokers}
    layout = ReplicaLayout(
        brokers, partitions, dict.fromkeys(partitions, size), rates=dict.fromkeys(partitions, rate) if rate else {}
    )
    layout = layout._replace(disks=dict.fromkeys(brokers if has_disks else (), Disk(10 * size, free=7 * size)))
    moves = {TopicPartition("t", 0): (len(racks) - 1,)}
    comparison = compare(layout, layout_after(layout, order_moves(layout, moves)))
    return preview_text("Plan", estimate_effects(layout, moves), comparison, [], None).splitlines()


def test_more_than_20_brokers_are_summarized_by_rack():
    assert lines("ab" * 11)[2:11] == [
        "BROKER              DISK            FULL  TRAFFIC           LEADERS    REPLICAS",
        "rack a      before  ###... 11.0 GB  30%   ###... 11.0 MB/s  ###... 11  11",
        "11 brokers  after   ###... 10.0 GB  29%   ###... 10.0 MB/s  ###... 10  10",
        "rack b      before  ###... 11.0 GB  30%   ###... 11.0 MB/s  ###... 11  11",
        "11 brokers  after   ###... 12.0 GB  31%   ###... 12.0 MB/s  ###... 12  12",
        "0           before  ###... 1.0 GB   30%   ###... 1.0 MB/s   ###... 1   1",
        "rack a      after   ...... 0 B      20%   ...... 0 B/s      ...... 0   0",
        "21          before  ###... 1.0 GB   30%   ###... 1.0 MB/s   ###... 1   1",
        "rack b      after   ###### 2.0 GB   40%   ###### 2.0 MB/s   ###### 2   2",
    ]


@pytest.mark.parametrize(
    "racks", [["eu-central-1-the-longest-name-of-a-rack"] * 3, [None] * 30, [*map(str, range(99))]]
)
def test_plan_preview_fits_an_80_by_24_terminal(racks):
    text = lines(racks, size=333 * 10**12, rate=333 * 10**6)
    assert max(map(len, text)) <= 80
    assert len(text) <= 24


def test_unknown_traffic_and_disk_usage_are_not_shown_as_zero():
    text = lines([None, None], rate=None, has_disks=False)
    assert text[3] == "0       before  ######...... 1.0 GB  ?     ?        ######...... 1  1"
