"""A metric: one attribute of Apache Kafka's MBeans, for all objects that differ only in their tags.

    Metric("kafka.server:type=ReplicaManager,name=LeaderCount", "Partitions led here.", [(NO_TAGS, 3)])

Samples are created as they are read, so that thousands of them are never in memory at once.

The names for Prometheus are those of its JMX exporter with Strimzi's rules, which most public dashboards use. Metrics
that these rules do not cover have the names of the exporter's own examples.
"""

from collections.abc import Iterable
from dataclasses import dataclass
from functools import cached_property

from kcli_server.model.duration_histogram import DurationSummary

Tags = tuple[tuple[str, str], ...]
Value = int | float | str | DurationSummary
Samples = Iterable[tuple[Tags, Value]]

NO_TAGS: Tags = ()
VALUE, COUNT = "Value", "Count"
PER_SECOND, TOTAL, PERCENT = "PerSec", "-total", "Percent"
# Types whose names these rules write as one word.
IN_ONE_WORD = {"raft-metrics": "raftmetrics", "raft-channel-metrics": "raftchannelmetrics"}
WITH_PERCENT = ("SocketServer", "KafkaRequestHandlerPool")


@dataclass(frozen=True)
class Metric:
    """A metric, with its names for JMX and for Prometheus.

    bean       the start of the object names: domain, type and name
    attribute  Value, or Count for a counter; for objects without a name, the attribute's own name
    jmx_only   not for Prometheus: a string that no dashboard uses, or a value that it has under another name
    named_for_prometheus  not for JMX, where the value has another name
    """

    bean: str
    help: str
    samples: Samples
    attribute: str = VALUE
    jmx_only: bool = False
    named_for_prometheus: bool = False

    @property
    def is_counter(self) -> bool:
        return self.attribute == COUNT or self.attribute.endswith(TOTAL)

    @cached_property
    def prometheus_name(self) -> str:
        """The name without the `_total` of counters."""
        domain, _, properties = self.bean.partition(":")
        kind, _, name = properties.removeprefix("type=").partition(",name=")
        leaf = (name or self.attribute).removesuffix(PER_SECOND).removesuffix(TOTAL)
        if kind in WITH_PERCENT and leaf.endswith(PERCENT):
            leaf = f"{leaf.removesuffix(PERCENT)}_{PERCENT}"
        words = f"{domain}_{IN_ONE_WORD.get(kind, kind)}_{leaf}"
        return words.replace(".", "_").replace("-", "_").lower()

    def object_name(self, tags: Tags) -> str:
        return ",".join([self.bean, *(f"{name}={value}" for name, value in tags)])


def gauge(bean: str, help_: str, value: Value | None, attribute: str = VALUE) -> Metric:
    """Create a metric with one value, or with no sample if the value is None (unknown)."""
    return Metric(bean, help_, () if value is None else [(NO_TAGS, value)], attribute)


def counter(bean: str, help_: str, value: int) -> Metric:
    return Metric(bean, help_, [(NO_TAGS, value)], COUNT)
