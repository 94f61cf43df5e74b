"""The commands with which `kcli/cluster/leaders.py` finds and moves leaders and coordinators."""

from kcli_server.local_control.deadline import Deadline
from kcli_server.node import Node


async def describe_leaders(node: Node, topic: str) -> dict[str, object]:
    """The leader and the replicas of each partition of a topic, and whether each broker can lead."""
    image = node.broker.image
    partitions = sorted(image.topics[topic].partitions.items()) if topic in image.topics else []
    return {
        "offset": image.offset,
        "partitions": [(partition.leader, partition.replicas) for _, partition in partitions],
        "brokers": [(broker, image.is_active(broker)) for broker in sorted(image.brokers)],
    }


async def create_internal_topic(node: Node, topic: str, timeout_s: float) -> None:
    """Create the topic of a coordinator, as its first client would. Raises Rejected."""
    broker = node.broker
    live_brokers = sum(not registration.fenced for registration in broker.image.brokers.values())
    obstacle = await broker.internal_topics.create(topic, live_brokers) or f"{topic} does not exist"
    await Deadline(timeout_s).wait_until(lambda: topic in broker.image.topics, obstacle)


async def move_leader(node: Node, topic: str, partition: int, to: int, timeout_s: float) -> None:
    # Imported late, as a node does not need this module to start.
    from kcli_server.local_control import leader_moves

    await leader_moves.move(node.broker, topic, partition, to, timeout_s)
