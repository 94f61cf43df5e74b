"""DescribeDelegationToken (key 41): delegation tokens, of some owners or of all.

An authorizer filters out the tokens that the client may not see.

Errors: DELEGATION_TOKEN_REQUEST_NOT_ALLOWED, DELEGATION_TOKEN_AUTH_DISABLED.
Source: KIP-48, KIP-373 (v3: the requester).
"""

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.messages.describe_delegation_token import (
    DescribedDelegationToken,
    DescribedDelegationTokenRenewer,
    DescribeDelegationTokenRequest,
    DescribeDelegationTokenResponse,
)
from kcli_server.broker.broker import Broker
from kcli_server.broker.requests import delegation_tokens as tokens
from kcli_server.metadata.delegation_token_hmac import is_owner_or_renewer, token_hmac
from kcli_server.metadata.metadata_records import DelegationTokenRecord
from kcli_server.request_context import RequestContext


def handle(
    broker: Broker, ctx: RequestContext, request: DescribeDelegationTokenRequest
) -> DescribeDelegationTokenResponse:
    tokens.check(ctx)
    secret = tokens.secret(broker)
    if secret is None:
        raise Rejected(ErrorCode.DELEGATION_TOKEN_AUTH_DISABLED)
    owners = (
        None
        if request.owners is None
        else [f"{owner.principal_type}:{owner.principal_name}" for owner in request.owners]
    )
    tokens_found = [
        _describe_token(record, secret)
        for record in broker.image.tokens.values()
        if owners is None or any(is_owner_or_renewer(record, owner) for owner in owners)
    ]
    return DescribeDelegationTokenResponse(ErrorCode.NONE, tokens_found)


def _describe_token(record: DelegationTokenRecord, secret: str) -> DescribedDelegationToken:
    owner_type, _, owner_name = record.owner.partition(":")
    requester_type, _, requester_name = record.requester.partition(":")
    return DescribedDelegationToken(
        principal_type=owner_type,
        principal_name=owner_name,
        token_requester_principal_type=requester_type,
        token_requester_principal_name=requester_name,
        issue_timestamp=record.issue_timestamp,
        expiry_timestamp=record.expiration_timestamp,
        max_timestamp=record.max_timestamp,
        token_id=record.token_id,
        hmac=token_hmac(secret, record.token_id),
        renewers=[DescribedDelegationTokenRenewer(*renewer.split(":", 1)) for renewer in record.renewers],
    )
