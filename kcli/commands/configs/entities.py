"""The entities and configs of a command, and the differences between two of them."""

from collections.abc import Mapping
from typing import NamedTuple

from kcli.client.model.quotas import CLIENT, IP, USER
from kcli.command_line.list_options import ListOptions

QUOTA_TYPES = {"users": USER, "clients": CLIENT, "ips": IP}


class ConfigEntities(NamedTuple):
    """The entity types and names of a `kcli configs` command.

    The name "" means the default entity; no names means all, and so do no types.
    """

    types: tuple[str, ...]
    names: tuple[str, ...]

    @property
    def has_quotas(self) -> bool:
        return any(kind in QUOTA_TYPES for kind in self.types)


class ConfigsEdit(NamedTuple):
    """The old and new values of an entity's changed configs or quotas.

    former    the values before the change, None where nothing was set; secrets are left out
    new       the values after the change, None for a deleted config; secrets are hidden
    defaults  the values in effect where nothing is set, as far as they are known
    """

    entities: ConfigEntities
    former: Mapping[str, str | float | None]
    new: Mapping[str, str | float | None]
    defaults: Mapping[str, str | float | None] = {}


class ConfigDifference(NamedTuple):
    """A config that differs between two entities. A value is None if it is not set, or secret."""

    name: str
    left: str | None
    right: str | None


class DescribeRequest(NamedTuple):
    """`controllers` says whether the command is connected to controllers."""

    entities: ConfigEntities
    topic: tuple[str, ...]
    every: bool
    only: tuple[str, ...]
    quotas: bool
    internal: bool
    listing: ListOptions
    controllers: bool


class AlterRequest(NamedTuple):
    entities: ConfigEntities
    topic: tuple[str, ...]
    add_config: str | None
    add_config_file: str | None
    delete_config: tuple[str, ...]
    dry_run: bool
    yes: bool
