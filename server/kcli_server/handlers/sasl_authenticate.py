"""SaslAuthenticate (key 36) without a preceding SaslHandshake; see sasl_handshake.py.

Errors: ILLEGAL_SASL_STATE.
Source: KIP-152.
"""

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.messages.sasl_authenticate import SaslAuthenticateRequest, SaslAuthenticateResponse
from kcli_server.broker.broker import Broker
from kcli_server.request_context import RequestContext


def handle(broker: Broker, ctx: RequestContext, request: SaslAuthenticateRequest) -> SaslAuthenticateResponse:
    raise Rejected(ErrorCode.ILLEGAL_SASL_STATE, "SaslAuthenticate request received after successful authentication")
