"""Rates, computed from the metrics of brokers."""

import pytest

from kcli.monitor.traffic import ALL_TOPICS, TrafficRates, broker_rates, cluster_rates, parse_counters

IN, OUT = "kafka_server_brokertopicmetrics_bytesin_total", "kafka_server_brokertopicmetrics_bytesout_total"
REQUESTS = "kafka_network_requestmetrics_requests_total"
BEFORE = f"""
{IN} 1000
{IN}{{topic="orders"}} 1000
{OUT} 0
{REQUESTS}{{request="Produce",version="9"}} 10
{REQUESTS}{{request="Fetch",version="9"}} 10
{REQUESTS}{{request="FetchConsumer",version="9"}} 10
"""
AFTER = f"""
{IN} 6000
{IN}{{topic="orders"}} 4000
{IN}{{topic="a\\\\b"}} 2000.0
{OUT} 500
{OUT}{{topic="orders"}} 500
{REQUESTS}{{request="Produce",version="9"}} 20
{REQUESTS}{{request="Fetch",version="9"}} 30
{REQUESTS}{{request="FetchConsumer",version="9"}} 30
kcli_loop_delayms{{quantile="0.50"}} 1
kcli_loop_delayms{{quantile="0.999"}} 17
"""
RATES = TrafficRates({ALL_TOPICS: 500, "orders": 300, "a\\b": 200}, {ALL_TOPICS: 50, "orders": 50}, 3, 17)


def test_rates_are_computed_from_two_readings() -> None:
    assert broker_rates(parse_counters(BEFORE, 5_000), parse_counters(AFTER, 15_000)) == RATES


def test_a_restart_of_a_broker_resets_its_counters() -> None:
    assert broker_rates(parse_counters(AFTER, 5_000), parse_counters(BEFORE, 15_000)) == TrafficRates(
        {ALL_TOPICS: 100, "orders": 100}, {ALL_TOPICS: 0}, 2, None
    )


def test_the_traffic_of_a_topic_is_the_sum_of_all_brokers() -> None:
    other = TrafficRates({ALL_TOPICS: 7, "orders": 7}, {ALL_TOPICS: 0}, 1, 30)
    assert cluster_rates([RATES, other]) == TrafficRates(
        {ALL_TOPICS: 507, "orders": 307, "a\\b": 200}, {ALL_TOPICS: 50, "orders": 50}, 4, 30
    )


@pytest.mark.parametrize("page", ["", "<html>", f"{IN} 5", f"{IN} much\n{OUT} 5", f'{IN}{{topic="a"}} 5\n{OUT} 5'])
def test_metrics_page_without_traffic_metrics_is_rejected(page: str) -> None:
    with pytest.raises(ValueError):  # noqa: PT011 - the parser's words differ
        parse_counters(page, 0)
