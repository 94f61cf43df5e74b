"""Metrics of clients: authentications, and quota usage."""

from collections.abc import Iterator, Sequence

from kcli_server.broker.broker import Broker
from kcli_server.broker.request_metrics import AuthenticationOutcome
from kcli_server.metrics.metric import Metric, Tags
from kcli_server.metrics.process import SOCKETS, THREAD
from kcli_server.model.listener_config import Listener
from kcli_server.net.connection_registry import ConnectionRegistry
from kcli_server.quotas.quota_keys import CONSUMER_BYTE_RATE, PRODUCER_BYTE_RATE, REQUEST_PERCENTAGE

OUTCOMES = {
    AuthenticationOutcome.SUCCEEDED: "Successful authentications; without SASL, successful TLS handshakes.",
    AuthenticationOutcome.FAILED: "Failed authentications and TLS handshakes.",
    AuthenticationOutcome.REPEATED: "Successful re-authentications.",
    AuthenticationOutcome.FAILED_AGAIN: "Failed re-authentications.",
}
RESOURCES = {  # the type and the attribute of the metric for each quota
    PRODUCER_BYTE_RATE: ("Produce", "byte-rate"),
    CONSUMER_BYTE_RATE: ("Fetch", "byte-rate"),
    REQUEST_PERCENTAGE: ("Request", "request-time"),
}
USES = {
    "byte-rate": "Bytes per second of all clients that share a quota.",
    "request-time": "Percentage of the event loop's time that all clients that share a quota use.",
}
THROTTLE_TIME = "Average throttle time in milliseconds of the clients that share a quota."


def of_authentications(
    broker: Broker, registries: Sequence[ConnectionRegistry], listeners: Sequence[Listener]
) -> Iterator[Metric]:
    for outcome, help_ in OUTCOMES.items():
        samples: list[tuple[Tags, int]] = []
        for listener in listeners:
            name = listener.name
            count = broker.request_metrics.authentications[listener.name, outcome]
            if outcome is AuthenticationOutcome.FAILED:
                count += sum(registry.failed_handshakes[name] for registry in registries)
            elif outcome is AuthenticationOutcome.SUCCEEDED and listener.protocol == "SSL":
                count += sum(registry.opened[name] for registry in registries)
            samples.append(((("listener", name), *THREAD), count))
        yield Metric(SOCKETS, help_, samples, f"{outcome.value}-total")


def of_quotas(broker: Broker) -> Iterator[Metric]:
    """Yield the metrics of client quota usage, under both Apache Kafka's JMX names and the usual Prometheus names."""
    samples_by_name: dict[str, list[tuple[Tags, float]]] = {"byte-rate": [], "request-time": [], "throttle-time": []}
    for usage in broker.quotas.used():
        resource, attribute = RESOURCES.get(usage.key, ("", ""))
        if not resource:
            continue  # a quota of addresses, which throttles no client
        user, client_id = usage.owner
        owner_tags = [(name, value) for name, value in (("user", user), ("client-id", client_id)) if value is not None]
        labels = ("resource", resource), ("user", user or ""), ("clientId", client_id or "")
        for name, value in ((attribute, usage.per_second), ("throttle-time", usage.wait_ms)):
            samples_by_name[name].append((labels, value))
            yield Metric(f"kafka.server:type={resource}", "", [(tuple(owner_tags), value)], name, jmx_only=True)
    for name, samples in samples_by_name.items():
        help_ = USES.get(name, THROTTLE_TIME)
        yield Metric("kafka.server:type=quota", help_, samples, name, named_for_prometheus=True)
