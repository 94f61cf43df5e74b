"""The features of kcli's Admin port, in memory."""

from collections.abc import Mapping

from kcli.client.model.features import Feature, Features
from kcli.errors import BrokerError

INVALID_UPDATE = 95


class FeaturesWorld:
    def __init__(self) -> None:
        features = (
            Feature("metadata.version", 7, 33, 30),
            Feature("share.version", 0, 1, 1),
            Feature("x.version", 0, 9, 4),
        )
        self.features = {feature.name: feature for feature in features}
        self.features_epoch = 1

    def describe_node_features(self, nodes):
        return dict.fromkeys(nodes, self.describe_features())

    def describe_features(self) -> Features:
        return Features(tuple(self.features[name] for name in sorted(self.features)), self.features_epoch)

    def update_features(
        self, levels: Mapping[str, int], way: str, *, validate_only: bool = False
    ) -> Mapping[str, BrokerError | None]:
        """Update all features, or none, as controllers do."""
        for name, level in levels.items():
            feature = self.features.get(name)
            if (
                feature is None
                or not feature.lowest <= level <= feature.highest
                or (level < feature.level and way == "upgrade")
            ):
                return dict.fromkeys(levels, BrokerError(INVALID_UPDATE, f"Level {level} of {name} is not to be had."))
        if not validate_only:
            self.features |= {name: self.features[name]._replace(level=level) for name, level in levels.items()}
            self.features_epoch += 1
        return dict.fromkeys(levels)
