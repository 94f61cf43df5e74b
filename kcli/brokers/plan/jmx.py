"""The metrics listener that `kcli jmx` reads: from a JMX URL, as for Kafka's tool, or from a broker's configs."""

import re
from collections.abc import Mapping, Sequence
from typing import NamedTuple

from kcli.client.model import Broker
from kcli.errors import ConfigurationError, Failure, UsageError

LISTENER = "metrics.listener"
ALL_ADDRESSES = ("0.0.0.0", "::", "")
_URL = re.compile(r"service:jmx:rmi:(?://[^/]*)?/jndi/rmi://(\[[^\]]+\]|[^:/]*):([0-9]+)/jmxrmi")
_ADDRESS = re.compile(r"(\[[^\]]+\]|[^:]*):([0-9]+)")
ALTERNATIVES = (
    "For metrics from any cluster, use kcli monitor --once, kcli lag, kcli topics describe or kcli metadata-quorum"
)


class JmxAddress(NamedTuple):
    """The host and port of the HTTP listener on which a broker serves its metrics."""

    host: str
    port: int

    def __str__(self) -> str:
        return f"{self.host}:{self.port}"


def parse_jmx_url(url: str) -> JmxAddress:
    """Extract the host and port from a JMX service URL. Raises UsageError if the URL is malformed.

    kcli reads the metrics from that address over HTTP.
    """
    match = _URL.fullmatch(url)
    if match is None:
        is_jmx = url.startswith("service:jmx:")
        message = f"Wrong JMX URL: {url}" if is_jmx else "Service URL must start with service:jmx:"
        raise UsageError(message, "Use the address of metrics.listener: service:jmx:rmi:///jndi/rmi://HOST:PORT/jmxrmi")
    return JmxAddress(match[1].strip("[]") or "localhost", int(match[2]))


def choose_broker(brokers: Sequence[Broker], broker_id: int | None) -> Broker:
    """Return the broker with this id, or the first broker if `broker_id` is None. Raises ConfigurationError."""
    for broker in brokers:
        if broker_id in (None, broker.id):
            return broker
    existing = ", ".join(str(broker.id) for broker in brokers) or "none"
    raise ConfigurationError(f"There is no broker {broker_id}", f"Brokers: {existing}.")


def metrics_address(broker: Broker, configs: Mapping[str, str | None]) -> JmxAddress:
    """Return the address of a broker's metrics listener, from its configs. Raises Failure if it has none."""
    match = _ADDRESS.fullmatch(configs.get(LISTENER) or "")
    if match is None:
        raise Failure(
            f"Broker {broker.id} has no {LISTENER}. Only Java programs can read Apache Kafka's JMX metrics",
            (f"{ALTERNATIVES}. On a kcli node, set {LISTENER}=localhost:9404 in server.properties."),
        )
    if not int(match[2]):
        raise Failure(
            f"The {LISTENER} of broker {broker.id} uses a port that was assigned at startup",
            "Find the port in its log, then use --jmx-url service:jmx:rmi:///jndi/rmi://HOST:PORT/jmxrmi",
        )
    host = match[1].strip("[]")
    return JmxAddress(broker.host if host in ALL_ADDRESSES else host, int(match[2]))
