"""CreateDelegationToken (key 38): issue a token for the client or, if it is authorized to, for another user.

Errors: DELEGATION_TOKEN_REQUEST_NOT_ALLOWED, DELEGATION_TOKEN_AUTH_DISABLED, DELEGATION_TOKEN_AUTHORIZATION_FAILED,
INVALID_PRINCIPAL_TYPE, UNSUPPORTED_VERSION, NOT_CONTROLLER.
Source: KIP-48, KIP-373 (v3: owners).
"""

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.ids import uuid_text
from kcli_protocol.messages.create_delegation_token import CreateDelegationTokenRequest, CreateDelegationTokenResponse
from kcli_server.broker.broker import Broker
from kcli_server.broker.requests import delegation_tokens as tokens
from kcli_server.metadata.controller import delegation_tokens
from kcli_server.request_context import RequestContext


async def handle(
    broker: Broker, ctx: RequestContext, request: CreateDelegationTokenRequest
) -> CreateDelegationTokenResponse:
    tokens.check(ctx)
    if not ctx.controller:
        response: CreateDelegationTokenResponse = await broker.controller_channel.forward(
            ctx, ApiKey.CREATE_DELEGATION_TOKEN, request
        )
        return response
    owner = f"{request.owner_principal_type}:{request.owner_principal_name}" if request.owner_principal_name else ""
    now_ms = broker.clock.timestamp_ms()
    return await broker.controller.decide(
        lambda image: delegation_tokens.create_token(
            image=image,
            lifetimes=tokens.terms(broker),
            requester=ctx.principal,
            owner=owner or ctx.principal,
            renewers=request.renewers,
            max_lifetime_ms=request.max_lifetime_ms,
            now_ms=now_ms,
            new_id=lambda: uuid_text(broker.rng.uuid()),
        )
    )
