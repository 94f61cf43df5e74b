"""ReplicationThrottles: limits for this broker's replication, from its configs and its topics' configs.

leader     records sent to followers that are not in sync
follower   records fetched for replicas that are not in sync
moves      records copied between log directories

Replicas in sync are never throttled, and their records do not count. So the rate is what a reassignment gets, whatever
the load. (Kafka counts them, and with a rate below the load a reassignment never ends.) Source: KIP-73, KIP-113.
"""

from collections.abc import Iterable

from kcli_protocol.ids import NodeId
from kcli_server.config import NodeConfig
from kcli_server.metadata.image import Image
from kcli_server.model.configs.broker import DYNAMIC
from kcli_server.model.configs.definition import ResourceType, parse
from kcli_server.model.configs.effective import BrokerConfig
from kcli_server.model.configs.topic import TOPIC
from kcli_server.replication.replication_throttle import UNLIMITED, ReplicationThrottle, Throttled

LEADER_RATE, FOLLOWER_RATE = "leader.replication.throttled.rate", "follower.replication.throttled.rate"
MOVES_RATE = "replica.alter.log.dirs.io.max.bytes.per.second"
LEADERS, FOLLOWERS = "leader.replication.throttled.replicas", "follower.replication.throttled.replicas"


class ReplicationThrottles:
    def __init__(self, node: NodeId, credit_ms: int, moves_credit_ms: int) -> None:
        """Create a broker's throttles for leaders, for followers, and for moves between log directories.

        Unused quota accumulates for at most `credit_ms`, or `moves_credit_ms` for moves; see `ReplicationThrottle`.
        """
        self._node = node
        self.leader = ReplicationThrottle(credit_ms)
        self.follower = ReplicationThrottle(credit_ms)
        self.moves = ReplicationThrottle(moves_credit_ms)
        self.leaders, self.followers = Throttled(node), Throttled(node)

    @staticmethod
    def of(config: NodeConfig) -> ReplicationThrottles:
        """Create the throttles from a node's configuration.

        Unused quota accumulates for half a window, so a move of ten windows exceeds its rate by less than a tenth.
        """
        windows = "replication.quota.window.size.seconds", "alter.log.dirs.replication.quota.window.size.seconds"
        return ReplicationThrottles(config.node_id, *(config.number(name) * 1000 // 2 for name in windows))

    def apply_configs(self, image: Image, configs: BrokerConfig, topics: Iterable[str], now_ms: int) -> None:
        """Reload the replication throttle rates, and the throttled replica lists of `topics`.

        The topics may have been deleted.
        """
        for name in topics:
            config = image.config(ResourceType.TOPIC, name)
            self.leaders.set(name, _replicas(config.get(LEADERS)))
            self.followers.set(name, _replicas(config.get(FOLLOWERS)))
        for throttle, entry in ((self.leader, LEADER_RATE), (self.follower, FOLLOWER_RATE), (self.moves, MOVES_RATE)):
            throttle.set_rate(_rate(configs, entry), now_ms)

    def throttles_leader(self, topic: str, index: int) -> bool:
        """Whether the leader of this partition is throttled when it sends to followers that are not in sync."""
        return not self.leader.unlimited and (topic, index) in self.leaders

    def throttles_follower(self, topic: str, index: int) -> bool:
        """Whether this replica is throttled when it fetches while it is not in sync."""
        return not self.follower.unlimited and (topic, index) in self.followers


def _rate(config: BrokerConfig, name: str) -> int:
    entry = next(config.layers(name), None)
    rate = UNLIMITED if entry is None else parse(DYNAMIC[name], entry[1])
    assert isinstance(rate, int)
    return rate


def _replicas(text: str | None) -> tuple[str, ...]:
    replicas = None if text is None else parse(TOPIC[LEADERS], text)
    return replicas if isinstance(replicas, tuple) else ()
