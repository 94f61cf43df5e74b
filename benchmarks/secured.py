"""Each system's tools on its own broker, over TLS with and without SCRAM; and three brokers with TLS."""

from collections.abc import Iterator
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory

from benchmarks import tools
from benchmarks.bench import Bench, Row, in_turn
from benchmarks.measures import cpu_s
from benchmarks.stock import StockKafka
from benchmarks.throughput import RECORD_BYTES, SMALL, speeds, topic
from benchmarks.tools import Command, Measurement
from benchmarks.trio import NODES, Trio
from tests.support.servers.broker import Broker, kcli
from tests.support.servers.nodes import Node
from tests.support.servers.secured import ACCOUNTS, Secured
from tests.support.waiting import free_port

RECORDS, MECHANISM = 2_000_000, "SCRAM-SHA-512"
PATIENCE_MS = 60_000  # consumer timeout without records: a cold JVM is slow at the TLS handshake


def secured(bench: Bench) -> Iterator[Row]:
    sides = [(tool, *_node(bench, kind)) for tool, kind in ((tools.ours, Broker), (tools.theirs, StockKafka))]
    count = bench.records(RECORDS)

    def once(listener: str, tool: Command, node: Node, stores: Secured) -> tuple[Measurement, Measurement]:
        certificate = {"ssl.keystore.type": "PEM", "ssl.keystore.location": stores.client} if listener == "SSL" else {}
        configs = stores.kcli(listener, mechanism=MECHANISM) | certificate
        config_options = ["--command-config", stores.written("client.properties", configs)]
        payload, bootstrap = ["--record-size", str(RECORD_BYTES), *config_options], stores.bootstrap(listener)
        with topic(node) as name:
            start = cpu_s(node.pid)
            written = tools.produce(tool, bootstrap, name, count, SMALL, payload=payload)
            middle = cpu_s(node.pid)
            read = tools.consume(tool, bootstrap, name, count, [*config_options, "--timeout", str(PATIENCE_MS)])
            return written._replace(broker_s=middle - start), read._replace(broker_s=cpu_s(node.pid) - middle)

    for listener in ("SSL", "SASL_SSL"):
        ours, theirs = in_turn(
            bench.rounds, *(partial(once, listener, *side) for side in sides), written=count * RECORD_BYTES
        )
        for at, action in enumerate(("produce", "consume")):
            yield speeds(
                f"{action}, 16 KB batches, {listener}", ([run[at] for run in ours], [run[at] for run in theirs])
            )


def replicated(bench: Bench) -> Iterator[Row]:
    """Benchmark three brokers that use TLS for both client and inter-broker traffic."""
    count, name = bench.records(RECORDS // 2), "written"

    def once(tool: Command, kind: type[Node]) -> Measurement:
        with TemporaryDirectory(dir=bench.directory) as directory:
            trio, stores, bootstrap = Trio(kind, Path(directory) / "nodes"), Secured(Path(directory)), list[str]()
            for node in trio.nodes:
                stores.ports = {listener: free_port() for listener in stores.ports}
                node.properties |= stores.properties(node) | {"inter.broker.listener.name": "SSL"}
                bootstrap.append(stores.bootstrap("SSL"))
            configs = stores.kcli("SSL", ssl_keystore_type="PEM", ssl_keystore_location=stores.client)
            payload = [
                "--record-size",
                str(RECORD_BYTES),
                "--command-config",
                stores.written("client.properties", configs),
            ]
            with trio:
                trio.create([name], 1)
                trio.wait_in_sync(1, [name])
                return tools.produce(tool, ",".join(bootstrap), name, count, {**SMALL, "acks": "all"}, payload=payload)

    sides = (partial(once, *side) for side in ((tools.ours, Broker), (tools.theirs, StockKafka)))
    yield speeds(
        "rf 3, acks all, 16 KB batches, SSL", in_turn(bench.rounds, *sides, written=count * RECORD_BYTES * NODES)
    )


def _node(bench: Bench, kind: type[Node]) -> tuple[Node, Secured]:
    """Start a node with additional secured listeners, and create a SCRAM user."""
    directory = bench.directory / f"secured-{kind.__name__}"
    directory.mkdir()
    stores, started_node = Secured(directory), kind(directory / "node")
    started_node.properties |= stores.properties(started_node)
    node = bench.stack.enter_context(started_node)
    added = ["--add-config", f"{MECHANISM}=[password={ACCOUNTS['ann']}]"]
    result = kcli(
        "configs", "--bootstrap-server", node.bootstrap, "--alter", "--entity-type=users", "--entity-name=ann", *added
    )
    assert result.returncode == 0, result.stderr
    return node, stores
