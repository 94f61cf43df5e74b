"""The Prometheus metrics page, as Prometheus's own parser reads it."""

import pytest
from prometheus_client import CollectorRegistry
from prometheus_client.parser import text_string_to_metric_families

from kcli_server.metrics import exposition
from kcli_server.metrics.exposition import LEFT_OUT, SAMPLES_PER_PORTION, text
from kcli_server.metrics.metric import COUNT, Metric, gauge
from kcli_server.model.duration_histogram import summary


def read(*metrics: Metric) -> dict[tuple[str, tuple[tuple[str, str], ...]], float]:
    page = b"".join(text(metrics, CollectorRegistry())).decode()
    families = text_string_to_metric_families(page)
    return {
        (sample.name, tuple(sample.labels.items())): sample.value for family in families for sample in family.samples
    }


def test_labels_are_escaped() -> None:
    text = 'a "quoted\\name"\nand a line'
    samples = read(
        Metric("kafka.server:type=socket-server-metrics", "", [((("clientSoftwareName", text),), 3)], "connections")
    )
    assert samples["kafka_server_socket_server_metrics_connections", (("clientSoftwareName", text),)] == 3


def test_duration_metric_has_a_sample_for_each_quantile() -> None:
    samples = read(gauge("kcli:type=Loop,name=DelayMs", "", summary(100, [(0, 98), (7, 2)])))
    assert samples["kcli_loop_delayms", (("quantile", "0.50"),)] == 0
    assert samples["kcli_loop_delayms", (("quantile", "0.99"),)] == 7


def test_duration_metric_without_events_has_no_samples() -> None:
    assert read(gauge("kcli:type=Loop,name=DelayMs", "", summary(0, []))) == {(LEFT_OUT, ()): 0}


def test_samples_beyond_the_page_limit_are_dropped_and_counted(monkeypatch: pytest.MonkeyPatch) -> None:
    limit = 3 * SAMPLES_PER_PORTION
    monkeypatch.setattr(exposition, "MAX_SAMPLES", limit)
    series = [((("topic", f"t{number}"),), number) for number in range(limit + 5)]
    metric = Metric("kafka.server:type=BrokerTopicMetrics,name=BytesInPerSec", "", series, COUNT)
    samples = read(metric)
    assert len(samples) == limit + 1
    assert samples[LEFT_OUT, ()] == 5
    portions = list(text([metric], CollectorRegistry()))
    # A metric's header has two lines.
    assert max(portion.count(b"\n") for portion in portions) <= SAMPLES_PER_PORTION + 1
