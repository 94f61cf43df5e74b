"""Reading the metrics of brokers, even if their metrics.listener is wrong or unreachable."""

from collections.abc import Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, HTTPServer
from threading import Thread

import pytest

from kcli.monitor.broker_metrics import BrokerMetricsReader
from tests.support.fake_admin.world import Script
from tests.support.waiting import free_port, until

WAIT_S = 30  # a poll has a short timeout for metrics, which can be exceeded on a busy machine


@contextmanager
def http_server(status: int, body: bytes) -> Iterator[int]:
    """Run a server that sends the same response to each request, and yield its port."""

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            self.send_response(status)
            self.end_headers()
            self.wfile.write(body)

        def log_message(self, format: str, *args: object) -> None:
            """Print nothing."""

    with HTTPServer(("127.0.0.1", 0), Handler) as server:
        thread = Thread(target=server.serve_forever, args=(0.01,))
        thread.start()
        try:
            yield server.server_port
        finally:
            server.shutdown()
            thread.join()


def brokers_with_metrics(tmp_path, listener: str) -> set[int]:
    """Return the ids of the brokers whose metrics can be read, in a one-broker cluster with this metrics.listener."""
    script = Script(tmp_path)
    script(f"broker 1\nset 1 metrics.listener={listener}")
    script.world.brokers[1] = script.world.brokers[1]._replace(host="127.0.0.1")
    return {*BrokerMetricsReader(script.world).request(script.world.describe_cluster().brokers, 0)()}


PAGE = b"kafka_server_brokertopicmetrics_bytesin_total 1\nkafka_server_brokertopicmetrics_bytesout_total 1\n"


@pytest.mark.parametrize(
    ("status", "body", "known"), [(200, PAGE, {1}), (404, PAGE, set()), (200, b"<html>", set()), (200, b"", set())]
)
def test_a_response_without_metrics_is_ignored(tmp_path, status: int, body: bytes, known: set[int]) -> None:
    with http_server(status, body) as port:
        until(lambda: brokers_with_metrics(tmp_path, f"0.0.0.0:{port}") == known, WAIT_S, "the page")


def test_metrics_are_read_at_the_address_of_the_broker(tmp_path) -> None:
    with http_server(200, PAGE) as port:
        until(lambda: brokers_with_metrics(tmp_path, f"elsewhere.invalid:{port}") == {1}, WAIT_S, "the page")


def test_unreachable_metrics_listener_yields_no_metrics(tmp_path) -> None:
    for listener in (f"localhost:{free_port()}", "localhost:0", ""):
        assert brokers_with_metrics(tmp_path, listener) == set()
