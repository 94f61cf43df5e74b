"""--print-metrics: the counters, under Kafka's metric names.

The names that Kafka's tools print are in *-metrics.txt.
"""

from pathlib import Path

import pytest

from kcli.client.consumer.group.group_configs import CLASSIC, CONSUMER
from kcli.client.pipeline.meter import CLIENT, Meter, timing
from kcli.perf.kafka_metrics import consumer_metrics, producer_metrics
from kcli_protocol.api_keys import ApiKey

KAFKAS, CONSUMERS = (
    set(Path(__file__).with_name(f"{kind}-metrics.txt").read_text().splitlines()) for kind in ("producer", "consumer")
)
NODE = "node-id=node-0"


def counted() -> dict[str, float | str]:
    """Return the producer metrics of a two-second run with three requests, in which 10 records were retried once."""
    now = [0.0]
    meter = Meter(lambda: now[0])
    for size in (100, 300, 200):
        meter.request_sent(NODE, ApiKey.PRODUCE, size)
        now[0] += 10
        meter.response_received(NODE, 50, ApiKey.PRODUCE, now[0] - size / 10)
    meter.retried("t", 10, split=False)
    meter.delivered("t", 10, 80, 160)
    meter.delivered("t", 20, 280, 280)
    meter.failed("t", 2)
    meter.add(CLIENT, "wait", 6)
    meter.close()
    return dict(producer_metrics(meter.rows, {"client.id": "perf-producer-client"}, 2000, 1_700_000_000_000))


def test_producer_metric_names_are_a_subset_of_kafkas() -> None:
    assert set(counted()) <= KAFKAS


def test_the_producer_metrics_count_records_and_requests() -> None:
    metrics = {
        name.partition(":{")[0].partition(":")[2]: value for name, value in counted().items() if NODE not in name
    }
    expected = {
        "record-send-total": 30,
        "record-send-rate": 15,
        "record-retry-total": 10,
        "record-error-total": 2,
        "byte-total": 360,
        "batch-size-avg": 180,
        "batch-size-max": 280,
        "compression-rate-avg": 0.75,
        "records-per-request-avg": 10,
        "record-size-avg": 440 / 30,
        "request-size-avg": 200,
        "request-size-max": 300,
        "request-rate": 1.5,
        "request-latency-avg": 20,
        "request-latency-max": 30,
        "incoming-byte-total": 150,
        "outgoing-byte-total": 600,
        "io-wait-ratio": 0.2,
        "start-time-ms": "1700000000000",
        "count": len(counted()),
    }
    assert {name: metrics[name] for name in expected} == expected


@pytest.mark.parametrize(("protocol", "expected"), [("PLAINTEXT", 0), ("SASL_SSL", 2)])
def test_connections_count_as_authenticated_only_with_a_secure_protocol(protocol: str, expected: int) -> None:
    meter = Meter(lambda: 0.0)
    for _ in range(2):
        meter.add(CLIENT, "connection-creation")
    metrics = producer_metrics(meter.rows, {"client.id": "me", "security.protocol": protocol}, 1000, 0)
    assert metrics["producer-metrics:successful-authentication-total:{client-id=me}"] == expected


def test_transaction_commit_time_is_recorded_only_if_metrics_are_enabled() -> None:
    now = [5.0]
    meter = Meter(lambda: now[0])
    for optional_meter in (meter, None):
        with timing(optional_meter, "txn commit"):
            now[0] += 7
    metrics = producer_metrics(meter.rows, {"client.id": "me"}, 1000, 0)
    assert metrics["producer-metrics:txn-commit-time-ns-total:{client-id=me}"] == 7_000_000


def test_producer_reports_per_node_metrics() -> None:
    tags = f"{{client-id=perf-producer-client, {NODE}}}"
    assert counted()[f"producer-node-metrics:request-total:{tags}"] == 3
    assert counted()[f"producer-node-metrics:request-latency-max:{tags}"] == 30


