"""The replica that a consumer should read from, chosen by replica.selector.class.

Source: KIP-392.
"""

from collections.abc import Callable

from kcli_protocol.ids import NodeId
from kcli_server.broker.partitions.partition import Partition
from kcli_server.config import NodeConfig
from kcli_server.metadata.image import Image
from kcli_server.ports import Clock
from kcli_server.replication.replica_selector import SELECTORS, leader_only


class ReadReplicaSelector:
    def __init__(self, config: NodeConfig, clock: Clock, image: Callable[[], Image]) -> None:
        self._node_id = config.node_id
        self._clock = clock
        self._image = image
        selector = config.values["replica.selector.class"]
        self._select = SELECTORS[selector] if isinstance(selector, str) else None

    def may_select(self, rack: str) -> bool:
        """Return whether `select` could ever choose another replica for a consumer in this rack."""
        return self._select not in (None, leader_only) and bool(rack) and rack != self._rack_of(self._node_id)

    def select(self, partition: Partition, rack: str, offset: int) -> NodeId | None:
        """Return the replica from which a consumer in this rack should read `offset`, or None for the local replica."""
        if partition.leader is None or self._select is None:
            return None
        readable = partition.leader.readable_followers(offset, self._clock.now_ms())
        chosen = self._select(rack, self._node_id, readable, self._rack_of)
        return None if chosen == self._node_id else chosen

    def _rack_of(self, node: NodeId) -> str | None:
        broker = self._image().brokers.get(node)
        return None if broker is None else broker.rack
