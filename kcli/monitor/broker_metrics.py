"""Reads the brokers' traffic counters during a poll. kcli's brokers offer them if `metrics.listener` is set."""

import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from functools import partial

from kcli.brokers.plan import jmx
from kcli.client.admin import Admin, metrics_listener
from kcli.client.connection.routes import Route
from kcli.client.model import Broker, ConfigResource
from kcli.client.transport import parallel
from kcli.errors import BrokerError, Failure, Unreachable
from kcli.monitor import traffic
from kcli.monitor.traffic import TrafficCounters

CONFIGS_INTERVAL_MS = 60_000  # between two requests for the configs
CONFIGS_TIMEOUT_MS, METRICS_TIMEOUT_S = 2_000, 2.0


class BrokerMetricsReader:
    def __init__(self, admin: Admin) -> None:
        self._admin = admin
        self._brokers: Sequence[Broker] = ()
        self._ports: Mapping[int, int] = {}
        self._configs_read_at: int | None = None

    def request(self, brokers: Sequence[Broker], now_ms: int) -> Callable[[], dict[int, TrafficCounters]]:
        """Query all brokers in parallel. Returns a function that waits for the responses and omits missing brokers.

        Requests go only to the addresses that the brokers have in the cluster.
        """
        last_read = self._configs_read_at
        if last_read is None or now_ms - last_read >= CONFIGS_INTERVAL_MS or brokers != self._brokers:
            self._ports, is_complete = self._metrics_ports(brokers)
            self._brokers, self._configs_read_at = brokers, now_ms if is_complete else None
        requests = {
            broker.id: partial(_read_counters, self._admin.route, broker.host, self._ports[broker.id])
            for broker in brokers
            if broker.id in self._ports
        }
        pending = parallel.start_all(requests)

        def wait_for_responses() -> dict[int, TrafficCounters]:
            responses = pending.results(METRICS_TIMEOUT_S) if pending else {}
            return {broker: counters for broker, counters in responses.items() if counters}

        return wait_for_responses

    def _metrics_ports(self, brokers: Sequence[Broker]) -> tuple[dict[int, int], bool]:
        """The ports of the brokers' metrics listeners, and whether all brokers returned their configs."""
        resources = {ConfigResource("broker", str(broker.id)): broker for broker in brokers}
        try:
            with self._admin.within(CONFIGS_TIMEOUT_MS):
                results = self._admin.describe_configs([*resources], [jmx.LISTENER]) if brokers else {}
        except Unreachable:  # the traffic is estimated, and the next poll tries again
            return {}, False
        ports = {}
        for resource, configs in results.items():
            broker = resources[resource]
            if not isinstance(configs, BrokerError):
                with suppress(Failure):  # it has no metrics listener
                    ports[broker.id] = jmx.metrics_address(
                        broker, {config.name: config.value for config in configs}
                    ).port
        return ports, not any(isinstance(configs, BrokerError) for configs in results.values())


def _read_counters(route: Route, host: str, port: int) -> TrafficCounters | None:
    """Fetch a broker's traffic counters. Returns None on failure, in which case the traffic is estimated."""
    try:
        page = metrics_listener.samples(route, host, port, traffic.METRICS, METRICS_TIMEOUT_S)
        return traffic.parse_counters(page, time.monotonic_ns() // 1_000_000)
    # The parser raises ValueError or IndexError for a page that it cannot read.
    except Failure, ValueError, IndexError:
        return None
