"""The rates of a log that a steady producer fills while kcli queries it: each is right, or a range with a reason."""

import time
from random import Random

import pytest

from kcli.client.model import ZERO_ID, ConfigEntry, Partition, Topic, TopicPartition
from kcli.client.model.moves import LogDirectory, StoredReplica
from kcli.client.model.offsets import LogPosition
from kcli.client.model.transactions import ActiveProducer
from kcli.commands.topics.traffic import rate_render
from kcli.commands.topics.traffic.rate_queries import query_traffic
from kcli.commands.topics.traffic.rates import Caveat, Period, Range, Rates, TopicTraffic
from kcli.text.tables import on_terminal
from kcli_protocol.special_timestamps import EARLIEST, LATEST
from tests.support.thorough import seeds

PARTITION = TopicPartition("orders", 0)
ORDERS = Topic("orders", ZERO_ID, (Partition(0, 1, (1,), (1,)),))
START_MS = 1_700_000_000_000
PERIOD_MS = 60_000
STEP_MS = 20
RATE = 1000 / STEP_MS
RECORD_BYTES = 100


class SteadyLog:
    """The leader of a log that has got a record of 100 bytes every 20 ms. Each call takes `call_ms`.

    shift_ms   for an offset, how far its timestamp is from the time at which it was produced
    first_kept the offsets before it are removed by compaction
    dead_bytes those of records before `start` that are still in a segment
    """

    def __init__(self, age_ms=180_000, *, shift_ms=lambda offset: 0, start=0, first_kept=0, dead_bytes=0, **fields):
        self.now_ms = START_MS + age_ms
        self.shift_ms = shift_ms
        self.start = start
        self.first_kept = max(start, first_kept)
        self.dead_bytes = dead_bytes
        self.configs = fields.get("configs", {"cleanup.policy": "compact" if first_kept else "delete"})
        self.producers = fields.get("producers", ())
        self.call_ms = fields.get("call_ms", 1)
        self.last_ms = self.now_ms - fields.get("idle_ms", -PERIOD_MS)

    def end(self):
        return (min(self.now_ms, self.last_ms) - START_MS) // STEP_MS

    def position(self, time_ms):
        if time_ms in (EARLIEST, LATEST):
            return LogPosition(self.start if time_ms == EARLIEST else self.end())
        for offset in range(self.first_kept, self.end()):
            if (timestamp_ms := START_MS + offset * STEP_MS + self.shift_ms(offset)) >= time_ms:
                return LogPosition(offset, timestamp_ms)
        return LogPosition(-1)

    def look_up_offsets(self, lookups):
        self.now_ms += self.call_ms
        return {lookup: self.position(lookup[1]) for lookup in lookups}

    def list_offsets(self, times):
        return {partition: position for (partition, _), position in self.look_up_offsets(times.items()).items()}

    def describe_log_dirs(self, brokers, partitions):
        self.now_ms += self.call_ms
        size = (self.end() - self.first_kept) * RECORD_BYTES + self.dead_bytes
        return {1: (LogDirectory("/data", 0, (StoredReplica(*PARTITION, size, 0, False),)),)}

    def describe_configs(self, resources, names):
        return {resources[0]: tuple(ConfigEntry(name, value, "DEFAULT_CONFIG") for name, value in self.configs.items())}

    def describe_producers(self, partitions):
        return {PARTITION: self.producers}

    def pause(self, seconds):
        self.now_ms += round(1000 * seconds)


@pytest.fixture
def traffic_of(monkeypatch):
    def query(log, period_ms=PERIOD_MS):
        monkeypatch.setattr(time, "time_ns", lambda: log.now_ms * 1_000_000)
        return query_traffic(log, [ORDERS], log.now_ms - period_ms).topics["orders"]

    return query


def producer(coordinator_epoch, last_timestamp_ms, start=None):
    return [ActiveProducer(7, 0, coordinator_epoch, 0, last_timestamp_ms, start)]


