"""One request of a client that a rule or a recording concerns, and its response."""

import time
from collections.abc import Sequence
from dataclasses import replace
from functools import cached_property
from typing import Any

from kcli_protocol import api as wire
from kcli_protocol.api_keys import ApiKey
from kcli_protocol.buffers import Buffer
from kcli_protocol.codec import Malformed
from kcli_protocol.frames import SIZE_BYTES, RequestHeader, decode_response_header
from kcli_protocol.messages.by_hand import ALL
from kcli_server.apis import Route
from kcli_server.broker.broker import Broker
from kcli_server.interception.selector import Selector
from kcli_server.interception.subjects import Subject, subjects
from kcli_server.local_control import session_partitions
from kcli_server.net.service import Bytes
from kcli_server.request_context import ClientConnection


class Exchange:
    """A client request intercepted for fault injection or recording.

    It has its own copy of the frame, because handlers modify theirs, and decodes it lazily.

    faults  the ids of the rules that have fired for it
    """

    def __init__(
        self, broker: Broker, client: ClientConnection, route: Route, header: RequestHeader, frame: bytes, body_at: int
    ) -> None:
        self.broker = broker
        self.client = client
        self.route = route
        self.header = header
        self.api_key = header.api_key
        self.version = header.version
        self.name = ALL[header.api_key][1]
        self.request_struct = wire.request_struct(self.api_key, self.version)
        self.response_struct = wire.response_struct(self.api_key, self.version)
        self.topic_names = broker.image.topic_names
        self.principal = client.principal
        # The clock of the node has only milliseconds, in which a client may send requests to several nodes.
        self.received_ns = time.time_ns()
        self._began_ns = time.monotonic_ns()
        self.faults: list[int] = []
        self._frame = frame
        self._body_at = body_at

    @property
    def duration_ns(self) -> int:
        return time.monotonic_ns() - self._began_ns

    @cached_property
    def request(self) -> Any:
        """Decode the request as the client sent it. Raises Malformed, as does every member that uses this one."""
        return wire.decode_request(self.api_key, self.version, self._frame, self._body_at)

    @cached_property
    def full_request(self) -> Any:
        """The request, completed with the partitions that it omits because they are in its session."""
        return session_partitions.add_to_request(self.broker, self.request)

    @cached_property
    def subjects(self) -> Sequence[Subject]:
        return subjects(self.request_struct, self.full_request, self.topic_names)

    def is_selected(self, selector: Selector) -> bool:
        if not selector.selects_header(self.api_key, self.header.client_id):
            return False
        return not selector.subject or any(map(selector.selects_subject, self.subjects))

    @property
    def frame(self) -> memoryview:
        """A new copy of the frame, which a handler may change."""
        return memoryview(bytearray(self._frame))

    def frame_with(self, request: Any) -> memoryview:
        """A frame with the same header, and another request."""
        body = wire.encode_request(self.api_key, self.version, request)
        return memoryview(bytearray(self._frame[: self._body_at]) + body)

    def decode_response(self, pieces: Bytes, *, with_records: bool) -> Any:
        """Decode an encoded response. Without `with_records`, records that are in files are replaced by zeros.

        Raises Rejected if a file no longer has the records.
        """
        data = b"".join(
            piece if isinstance(piece, Buffer) else piece.read(0, len(piece)) if with_records else bytes(len(piece))
            for piece in pieces
        )
        _, body_at = decode_response_header(data, self.route.response_header_version, SIZE_BYTES)
        try:
            return wire.decode_response(self.api_key, self.version, data, body_at)
        except Malformed:
            if self.api_key != ApiKey.API_VERSIONS:
                raise
            # An earlier release rejects a newer ApiVersions request with a version 0 response.
            return wire.decode_response(ApiKey.API_VERSIONS, 0, data, body_at)

    def encode_response(self, response: Any, throttle_ms: int) -> Bytes:
        if throttle_ms > getattr(response, "throttle_time_ms", throttle_ms):
            response = replace(response, throttle_time_ms=throttle_ms)
        return self.route.encode(self.header.correlation_id, response)