def consumed(protocol: str | None = None) -> dict[str, float | str]:
    """Return the consumer metrics of two fetches in two seconds: 30 of 110 records, then 50 more.

    The log starts at offset 10.
    """
    now = [0.0]
    meter = Meter(lambda: now[0])
    for api, size, latency in (
        (ApiKey.JOIN_GROUP, 50, 8),
        (ApiKey.HEARTBEAT, 9, 2),
        (ApiKey.FETCH, 400, 10),
        (ApiKey.FETCH, 600, 30),
    ):
        meter.repeated("poll")
        meter.request_sent(NODE, api, 90)
        now[0] += latency
        meter.response_received(NODE, size, api, now[0] - latency)
    meter.rebalanced(since_ms=10)
    meter.consumed("t", 0, 30, 300, lag=80, lead=30, preferred_replica=-1)
    meter.fetched({"t": 330})
    meter.consumed("t", 0, 50, 500, lag=30, lead=80, preferred_replica=2)
    meter.fetched({"t": 550})
    now[0] += 3000
    meter.close()
    client = {"client.id": "perf-consumer-client", "security.protocol": "SSL"}
    return dict(consumer_metrics(meter.rows, client, 2000, 1_700_000_000_000, protocol=protocol))


def test_consumer_metric_names_are_a_subset_of_kafkas() -> None:
    assert set(consumed()) < set(consumed(CONSUMER)) < set(consumed(CLASSIC)) <= CONSUMERS


def test_the_consumer_metrics_count_records_and_fetches() -> None:
    group, tags = "consumer-fetch-manager-metrics", "{client-id=perf-consumer-client"
    metrics = {
        name.removeprefix(f"{group}:").replace(f":{tags}", "").removesuffix("}"): value
        for name, value in consumed().items()
        if name.startswith(group)
    }
    expected = {
        "bytes-consumed-total": 800,
        "records-consumed-total, topic=t": 80,
        "records-consumed-rate": 40,
        "fetch-size-avg": 440,
        "fetch-size-max, topic=t": 550,
        "fetch-total": 2,
        "fetch-latency-avg": 20,
        "fetch-latency-max": 30,
        "records-per-request-avg": 40,
        "records-lag-max": 80,
        "records-lead-min": 30,
        "records-lag, topic=t, partition=0": 30,
        "records-lag-avg, topic=t, partition=0": 55,
        "records-lead, topic=t, partition=0": 80,
        "preferred-read-replica, topic=t, partition=0": 2,
    }
    assert {name: metrics[name] for name in expected} == expected


def test_group_member_reports_coordinator_metrics() -> None:
    metrics = {name.split(":")[1]: value for name, value in consumed(CLASSIC).items() if "coordinator" in name}
    expected = {
        "join-time-max": 8,
        "heartbeat-total": 1,
        "last-heartbeat-seconds-ago": 3,
        "rebalance-total": 1,
        "rebalance-rate-per-hour": 1800,
        "rebalance-latency-avg": 40,
        "last-rebalance-seconds-ago": 3,
    }
    assert {name: metrics[name] for name in expected} == expected


def test_the_time_since_an_event_that_never_happened_is_minus_one() -> None:
    meter = Meter(lambda: 0.0)
    meter.close()
    assert {what: counter.total for (_, what), counter in meter.rows.items()} == {
        "lived": 0,
        "poll ago": -1,
        "heartbeat ago": -1,
        "rebalance ago": -1,
    }


@pytest.mark.parametrize("other_api", [ApiKey.METADATA, ApiKey.INIT_PRODUCER_ID, ApiKey.END_TXN])
def test_the_request_latency_of_a_producer_covers_only_produce_requests(other_api: int) -> None:
    meter = Meter(lambda: 1000)
    meter.response_received(NODE, 50, ApiKey.PRODUCE, sent_ms=200)
    meter.response_received(NODE, 50, other_api, sent_ms=0)
    meter.close()
    metrics = producer_metrics(meter.rows, {"client.id": "perf-producer-client"}, 2000, 0)
    assert [value for name, value in metrics.items() if ":request-latency-" in name] == [800] * 4
