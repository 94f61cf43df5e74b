"""The kinds of resources that a manifest can have, one file for each. `kind.py` defines their interface.

Only `read_cluster` and `send` talk to a cluster, through the Admin that they are given. All other methods are pure.
"""

from collections.abc import Mapping

from kcli.client.model import ConfigResource
from kcli.manifests.kinds.acls import Acls
from kcli.manifests.kinds.brokers import Brokers
from kcli.manifests.kinds.configs import ConfigsKind
from kcli.manifests.kinds.features import Features
from kcli.manifests.kinds.groups import Groups
from kcli.manifests.kinds.kind import Kind
from kcli.manifests.kinds.quotas import Quotas
from kcli.manifests.kinds.topics import Topics
from kcli.manifests.kinds.users import Users
from kcli.manifests.model import GROUPS, TOPICS, USERS, Resource, Scope
from kcli.report import printable

# The kinds by their sections, in the order in which an export writes them.
KINDS: Mapping[str, Kind] = {
    kind.section: kind for kind in (Topics(), Acls(), Users(), Quotas(), Groups(), Brokers(), Features())
}
# The lists that `manages` can have. The most common ones come first.
SCOPE_KEYS = tuple(dict.fromkeys([TOPICS, USERS, GROUPS, *(key for kind in KINDS.values() for key in kind.scope_keys)]))


def key_of(resource: Resource) -> str:
    """Return a resource's name as it is written in manifest files."""
    return KINDS[resource.section].key_of(resource.name)


def title(resource: Resource) -> str:
    """Return a resource's name for messages, such as "topic orders"."""
    return KINDS[resource.section].title(resource.name)


def shown(resource: Resource, field: str, value: str | None) -> str:
    """Format a field's value for messages."""
    return "not set" if value is None else printable(KINDS[resource.section].short_value(field, value)) or '""'


def is_managed(scope: Scope | None, resource: Resource) -> bool:
    return KINDS[resource.section].is_managed(scope, resource.name)


def is_internal(resource: Resource) -> bool:
    return KINDS[resource.section].is_internal(resource.name)


def config_resource(resource: Resource) -> ConfigResource:
    """Return the ConfigResource for a manifest's topic, group or broker."""
    kind = KINDS[resource.section]
    assert isinstance(kind, ConfigsKind), resource
    return kind.config_resource(resource.name)
