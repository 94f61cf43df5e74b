"""The features that brokers support, and their levels in the cluster. Source: KIP-584."""

from typing import NamedTuple


class Feature(NamedTuple):
    """lowest, highest: the levels that the broker supports. level: the cluster's level; 0 if the feature is off"""

    name: str
    lowest: int
    highest: int
    level: int


class Features(NamedTuple):
    """epoch: grows with each change of a feature level; None: there has been no change"""

    features: tuple[Feature, ...]
    epoch: int | None
