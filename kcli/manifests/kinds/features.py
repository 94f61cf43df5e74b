"""Feature levels in a manifest. They are the fields of a single resource, which has no name."""

from collections.abc import Collection, Iterator, Mapping
from typing import ClassVar

from kcli.client.admin import Admin
from kcli.manifests.kinds.kind import Batch, Kind, Query, Rejections, replaced_values
from kcli.manifests.model import FEATURES, Change, Edit, Node, Path, Resource, Scope, State, Step, Values
from kcli.manifests.notation import values
from kcli.manifests.notation.node_reader import NodeReader

ALL_FEATURES = Resource(FEATURES, "")
MAX_LEVEL = (1 << 15) - 1


class Features(Kind):
    section = FEATURES
    noun = "feature"
    scope_keys = ()
    activities: ClassVar = {Step.FEATURES: "Upgrading features"}
    validated_steps = (Step.FEATURES,)

    def title(self, name: str) -> str:
        return FEATURES

    def count(self, resources: Collection[Collection[str]]) -> tuple[int, str]:
        return sum(map(len, resources)), self.noun

    def read_section(self, reader: NodeReader, document: Mapping[str, Node], scope: Scope | None) -> State:
        levels = self.read_file(reader, document[FEATURES], (FEATURES,)) if FEATURES in document else {}
        return {ALL_FEATURES: levels} if levels else {}

    def read_file(self, reader: NodeReader, node: Node, path: Path) -> Values:
        def exact_level(name: str, text: str) -> str:
            if name == "metadata.version" and text in reader.catalog.releases:
                return str(reader.catalog.releases[text])
            return values.whole_number(text, 0, MAX_LEVEL)

        return reader.fields(node, path, exact_level)

    def read_cluster(self, admin: Admin, query: Query) -> Mapping[str, Values]:
        return {ALL_FEATURES.name: {feature.name: str(feature.level) for feature in admin.describe_features().features}}

    def removal(self, name: str, desired: Values | None, current: Values) -> Edit:
        """Prune nothing: a feature that the manifest does not list keeps its level."""
        return {}

    def step(self, field: str, old: str | None, new: str | None) -> Step:
        return Step.FEATURES

    def why_rejected(self, change: Change, *, set_passwords: bool) -> Iterator[str]:
        for feature, old, new in replaced_values(change):
            if int(new) < int(old):
                yield (f"{feature} is at level {old}; level {new} may lose metadata. Use kcli features downgrade.")

    def why_permanent(self, field: str, old: str | None) -> str:
        return f"level {old} of {field}; a downgrade may lose metadata and requires kcli features downgrade"

    def send(self, admin: Admin, batch: Batch) -> Rejections:
        (change,) = batch.changes
        levels = {name: int(str(level)) for name, level in change.new.items()}
        responses = admin.update_features(levels, "upgrade", validate_only=batch.validate_only)
        return [(change.part([name]), rejected) for name, rejected in responses.items() if rejected is not None]
