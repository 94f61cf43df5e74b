"""The replication throttles of a real cluster."""

from kcli.client.model import ConfigResource
from kcli.reassignments.throttles.throttle_configs import find_leftover


def has_throttles(admin) -> bool:
    """Return whether a live broker or a topic has a throttle."""
    brokers = [ConfigResource("broker", str(broker.id)) for broker in admin.describe_cluster().brokers]
    topics = [ConfigResource("topic", topic.name) for topic in admin.list_topics()]
    return any(find_leftover(admin.describe_configs([*topics, *brokers])))
