"""Groups in a manifest. A group's fields are its dynamic configs."""

from collections.abc import Iterable, Mapping
from typing import ClassVar

from kcli.client.admin import Admin
from kcli.errors import Refused
from kcli.manifests.kinds.kind import Query
from kcli.manifests.kinds.settings import SettingsKind
from kcli.manifests.model import GROUPS, Step, Values
from kcli_protocol.errors import ErrorCode


class Groups(SettingsKind):
    section = GROUPS
    noun = "group"
    scope_keys = (GROUPS,)
    settings_step = Step.GROUP_SETTINGS
    activities: ClassVar = {Step.GROUP_SETTINGS: "Changing group configs"}
    validated_steps = (Step.GROUP_SETTINGS,)

    def read_cluster(self, admin: Admin, query: Query) -> Mapping[str, Values]:
        def groups_with_settings() -> Iterable[str]:
            try:
                return admin.list_config_resources(self.noun)
            except Refused as refused:
                if refused.code != ErrorCode.UNSUPPORTED_VERSION:
                    raise
            query.omitted.append("these brokers cannot list the groups that have configs")
            return ()

        return self.read_settings(admin, query, self.select(query, groups_with_settings))
