"""Recognizes a Fetch request that differs from the last one of its connection only in session epoch and offset.

Followers fetch like that under load (`FetchRequestTemplate` writes such requests), and so do consumers without a
session, whose epoch stays -1. A request is recognized by all its other bytes; only the two numbers are decoded. Source:
KIP-227 (sessions), KIP-903 (version 15, from which on the layout has no optional field before the topics).
"""

from struct import Struct

from kcli_protocol.frames import SIZE_BYTES
from kcli_protocol.messages.fetch import FetchRequest

FIRST_VERSION = 15
BEGIN = 8  # behind api key, version and correlation id
# Within the message: where the session's epoch is, and the offset, if there is one topic with one partition.
_EPOCH_AT, _OFFSET_AT = 17, 47
_int32, _int64 = Struct(">i"), Struct(">q")
_head = Struct(">ihhih")  # size, api key, version, correlation id, length of the client id
_ID_AT = 8


class FetchRequestPattern[T]:
    """The last Fetch request of a connection. `handler` is the handler for its repetitions, if any."""

    __slots__ = ("_known", "_size", "_unpack", "handler")

    def __init__(self) -> None:
        self.handler: T | None = None
        self._known: tuple[bytes, ...] = ()
        self._size, self._unpack = -1, Struct("").unpack_from

    def next(self, received: memoryview, start: int, end: int) -> tuple[int, int, int, int] | None:
        """Recognize a repeat of the connection's last Fetch request at `start`, without fully decoding it.

        Return its (correlation id, session epoch, fetch offset, end position), or None if the request is incomplete or
        differs in any other field.
        """
        stop = start + SIZE_BYTES + self._size
        if stop > end or _int32.unpack_from(received, start)[0] != self._size:
            return None
        api, correlation_id, head, epoch, middle, offset, tail = self._unpack(received, start + SIZE_BYTES)
        return (correlation_id, epoch, offset, stop) if (api, head, middle, tail) == self._known else None

    def learn(self, version: int, frame: memoryview, position: int, request: FetchRequest) -> bool:
        """Remember a Fetch request's byte layout, and return whether it repeats this connection's previous Fetch.

        `request` was decoded from `frame[position:]`.
        """
        if (
            version < FIRST_VERSION
            or request.session_epoch == 0
            or len(request.topics) != 1
            or len(request.topics[0].partitions) != 1
        ):
            self._size, self.handler = -1, None
            return False
        if len(frame) == self._size:
            api, _, head, _, middle, _, tail = self._unpack(frame)
            if (api, head, middle, tail) == self._known:
                return True
        head_bytes = position + _EPOCH_AT - BEGIN
        middle_bytes = _OFFSET_AT - _EPOCH_AT - _int32.size
        tail_bytes = len(frame) - position - _OFFSET_AT - _int64.size
        self._unpack = Struct(f">4si{head_bytes}si{middle_bytes}sq{tail_bytes}s").unpack_from
        api, _, head, _, middle, _, tail = self._unpack(frame)
        self._size, self._known, self.handler = len(frame), (api, head, middle, tail), None
        return False


class FetchRequestTemplate:
    """Re-encodes a follower's single-partition Fetch request with a new correlation id, session epoch and offset."""

    __slots__ = ("_epoch_at", "_frame", "_offset_at")

    def __init__(self, frame: bytes, client_id_bytes: int) -> None:
        at = _head.size + client_id_bytes + 1
        self._frame, self._epoch_at, self._offset_at = bytearray(frame), at + _EPOCH_AT, at + _OFFSET_AT

    @staticmethod
    def of(frame: bytes) -> FetchRequestTemplate | None:
        """Create a template from a size-prefixed single-partition Fetch request.

        Return None if the request's version is too old.
        """
        _, _, version, _, client_id_bytes = _head.unpack_from(frame)
        return FetchRequestTemplate(frame, max(client_id_bytes, 0)) if version >= FIRST_VERSION else None

    def frame(self, correlation_id: int, session_epoch: int, offset: int) -> bytes:
        frame = self._frame
        _int32.pack_into(frame, _ID_AT, correlation_id)
        _int32.pack_into(frame, self._epoch_at, session_epoch)
        _int64.pack_into(frame, self._offset_at, offset)
        return bytes(frame)
