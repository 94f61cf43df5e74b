"""The brokers' traffic counters, parsed from their Prometheus metrics; two readings give rates."""

from collections.abc import Collection, Mapping
from typing import NamedTuple

from prometheus_client.parser import text_string_to_metric_families

BYTES_IN, BYTES_OUT = "kafka_server_brokertopicmetrics_bytesin_total", "kafka_server_brokertopicmetrics_bytesout_total"
REQUESTS, LOOP_DELAY = "kafka_network_requestmetrics_requests_total", "kcli_loop_delayms"
METRICS = (BYTES_IN, BYTES_OUT, REQUESTS, LOOP_DELAY)
ALL_TOPICS = ""  # the key of the total; in Prometheus a missing label is the same as an empty one
INCLUDED_IN_FETCH = ("FetchConsumer", "FetchFollower")
BytesByTopic = Mapping[str, float]


class TrafficCounters(NamedTuple):
    """A broker's traffic counters, cumulative since it started.

    clock_ms   when this was read
    bytes_in   by topic, and for ALL_TOPICS. A topic is missing until it has traffic
    delay_ms   the longest recent delay in the broker's event loop; None: the broker does not report it
    """

    clock_ms: int
    bytes_in: BytesByTopic
    bytes_out: BytesByTopic
    requests: float
    delay_ms: float | None


class TrafficRates(NamedTuple):
    """Bytes in, bytes out and requests per second, and the longest event loop delay."""

    bytes_in: BytesByTopic
    bytes_out: BytesByTopic
    requests: float
    delay_ms: float | None


def parse_counters(page: str, clock_ms: int) -> TrafficCounters:
    """Parse the traffic counters from a page of Prometheus metrics. Raises ValueError if the page has none."""
    bytes_by_metric: dict[str, dict[str, float]] = {BYTES_IN: {}, BYTES_OUT: {}}
    requests, delays = 0.0, list[float]()
    for sample in (sample for family in text_string_to_metric_families(page) for sample in family.samples):
        if sample.name in bytes_by_metric:
            bytes_by_metric[sample.name][sample.labels.get("topic", ALL_TOPICS)] = sample.value
        elif sample.name == REQUESTS and sample.labels.get("request") not in INCLUDED_IN_FETCH:
            requests += sample.value
        elif sample.name == LOOP_DELAY:
            delays.append(sample.value)
    if not all(ALL_TOPICS in by_topic for by_topic in bytes_by_metric.values()):
        raise ValueError("the page has no traffic counters")
    return TrafficCounters(
        clock_ms, bytes_by_metric[BYTES_IN], bytes_by_metric[BYTES_OUT], requests, max(delays, default=None)
    )


def broker_rates(before: TrafficCounters, after: TrafficCounters) -> TrafficRates:
    """Compute a broker's bytes and requests per second from two readings of its counters."""
    seconds = (after.clock_ms - before.clock_ms) / 1000

    def by_topic(earlier: BytesByTopic, later: BytesByTopic) -> BytesByTopic:
        return {topic: _increase(earlier.get(topic, 0.0), count) / seconds for topic, count in later.items()}

    return TrafficRates(
        by_topic(before.bytes_in, after.bytes_in),
        by_topic(before.bytes_out, after.bytes_out),
        _increase(before.requests, after.requests) / seconds,
        after.delay_ms,
    )


def cluster_rates(rates: Collection[TrafficRates]) -> TrafficRates:
    """The sum over several brokers, and the longest delay of any of them."""
    delays = [broker.delay_ms for broker in rates if broker.delay_ms is not None]
    return TrafficRates(
        _sum_by_topic([broker.bytes_in for broker in rates]),
        _sum_by_topic([broker.bytes_out for broker in rates]),
        sum(broker.requests for broker in rates),
        max(delays, default=None),
    )


def _increase(before: float, after: float) -> float:
    """Return a counter's increase, allowing for a broker restart that has reset the counter to 0."""
    return after - before if after >= before else after


def _sum_by_topic(brokers: Collection[BytesByTopic]) -> BytesByTopic:
    sums: dict[str, float] = {}
    for topics in brokers:
        for topic, value in topics.items():
            sums[topic] = sums.get(topic, 0.0) + value
    return sums
