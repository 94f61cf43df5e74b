"""Requests of Kafka's protocol and of HTTP on their way between a command and a simulated node."""

import asyncio
import json
import re

from kcli.client.transport import request_kinds
from kcli.records.registry.client import READING
from kcli_protocol import api, frames
from kcli_protocol.errors import ErrorCode
from kcli_server.interception.injected_errors import error_response
from tests.support.workloads.raw_client import KEYS

NAMES = {key: module.title().replace("_", "") for module, key in KEYS.items()}
CONTENT_LENGTH = re.compile(rb"(?i)\r\ncontent-length: *(\d+)")
RESPONSE_TIMEOUT_S = 120


class KafkaRequest:
    """A decoded Kafka request from a command. `is_handshake` is true if it only sets up a connection."""

    def __init__(self, data, *, is_first):
        self.data = data
        self._header, body_at = frames.decode_request_header(data, frames.SIZE_BYTES)
        key, version = self._header.api_key, self._header.version
        self.name = NAMES[key]
        self.message = api.decode_request(key, version, data, body_at)
        self.is_change = not request_kinds.only_reads(self.name, self.message)
        self.is_handshake = self.name.startswith("Sasl") or (self.name == "ApiVersions" and is_first)

    @staticmethod
    def length(data):
        """Return the length of the first frame in `data`, or None if the frame is incomplete."""
        length = frames.SIZE_BYTES + frames.frame_size(data) if len(data) >= frames.SIZE_BYTES else None
        return length if length and length <= len(data) else None

    def includes_topic(self, topic):
        """Return whether the request covers `topic` (None: any topic). An empty topic list covers all topics."""
        names = [entry.name for entry in self.message.topics]
        return topic is None or not names or topic in names

    def error(self, *, is_timeout):
        """Build an error response; None if the response has no error field, so the connection is closed instead."""
        if self.name == "DescribeTopicPartitions" and not self.message.topics:
            return None
        key, version = self._header.api_key, self._header.version
        code = ErrorCode.REQUEST_TIMED_OUT if is_timeout else ErrorCode.CLUSTER_AUTHORIZATION_FAILED
        body = api.encode_response(key, version, error_response(key, version, self.message, code))
        return frames.response_frame(self._header.correlation_id, api.header_versions(key, version)[1], body)


class HttpRequest:
    is_handshake = False

    def __init__(self, data, *, is_first):
        self.data = data
        method, target = data.decode().split()[:2]
        self.name = f"{method} {target.partition('?')[0]}"
        self.is_change = not READING.fullmatch(self.name)

    @staticmethod
    def length(data):
        head, separator, _ = data.partition(b"\r\n\r\n")
        content = CONTENT_LENGTH.search(head)
        length = len(head) + len(separator) + (int(content[1]) if content else 0)
        return length if separator and length <= len(data) else None

    def error(self, *, is_timeout):
        status, code = (500, 50002) if is_timeout else (403, 40301)
        body = json.dumps({"error_code": code, "message": "Timed out" if is_timeout else "Forbidden"})
        return f"HTTP/1.1 {status} Error\r\nContent-Length: {len(body)}\r\nConnection: close\r\n\r\n{body}".encode()


class Upstream(asyncio.Protocol):
    """The connection to a node."""

    def __init__(self):
        self._received = b""
        self._is_lost = False
        self._changed = asyncio.Event()

    def connection_made(self, transport):
        self.transport = transport

    def data_received(self, data):
        self._received += data
        self._changed.set()

    def connection_lost(self, exc):
        self._is_lost = True
        self._changed.set()

    async def exchange(self, request):
        """Send a request, and return the response, or None if the node closes the connection."""
        self.transport.write(request.data)
        async with asyncio.timeout(RESPONSE_TIMEOUT_S):
            while (length := request.length(self._received)) is None and not self._is_lost:
                self._changed.clear()
                await self._changed.wait()
        if length is None:
            return None
        response, self._received = self._received[:length], self._received[length:]
        return response
