"""The names of feature levels."""

from kcli.brokers.plan.features import METADATA_VERSION
from kcli.client.model.features import Feature


def level_name(feature: Feature, level: int) -> str:
    """Format a feature level: the release name for metadata.version, otherwise the number."""
    if feature.name != METADATA_VERSION:
        return str(level)
    from kcli.server_files import features

    return features.release_name(level) or f"UNKNOWN {level}"
