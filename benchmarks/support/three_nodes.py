"""Three combined nodes, as processes on this machine."""

from collections.abc import Mapping
from functools import partial
from pathlib import Path
from types import TracebackType
from typing import Self

from kcli_protocol.messages.metadata import MetadataRequest
from tests.support.servers.nodes import HOST, Node
from tests.support.waiting import until
from tests.support.workloads.raw_client import RawClient

NODES = 3
METADATA_VERSION = 12
WAIT_S = 240.0
REQUEST_TIMEOUT_S = 60.0


class Trio:
    """A three-node cluster. As a context manager, it formats and starts the nodes, and kills them on exit."""

    def __init__(self, kind: type[Node], directory: Path, properties: Mapping[str, str] | None = None) -> None:
        self.nodes = [kind(directory / str(number), properties, node_id=number) for number in range(NODES)]
        voters = ",".join(f"{node.node_id}@{HOST}:{node.controller_port}" for node in self.nodes)
        for node in self.nodes:
            node.properties |= {"controller.quorum.voters": voters}
        self.bootstrap = ",".join(node.bootstrap for node in self.nodes)

    def format(self) -> None:
        for node in self.nodes:
            node.format()

    def start(self) -> None:
        """Start all and wait until each of them knows all three."""
        for node in self.nodes:
            node.launch()
        for node in self.nodes:
            until(partial(self._knows_all, node), WAIT_S, f"{node.bootstrap} to know all nodes")

    def stop(self) -> None:
        for node in self.nodes:
            node.kill()

    def __enter__(self) -> Self:
        self.format()
        try:
            self.start()
        except BaseException:
            self.stop()
            raise
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, at: TracebackType | None) -> None:
        self.stop()

    def _knows_all(self, node: Node) -> bool:
        try:
            with RawClient(node.bootstrap, "bench", REQUEST_TIMEOUT_S) as client:
                return len(client.call(MetadataRequest([]), METADATA_VERSION).brokers) == NODES
        except OSError:
            return False
