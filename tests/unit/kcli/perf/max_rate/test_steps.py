"""One step of a rate search: what is measured, whether the limit was met, and which bottleneck explains a miss."""

import pytest

from kcli.perf.max_rate.model import Cause, Evidence, Measurement, Outcome, Phase, Step, StepPlan
from kcli.perf.max_rate.plan.bottleneck import find_bottleneck
from kcli.perf.max_rate.plan.judging import judge
from kcli.perf.max_rate.plan.timeline import (
    Arrivals,
    ConsumerReport,
    ProducerReport,
    Timeline,
    add_end_to_end,
    join_reports,
)
from kcli.perf.model import Latencies
from kcli_protocol.records import batch, build

# A record is due every 10 ms: 100 in the warm-up, and 20 in each slice.
PLAN = StepPlan(Phase.RAISE, 100, 1, rest_ms=0, warmup_ms=1000, measured_ms=4000, patience_ms=1050)
REMOTE = Evidence(machine_busy=0.3, process_busy=0.4, congested=0.0, at_brokers=0.9, round_trip_ms=0.5)


def producer(delays_ms: list[float]) -> ProducerReport:
    """Return a producer report in which each record is acknowledged the given delay after it was due."""
    timeline = Timeline(PLAN)
    for index, delay_ms in enumerate(delays_ms):
        timeline.acknowledge(index, [0], 10 * index + delay_ms)
    return ProducerReport(timeline, len(delays_ms), 5000)


def consumer(group: int, gap_ms: float) -> ConsumerReport:
    arrivals = Arrivals(PLAN)
    for index in range(int(5000 / gap_ms)):
        arrivals.add(1, 8 + index * gap_ms)
    return ConsumerReport(group, arrivals, Latencies([(round(800 * gap_ms), 100)]), 5000)


@pytest.mark.parametrize(
    ("delays_ms", "p99_limit_ms", "outcome"),
    [
        pytest.param([5] * 500, 50, Outcome.MET, id="steady"),
        pytest.param([900] * 100 + [5] * 400, 50, Outcome.MET, id="slow warm-up"),
        pytest.param([5] * 300 + [200] * 3 + [5] * 197, 50, Outcome.MET, id="less than 1 % late"),
        pytest.param([5] * 300 + [200] * 5 + [5] * 195, 50, Outcome.SLOW, id="more than 1 % late"),
        pytest.param([5] * 380 + [400] * 120, 1000, Outcome.MET, id="a pause at the end"),
        pytest.param([2000] * 500, 3000, Outcome.MET, id="a long but steady latency"),
        pytest.param([index / 2 for index in range(500)], 1000, Outcome.BEHIND, id="5 % too fast"),
        pytest.param([5] * 200, 1000, Outcome.BEHIND, id="given up"),
    ],
)
def test_step_passes_only_with_low_and_steady_latency(
    delays_ms: list[float], p99_limit_ms: int, outcome: Outcome
) -> None:
    assert judge(PLAN, join_reports([producer(delays_ms)], []), p99_limit_ms) is outcome


def test_any_throttling_fails_a_step() -> None:
    measurement = join_reports([producer([5] * 500)], [consumer(0, 10)._replace(is_throttled=True)])
    assert judge(PLAN, measurement, 50) is Outcome.THROTTLED


def test_slowest_consumer_group_determines_the_lag() -> None:
    keeping_up = join_reports([producer([5] * 500)], [consumer(0, 10), consumer(1, 20), consumer(1, 20)])
    assert (judge(PLAN, keeping_up, 50), keeping_up.lags[-1], keeping_up.read_per_s) == (Outcome.MET, 0, 100)
    lagging = join_reports([producer([5] * 500)], [consumer(0, 10), consumer(1, 12.5)])
    assert (judge(PLAN, lagging, 50), lagging.lags[-1], lagging.read_per_s) == (Outcome.LAGGING, 100, 80)


