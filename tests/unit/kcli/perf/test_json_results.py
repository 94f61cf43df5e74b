"""The result of a run as a document."""

from hdrh.histogram import HdrHistogram

from kcli.perf import json_results
from kcli.perf.model import Latencies


def test_secrets_are_hidden() -> None:
    texts = {"sasl.jaas.config": "x", "ssl.key.password": "x", "acks": "1"}
    assert json_results.settings(texts) == {"acks": "1", "sasl.jaas.config": "(hidden)", "ssl.key.password": "(hidden)"}


def test_latencies_of_nothing_are_null() -> None:
    assert set(json_results.latency_data(Latencies()).values()) == {None}


def test_the_histogram_is_one_for_the_tools_of_hdrhistogram() -> None:
    read = HdrHistogram.decode(json_results.histogram(Latencies({200_000: 3, 1_500: 10}.items()))["hdr"])
    assert (read.get_total_count(), read.get_value_at_percentile(50)) == (13, 1_500)
