"""Sending records from a log file to a client over real sockets, on both event loops, in plaintext and with TLS."""

import asyncio
import ssl
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from struct import pack

import pytest
import uvloop

from kcli.cluster import certificate_authority
from kcli_security import tls
from kcli_server.log.os_disk import OsDisk
from kcli_server.log.partition_log import PartitionLog
from kcli_server.net.connection import Connection, ConnectionOptions
from kcli_server.net.connection_limits import PORTION_BYTES, ConnectionLimits
from kcli_server.net.connection_registry import ConnectionRegistry
from kcli_server.net.listener import listen
from kcli_server.net.service import ServiceResult
from kcli_server.net.tcp_network import TcpNetwork
from kcli_server.ports import Listening
from tests.support.server_parts.logs import NOW, open_log, records
from tests.support.servers.nodes import HOST

LOOPS = {"asyncio": asyncio.new_event_loop, "uvloop": uvloop.new_event_loop}
OURS = certificate_authority.create("ours")
RECORDS, RECORD_BYTES = 150, 100_000  # more than the buffers of two sockets hold
PATIENCE_S = 20


class Server:
    """A server that responds to each frame with all the records in its log."""

    def __init__(self, log: PartitionLog) -> None:
        self.log, self.registry = log, ConnectionRegistry(ConnectionLimits())
        self.listening: Listening

    async def listen(self, certificate: Path | None) -> int:
        context = None if certificate is None else tls.server_context({"ssl.keystore.location": str(certificate)})
        terms = ConnectionOptions(
            self.registry,
            lambda peer: self.serve,
            lambda: None,
            tls=None if context is None else lambda: context,
        )
        self.listening = await listen(TcpNetwork(), terms, HOST, 0)
        return self.listening.port

    def serve(self, request: memoryview) -> ServiceResult:
        batches = self.log.find_batches(0, 2 * RECORDS * RECORD_BYTES, self.log.leo, at_once=PORTION_BYTES)
        return [pack(">i", len(batches.data)), batches.data]

    async def wait_until_send_queue_is_full(self) -> Connection:
        async with asyncio.timeout(PATIENCE_S):
            while True:
                await asyncio.sleep(0)
                for connection in self.registry._idle_sweeps:
                    assert isinstance(connection, Connection)
                    if connection._send_queue.is_full:
                        return connection


@contextmanager
def filled(directory: Path, *, committed: bool) -> Iterator[PartitionLog]:
    log = open_log(OsDisk(), str(directory / "t-0"))
    for _ in range(RECORDS):
        log.append(records(size=RECORD_BYTES), 0, NOW)
    log.hw = log.leo if committed else 0
    yield log
    log.close_files()


def received(
    directory: Path,
    loop: str,
    happens: Callable[[PartitionLog], object],
    *,
    encrypted: bool = False,
    committed: bool = True,
) -> tuple[bytes, bytes]:
    """Return what a client receives if it reads only after `happens` changes the log, and the log's prior data."""
    certificate = directory / "node.pem" if encrypted else None
    if certificate is not None:
        certificate.write_text(certificate_authority.issue(OURS, "node", [HOST]))

    async def main(log: PartitionLog) -> tuple[bytes, bytes]:
        server, before = Server(log), bytes(log.read(0, 2 * RECORDS * RECORD_BYTES, log.leo).data)
        trust = ssl.create_default_context(cadata=OURS.certificate) if encrypted else None
        reader, writer = await asyncio.open_connection(HOST, await server.listen(certificate), ssl=trust)
        writer.write(pack(">i", 0))
        connection = await server.wait_until_send_queue_is_full()
        assert connection._transport is not None
        assert connection._transport.get_write_buffer_size() <= 2 * PORTION_BYTES
        happens(log)
        async with asyncio.timeout(PATIENCE_S):
            got = await _all(reader, 4 + len(before))
        writer.close()
        server.registry.close_all()
        server.listening.close()
        # With TLS, the client keeps its socket until it has seen the server's end, which may be a reset.
        with suppress(ConnectionError, ssl.SSLError):
            await writer.wait_closed()
        await asyncio.sleep(0)
        return got[4:], before

    errors = []
    with filled(directory, committed=committed) as log, asyncio.Runner(loop_factory=LOOPS[loop]) as runner:
        runner.get_loop().set_exception_handler(lambda loop, context: errors.append(context))
        # Unlike `runner.run`, this does not format the megabytes of the result when it restores its signal handler.
        result = runner.get_loop().run_until_complete(main(log))
    assert not errors
    return result


async def _all(reader: asyncio.StreamReader, size: int) -> bytes:
    """Read `size` bytes, or fewer if the connection ends first."""
    try:
        return await reader.readexactly(size)
    except asyncio.IncompleteReadError as end:
        return end.partial


def replace_the_end(log: PartitionLog) -> None:
    kept_batches = bytes(log.read(0, log.size, 15).data)
    log.truncate_to(15)  # the sockets already hold the batches that follow
    assert log.files.disk.read(log.segments.active.log_path) == kept_batches
    for _ in range(RECORDS):
        log.append(records(size=RECORD_BYTES, key=b"another"), 1, NOW)


def lose_the_first_segment(log: PartitionLog) -> None:
    log.roll(NOW)
    log.append(records(), 0, NOW)
    log.hw = log.leo
    log.flush()
    log.advance_log_start(RECORDS)
    log.tick(0, NOW, log.hw)
    assert len(log.segments) == 1


@pytest.mark.parametrize("encrypted", [False, True], ids=["plain", "TLS"])
@pytest.mark.parametrize("loop", LOOPS)
@pytest.mark.slow
def test_response_to_a_slow_client_is_buffered_only_in_small_chunks(tmp_path: Path, loop: str, encrypted: bool) -> None:
    got, before = received(tmp_path, loop, lambda log: None, encrypted=encrypted)
    assert got == before


@pytest.mark.parametrize("loop", LOOPS)
def test_a_slow_client_gets_the_rest_of_a_deleted_segment(tmp_path: Path, loop: str) -> None:
    got, before = received(tmp_path, loop, lose_the_first_segment)
    assert got == before


@pytest.mark.parametrize("committed", [True, False], ids=["committed", "uncommitted"])
@pytest.mark.parametrize("happens", [replace_the_end, PartitionLog.abandon], ids=["truncated", "deleted"])
@pytest.mark.parametrize("loop", LOOPS)
def test_connection_is_closed_if_log_is_truncated_or_deleted_mid_response(
    tmp_path: Path, loop: str, happens: Callable[[PartitionLog], object], committed: bool
) -> None:
    got, before = received(tmp_path, loop, happens, committed=committed)
    assert len(got) < len(before)
    assert before.startswith(got)
