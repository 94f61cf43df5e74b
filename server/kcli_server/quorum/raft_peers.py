"""RaftPeers: sends the Raft core's requests to other nodes, over dedicated connections.

There are two connections to each node: one for fetches, which its leader may delay, and one for everything else. The
result of a request is reported with `on_event`: ResponseReceived, or RequestFailed if anything went wrong.
"""

import asyncio
import logging
from collections.abc import Callable

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_server.net.node_client import NodeClient, NodeTraffic, Unreachable
from kcli_server.ports import Network
from kcli_server.raft import events, request_messages, response_messages, rpc
from kcli_server.raft.voters import RaftPeer

logger = logging.getLogger(__name__)

OnEvent = Callable[[events.Event], None]
Address = tuple[str, int, bool]  # host, port, whether for fetches


class RaftPeers:
    def __init__(self, network: Network, cluster_id: str, node_id: int, timeout_ms: int, on_event: OnEvent) -> None:
        """`timeout_ms` is controller.quorum.request.timeout.ms."""
        self._network = network
        self._cluster_id = cluster_id
        self._client_id = f"raft-client-{node_id}"
        self._timeout_ms = timeout_ms
        self._on_event = on_event
        self._connections: dict[Address, NodeClient] = {}
        self.traffic = NodeTraffic()
        self._tasks: set[asyncio.Task[None]] = set()
        self._resignations: set[asyncio.Task[None]] = set()
        self._reported_foreign: set[tuple[str, int]] = set()  # nodes that belong to another cluster

    def send(self, peer: RaftPeer, request: rpc.Request) -> None:
        task = asyncio.get_running_loop().create_task(self._send_request(peer, request))
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)
        if isinstance(request, rpc.EndEpochRequest):  # not for fetches, which a leader may delay
            self._resignations.add(task)
            task.add_done_callback(self._resignations.discard)

    async def wait_for_resignation(self, timeout_ms: int) -> None:
        """Wait until the other nodes have processed this node's resignation, or until the timeout."""
        if self._resignations:
            await asyncio.wait(set(self._resignations), timeout=timeout_ms / 1000)

    def close(self) -> None:
        for task in self._tasks:
            task.cancel()
        for connection in self._connections.values():
            connection.close()

    async def _send_request(self, peer: RaftPeer, request: rpc.Request) -> None:
        try:
            message = await self._connection(peer, request).request(
                request_messages.api_key_of(request),
                request_messages.to_message(request, self._cluster_id),
                self._timeout_ms,
            )
            response = response_messages.of_message(request, message)
        except (Unreachable, Rejected) as e:
            logger.debug("%s to node %d: %s", type(request).__name__, peer.id, e)
            if isinstance(e, Rejected) and e.code == ErrorCode.INCONSISTENT_CLUSTER_ID:
                self._report_foreign(peer)
            rejected = isinstance(e, Unreachable) and e.rejected
            self._on_event(events.RequestFailed(peer, request, rejected=rejected))
        else:
            self._reported_foreign.discard((peer.host, peer.port))
            self._on_event(events.ResponseReceived(peer, request, response))

    def _report_foreign(self, peer: RaftPeer) -> None:
        """Log once that a configured quorum peer belongs to another cluster.

        That cluster is not affected, because the peer rejects this node's requests.
        """
        address = (peer.host, peer.port)
        if address not in self._reported_foreign:
            self._reported_foreign.add(address)
            logger.error(
                "The controller at %s:%d belongs to a different cluster than this node, which was formatted for %s: "
                "correct controller.quorum.voters or controller.quorum.bootstrap.servers, or format this node for "
                "that cluster.",
                *address,
                self._cluster_id,
            )

    def _connection(self, peer: RaftPeer, request: rpc.Request) -> NodeClient:
        address = (peer.host, peer.port, isinstance(request, rpc.FetchRequest | rpc.FetchSnapshotRequest))
        if address not in self._connections:
            self._connections[address] = NodeClient(
                self._network, peer.host, peer.port, self._client_id, traffic=self.traffic
            )
        return self._connections[address]
