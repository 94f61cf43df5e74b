"""A server socket with TLS: it accepts connections, does the handshake, and passes the encrypted connections on.

The rest of the broker sees a connection only after its handshake. Until then, its time is limited here, and so is the
number of handshakes in progress: if there are too many, the oldest is aborted, so that slow clients cannot lock out
other clients. Each failure is logged, except for clients that connect and send nothing, as port checks do.
"""

import asyncio
import errno
import socket
import ssl
from collections.abc import Callable, Sequence
from contextlib import suppress
from functools import partial

from kcli_security import tls
from kcli_server.background.loop_turns import LoopTurns
from kcli_server.net.connection_limits import HANDSHAKE_SECONDS, HANDSHAKES
from kcli_server.ports import Tls
from kcli_server.security import handshake_errors

ACCEPTED_AT_ONCE = 64  # then other connections are served
OUT_OF_RESOURCES = frozenset((errno.EMFILE, errno.ENFILE, errno.ENOBUFS, errno.ENOMEM))
UNREAD_BYTES = 1 << 16
RETRY_S = 1.0  # before the next attempt, when the system was out of resources


class TlsServer:
    """Accepts connections on listening sockets until it is closed."""

    def __init__(self, sockets: Sequence[socket.socket], make: Callable[[], asyncio.BaseProtocol], tls: Tls) -> None:
        self.port = int(sockets[0].getsockname()[1])
        self._sockets = sockets
        self._make = make
        self._tls = tls
        self._loop = asyncio.get_running_loop()
        self._handshakes: dict[asyncio.Task[None], None] = {}  # the oldest first
        self._closed = False
        self._loop_turns = LoopTurns()
        for listening in sockets:
            listening.setblocking(False)
            self._watch(listening)

    def close(self) -> None:
        self._closed = True
        for listening in self._sockets:
            self._loop.remove_reader(listening)
            listening.close()
        for task in list(self._handshakes):
            task.cancel()

    def _watch(self, listening: socket.socket) -> None:
        if not self._closed:
            self._loop.add_reader(listening, partial(self._accept, listening))

    def _accept(self, listening: socket.socket) -> None:
        for _ in range(ACCEPTED_AT_ONCE):
            try:
                accepted, address = listening.accept()
            except BlockingIOError, InterruptedError, ConnectionAbortedError:
                return
            except OSError as e:
                if e.errno not in OUT_OF_RESOURCES:
                    raise
                self._tls.complain(f"no new connection can be accepted: {e.strerror}")
                self._loop.remove_reader(listening)
                self._loop.call_later(RETRY_S, self._watch, listening)
                return
            accepted.setblocking(False)
            with suppress(OSError):  # macOS rejects this if the client has already reset the connection
                accepted.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            if len(self._handshakes) >= HANDSHAKES:
                next(iter(self._handshakes)).cancel()
            task = self._loop.create_task(self._handshake(accepted, str(address[0]).removeprefix("::ffff:")))
            self._handshakes[task] = None
            task.add_done_callback(lambda done: self._handshakes.pop(done, None))

    async def _handshake(self, accepted: socket.socket, host: str) -> None:
        alerts: list[bytes] = []
        tls.alerts.set(alerts)
        # The transport closes its own socket at the first error, and the alerts must be sent after that.
        duplicate = accepted.dup()
        try:
            await self._wait_for_hello(accepted)
            async with asyncio.timeout(HANDSHAKE_SECONDS):
                await self._loop.connect_accepted_socket(self._make, accepted, ssl=self._tls.context())
        except asyncio.CancelledError:
            if not self._closed:
                self._report_failure(host, f"{HANDSHAKES} TLS handshakes are in progress, and this one was the oldest")
        except ssl.SSLError as e:
            # Log first: the reason must be in the log when the client learns that it was rejected.
            self._report_failure(host, f"TLS handshake failed: {handshake_errors.reason(e)}")
            _send_alerts(duplicate, alerts)
        except TimeoutError:
            self._report_failure(host, f"no TLS handshake within {HANDSHAKE_SECONDS} s")
        except OSError:
            pass  # the client has closed the connection
        finally:
            duplicate.close()

    async def _wait_for_hello(self, accepted: socket.socket) -> None:
        """Wait until the TLS ClientHello arrives, then let other work run first.

        Other work goes first because the handshake needs a slow signature.
        """
        readable: asyncio.Future[None] = self._loop.create_future()
        self._loop.add_reader(accepted, lambda: None if readable.done() else readable.set_result(None))
        try:
            async with asyncio.timeout(HANDSHAKE_SECONDS):
                await readable
            self._loop.remove_reader(accepted)
            await self._loop_turns.next_turn()
        except BaseException:
            self._loop.remove_reader(accepted)
            accepted.close()
            raise

    def _report_failure(self, host: str, why: str) -> None:
        self._tls.failed()
        self._tls.complain(f"closed the connection of {host}: {why}")


def _send_alerts(peer: socket.socket, alerts: Sequence[bytes]) -> None:
    """Send the TLS alerts that report why the handshake failed."""
    with suppress(OSError):  # the client may have closed the connection
        peer.send(b"".join(alerts))
        peer.shutdown(socket.SHUT_WR)
        peer.recv(UNREAD_BYTES)  # if received data stays unread, the kernel drops the pending output
