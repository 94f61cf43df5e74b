from kcli.client.model import Partition, Topic
from kcli.monitor.json_output import overview
from kcli.monitor.rates import bytes_in, compute_state, records_out, replica_spread, trend
from kcli.monitor.state import DoctorResult
from kcli.monitor.traffic import ALL_TOPICS, TrafficCounters
from tests.unit.kcli.monitor.polls import poll, state_after

ORDERS = "broker 1 2\ntopic orders 1:12:12 2:21:21\n"


def test_rates_are_computed_from_two_polls(tmp_path) -> None:
    state = state_after(
        tmp_path, ORDERS + "log orders 0 0 100 1 1", ORDERS + "log orders 0 0 150 1 1\nlog orders 1 0 50 1 1"
    )
    orders = state.topics["orders"]
    assert (orders.records, orders.records_in) == (200, 10.0)
    assert orders.bytes_in == 10.0 * orders.size / 200


def test_a_recreated_topic_has_no_negative_rate(tmp_path) -> None:
    state = state_after(tmp_path, ORDERS + "log orders 0 0 100 1 1", ORDERS + "log orders 0 0 5 1 1")
    assert state.topics["orders"].records_in == 0


def test_a_lag_is_a_lower_bound_if_the_log_has_lost_records_before_the_offset(tmp_path) -> None:
    regrown = ORDERS + "log orders 0 0 9\nepoch orders 0 3 4\ngroup g Classic consumer Empty\ncommit g orders 0 {} 2"
    (before_loss,), (after_loss,) = (
        compute_state(None, poll(tmp_path, regrown.format(offset)), {}).groups for offset in (4, 9)
    )
    assert (before_loss.lag, before_loss.is_complete) == (5, True)
    assert (after_loss.lag, after_loss.is_complete, after_loss.lag_ms) == (0, False, None)


def test_values_of_an_unreachable_broker_are_unknown(tmp_path) -> None:
    state = state_after(tmp_path, ORDERS, ORDERS + "mute 2")
    assert state.topics["orders"].size is None


def test_a_topic_is_not_idle_just_because_its_reachable_partitions_are(tmp_path) -> None:
    offline = "broker 1 2\ntopic orders 1:12:12 -:2:2\n"
    assert state_after(tmp_path, ORDERS, offline).topics["orders"].records_in is None
    assert state_after(tmp_path, ORDERS, offline + "log orders 0 0 50 1 1").topics["orders"].records_in == 5


def test_a_cluster_that_reports_no_quorum_still_has_known_partitions(tmp_path) -> None:
    state = compute_state(None, poll(tmp_path, ORDERS)._replace(quorum=None), {})
    assert state.partition_counts["orders"] == (0, 0)


def test_consumption_is_unknown_while_a_coordinator_is_silent(tmp_path) -> None:
    reading = ORDERS + "log orders 0 0 100 1 1\ngroup g Classic consumer Stable\ncommit g orders 0 "
    assert records_out(state_after(tmp_path, reading + "0", reading + "50")) == 5
    assert records_out(state_after(tmp_path, reading + "0", reading + "50\nmute 2")) is None


def test_health_is_good_only_after_the_checks_have_run(tmp_path) -> None:
    state = state_after(tmp_path, ORDERS, ORDERS)
    levels = [overview(state, result, ())["health"]["level"] for result in (None, DoctorResult(0, ()))]
    assert levels == ["unknown", "good"]


def test_a_group_that_reads_faster_than_records_are_written_catches_up(tmp_path) -> None:
    group = "group g Classic consumer Stable\nmember g m-1 orders:0\n"
    state = state_after(
        tmp_path,
        f"{ORDERS}{group}log orders 0 0 1000 1 1\ncommit g orders 0 0",
        f"{ORDERS}{group}log orders 0 0 1100 1 1\ncommit g orders 0 500",
    )
    (group_lag,) = state.groups
    assert (group_lag.lag, group_lag.rate_in, group_lag.rate_out, group_lag.catch_up_s) == (600, 10.0, 50.0, 15.0)


def test_replica_spread_and_skew_are_fractions_of_all_brokers() -> None:
    partitions = [Partition(number, 1, (1, 2), (1, 2)) for number in range(3)]
    assert replica_spread(Topic("orders", "", tuple(partitions)), [1, 2, 3, 4]) == (0.5, 0.5, 0.25)
    assert replica_spread(Topic("orders", "", tuple(partitions)), []) == (0, 0, 0)


def test_small_lag_changes_count_as_a_steady_trend() -> None:
    assert [trend(*lags) for lags in [(0, 100), (0, 101), (9000, 9900), (9000, 8000), (None, 5), (5, None)]] == [
        "steady", "growing", "steady", "shrinking", None, None,
    ]  # fmt: skip


def test_byte_rates_are_estimated_unless_all_brokers_report_them(tmp_path) -> None:
    before, now = poll(tmp_path, ORDERS), poll(tmp_path, f"{ORDERS}log orders 0 0 50 1 1", 10_000)
    then = TrafficCounters(0, {ALL_TOPICS: 0}, {ALL_TOPICS: 0}, 0, None)
    later = TrafficCounters(10_000, {ALL_TOPICS: 5_000, "orders": 4_000}, {ALL_TOPICS: 0}, 70, None)
    state = compute_state(before._replace(traffic={1: then}), now._replace(traffic={1: later}), {})
    both = compute_state(before._replace(traffic={1: then, 2: then}), now._replace(traffic={1: later, 2: later}), {})
    orders = state.topics["orders"]
    assert (state.traffic, orders.bytes_in, orders.bytes_out) == (None, 5.0 * orders.size / 50, None)
    assert state.traffic_by_broker[1].requests == 7
    assert (both.topics["orders"].bytes_in, both.topics["orders"].bytes_out, bytes_in(both)) == (800, 0, 1_000)