@pytest.mark.parametrize(
    ("fields", "period_ms"),
    [
        pytest.param({}, PERIOD_MS, id="steady"),
        pytest.param({"age_ms": 20_000}, 20_000, id="new"),
        pytest.param({"age_ms": 40_000, "call_ms": 900}, 40_900, id="new and distant"),
        pytest.param({"start": 8000}, 20_000, id="short retention"),
        pytest.param({"start": 8000, "dead_bytes": 800_000}, 20_000, id="purged in the period"),
        pytest.param({"start": 5000, "dead_bytes": 500_000}, PERIOD_MS, id="purged before the period"),
        pytest.param({"start": 800, "dead_bytes": 80_000}, PERIOD_MS, id="a tenth purged"),
        pytest.param({"first_kept": 5000}, PERIOD_MS, id="compacted before the period"),
        pytest.param({"first_kept": 5000, "configs": {"remote.storage.enable": "true"}}, PERIOD_MS, id="tiered"),
        pytest.param({"shift_ms": lambda offset: -86_400_000 * (offset % 2)}, PERIOD_MS, id="some old timestamps"),
        pytest.param({"producers": producer(-1, START_MS + 180_000)}, PERIOD_MS, id="idempotent"),
        pytest.param({"producers": producer(0, START_MS)}, PERIOD_MS, id="earlier transactions"),
    ],
)
def test_a_steady_rate_is_known_for_the_time_that_the_log_covers(traffic_of, fields, period_ms):
    traffic = traffic_of(SteadyLog(**fields))
    rates = traffic.total()
    assert (rates.records.value, rates.bytes.value) == pytest.approx((RATE, RATE * RECORD_BYTES), rel=0.05)
    assert (rates.caveats, traffic.is_shortened) == ((), period_ms < PERIOD_MS)
    assert traffic.period.duration_ms == pytest.approx(period_ms, abs=10)


@pytest.mark.parametrize(
    ("fields", "caveat"),
    [
        ({"shift_ms": lambda offset: -86_400_000}, Caveat.OLD_TIMESTAMPS),
        ({"shift_ms": lambda offset: -10_000}, Caveat.OLD_TIMESTAMPS),
        ({"shift_ms": lambda offset: 10_000}, Caveat.FUTURE_TIMESTAMPS),
        ({"shift_ms": lambda offset: 86_400_000 * (offset == 0)}, Caveat.FUTURE_TIMESTAMPS),
        ({"shift_ms": lambda offset: 150_000 * (offset == 0)}, Caveat.UNORDERED_TIMESTAMPS),
        ({"shift_ms": lambda offset: 150_000 * (offset == 5), "idle_ms": 0}, Caveat.UNORDERED_TIMESTAMPS),
        ({"start": 8800}, Caveat.DELETED),
        ({"first_kept": 8000}, Caveat.COMPACTED),
        ({"producers": producer(0, START_MS + 179_000)}, Caveat.TRANSACTIONS),
        ({"producers": producer(0, START_MS, start=8990)}, Caveat.TRANSACTIONS),
    ],
)
def test_a_rate_that_the_log_does_not_prove_is_a_range_with_a_reason(traffic_of, fields, caveat):
    rates = traffic_of(SteadyLog(**fields)).total()
    assert (rates.records.value, rates.caveats) == (None, (caveat,))
    assert rates.records.low <= RATE <= rates.records.high * 1.01


class StalledLog(SteadyLog):
    """A log that gets the records of its last ten seconds only after the first sample, as when a replica was killed."""

    def __init__(self, age_ms):
        super().__init__(age_ms)
        self.stall_ms = self.now_ms - 10_000
        self.recovery_ms = self.now_ms + 1000

    def end(self):
        return (self.stall_ms - START_MS) // STEP_MS if self.now_ms < self.recovery_ms else super().end()


@pytest.mark.parametrize("age_ms", [30_000, 180_000])
def test_records_that_a_stall_has_held_back_count_in_the_period_of_their_timestamps(traffic_of, age_ms):
    rates = traffic_of(StalledLog(age_ms)).total()
    assert (rates.records.value, rates.bytes.value) == pytest.approx((RATE, RATE * RECORD_BYTES), rel=0.03)


