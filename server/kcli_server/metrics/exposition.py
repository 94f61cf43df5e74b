"""Formats metrics as text for Prometheus, and as JSON with Apache Kafka's object names.

Both are built in portions, and the node serves clients in between. Samples are written here, as prometheus_client takes
ten times as long, and each partition has ten samples. prometheus_client writes the HELP and TYPE lines, and the process
metrics.

The JSON is that of Hadoop's JMXJsonServlet: {"beans": [{"name": "kafka.server:type=...", "Value": 3}]}.
"""

from collections.abc import Iterable, Iterator, Sequence

import orjson
from prometheus_client import CollectorRegistry, generate_latest
from prometheus_client.metrics_core import Metric as Family
from prometheus_client.registry import Collector

from kcli_server.metrics.metric import Metric, Tags, Value
from kcli_server.metrics.object_name_pattern import Pattern
from kcli_server.model.duration_histogram import QUANTILES, DurationSummary

SAMPLES_PER_PORTION = 400  # about half a millisecond of work
MAX_SAMPLES = 50_000  # samples per metric; LEFT_OUT counts the omitted samples
LEFT_OUT = "kcli_metrics_rows_left_out"
QUANTILE_LABELS = ("0.50", "0.75", "0.95", "0.98", "0.99", "0.999")
PERCENTILES = tuple(f"{label[2:]}thPercentile" for label in QUANTILE_LABELS)
assert len(QUANTILES) == len(QUANTILE_LABELS)


class _Heads(Collector):
    def __init__(self, family: Family) -> None:
        self._family = family

    def collect(self) -> Iterable[Family]:
        return [self._family]


def text(metrics: Iterable[Metric | None], process: CollectorRegistry) -> Iterator[bytes]:
    """Yield the metrics in Prometheus text format, in chunks, so that the caller can serve Kafka clients in between."""
    writer, lines = _Writer(), list[str]()
    for metric in metrics:
        if metric is None:
            yield b""
            continue
        for line in writer.lines(metric):
            lines.append(line)
            if len(lines) >= SAMPLES_PER_PORTION:
                yield "".join(lines).encode()
                lines = []
    yield "".join(lines).encode()
    family = Family(LEFT_OUT, f"Samples that are omitted here, as their metric has more than {MAX_SAMPLES}.", "gauge")
    family.add_sample(LEFT_OUT, {}, writer.left_out)
    yield generate_latest(_Heads(family)) + generate_latest(process)


class _Writer:
    def __init__(self) -> None:
        self.left_out = 0
        self._labels: dict[Tags, str] = {}  # cached, as the tags of each partition occur in many metrics

    def lines(self, metric: Metric) -> Iterator[str]:
        """Yield a metric's Prometheus lines: HELP and TYPE, then its samples. A metric without samples yields nothing.

        Each sample beyond MAX_ROWS is replaced by an empty string.
        """
        if metric.jmx_only:
            return
        name, labels = metric.prometheus_name + "_total" * metric.is_counter, self._labels
        for index, (tags, value) in enumerate(metric.samples):
            if not index:
                kind = "counter" if metric.is_counter else "gauge"
                yield generate_latest(_Heads(Family(metric.prometheus_name, metric.help, kind))).decode()
            elif index >= MAX_SAMPLES:
                self.left_out += 1
                yield ""
                continue
            text = labels.get(tags)
            if text is None:
                text = labels[tags] = ",".join(f'{label}="{_escaped(tag_value)}"' for label, tag_value in tags)
            if type(value) is int and text:
                yield f"{name}{{{text}}} {value}\n"
            elif type(value) is str:
                yield from _lines(name, f'{metric.attribute.replace("-", "_")}="{_escaped(value)}"', 1)
            else:
                yield from _lines(name, text, value)


def _lines(name: str, labels: str, value: Value) -> Iterator[str]:
    if type(value) is not DurationSummary:
        yield f"{name}{{{labels}}} {value}\n" if labels else f"{name} {value}\n"
        return
    for quantile, ms in zip(QUANTILE_LABELS, value.quantiles or (), strict=False):
        yield f'{name}{{{labels}{"," if labels else ""}quantile="{quantile}"}} {ms}\n'


def _escaped(value: str) -> str:
    return value.replace("\\", "\\\\").replace("\n", "\\n").replace('"', '\\"')


def beans(metrics: Iterable[Metric | None], patterns: Sequence[Pattern]) -> Iterator[bytes]:
    """Yield chunks of a JSON document with the metrics whose JMX object names match any of `patterns`."""
    objects: dict[str, dict[str, object]] = {}
    for metric in metrics:
        if (
            metric is None
            or metric.named_for_prometheus
            or not any(pattern.may_match(metric.bean) for pattern in patterns)
        ):
            yield b""
            continue
        for number, (tags, value) in enumerate(metric.samples):
            name = metric.object_name(tags)
            if any(pattern.matches(name) for pattern in patterns):
                bean = objects.setdefault(name, {"name": name})
                bean.update(_attributes(value) if type(value) is DurationSummary else {metric.attribute: value})
            if number % SAMPLES_PER_PORTION == 0:
                yield b""
    yield b'{"beans":['
    comma = b""
    for bean in objects.values():
        yield comma + orjson.dumps(bean)
        comma = b","
    yield b"]}\n"


def _attributes(summary: DurationSummary) -> dict[str, object]:
    attributes: dict[str, object] = {"Count": summary.count}
    if summary.quantiles is None or summary.longest is None:
        return attributes
    return attributes | dict(zip(PERCENTILES, summary.quantiles, strict=True)) | {"Max": summary.longest}
