"""Slow consumers of a log that is appended to, truncated, compacted, deleted and created again meanwhile.

Each consumer requests everything from some offset on, reads the response in pieces, and pauses between them. It must
get the bytes that the log had at the time of the request, or a prefix of them followed by a disconnect. The log, its
disk and the connections are production code; `run(seed)` raises AssertionError.
"""

import asyncio
from collections.abc import Callable
from dataclasses import dataclass
from random import Random
from struct import Struct
from typing import cast

from kcli_protocol.records import build
from kcli_protocol.records.batch import Record
from kcli_server.background.inline_workers import InlineWorkers
from kcli_server.log.compaction_round import CompactionRound, RoundLimits
from kcli_server.log.open_files import OpenFiles
from kcli_server.log.partition_log import PartitionLog
from kcli_server.net.connection import ConnectionOptions
from kcli_server.net.connection_limits import PORTION_BYTES, ConnectionLimits
from kcli_server.net.connection_registry import ConnectionRegistry
from kcli_server.net.listener import listen
from kcli_server.net.service import ConnectionPeer, Service, ServiceResult
from tests.sim.loop import simulate
from tests.sim.network import MemoryNetwork
from tests.sim.story import no_trace
from tests.support.server_parts.logs import DIRECTORY, NOW, new_disk, open_log

READERS, STEPS, PORT = 3, 120, 9092
RECORD_BYTES, SEGMENT_BYTES, MOST_BYTES = 40_000, 500_000, 2_000_000
KEYS = 12
PATIENCE_S = 5  # a reader pauses for at most a second
_number = Struct(">i")


@dataclass
class Report:
    """Counts of one run: complete (`whole`) and interrupted (`cut_short`) responses, and non-append log `changes`."""

    records: int = 0
    whole: int = 0
    cut_short: int = 0
    changes: int = 0


class Reader(asyncio.Protocol):
    """Checks the received bytes: each response begins with the index of its content in `expected`."""

    def __init__(self, rng: Random, report: Report, expected: list[bytes]) -> None:
        self._rng, self._report, self._expected, self._response = rng, report, expected, bytearray()
        self._transport: asyncio.Transport
        self._ended, self._received_s = False, asyncio.get_running_loop().time()

    @property
    def is_stuck(self) -> bool:
        return not self._ended and asyncio.get_running_loop().time() > self._received_s + PATIENCE_S

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = cast(asyncio.Transport, transport)
        self._send_request()

    def _send_request(self) -> None:
        if not self._ended:
            self._transport.write(bytes(4))  # a frame without content

    def data_received(self, data: bytes) -> None:
        self._response += data
        self._received_s = asyncio.get_running_loop().time()
        if len(self._response) < _number.size:
            return
        expected, received = self._expected[_number.unpack_from(self._response)[0]], self._response[_number.size :]
        assert expected.startswith(received), "a reader got bytes that were not there when it asked"
        if len(received) == len(expected):
            self._response = bytearray()
            self._report.whole += 1
            asyncio.get_running_loop().call_later(self._rng.uniform(0, 1), self._send_request)
        elif self._rng.random() < 0.5:
            self._transport.pause_reading()
            asyncio.get_running_loop().call_later(self._rng.uniform(0, 1), self._resume_reading)

    def _resume_reading(self) -> None:
        if not self._ended:
            self._transport.resume_reading()

    def connection_lost(self, error: Exception | None) -> None:
        self._ended = True
        self._report.cut_short += bool(self._response)


class World:
    def __init__(self, seed: int, trace: Callable[[str], None]) -> None:
        self.rng, self.trace, self.report = Random(seed), trace, Report()
        self.disk = new_disk()
        self.files = OpenFiles(self.disk, limit=2)  # so that files are closed while responses are pending
        self.registry = ConnectionRegistry(ConnectionLimits())
        self.log = self._opened()
        self.expected: list[bytes] = []  # the content of each response

    def _opened(self) -> PartitionLog:
        policy = frozenset({"compact", "delete"})
        return open_log(self.disk, DIRECTORY, files=self.files, segment_bytes=SEGMENT_BYTES, cleanup_policy=policy)

    async def play(self) -> None:
        loop, network = asyncio.get_running_loop(), MemoryNetwork(Random(self.rng.random()))
        await listen(network.host("broker"), ConnectionOptions(self.registry, self._serve, lambda: None), "", PORT)
        self.append()
        changes = (self.truncate, self.truncate_fully, self.retain, self.compact, self.delete, self.disk.drop_caches)
        readers = list[Reader]()
        for _ in range(STEPS):
            if len(self.registry) < READERS:
                readers.append(Reader(self.rng, self.report, self.expected))
                await network.host("reader").dial(lambda: readers[-1], "broker", PORT)
            if self.rng.random() < 0.85:
                self.append()
            else:
                change = self.rng.choice(changes)
                self.trace(f"{loop.time():.6f} {change.__name__} [{self.log.log_start_offset}, {self.log.leo})")
                change()
                self.report.changes += 1
            await asyncio.sleep(self.rng.uniform(0, 0.5))
        assert not any(reader.is_stuck for reader in readers), "a reader waits for the rest of its answer in vain"
        self.registry.close_all()

    def _serve(self, peer: ConnectionPeer) -> Service:
        """Return a handler that responds to each request with the log from a random offset."""

        def serve(request: memoryview) -> ServiceResult:
            log = self.log
            offset = self.rng.randint(log.log_start_offset, log.leo)
            batches = log.find_batches(offset, MOST_BYTES, log.leo, at_once=PORTION_BYTES)
            self.expected.append(bytes(log.read(offset, MOST_BYTES, log.leo).data))
            return [_number.pack(len(self.expected) - 1), batches.data]

        return serve

    # what happens to the log

    def append(self) -> None:
        for _ in range(self.rng.randint(1, 4)):
            key = str(self.rng.randrange(KEYS)).encode()
            self.log.append(bytearray(build.build([Record(0, NOW, key, self.rng.randbytes(RECORD_BYTES))])), 0, NOW)
            self.report.records += 1
        if self.rng.random() < 0.7:  # only committed batches are sent from their files
            self.log.hw = self.log.leo

    def truncate(self) -> None:
        self.log.truncate_to(self.rng.randint(self.log.log_start_offset, self.log.leo))

    def truncate_fully(self) -> None:
        self.log.truncate_fully_and_start_at(self.rng.randint(0, self.log.leo), NOW)

    def retain(self) -> None:
        self.log.hw = self.log.leo
        self.log.flush()
        self.log.advance_log_start(self.rng.randint(self.log.log_start_offset, self.log.leo))
        self.log.tick(0, NOW, self.log.leo)

    def compact(self) -> None:
        self.log.hw = self.log.leo
        self.log.roll(NOW)
        self.log.flush()
        CompactionRound(self.log, 0, NOW, RoundLimits(1 << 20, float("inf")), "round").begin(
            InlineWorkers(self.disk), _check
        )

    def delete(self) -> None:
        """Delete the topic and create it again: the new one uses the same directory name and begins at offset 0."""
        self.log.abandon()
        self.disk.rename(DIRECTORY, f"{DIRECTORY}.{self.rng.random()}-delete")
        self.log = self._opened()


def _check(error: Exception | None) -> None:
    assert error is None, error


def run(seed: int, trace: Callable[[str], None] = no_trace) -> Report:
    world = World(seed, trace)
    simulate(world.play())
    return world.report
