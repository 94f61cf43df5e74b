"""Connections to the other brokers of the cluster, one to each, opened for its first request.

They are for short requests. Requests that wait long or transfer much data use dedicated connections.
"""

from collections.abc import Callable
from typing import Any

from kcli_protocol.ids import NodeId
from kcli_server.net.node_client import NodeClient, Unreachable
from kcli_server.ports import Network

Address = tuple[str, int]


class BrokerConnections:
    def __init__(self, network: Network | None, client_id: str, address_of: Callable[[NodeId], Address | None]) -> None:
        """`address_of` returns a broker's address for other brokers, or None if the metadata has none."""
        self._network, self._client_id, self._address_of = network, client_id, address_of
        self._connections: dict[NodeId, NodeClient] = {}

    async def request(self, node: NodeId, api_key: int, message: Any, timeout_ms: int) -> Any:
        """Send a request to a broker. Raises Unreachable; Rejected(UNSUPPORTED_VERSION)."""
        address = self._address_of(node)
        if address is None or self._network is None:
            raise Unreachable(f"broker {node} has no known address")
        connection = self._connections.get(node)
        if connection is not None and (connection.host, connection.port) != address:
            connection.close()
            connection = None
        if connection is None:
            connection = self._connections[node] = NodeClient(self._network, *address, self._client_id)
        return await connection.request(api_key, message, timeout_ms)

    def close(self) -> None:
        for connection in self._connections.values():
            connection.close()
        self._connections.clear()
