"""The features that brokers support, and their levels in the cluster. Source: KIP-584."""

from typing import NamedTuple


class Feature(NamedTuple):
    """The range of a feature's levels that the broker supports, and the cluster's level, which is 0 if it is off."""

    name: str
    lowest: int
    highest: int
    level: int


class Features(NamedTuple):
    """The features of a cluster. `epoch` grows with each change of a level, and is None before the first."""

    features: tuple[Feature, ...]
    epoch: int | None
