"""Detects a cluster's Apache Kafka release, for features that older brokers accept but then ignore."""

from kcli.brokers.plan.features import FIRST_LEVEL_OF_4_4, METADATA_VERSION
from kcli.client.admin import Admin


def is_before_4_4(admin: Admin) -> bool:
    """Whether the connected node is older than Kafka 4.4, whatever levels its cluster has enabled."""
    levels = {feature.name: feature.highest for feature in admin.describe_features().features}
    return levels.get(METADATA_VERSION, 0) < FIRST_LEVEL_OF_4_4
