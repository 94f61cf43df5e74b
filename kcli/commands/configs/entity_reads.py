"""Reads the rows of the list of entities, with one function for each kind."""

from collections.abc import Collection, Mapping, Sequence
from typing import NamedTuple

from kcli.brokers.unlisted import stopped_broker_note
from kcli.client.admin import Admin
from kcli.client.model import ConfigResource, item_errors
from kcli.client.model.quotas import CLIENT, IP, USER, Entity
from kcli.commands.configs.names import KINDS
from kcli.commands.configs.table import DEFAULT, ConfigsRow, EntityRow, QuotasRow
from kcli.errors import BrokerError

QUOTA_ORDER = ((USER,), (USER, CLIENT), (CLIENT,), (IP,))


class ReadRows(NamedTuple):
    """The rows of one read.

    failures  name the entities that could not be read
    notes     name the brokers that are down
    heading   says how patterns were read
    """

    rows: Sequence[EntityRow]
    failures: Sequence[str] = ()
    notes: Sequence[str] = ()
    heading: Sequence[str] = ()


class ConfigsReader(NamedTuple):
    """Reads the overrides of entities. `shown_configs` are also read where they have their default value."""

    shown_configs: Collection[str]
    with_synonyms: bool

    def read(self, admin: Admin, kind: str, names: Sequence[str]) -> ReadRows:
        resources = [ConfigResource(KINDS[kind], name) for name in names]
        defaults = None if kind == "broker-loggers" else self.shown_configs
        results = admin.describe_configs(resources, defaults=defaults, synonyms=self.with_synonyms) if names else {}
        rows = list[ConfigsRow]()
        errors = dict[str, BrokerError]()
        for resource in resources:
            result = results[resource]
            if isinstance(result, BrokerError):
                errors[resource.name if kind == "topics" else f"{resource.kind} {resource.name or DEFAULT}"] = result
            else:
                rows.append(ConfigsRow(kind, resource.name, result))
        return ReadRows(rows, item_errors.unread_configs(errors))

    def read_brokers(self, admin: Admin) -> ReadRows:
        brokers = admin.describe_cluster(fenced=True).brokers
        result = self.read(admin, "brokers", [*(str(broker.id) for broker in brokers if not broker.fenced), ""])
        return result._replace(notes=[stopped_broker_note(broker.id) for broker in brokers if broker.fenced])

    def read_configured(self, admin: Admin, kind: str) -> ReadRows:
        """Read the groups or the subscriptions that have configs."""
        return self.read(admin, kind, admin.list_config_resources(KINDS[kind]))


def read_quotas(admin: Admin, entity_filter: Mapping[str, str | bool | None]) -> ReadRows:
    quotas = admin.describe_client_quotas(entity_filter)
    return ReadRows([QuotasRow(entity, values) for entity, values in quotas.items()])


def read_credentials(admin: Admin, users: Collection[str] = ()) -> ReadRows:
    """Without `users`, read the SCRAM credentials of all users."""
    rows = list[QuotasRow]()
    errors = dict[str, BrokerError]()
    for user, result in admin.describe_user_scram_credentials(users or None).items():
        if isinstance(result, BrokerError):
            errors[f"user {user}"] = result
        else:
            rows.append(QuotasRow(((USER, user),), {}, result))
    return ReadRows(rows, item_errors.unread_configs(errors))


def joined(results: Sequence[ReadRows]) -> ReadRows:
    """Join several reads. A user's quotas and credentials become one row, and such rows come last."""
    configs_rows = list[ConfigsRow]()
    by_entity = dict[Entity, QuotasRow]()
    for row in (row for result in results for row in result.rows):
        if isinstance(row, ConfigsRow):
            configs_rows.append(row)
        else:
            _, quotas, credentials = by_entity.get(row.entity, row)
            by_entity[row.entity] = QuotasRow(row.entity, row.quotas or quotas, row.credentials or credentials)
    return ReadRows(
        [*configs_rows, *sorted(by_entity.values(), key=_position)],
        [line for result in results for line in result.failures],
        [line for result in results for line in result.notes],
    )


def _position(row: QuotasRow) -> tuple[int, list[tuple[bool, str]]]:
    kinds = tuple(kind for kind, _ in row.entity)
    rank = QUOTA_ORDER.index(kinds) if kinds in QUOTA_ORDER else len(QUOTA_ORDER)
    return rank, [(name is None, name or "") for _, name in row.entity]
