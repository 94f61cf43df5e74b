"""Admin calls about client quotas and SCRAM credentials.

Source: KIP-546 (quotas), KIP-554 (SCRAM).
"""

from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import Any

from kcli.client.admin import response_values
from kcli.client.admin.routing import Routing
from kcli.client.model.quotas import USER, Entity, NewScram, Scram
from kcli.errors import BrokerError
from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages.alter_client_quotas import AlterClientQuotasRequest, EntityData, OpData, RequestEntryData
from kcli_protocol.messages.alter_user_scram_credentials import (
    AlterUserScramCredentialsRequest,
    ScramCredentialDeletion,
    ScramCredentialUpsertion,
)
from kcli_protocol.messages.describe_client_quotas import ComponentData, DescribeClientQuotasRequest
from kcli_protocol.messages.describe_user_scram_credentials import DescribeUserScramCredentialsRequest, UserName

EXACT = 0
DEFAULT = 1
ANYBODY = 2
MECHANISMS = {1: "SCRAM-SHA-256", 2: "SCRAM-SHA-512"}
NUMBERS = {name: number for number, name in MECHANISMS.items()}


def describe_client_quotas(
    kafka: Routing, entity_filter: Mapping[str, str | bool | None]
) -> Mapping[Entity, Mapping[str, float]]:
    components = [_component(kind, name) for kind, name in entity_filter.items()]
    response = kafka.request(DescribeClientQuotasRequest(components=components, strict=bool(components)))
    response_values.raise_error(response)
    return {_entity(entry.entity): {part.key: part.value for part in entry.values} for entry in response.entries or ()}


def _entity(parts: Iterable[Any]) -> Entity:
    """Build a quota entity with the user first. Apache Kafka returns the parts in hash map order."""
    return tuple(sorted(((part.entity_type, part.entity_name) for part in parts), key=lambda part: part[0] != USER))


def alter_client_quotas(
    kafka: Routing, entity: Entity, changes: Mapping[str, float | None], *, validate_only: bool = False
) -> None:
    entry = RequestEntryData(
        entity=[EntityData(entity_type=kind, entity_name=name) for kind, name in entity],
        ops=[OpData(key=key, value=value or 0.0, remove=value is None) for key, value in changes.items()],
    )

    def send(node: int) -> None:
        response = kafka.change_at(node, AlterClientQuotasRequest(entries=[entry], validate_only=validate_only))
        for result in response.entries:
            response_values.raise_error(result)

    kafka.request_at_controller(send)


def describe_user_scram_credentials(
    kafka: Routing, users: Collection[str] | None = None
) -> Mapping[str, tuple[Scram, ...] | BrokerError]:
    requested_users = None if users is None else [UserName(user) for user in users]
    response = kafka.request(DescribeUserScramCredentialsRequest(users=requested_users))
    response_values.raise_error(response)
    return {
        result.user: response_values.error_of(result)
        or tuple(
            Scram(MECHANISMS.get(credential.mechanism, "UNKNOWN"), credential.iterations)
            for credential in sorted(result.credential_infos, key=lambda credential: int(credential.mechanism))
        )
        for result in response.results
        if result.error_code != ErrorCode.RESOURCE_NOT_FOUND
    }


def alter_user_scram_credentials(kafka: Routing, user: str, new: Sequence[NewScram], gone: Sequence[str]) -> None:
    deletions = [ScramCredentialDeletion(name=user, mechanism=NUMBERS[mechanism]) for mechanism in gone]
    upsertions = [
        ScramCredentialUpsertion(
            name=user,
            mechanism=NUMBERS[credential.mechanism],
            iterations=credential.iterations,
            salt=credential.salt,
            salted_password=credential.salted_password,
        )
        for credential in new
    ]

    request = AlterUserScramCredentialsRequest(deletions=deletions, upsertions=upsertions)

    def send(node: int) -> None:
        response = kafka.change_at(node, request)
        for result in response.results:
            response_values.raise_error(result)

    kafka.request_at_controller(send, if_done=ErrorCode.RESOURCE_NOT_FOUND)


def _component(entity_type: str, name: str | bool | None) -> ComponentData:
    """Build a DescribeClientQuotas filter component.

    A `name` of None matches the default entity, and True any entity.
    """
    if isinstance(name, str):
        return ComponentData(entity_type=entity_type, match_type=EXACT, match=name)
    return ComponentData(entity_type=entity_type, match_type=DEFAULT if name is None else ANYBODY, match=None)
