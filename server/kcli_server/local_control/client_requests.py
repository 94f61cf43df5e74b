"""Distinguishes client requests from those of nodes and of `kcli cluster`, which arrive at the same listeners."""

from contextlib import suppress
from typing import NamedTuple

from kcli_protocol import api as wire
from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import Rejected
from kcli_protocol.frames import RequestHeader, decode_request_header
from kcli_server.authentication import SaslAuthenticator
from kcli_server.dispatch import ClientSession
from kcli_server.interception.selector import is_exempt


class ClientRequest(NamedTuple):
    """The header of a request, where its body begins, and whether the cluster itself has sent it."""

    header: RequestHeader
    body_at: int
    is_exempt: bool


def read_client_request(service: ClientSession | SaslAuthenticator, frame: memoryview) -> ClientRequest | None:
    """Decode a request frame's header and classify its sender. Returns None if the frame has no readable header."""
    # After an old handshake, a frame has no header, and may begin with a password.
    if isinstance(service, SaslAuthenticator) and service.without_headers:
        return None
    try:
        header, body_at = decode_request_header(frame)
    except Rejected:
        return None
    name = service.client.software_name
    if header.api_key == ApiKey.API_VERSIONS:
        # The service reports a request that cannot be decoded.
        with suppress(Rejected):
            name = wire.decode_request(ApiKey.API_VERSIONS, header.version, frame, body_at).client_software_name or name
    return ClientRequest(header, body_at, is_exempt(header.api_key, header.client_id, name))
