"""Envelope (key 58): a broker forwards a client's request to the active controller.

The forwarded request and its response each keep their header. The broker has authenticated the client, and passes its
principal here. That can be trusted, because only nodes of the cluster have access to a controller's listener.

Errors: INVALID_REQUEST (an invalid client, or an API that is not forwarded), NOT_CONTROLLER, UNSUPPORTED_VERSION (an
API or version that is not served).
Source: KIP-590.
"""

from ipaddress import ip_address

from kcli_protocol.codec import Malformed
from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.messages.envelope import EnvelopeRequest, EnvelopeResponse
from kcli_server.broker.broker import Broker
from kcli_server.broker.membership import principal_serde as principals
from kcli_server.model.client_addresses import java_address
from kcli_server.net.service import Disconnect
from kcli_server.request_context import ClientConnection, RequestContext


async def handle(broker: Broker, ctx: RequestContext, request: EnvelopeRequest) -> EnvelopeResponse:
    if not broker.controller.active:
        raise Rejected(ErrorCode.NOT_CONTROLLER)
    try:
        principal = principals.decode(request.request_principal or b"")
        host = java_address(str(ip_address(bytes(request.client_host_address))))
    except (Malformed, ValueError) as e:
        raise Rejected(ErrorCode.INVALID_REQUEST) from e
    client = ClientConnection(host, 0, ctx.listener, principal)
    try:
        return EnvelopeResponse(await broker.handle_forwarded(client, memoryview(request.request_data)))
    except Rejected as e:
        if e.code != ErrorCode.NOT_CONTROLLER:
            raise
        # The request may have been carried out, so the broker must see a broken connection instead of a rejection.
        raise Disconnect("this node ceased to be the active controller while it served a request") from e