@pytest.mark.parametrize("delay_ms", [130, 390, 610, 790, 950])
def test_sawtooth_lag_between_fetches_does_not_count_as_growing(delay_ms: int) -> None:
    arrivals = Arrivals(PLAN)
    for fetch in range(2, 5000 // delay_ms + 1):
        arrivals.add(delay_ms // 10, fetch * delay_ms)
    measurement = join_reports([producer([5] * 500)], [ConsumerReport(0, arrivals, Latencies(), 5000)])
    assert judge(PLAN, measurement, 50) is Outcome.MET


def test_slowest_consumer_group_determines_the_end_to_end_latency() -> None:
    late = consumer(1, 10)._replace(end_to_end=Latencies([(90_000, 100)]))
    measurement = join_reports([producer([5] * 500)], [consumer(0, 10), late])
    assert [judge(PLAN, measurement, 50, limit_ms) for limit_ms in (None, 90, 89)] == ["met", "met", "late"]


def test_rate_step_fails_the_end_to_end_limit_if_a_consumer_measured_no_latency() -> None:
    unknown = consumer(1, 10)._replace(end_to_end=Latencies())
    assert judge(PLAN, join_reports([producer([5] * 500)], [consumer(0, 10), unknown]), 50, 1000) is Outcome.LATE


@pytest.mark.parametrize(
    ("timestamps", "counts"), [((100, 102, 104), {10_000: 1, 8000: 1, 6000: 1}), ((100, 100), {10_000: 2})]
)
def test_end_to_end_latency_is_measured_from_the_record_timestamp(
    timestamps: tuple[int, ...], counts: dict[int, int]
) -> None:
    head = batch.header(build.build([batch.Record(0, timestamp, None, b"v") for timestamp in timestamps]))
    latencies = Latencies()
    add_end_to_end(latencies, head, read_ms=110)
    assert latencies.counts == counts


def test_produce_latency_is_measured_from_the_scheduled_send_time_of_each_record() -> None:
    timeline = Timeline(PLAN)
    timeline.acknowledge(98, range(4), 1030)
    assert [part.counts for part in timeline.latencies[:2]] == [{50_000: 1, 40_000: 1}, {30_000: 1, 20_000: 1}]


def test_timeline_accepts_acknowledgements_with_gaps_in_record_indexes() -> None:
    timeline = Timeline(PLAN)
    timeline.acknowledge(90, [7, 9, 12], 1030)
    assert [part.counts for part in timeline.latencies[:2]] == [{60_000: 1, 40_000: 1}, {10_000: 1}]
    assert timeline.arrivals.records == 3


def test_latency_of_an_unacknowledged_record_is_the_time_that_it_has_waited_so_far() -> None:
    timeline = Timeline(PLAN)
    timeline.close(stopped_ms=1055, elapsed_ms=3000)
    assert [part.counts for part in timeline.latencies[:3]] == [{2_009_984: 100}, {1_949_952: 6}, {}]
    assert timeline.unacknowledged == 106


def cause_of(outcome: Outcome, evidence: Evidence, *, runs_here: bool = False, lacks_producers: bool = False) -> Cause:
    step = Step(PLAN, Measurement(Latencies([(80_000, 100)]), 0, [], [], 100, 5000, evidence=evidence), outcome)
    return find_bottleneck(
        step, [step._replace(outcome=Outcome.MET), step], runs_here=runs_here, lacks_producers=lacks_producers
    ).cause


@pytest.mark.parametrize(
    ("outcome", "changes", "cause"),
    [
        (Outcome.THROTTLED, {"machine_busy": 1.0}, Cause.QUOTA),
        (Outcome.BEHIND, {}, Cause.CLUSTER),
        (Outcome.SLOW, {"machine_busy": 1.0, "process_busy": 0.01}, Cause.CLUSTER),
        (Outcome.BEHIND, {"process_busy": 0.95}, Cause.PROCESSORS),
        (Outcome.BEHIND, {"machine_busy": 0.97}, Cause.PROCESSORS),
        (Outcome.SLOW, {"delayed_here": 0.02}, Cause.PROCESSORS),
        (Outcome.BEHIND, {"congested": 0.8, "at_brokers": 0.1}, Cause.NETWORK),
        (Outcome.SLOW, {"round_trip_ms": 70, "at_brokers": 0.1}, Cause.NETWORK),
        (Outcome.BEHIND, {"congested": 0.2, "at_brokers": 0.3}, Cause.UNKNOWN),
        (Outcome.BEHIND, Evidence(process_busy=0.4)._asdict(), Cause.UNKNOWN),
        (Outcome.LAGGING, {}, Cause.UNKNOWN),
    ],
)
def test_bottleneck_is_attributed_only_with_supporting_evidence(
    outcome: Outcome, changes: dict[str, float], cause: Cause
) -> None:
    assert cause_of(outcome, REMOTE._replace(**changes)) is cause


def test_network_is_not_the_bottleneck_if_tail_latency_far_exceeds_the_round_trip() -> None:
    latencies = Latencies([(8000, 95), (80_000, 5)])
    step = Step(
        PLAN, Measurement(latencies, 0, [], [], 100, 5000, evidence=REMOTE._replace(round_trip_ms=6)), Outcome.SLOW
    )
    assert find_bottleneck(step, [step], runs_here=False, lacks_producers=False).cause is Cause.CLUSTER


@pytest.mark.parametrize(("pauses_ms", "share"), [([60], 0.005), ([60] * 10, 0.05), ([30] * 50, 0)])
def test_producer_pauses_count_only_if_they_explain_the_slowest_records(pauses_ms: list[int], share: float) -> None:
    measurement = join_reports([producer([80] * 500)._replace(pauses_ms=pauses_ms)], [])
    assert measurement.evidence.delayed_here == pytest.approx(share)


def test_bottleneck_is_unknown_if_the_machine_is_busy_but_kcli_uses_little_cpu() -> None:
    evidence = REMOTE._replace(machine_busy=1.0, process_busy=0.01)
    assert cause_of(Outcome.LAGGING, evidence, runs_here=True) is Cause.UNKNOWN


def test_network_is_not_blamed_for_brokers_on_the_same_machine() -> None:
    assert cause_of(Outcome.LAGGING, REMOTE._replace(at_brokers=0.1), runs_here=True) is Cause.CLUSTER


def test_the_cluster_is_not_blamed_if_more_producers_might_help() -> None:
    assert cause_of(Outcome.BEHIND, REMOTE, lacks_producers=True) is Cause.UNKNOWN
