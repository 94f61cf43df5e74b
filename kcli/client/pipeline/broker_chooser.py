"""Chooses the broker for a request that any broker can serve, such as Metadata or FindCoordinator."""

import math
from collections.abc import Callable, Mapping, Sequence

from kcli.client.connection import Address
from kcli.client.pipeline.broker_connection import BrokerConnection
from kcli.client.pipeline.dialer import COORDINATOR, SEED, Dialer
from kcli.client.pipeline.topology import Topology


class BrokerChooser:
    """Chooses among a Network's `connections`, and has a further one opened if none of them will do.

    rebootstraps  whether the bootstrap servers are still tried once the brokers are known
    """

    def __init__(
        self,
        connections: Mapping[int, BrokerConnection],
        dialer: Dialer,
        topology: Topology,
        bootstrap: Sequence[Address],
        *,
        rebootstraps: bool,
        now_ms: Callable[[], float],
    ) -> None:
        self._connections = connections
        self._dialer = dialer
        self._topology = topology
        self._bootstrap = bootstrap
        self._rebootstraps = rebootstraps
        self._now_ms = now_ms
        self.silence_ms = math.inf  # a connection that awaits a response for this long is not chosen
        self._next_spare_ms = 0.0  # when one more connection may be opened because all are silent
        self._last_candidate = -1  # the index of the address that was tried last

    def next_choice_ms(self) -> float:
        """Return from when `choose` has a connection or opens one; infinite if that is up to the dialer."""
        if self._responsive_connections():
            return -math.inf
        return self._next_spare_ms if self.silent_nodes() else math.inf

    def silent_nodes(self) -> set[int]:
        """The nodes whose responses have been awaited for `silence_ms`, without any data arriving."""
        if self.silence_ms == math.inf:
            return set()
        now_ms = self._now_ms()
        return {
            node
            for node, connection in self._connections.items()
            if now_ms >= connection.silent_since_ms + self.silence_ms
        }

    def choose(self) -> BrokerConnection | None:
        """Return a connection to any broker that is not silent; None if there is none yet."""
        connections = self._responsive_connections()
        idle_connections = [
            connection for connection in connections if not (connection.has_unsent_data or connection.muted_until_ms)
        ] or connections
        if idle_connections:
            return min(idle_connections, key=lambda connection: connection.in_flight)
        if self.silent_nodes():
            if self._now_ms() >= self._next_spare_ms:  # an attempt that is under way may lead to the silent broker
                self._next_spare_ms = self._now_ms() + self.silence_ms
                self._open_any_connection()
        elif not any(node > COORDINATOR for node in self._dialer.opening):
            self._open_any_connection()
        return None

    def _responsive_connections(self) -> list[BrokerConnection]:
        silent = self.silent_nodes()
        return [
            connection for node, connection in self._connections.items() if node > COORDINATOR and node not in silent
        ]

    def _open_any_connection(self) -> None:
        """Try the known nodes and the bootstrap servers in turn (KIP-899), except for the silent ones."""
        nodes = list(self._topology.nodes.items())
        if self._rebootstraps or not nodes:
            nodes += [(SEED, address) for address in self._bootstrap]
        silent = {node: self._connections[node].address for node in self.silent_nodes()}
        nodes = [(node, address) for node, address in nodes if node not in silent and address not in silent.values()]
        for _ in nodes:
            self._last_candidate = (self._last_candidate + 1) % len(nodes)
            if self._dialer.start(*nodes[self._last_candidate]):
                return
