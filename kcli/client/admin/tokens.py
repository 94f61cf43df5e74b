"""Admin calls about delegation tokens. Source: KIP-48, KIP-373."""

import base64
from collections.abc import Collection
from typing import Any, NoReturn

from kcli.client.admin import response_values
from kcli.client.admin.routing import Routing
from kcli.client.model.tokens import DelegationToken
from kcli.errors import BrokerError
from kcli_protocol.errors import ErrorCode

FOR_OTHERS = 3  # the version from which a token can be created for another owner


def create_delegation_token(
    kafka: Routing, owner: str | None, renewers: Collection[str], lifetime_ms: int
) -> DelegationToken:
    from kcli_protocol.messages.create_delegation_token import (
        CreatableRenewers,
        CreateDelegationTokenRequest,
        CreateDelegationTokenResponse,
    )

    kind, name = owner.split(":", 1) if owner else (None, None)
    renewer_entries = [CreatableRenewers(*renewer.split(":", 1)) for renewer in renewers]
    request = CreateDelegationTokenRequest(kind, name, renewer_entries, lifetime_ms)

    def send(broker: int) -> DelegationToken:
        if owner and 0 <= kafka.version_at(broker, "CreateDelegationToken") < FOR_OTHERS:
            raise BrokerError(ErrorCode.UNSUPPORTED_VERSION, "The brokers cannot create tokens for other owners")
        response: CreateDelegationTokenResponse = kafka.change_at(broker, request)
        response_values.raise_error(response)
        times = (response.issue_timestamp_ms, response.expiry_timestamp_ms, response.max_timestamp_ms)
        return _token(response, tuple(renewers), times)

    def never_repeat(_: list[int]) -> NoReturn:
        """Raise REQUEST_TIMED_OUT instead of retrying a CreateDelegationToken request that got no response.

        A retry could create a second token, while the first stays valid without the user's knowledge.
        """
        raise BrokerError(
            ErrorCode.REQUEST_TIMED_OUT,
            "It is unknown whether the token was created: the request timed out, or its response was lost.",
            "To see whether it exists:",
            command=("delegation-tokens", "--describe"),
        )

    return kafka.request_at_controller(send, never_repeat)


def renew_delegation_token(kafka: Routing, hmac: bytes, period_ms: int) -> int:
    from kcli_protocol.messages.renew_delegation_token import RenewDelegationTokenRequest

    return _expiry(kafka, RenewDelegationTokenRequest(hmac, period_ms))


def expire_delegation_token(kafka: Routing, hmac: bytes, period_ms: int) -> int:
    from kcli_protocol.messages.expire_delegation_token import ExpireDelegationTokenRequest

    if_done = ErrorCode.DELEGATION_TOKEN_NOT_FOUND if period_ms < 0 else None  # a negative period removes the token
    return _expiry(kafka, ExpireDelegationTokenRequest(hmac, period_ms), if_done)


def describe_delegation_tokens(kafka: Routing, owners: Collection[str] | None = None) -> tuple[DelegationToken, ...]:
    from kcli_protocol.messages.describe_delegation_token import (
        DescribeDelegationTokenOwner,
        DescribeDelegationTokenRequest,
        DescribeDelegationTokenResponse,
    )

    requested_owners = (
        None if owners is None else [DescribeDelegationTokenOwner(*principal.split(":", 1)) for principal in owners]
    )
    response: DescribeDelegationTokenResponse = kafka.request(DescribeDelegationTokenRequest(requested_owners))
    response_values.raise_error(response)
    return tuple(
        sorted(
            _token(
                token,
                tuple(f"{principal.principal_type}:{principal.principal_name}" for principal in token.renewers),
                (token.issue_timestamp, token.expiry_timestamp, token.max_timestamp),
            )
            for token in response.tokens
        )
    )


def _expiry(kafka: Routing, request: Any, if_done: int | None = None) -> int:
    """Send a request to renew or expire a delegation token, and return the new expiry time in ms."""

    def send(broker: int) -> int:
        response = kafka.change_at(broker, request)
        response_values.raise_error(response)
        return int(response.expiry_timestamp_ms)

    return kafka.request_at_controller(send, if_done=if_done)


def _token(token: Any, renewers: tuple[str, ...], times: tuple[int, int, int]) -> DelegationToken:
    owner = f"{token.principal_type}:{token.principal_name}"
    requester_name = token.token_requester_principal_name  # missing in older versions, where it is always the owner
    requester = f"{token.token_requester_principal_type}:{requester_name}" if requester_name else owner
    return DelegationToken(token.token_id, base64.b64encode(token.hmac).decode(), owner, requester, renewers, *times)