def test_a_backfill_shows_its_current_rate(traffic_of):
    rates = traffic_of(SteadyLog(shift_ms=lambda offset: -86_400_000)).total()
    assert (rate_render.cells(rates), rate_render.status(rates)) == (("?", "?"), ["old timestamps", "now 50.0/s"])


def test_a_burst_whose_records_share_a_timestamp_is_not_out_of_order(traffic_of):
    def shift_ms(offset):
        return -offset * STEP_MS + (0 if offset < 6000 else 150_000 + offset // 1000)

    assert traffic_of(SteadyLog(shift_ms=shift_ms, idle_ms=0)).total().records.value == pytest.approx(RATE, rel=0.01)


def test_a_finished_backfill_does_not_have_the_rate_zero(traffic_of):
    rates = traffic_of(SteadyLog(shift_ms=lambda offset: -86_400_000, idle_ms=1000)).total()
    assert rates == Rates(Range(), Range(), 0, (Caveat.IDLE_OR_BACKFILLED,))


def test_a_log_without_new_records_has_the_rate_zero_if_the_broker_sets_the_timestamps(traffic_of):
    log = SteadyLog(first_kept=100, idle_ms=90_000, configs={"message.timestamp.type": "LogAppendTime"})
    assert traffic_of(log).total() == Rates(Range(0, 0), Range(0, 0), 0, ())


def test_transactions_cannot_be_ruled_out_for_longer_than_brokers_remember_producers(traffic_of):
    log = SteadyLog(shift_ms=lambda offset: -3 * 86_400_000 * (offset == 0), idle_ms=0)
    assert traffic_of(log, 2 * 86_400_000).total().caveats == (Caveat.UNKNOWN_PRODUCERS,)


@pytest.mark.parametrize("seed", seeds(40, thorough=1000))
def test_the_true_rates_are_within_the_ranges(traffic_of, seed):
    random = Random(seed)
    age_ms = random.choice([15_000, 70_000, 180_000])
    end = age_ms // STEP_MS
    shift_ms = random.choice([0, 0, 0, -500, 500, -8000, 8000, -86_400_000, 86_400_000])
    start = random.choice([0, random.randrange(end)])
    log = SteadyLog(
        age_ms,
        shift_ms=lambda offset: shift_ms,
        start=start,
        first_kept=random.choice([0, 0, random.randrange(end)]),
        dead_bytes=random.choice([0, start * RECORD_BYTES]),
        call_ms=random.choice([1, 100]),
    )
    traffic = traffic_of(log)
    # A new log has got nothing in the period's beginning.
    true_rate = RATE if traffic.is_shortened else RATE * min(1, age_ms / PERIOD_MS)
    rates = traffic.total()
    # Clocks that differ by less than a lookup may take look the same as that lookup's delay.
    tolerance = 0.05 + (shift_ms / traffic.period.duration_ms if shift_ms == 500 else 0)
    for bounds, truth in ((rates.records, true_rate), (rates.bytes, true_rate * RECORD_BYTES)):
        assert bounds.low <= (1 + tolerance) * truth
        assert bounds.high >= 0.95 * truth


@pytest.mark.parametrize(
    ("records", "sizes", "hot"),
    [
        ([10], [1], set()),
        ([20, 10, 10], [1, 1, 1], set()),
        ([21, 10, 10], [1, 1, 1], {0}),
        ([10, 10, 10], [1, 3, 1], {1}),
        ([1, 0, 0], [1, 1, 1], set()),
    ],
)
def test_a_hot_partition_gets_more_than_twice_the_mean_of_the_others(records, sizes, hot):
    partitions = {
        index: Rates(Range(rate, rate), Range(rate * size, rate * size), 0, ())
        for index, (rate, size) in enumerate(zip(records, sizes, strict=True))
    }
    without_leader = {len(records): Rates()}
    assert TopicTraffic(Period(0, PERIOD_MS), False, partitions | without_leader, {}).hot_partitions() == hot


def test_a_small_rate_is_not_shown_as_zero():
    with on_terminal(80):
        assert rate_render.cells(Rates(Range(1 / 3600, 1 / 3600), Range(0.02, 0.02))) == ("0.00028", "0.020 bytes")
