"""Brokers in a manifest. A name is a broker's id or ALL_BROKERS, and the fields are dynamic configs."""

import re
from collections.abc import Mapping
from typing import ClassVar

from kcli.brokers.unlisted import stopped_brokers
from kcli.client.admin import Admin
from kcli.client.model import ConfigResource
from kcli.manifests.kinds.configs import ConfigsKind
from kcli.manifests.kinds.kind import Query
from kcli.manifests.model import ALL_BROKERS, BROKERS, Catalog, Edit, Node, Path, Severity, Step, Values
from kcli.manifests.notation.node_reader import NodeReader
from kcli.topics.plan.selection import MIN_ISR

BROKER_ID = re.compile("0|[1-9][0-9]{0,8}")


class Brokers(ConfigsKind):
    section = BROKERS
    noun = "broker"
    scope_keys = (BROKERS,)
    configs_step = Step.BROKER_CONFIGS
    activities: ClassVar = {Step.BROKER_CONFIGS: "Changing broker configs"}
    validated_steps = (Step.BROKER_CONFIGS,)

    def config_resource(self, name: str) -> ConfigResource:
        return super().config_resource("" if name == ALL_BROKERS else name)

    def own_source(self, name: str) -> str:
        return "DYNAMIC_DEFAULT_BROKER_CONFIG" if name == ALL_BROKERS else super().own_source(name)

    def read_file(self, reader: NodeReader, node: Node, path: Path) -> Values:
        if path[-1] != ALL_BROKERS and not BROKER_ID.fullmatch(path[-1]):
            reader.report(node, path, f"expected a broker id, or '{ALL_BROKERS}' for all brokers")
            return {}
        return super().read_file(reader, node, path)

    def unknown_config(self, catalog: Catalog, name: str) -> tuple[str, Severity]:
        """Report an unknown broker config as an error, because brokers accept any name and then hide its value."""
        message, _ = super().unknown_config(catalog, name)
        return message, Severity.ERROR

    def read_cluster(self, admin: Admin, query: Query) -> Mapping[str, Values]:
        def all_names() -> list[str]:
            listed = admin.describe_cluster(fenced=True).brokers
            query.omitted.extend(f"broker {broker}, which is down" for broker in stopped_brokers(admin, listed))
            return [ALL_BROKERS, *(str(broker.id) for broker in listed if not broker.fenced)]

        return self.read_configs(admin, query, self.select(query, all_names))

    def removal(self, name: str, desired: Values | None, current: Values) -> Edit:
        """Return the broker configs that --prune removes.

        The cluster-wide min.insync.replicas is kept: controllers set it and never remove it (KIP-966).
        """
        protected_configs = {MIN_ISR: ""} if name == ALL_BROKERS else {}
        return super().removal(name, {**protected_configs, **(desired or {})}, current)
