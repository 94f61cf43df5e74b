"""ExpireDelegationToken (key 40): make a delegation token expire earlier, or immediately.

Errors: DELEGATION_TOKEN_REQUEST_NOT_ALLOWED, DELEGATION_TOKEN_AUTH_DISABLED, DELEGATION_TOKEN_NOT_FOUND,
DELEGATION_TOKEN_EXPIRED, DELEGATION_TOKEN_OWNER_MISMATCH, NOT_CONTROLLER.
Source: KIP-48.
"""

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages.expire_delegation_token import ExpireDelegationTokenRequest, ExpireDelegationTokenResponse
from kcli_server.broker.broker import Broker
from kcli_server.broker.requests import delegation_tokens as tokens
from kcli_server.metadata.controller import delegation_tokens
from kcli_server.request_context import RequestContext


async def handle(
    broker: Broker, ctx: RequestContext, request: ExpireDelegationTokenRequest
) -> ExpireDelegationTokenResponse:
    tokens.check(ctx)
    if not ctx.controller:
        response: ExpireDelegationTokenResponse = await broker.controller_channel.forward(
            ctx, ApiKey.EXPIRE_DELEGATION_TOKEN, request
        )
        return response
    terms = tokens.terms(broker)
    now_ms = broker.clock.timestamp_ms()
    ends_ms = await broker.controller.decide(
        lambda image: delegation_tokens.expire_token(
            image=image,
            lifetimes=terms,
            principal=ctx.principal,
            hmac=bytes(request.hmac),
            period_ms=request.expiry_time_period_ms,
            now_ms=now_ms,
        )
    )
    return ExpireDelegationTokenResponse(ErrorCode.NONE, ends_ms)
