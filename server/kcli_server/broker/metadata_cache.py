"""MetadataCache: the latest committed metadata, which all parts of a broker share."""

from kcli_protocol.ids import NodeId
from kcli_server.metadata.image import Broker, Image

Address = tuple[str, int]


class MetadataCache:
    __slots__ = ("_between_brokers", "image")

    def __init__(self, image: Image, between_brokers: str) -> None:
        """`between_brokers` is the name of the inter-broker listener."""
        self.image = image
        self._between_brokers = between_brokers

    def address_of(self, node: NodeId) -> Address | None:
        """Return a broker's inter-broker address, or None if the metadata has none."""
        broker = self.image.brokers.get(node)
        address = None if broker is None else broker.end_point(self._between_brokers)
        return None if address is None else (address.host, address.port)

    def alive(self, node: NodeId) -> bool:
        broker = self.image.brokers.get(node)
        return broker is not None and not broker.fenced

    def may_join_isr(self, node: NodeId, broker_epoch: int) -> bool:
        """Whether a follower with this broker epoch may join an ISR (KIP-841, KIP-903)."""
        broker: Broker | None = self.image.brokers.get(node)
        return broker is not None and broker.active and broker_epoch in (-1, broker.epoch)
