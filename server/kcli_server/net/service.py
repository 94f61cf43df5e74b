"""The interface between a connection and the service that handles its frames.

A service is called with one frame, without the size before it. What it returns says when the response is sent:

    list of pieces    now, after all earlier responses; pieces that are stored in files are read when they are sent
    None              never: there is no response
    AfterWrite        when the records that this read has appended are written. Then `settle` returns the pieces, or a
                      Future of them; meanwhile further frames are served, and responses keep their order
    an awaitable      of pieces or None: when it is done. No further frame of this connection is served before that

A service may have two more methods, which the connection calls first. `serve_repeated(received, start, end)` serves as
many leading size-prefixed requests in received[start:end] as its fast path recognizes, and returns ServedFrames. If it
returns None, the connection handles the request at `start` normally, once it is complete.
`reserve_turn(frame)` returns None, or a Future: then the frame stays in the connection's buffer until that is done.
If a service raises Disconnect, its connection is closed, with one line in the log.
"""

from asyncio import Future
from collections.abc import Awaitable, Callable
from dataclasses import field

from kcli_protocol.buffers import Piece
from kcli_protocol.values import value_class

Bytes = list[Piece]


class Disconnect(Exception):
    """Raised by a request handler to close the client's connection; a message, if given, is logged.

    last  a final response to send before closing; only if an awaitable raises this
    """

    def __init__(self, why: str = "", last: Bytes | None = None) -> None:
        super().__init__(why)
        self.last = last


class AfterWrite[T]:
    """A deferred response: `settle` returns its value, once the buffered records have been written to the log.

    This is not an ABC, because ABCs make `isinstance` slow.
    """

    __slots__ = ()

    def settle(self) -> T:
        raise NotImplementedError


Settled = Bytes | Future[Bytes]
ServiceResult = Bytes | None | AfterWrite[Settled] | Awaitable[Bytes | None]
Service = Callable[[memoryview], ServiceResult]
ServedFrames = tuple[ServiceResult, int]  # the response to one or more frames, and where the last of them ends


@value_class
class ConnectionPeer:
    """The other end of a connection.

    on_lost       functions to call when the connection has ended, for any reason
    certificate   the verified certificate of the client, in DER
    hang_up       closes the connection, and logs the reason
    limit_frames  sets the largest frame that is accepted from now on, in bytes; None: the configured one
    mute          serves no further frame for this many seconds
    """

    host: str
    port: int
    on_lost: list[Callable[[], None]] = field(default_factory=list, compare=False)
    certificate: bytes | None = None
    hang_up: Callable[[str], None] = field(default=lambda why: None, compare=False)
    limit_frames: Callable[[int | None], None] = field(default=lambda size: None, compare=False)
    mute: Callable[[float], None] = field(default=lambda seconds: None, compare=False)
