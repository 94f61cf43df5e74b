"""Quotas and passwords of kcli's Admin port, in memory."""

from collections.abc import Collection, Mapping, Sequence

from kcli.client.model.quotas import Entity, NewScram, Scram
from kcli.errors import BrokerError

RESOURCE_NOT_FOUND = 91


class QuotasWorld:
    def __init__(self) -> None:
        self.quotas: dict[Entity, dict[str, float]] = {}
        self.passwords: dict[str, dict[str, int]] = {}

    def describe_client_quotas(
        self, entity_filter: Mapping[str, str | bool | None]
    ) -> Mapping[Entity, Mapping[str, float]]:
        return {
            entity: dict(values)
            for entity, values in self.quotas.items()
            if values
            and (not entity_filter or {kind for kind, _ in entity} == set(entity_filter))
            and all(entity_filter.get(kind, True) in (True, name) for kind, name in entity)
        }

    def alter_client_quotas(
        self, entity: Entity, changes: Mapping[str, float | None], *, validate_only: bool = False
    ) -> None:
        if not validate_only:
            quotas = self.quotas.setdefault(entity, {}) | changes
            self.quotas[entity] = {name: value for name, value in quotas.items() if value is not None}

    def describe_user_scram_credentials(
        self, users: Collection[str] | None = None
    ) -> Mapping[str, tuple[Scram, ...] | BrokerError]:
        return {
            user: tuple(Scram(*credential) for credential in sorted(credentials.items()))
            for user, credentials in self.passwords.items()
            if users is None or user in users
        }

    def alter_user_scram_credentials(self, user: str, new: Sequence[NewScram], gone: Sequence[str]) -> None:
        credentials = self.passwords.setdefault(user, {})
        if lost := [mechanism for mechanism in gone if mechanism not in credentials]:
            raise BrokerError(RESOURCE_NOT_FOUND, f"Attempt to delete a user credential that does not exist: {lost[0]}")
        self.passwords[user] = {name: times for name, times in credentials.items() if name not in gone} | {
            credential.mechanism: credential.iterations for credential in new
        }

    def list_config_resources(self, kind: str) -> tuple[str, ...]:
        return ()
