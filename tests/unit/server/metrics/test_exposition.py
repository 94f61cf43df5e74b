"""The page for Prometheus, as its own parser reads it."""

import pytest
from prometheus_client import CollectorRegistry
from prometheus_client.parser import text_string_to_metric_families

from kcli_server.metrics import exposition
from kcli_server.metrics.exposition import LEFT_OUT, ROWS_A_PORTION, text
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
    found = read(
        Metric("kafka.server:type=socket-server-metrics", "", [((("clientSoftwareName", text),), 3)], "connections")
    )
    assert found["kafka_server_socket_server_metrics_connections", (("clientSoftwareName", text),)] == 3


def test_a_duration_has_a_row_for_each_quantile() -> None:
    found = read(gauge("kcli:type=Loop,name=DelayMs", "", summary(100, [(0, 98), (7, 2)])))
    assert found["kcli_loop_delayms", (("quantile", "0.50"),)] == 0
    assert found["kcli_loop_delayms", (("quantile", "0.99"),)] == 7


def test_durations_without_events_have_no_rows() -> None:
    assert read(gauge("kcli:type=Loop,name=DelayMs", "", summary(0, []))) == {(LEFT_OUT, ()): 0}


def test_rows_beyond_the_limit_are_counted(monkeypatch: pytest.MonkeyPatch) -> None:
    limit = 3 * ROWS_A_PORTION
    monkeypatch.setattr(exposition, "MAX_ROWS", limit)
    rows = [((("topic", f"t{number}"),), number) for number in range(limit + 5)]
    metric = Metric("kafka.server:type=BrokerTopicMetrics,name=BytesInPerSec", "", rows, COUNT)
    found = read(metric)
    assert len(found) == limit + 1
    assert found[LEFT_OUT, ()] == 5
    portions = list(text([metric], CollectorRegistry()))
    assert max(portion.count(b"\n") for portion in portions) <= ROWS_A_PORTION + 1  # a head has two lines
