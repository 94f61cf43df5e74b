"""The effects of a plan, before it is carried out."""

from kcli.client.model import TopicPartition
from kcli.reassignments.model import BrokerChange, BrokerLoad, Disk, MovePreview
from kcli.reassignments.planner.effects import estimate_effects
from tests.support.sample_data.replica_layouts import text

LAYOUT = text("0:12 1:23", "1a 2b 3c", "0:100 1:50")


def with_disk(broker, free):
    return LAYOUT._replace(disks={broker: Disk(1000, free)})


def test_preview_reports_broker_loads_copied_bytes_and_duration() -> None:
    assert estimate_effects(with_disk(3, free=600), {TopicPartition("t", 0): (3, 2)}, throttle=30) == MovePreview(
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


def test_estimated_duration_includes_concurrent_writes() -> None:
    effects = estimate_effects(
        LAYOUT._replace(rates={TopicPartition("t", 0): 10}), {TopicPartition("t", 0): (3, 2)}, throttle=30
    )
    assert (effects.seconds, effects.warnings) == (5, ())


def test_throttle_below_the_write_rate_gives_a_warning_and_no_duration() -> None:
    effects = estimate_effects(
        LAYOUT._replace(rates={TopicPartition("t", 0): 2_000_000}), {TopicPartition("t", 0): (3, 2)}, throttle=1_000_000
    )
    assert (effects.seconds, effects.warnings) == (
        None,
        (
            "the reassignment cannot finish at a throttle of 1.0 MB/s: t-0 grows by 2.0 MB/s. Use a throttle of 8MB "
            "or more.",
        ),
    )


def test_preview_of_an_empty_plan_has_no_effects() -> None:
    effects = estimate_effects(LAYOUT, {}, throttle=1)
    assert (effects.partitions, effects.replicas, effects.size, effects.seconds, effects.warnings) == (0, 0, 0, 0, ())


def test_predicted_free_space_includes_departing_replicas() -> None:
    effects = estimate_effects(with_disk(1, free=600), {TopicPartition("t", 0): (3, 2), TopicPartition("t", 1): (2, 1)})
    assert (effects.brokers[0].incoming, effects.brokers[0].free) == (50, 650)


def test_preview_warns_if_replication_factor_drops_below_min_isr() -> None:
    assert estimate_effects(LAYOUT, {TopicPartition("t", 0): (1,)}, min_isr={"t": 2}).warnings == (
        "t would have 1 replica, and min.insync.replicas is 2: writes with acks=all are then acknowledged by only 1, "
        "or fail before Kafka 3.7",
    )
    assert estimate_effects(LAYOUT, {TopicPartition("t", 1): (2, 1)}, min_isr={"t": 2}).warnings == ()


def test_preview_warns_if_replication_factor_drops_and_min_isr_is_unknown() -> None:
    assert estimate_effects(LAYOUT, {TopicPartition("t", 0): (1,)}).warnings == (
        "t would have fewer replicas, and min.insync.replicas is unknown",
    )
    assert estimate_effects(LAYOUT, {TopicPartition("t", 0): (1, 2, 3)}).warnings == ()


def test_min_isr_warning_for_many_topics_is_combined() -> None:
    layout = LAYOUT._replace(partitions={TopicPartition(topic, 0): (1, 2, 3) for topic in "abcdefg"})
    moves = dict.fromkeys(layout.partitions, (1, 2))
    assert estimate_effects(layout, moves, min_isr=dict.fromkeys("abcdefg", 2)).warnings == (
        "a, b, c, d, e and 2 more would have 2 replicas, equal to min.insync.replicas: "
        "every broker restart will block producers with acks=all",
    )


def test_a_warning_names_a_disk_that_would_be_nearly_full() -> None:
    moves = {TopicPartition("t", 0): (3, 2)}
    assert estimate_effects(with_disk(3, free=80), moves).warnings == (
        "broker 3 does not have enough disk space: it needs another 20 bytes",
    )
    assert estimate_effects(with_disk(3, free=110), moves).warnings == ("broker 3 would have only 10 bytes left",)


def test_a_warning_names_partitions_that_would_have_three_of_four_replicas_in_one_rack() -> None:
    layout = text("0:1234", "1a 2a 3b 4b 5a")
    assert estimate_effects(layout, {TopicPartition("t", 0): (1, 2, 3, 5)}).warnings == (
        "less evenly spread across racks than now: t-0",
    )


def test_a_warning_names_partitions_that_would_be_in_fewer_racks() -> None:
    layout = text(" ".join(f"{index}:12" for index in range(7)), "1a 2b 3b")
    moves = {TopicPartition("t", index): (3, 2) for index in range(7)}
    assert estimate_effects(layout, moves).warnings == ("in fewer racks than now: t-0, t-1, t-2, t-3, t-4 and 2 more",)
