"""Groups in a manifest. A group's fields are its dynamic configs."""

from collections.abc import Iterable, Mapping
from typing import ClassVar

from kcli.client.admin import Admin
from kcli.errors import BrokerError
from kcli.manifests.kinds.configs import ConfigsKind
from kcli.manifests.kinds.kind import Query
from kcli.manifests.model import GROUPS, Step, Values
from kcli_protocol.errors import ErrorCode


class Groups(ConfigsKind):
    section = GROUPS
    noun = "group"
    scope_keys = (GROUPS,)
    configs_step = Step.GROUP_CONFIGS
    activities: ClassVar = {Step.GROUP_CONFIGS: "Changing group configs"}
    validated_steps = (Step.GROUP_CONFIGS,)

    def read_cluster(self, admin: Admin, query: Query) -> Mapping[str, Values]:
        def groups_with_configs() -> Iterable[str]:
            try:
                return admin.list_config_resources(self.noun)
            except BrokerError as error:
                if error.code != ErrorCode.UNSUPPORTED_VERSION:
                    raise
            query.omitted.append("these brokers cannot list the groups that have configs")
            return ()

        return self.read_configs(admin, query, self.select(query, groups_with_configs))
