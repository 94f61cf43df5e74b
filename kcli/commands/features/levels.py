"""The levels of features as the resources of a change."""

from collections.abc import Collection, Mapping, Sequence

from kcli.changes.journal import ChangeEntry, Document, journal_of_changes
from kcli.changes.resources import ClusterResources, Errors
from kcli.client.admin import Admin
from kcli.client.model.features import Feature
from kcli.errors import BrokerError

JOURNAL = journal_of_changes("features")


class FeatureLevels(ClusterResources[str, int]):
    """Reads and updates feature levels, keyed by feature name.

    modes     how each feature may change: "upgrade", "downgrade" or "unsafe"
    features  the features that the last `read` returned
    """

    journal = JOURNAL

    def __init__(self, admin: Admin, modes: Mapping[str, str]) -> None:
        super().__init__(admin)
        self.modes = modes
        self.features: Sequence[Feature] = ()

    def read(self, keys: Collection[str]) -> dict[str, int]:
        self.features = self.admin.describe_features().features
        return {feature.name: feature.level for feature in self.features if feature.name in keys}

    def send(self, values: Mapping[str, int]) -> Errors[str]:
        return self.update(values, validate_only=False)

    def update(self, levels: Mapping[str, int], *, validate_only: bool) -> Errors[str]:
        """Send one UpdateFeatures request for each mode (upgrade, downgrade, unsafe)."""
        errors: dict[str, BrokerError | None] = {}
        for mode in dict.fromkeys(self.modes[name] for name in levels):
            of_mode = {name: level for name, level in levels.items() if self.modes[name] == mode}
            errors |= self.admin.update_features(of_mode, mode, validate_only=validate_only)
        return errors

    def name(self, key: str) -> str:
        return key

    def to_entry(self, previous: Mapping[str, int], new: Mapping[str, int]) -> Document | None:
        return {"former": dict(previous), "new": dict(new)} if previous != new else None

    def from_entry(self, entry: ChangeEntry) -> tuple[Mapping[str, int], Mapping[str, int]]:
        return entry.former, entry.new or {}
