"""What most parts of a broker use: configs, logs, metadata, a clock, and the network to other brokers."""

from kcli_protocol.ids import NodeId
from kcli_protocol.values import value_class
from kcli_server.broker.metadata_cache import MetadataCache
from kcli_server.config import NodeConfig
from kcli_server.log.log_manager import LogManager
from kcli_server.metadata.image import Image
from kcli_server.ports import Clock, Network


@value_class
class BrokerEnvironment:
    """What the parts of a broker share. Its `network` reaches the other brokers of the cluster."""

    config: NodeConfig
    cluster_id: str
    logs: LogManager
    metadata: MetadataCache
    clock: Clock
    network: Network

    @property
    def node_id(self) -> NodeId:
        return self.config.node_id

    def image(self) -> Image:
        """Return the current image of the committed cluster metadata."""
        return self.metadata.image
