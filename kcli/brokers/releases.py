"""The release of Apache Kafka that a cluster runs, where brokers of older ones accept something and then ignore it."""

from kcli.brokers.plan.features import METADATA_VERSION
from kcli.client.admin import Admin

FIRST_LEVEL_OF_4_4 = 32  # metadata.version 4.4-IV1; nodes of 4.3 can be told to support 4.4-IV0


def is_before_4_4(admin: Admin) -> bool:
    """Whether the connected node is older than Kafka 4.4, whatever levels its cluster has enabled."""
    levels = {feature.name: feature.highest for feature in admin.describe_features().features}
    return levels.get(METADATA_VERSION, 0) < FIRST_LEVEL_OF_4_4
