"""Metrics of the process: state, event loop, connections. prometheus_client supplies memory, file and CPU metrics."""

import time
from collections import Counter
from collections.abc import Iterator, Sequence
from contextlib import suppress
from pathlib import Path

from kcli_server.broker.broker import Broker
from kcli_server.metrics.metric import NO_TAGS, VALUE, Metric, Tags, gauge
from kcli_server.metrics.rates import Rates
from kcli_server.model.duration_histogram import summary
from kcli_server.net.connection_registry import ConnectionRegistry

SERVER = "kafka.server:type=KafkaServer"
SOCKETS = "kafka.server:type=socket-server-metrics"
VERSION = "4.4.0"  # the version of Apache Kafka that this broker is compatible with
THREAD: Tags = (("networkProcessor", "0"),)  # there is one event loop
MAX_CLIENT_KINDS = 100  # the rarer ones are counted together as OTHER
OTHER = "other"
CONTROLLER_SERVER = "kafka.server:type=ControllerServer"
DISK_COUNTERS = {  # by their names in /proc/self/io
    "read_bytes": "Bytes that this process read from disk.",
    "write_bytes": "Bytes that this process wrote to disk.",
    "cancelled_write_bytes": "Bytes that were deleted before they were written to a disk.",
    "rchar": "Bytes that this process read, including from the page cache.",
    "wchar": "Bytes that this process wrote, including to the page cache.",
    "syscr": "Read system calls of this process.",
    "syscw": "Write system calls of this process.",
}


def of_server(broker: Broker, state: int) -> Iterator[Metric]:
    yield gauge(f"{SERVER},name=BrokerState", "1 starting, 2 recovering logs, 3 running, 6 and 7 stopping.", state)
    for bean, attribute, text in (
        (f"{SERVER},name=ClusterId", VALUE, broker.cluster_id),
        ("kafka.server:type=app-info", "version", VERSION),
    ):
        yield Metric(bean, "", [(NO_TAGS, text)], attribute, jmx_only=True)
    traffic = _disk_traffic()
    for server in (SERVER, CONTROLLER_SERVER) if broker.config.is_controller else (SERVER,):
        for field, help_ in DISK_COUNTERS.items():
            yield gauge(f"{server},name=linux-disk-{field.replace('_', '-')}", help_, traffic.get(field))


def _disk_traffic() -> dict[str, int]:
    """Bytes read from and written to disks; empty if the system does not provide them."""
    with suppress(OSError):
        lines = Path("/proc/self/io").read_text().splitlines()
        return {name: int(value) for name, _, value in (line.partition(": ") for line in lines)}
    return {}


def of_loop(delays_ms: list[float], rates: Rates, now_ms: int) -> Iterator[Metric]:
    """Yield metrics for the event loop's idle fraction and its scheduling delay.

    The loop replaces Apache Kafka's network and request handler threads, so both pools report the same idle fraction.
    """
    busy = rates.per_second("seconds of the loop", time.thread_time(), now_ms)
    idle = None if busy is None else max(1 - busy, 0.0)
    help_ = "Fraction of time that the event loop is idle; 0: it is overloaded."
    yield gauge("kafka.network:type=SocketServer,name=NetworkProcessorAvgIdlePercent", help_, idle)
    yield gauge("kafka.server:type=KafkaRequestHandlerPool,name=RequestHandlerAvgIdlePercent", help_, idle, "MeanRate")
    delays = summary(len(delays_ms), Counter(map(round, delays_ms)).items())
    yield gauge("kcli:type=Loop,name=DelayMs", "Delay of scheduled event loop tasks, in milliseconds.", delays)


def of_connections(
    broker: Broker, registries: Sequence[ConnectionRegistry], listeners: Sequence[str]
) -> Iterator[Metric]:
    tags: dict[str, Tags] = {name: (("listener", name), *THREAD) for name in listeners}
    open_samples = [(tags[name], sum(registry.of_listener(name) for registry in registries)) for name in listeners]
    opened = [(tags[name], sum(registry.opened[name] for registry in registries)) for name in listeners]
    closed = [
        (labels, opened_count - open_count)
        for (labels, opened_count), (_, open_count) in zip(opened, open_samples, strict=True)
    ]
    yield Metric(SOCKETS, "Connections that are open.", open_samples, "connection-count")
    yield Metric(SOCKETS, "Connections opened since the start.", opened, "connection-creation-total")
    yield Metric(SOCKETS, "Connections closed since the start.", closed, "connection-close-total")
    waiting = [(tags[name], sum(registry.waiting(name) for registry in registries)) for name in listeners]
    help_ = "Connections that wait until others are closed, because of max.connections."
    yield Metric("kcli:type=Connections,name=Waiting", help_, waiting)
    clients = Counter(
        (client.software_name, client.software_version, client.listener) for client in broker.quotas.clients
    )
    by_kind = Counter[tuple[str, str, str]]()
    for rank, ((name, version, listener), number) in enumerate(clients.most_common()):
        by_kind[(name, version, listener) if rank < MAX_CLIENT_KINDS else (OTHER, OTHER, listener)] += number
    samples = [
        ((("clientSoftwareName", name), ("clientSoftwareVersion", version), *tags[listener]), number)
        for (name, version, listener), number in by_kind.items()
    ]
    yield Metric(SOCKETS, "Open connections by client software.", samples, "connections")
