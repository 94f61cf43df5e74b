"""The pages of a node's HTTP server.

/metrics        metrics for Prometheus
/jmx?qry=NAME   Apache Kafka's objects as JSON; NAME is a pattern, and may be repeated
/healthz        200 as long as the node responds
/readyz         200 when the node serves clients, 503 before that and while it stops
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field
from itertools import chain
from urllib.parse import parse_qs

from prometheus_client import CollectorRegistry, ProcessCollector

from kcli_server.active_controller.controller import ActiveController
from kcli_server.active_controller.election_counts import ElectionCounts
from kcli_server.broker.broker import Broker
from kcli_server.broker.event_loop_delay import EventLoopDelay
from kcli_server.metrics import clients, compaction, controllers, coordinators, exposition, process, replicas, traffic
from kcli_server.metrics.metric import Metric
from kcli_server.metrics.object_name_pattern import BadPattern, Pattern
from kcli_server.metrics.rates import Rates
from kcli_server.net.connection_registry import ConnectionRegistry
from kcli_server.net.http_server import HttpRequest, HttpResponse, HttpServer
from kcli_server.quorum.metadata_quorum import MetadataQuorum

MAX_CONNECTIONS = 32
MAX_BODY_BYTES = 64 * 1024  # no page reads it
RUNNING = 3  # a value of BrokerState
TEXT, JSON = "text/plain; charset=utf-8", "application/json"
FOR_PROMETHEUS = "text/plain; version=0.0.4; charset=utf-8"


def _process() -> CollectorRegistry:
    registry = CollectorRegistry()
    ProcessCollector(registry=registry)
    return registry


@dataclass(frozen=True)
class Pages:
    """The HTTP endpoints, such as /metrics, of a node's metrics listener. `state` returns its BrokerState."""

    broker: Broker
    quorum: MetadataQuorum
    controller: ActiveController
    elected: ElectionCounts
    punctuality: EventLoopDelay
    registries: Sequence[ConnectionRegistry]
    state: Callable[[], int]
    _rates: Rates = field(default_factory=Rates)
    _process: CollectorRegistry = field(default_factory=_process)

    def __post_init__(self) -> None:
        """Start measuring rates, so that the first metrics request already has values."""
        now_ms = self.broker.clock.now_ms()
        for _ in chain(
            process.of_loop([], self._rates, now_ms),
            controllers.of_quorum(self.quorum, self.controller, self._rates, now_ms),
        ):
            pass

    def server(self) -> HttpServer:
        return HttpServer(self._respond, max_connections=MAX_CONNECTIONS, max_body_bytes=MAX_BODY_BYTES)

    async def _respond(self, request: HttpRequest) -> HttpResponse:
        if request.method not in ("GET", "HEAD"):
            return _text_page(405, "Only GET is supported.")
        return self.find(request.target)

    def find(self, target: str) -> HttpResponse:
        """Return the HTTP response for a request target (path and query)."""
        path, _, query = target.partition("?")
        if path == "/metrics":
            return HttpResponse(200, FOR_PROMETHEUS, exposition.text(self.metrics(), self._process))
        if path == "/jmx":
            return self._jmx(query)
        if path == "/healthz":
            return _text_page(200, "ok")
        if path == "/readyz":
            return _text_page(200, "ok") if self.state() == RUNNING else _text_page(503, f"broker state {self.state()}")
        return _text_page(404, "The pages are /metrics, /jmx, /healthz and /readyz.")

    def _jmx(self, query: str) -> HttpResponse:
        try:
            patterns = [Pattern(text) for text in parse_qs(query).get("qry", ["*:*"])]
        except BadPattern as e:
            return _text_page(400, str(e))
        return HttpResponse(200, JSON, exposition.beans(self.metrics(), patterns))

    def metrics(self) -> Iterator[Metric | None]:
        """Yield all metrics of the node.

        A None signals that the caller should yield to the event loop before continuing.
        """
        broker, now_ms, delays_ms = self.broker, self.broker.clock.now_ms(), self.punctuality.recent_ms
        config = broker.config
        yield from process.of_server(broker, self.state())
        yield from process.of_loop(delays_ms, self._rates, now_ms)
        yield from process.of_connections(broker, self.registries, [listener.name for listener in config.listeners])
        yield from chain(
            clients.of_authentications(broker, self.registries, config.listeners), clients.of_quotas(broker)
        )
        yield from traffic.of_requests(broker, delays_ms)
        yield from controllers.of_quorum(self.quorum, self.controller, self._rates, now_ms)
        yield from controllers.of_metadata(self.quorum, broker.image, broker.clock.timestamp_ms())
        if config.is_controller:
            yield from controllers.of_controller(self.controller, self.elected, broker.members, broker.image)
        if config.is_broker:
            yield from chain(traffic.of_topics(broker), traffic.of_sessions(broker))
            yield from chain(coordinators.of_groups(broker), coordinators.of_transactions(broker))
            yield from coordinators.of_dead_letters(broker)
            yield from replicas.metrics(broker)
            yield from compaction.metrics(broker.logs)


def _text_page(status: int, line: str) -> HttpResponse:
    return HttpResponse(status, TEXT, iter([f"{line}\n".encode()]))
