"""Leader hints in Produce and Fetch errors, which spare clients a Metadata request.

Source: KIP-951.
"""

from collections.abc import Iterable, Iterator
from uuid import UUID

from kcli_protocol.errors import ErrorCode
from kcli_protocol.ids import LeaderEpoch, NodeId, TopicId
from kcli_server.broker.broker import Broker

STALE = (ErrorCode.NOT_LEADER_OR_FOLLOWER, ErrorCode.FENCED_LEADER_EPOCH)


def current_leader(broker: Broker, topic: str | UUID, index: int, code: ErrorCode) -> tuple[NodeId, LeaderEpoch] | None:
    """Return the partition's (leader id, leader epoch) if the error `code` means stale client metadata, else None."""
    if code not in STALE:
        return None
    image = broker.image
    topic_image = image.topics.get(topic) if isinstance(topic, str) else image.topic_of(TopicId(topic))
    registration = None if topic_image is None else topic_image.partitions.get(index)
    return None if registration is None else (registration.leader, registration.leader_epoch)


def end_point(broker: Broker, listener: str, node: NodeId) -> tuple[str, int, str | None] | None:
    """Return broker `node`'s (host, port, rack) on `listener`, or None if it has no such endpoint."""
    registered = broker.image.brokers.get(node)
    address = None if registered is None else registered.end_point(listener)
    return None if registered is None or address is None else (address.host, address.port, registered.rack)


def end_points(broker: Broker, listener: str, nodes: Iterable[int]) -> Iterator[tuple[NodeId, str, int, str | None]]:
    """(broker id, host, port, rack) of each of these brokers that is registered, by id."""
    for node in map(NodeId, sorted(nodes)):
        address = end_point(broker, listener, node)
        if address is not None:
            yield node, *address
