"""The effects of a plan, before it is carried out."""

from kcli.reassignments.model import BrokerChange, BrokerLoad, MovePreview
from kcli.reassignments.plan.preview import preview
from tests.support.replica_layouts import text

LAYOUT = text("0:12 1:23", "1a 2b 3c", "0:100 1:50")


def test_loads_bytes_and_time() -> None:
    assert preview(LAYOUT, {("t", 0): (3, 2)}, throttle=30, disks={3: (1000, 600)}) == MovePreview(
        (
            BrokerChange(1, "a", BrokerLoad(1, 1, 100), BrokerLoad(0, 0, 0), 0, None),
            BrokerChange(2, "b", BrokerLoad(2, 1, 150), BrokerLoad(2, 1, 150), 0, None),
            BrokerChange(3, "c", BrokerLoad(1, 0, 50), BrokerLoad(2, 1, 150), 100, 500),
        ),
        1,
        1,
        100,
        4,
        (),
    )


def test_the_time_includes_what_is_written_meanwhile() -> None:
    effects = preview(LAYOUT._replace(rates={("t", 0): 10}), {("t", 0): (3, 2)}, throttle=30)
    assert (effects.seconds, effects.warnings) == (5, ())


def test_a_throttle_below_the_write_rate_has_no_time_but_a_warning() -> None:
    effects = preview(LAYOUT._replace(rates={("t", 0): 2_000_000}), {("t", 0): (3, 2)}, throttle=1_000_000)
    assert (effects.seconds, effects.warnings) == (
        None,
        ("this can never end at a throttle of 1.0 MB/s: t-0 grows by 2.0 MB/s. Use a throttle of 8MB or more.",),
    )


def test_an_empty_plan() -> None:
    effects = preview(LAYOUT, {}, throttle=1)
    assert (effects.partitions, effects.replicas, effects.size, effects.seconds, effects.warnings) == (0, 0, 0, 0, ())


def test_warnings() -> None:
    moves = {("t", 0): (1,), ("t", 1): (2, 1)}
    assert preview(LAYOUT, moves, min_isr={"t": 2}).warnings == (
        "t would have 1 replica(s), and its min.insync.replicas is 2: no producer with acks=all could write",
    )
    assert preview(LAYOUT, {("t", 1): (2, 1)}, min_isr={"t": 2}).warnings == (
        "t would have as many replicas as its min.insync.replicas, 2: "
        "each restart of a broker stops producers with acks=all",
    )
    assert preview(LAYOUT, {("t", 0): (3, 2)}, disks={3: (1000, 80)}).warnings == (
        "broker 3 has not enough disk space: 20 bytes are missing",
    )
    assert preview(LAYOUT, {("t", 0): (3, 2)}, disks={3: (1000, 110)}).warnings == (
        "broker 3 would have only 10 bytes left",
    )


def test_a_warning_names_partitions_that_would_be_in_fewer_racks() -> None:
    layout = text(" ".join(f"{index}:12" for index in range(7)), "1a 2b 3b")
    moves = {("t", index): (3, 2) for index in range(7)}
    assert preview(layout, moves).warnings == ("in fewer racks than now: t-0, t-1, t-2, t-3, t-4 and 2 more",)
