"""SaslHandshake (key 17) when it is not allowed: on a listener without SASL, or after authentication.

Authentication itself is handled before the session of a connection, in kcli_server/authentication.py.
Errors: ILLEGAL_SASL_STATE.
Source: KIP-43.
"""

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.messages.sasl_handshake import SaslHandshakeRequest, SaslHandshakeResponse
from kcli_server.broker.broker import Broker
from kcli_server.request_context import RequestContext


def handle(broker: Broker, ctx: RequestContext, request: SaslHandshakeRequest) -> SaslHandshakeResponse:
    raise Rejected(ErrorCode.ILLEGAL_SASL_STATE)
