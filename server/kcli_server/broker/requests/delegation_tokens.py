"""Shared code of the delegation token APIs: which clients may use them, and their configs.

Source: KIP-48.
"""

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_server.broker.broker import Broker
from kcli_server.metadata.controller.delegation_tokens import TokenLifetimes
from kcli_server.request_context import ANONYMOUS, RequestContext


def check(ctx: RequestContext) -> None:
    """Raise Rejected if the client may not use the delegation token APIs.

    Anonymous clients may not, nor may clients that authenticated with a delegation token.
    """
    if ctx.principal == ANONYMOUS or ctx.client.authenticated_by_token:
        raise Rejected(ErrorCode.DELEGATION_TOKEN_REQUEST_NOT_ALLOWED)


def terms(broker: Broker) -> TokenLifetimes:
    config = broker.config
    return TokenLifetimes(
        secret(broker),
        config.number("delegation.token.max.lifetime.ms"),
        config.number("delegation.token.expiry.time.ms"),
    )


def secret(broker: Broker) -> str | None:
    key = broker.config.values["delegation.token.secret.key"]
    return key if isinstance(key, str) else None
