"""Entities as a list: a row for each, with its overrides, quotas and SCRAM mechanisms."""

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from kcli import server_files
from kcli.client.model import ConfigEntry
from kcli.client.model.quotas import CLIENT, CLIENT_QUOTAS, IP_QUOTAS, Entity, Scram
from kcli.commands.configs import plan
from kcli.text.columns import NAME, Column, config_column
from kcli.text.listing import Listing
from kcli.text.quantities import config_with_unit
from kcli.text.tables import is_on_terminal

DEFAULT = "<default>"


class ConfigsRow(NamedTuple):
    """A topic, broker, group or subscription. `kind` is a value of --entity-type, and the name "" is its default."""

    kind: str
    name: str
    configs: Sequence[ConfigEntry]

    @property
    def type_text(self) -> str:
        return plan.TYPES[self.kind]

    @property
    def names(self) -> tuple[str, ...]:
        return (self.name or DEFAULT,)

    @property
    def overrides(self) -> dict[str, str | None]:
        source = plan.source(self.kind, self.name)
        return {
            config.name: "(hidden)" if config.sensitive else config.value
            for config in sorted(self.configs)
            if source in (None, config.source)
        }

    def value(self, name: str) -> str | None:
        return next((config.value for config in self.configs if config.name == name), None)


class QuotasRow(NamedTuple):
    """A user, a client id, both, or an IP address."""

    entity: Entity
    quotas: Mapping[str, float]
    credentials: Sequence[Scram] = ()

    @property
    def type_text(self) -> str:
        return "/".join("client" if kind == CLIENT else kind for kind, _ in self.entity)

    @property
    def names(self) -> tuple[str, ...]:
        return tuple(DEFAULT if name is None else name for _, name in self.entity)

    @property
    def overrides(self) -> dict[str, str | None]:
        quotas = {name: self.value(name) for name in sorted(self.quotas)}
        return quotas | dict.fromkeys(credential.mechanism for credential in self.credentials)

    def value(self, name: str) -> str | None:
        return f"{self.quotas[name]:.15g}" if name in self.quotas else None


EntityRow = ConfigsRow | QuotasRow


def _pairs(row: EntityRow, *, with_units: bool = False) -> tuple[str, ...]:
    return tuple(
        name if value is None else f"{name}={config_with_unit(name, value) if with_units else value}"
        for name, value in row.overrides.items()
    )


def _config_column(name: str) -> Column[EntityRow] | None:
    """A config's column has the value that is in effect."""
    is_quota = name in CLIENT_QUOTAS | IP_QUOTAS
    if not (is_quota or server_files.is_plain_config(name)):
        return None
    is_number = is_quota or server_files.is_numeric_config(name)
    return config_column(name, lambda row: row.value(name), is_number=is_number)


ENTITIES = Listing[EntityRow](
    "row",
    [
        Column("type", lambda row: row.type_text),
        Column("name", lambda row: row.names, NAME, lambda row: "/".join(row.names)),
        Column("overrides", _pairs, text=lambda row: " ".join(_pairs(row, with_units=is_on_terminal())) or None),
    ],
    _config_column,
)
