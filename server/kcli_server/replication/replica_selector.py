"""The choice of the replica that a consumer should read from: the leader, or one that is closer.

Pure. `replica.selector.class` selects the rule by its Java class name in Apache Kafka. A replica can be chosen if it is
in sync and its log has the requested offset; the leader always can. Of several replicas in the consumer's rack, the one
with the most records is chosen, then the one that caught up last, then the one with the highest id.

Source: KIP-392.
"""

from collections.abc import Callable, Iterable
from typing import NamedTuple

from kcli_protocol.ids import NodeId
from kcli_server.model.configs.broker_replication import LEADER_SELECTOR, RACK_AWARE_SELECTOR


class Readable(NamedTuple):
    """A follower that has the requested offset. `behind_ms` is the time since it had all records of the leader."""

    node: NodeId
    leo: int
    behind_ms: int


RackOf = Callable[[NodeId], str | None]
Selector = Callable[[str, NodeId, Iterable[Readable], RackOf], NodeId]


def leader_only(rack: str, leader: NodeId, followers: Iterable[Readable], rack_of: RackOf) -> NodeId:
    return leader


def rack_aware(rack: str, leader: NodeId, followers: Iterable[Readable], rack_of: RackOf) -> NodeId:
    """Select the most caught-up follower in the consumer's rack, or the leader if it is there or no follower is."""
    if not rack or rack_of(leader) == rack:
        return leader
    near = [replica for replica in followers if rack_of(replica.node) == rack]
    return max(near, key=lambda replica: (replica.leo, -replica.behind_ms, replica.node)).node if near else leader


SELECTORS: dict[str, Selector] = {
    LEADER_SELECTOR: leader_only,
    RACK_AWARE_SELECTOR: rack_aware,
}
