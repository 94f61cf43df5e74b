"""What Linux says about this machine's processors and about connections. On other systems, these are unknown."""

import os
import socket
import struct
import sys
import time
from collections.abc import Iterable
from pathlib import Path
from typing import NamedTuple

from kcli.client.pipeline.broker_connection import BrokerConnection
from kcli.commands.perf.max_rate.plan.timeline import AT_BROKER, CONGESTED, ON_THE_WAY

# The fields unacked, rtt, notsent_bytes, min_rtt and rwnd_limited of struct tcp_info (Linux 4.10).
TCP_INFO = struct.Struct("=24xI40xI72xII24xQ")
# A receiver may delay its acknowledgement of so many segments.
DELAYED_SEGMENTS = 2
# A round trip that takes this much longer than the shortest one has waited in a queue of the network.
QUEUED_US = 20_000
# The columns of a processor in /proc/stat; later ones count the same time again.
TIME_COLUMNS, IDLE_COLUMNS = slice(0, 8), slice(3, 5)


class ProcessorProbe:
    """Measures from its creation on."""

    def __init__(self) -> None:
        self._start_s, self._used_s = time.monotonic(), time.process_time()
        self._counters = _machine_counters()

    def process_busy(self) -> float:
        """The share of one processor that this process has used."""
        return (time.process_time() - self._used_s) / max(time.monotonic() - self._start_s, 0.001)

    def machine_busy(self) -> float | None:
        """The share of the time in which the processors were busy, or a container had used up its part of them."""
        shares = [
            (busy - self._counters[source][0]) / (total - self._counters[source][1])
            for source, (busy, total) in _machine_counters().items()
            if source in self._counters and total > self._counters[source][1]
        ]
        return max(shares, default=None)


def processor_count() -> int:
    """The number of processors on which this process may run."""
    return len(os.sched_getaffinity(0)) if sys.platform == "linux" else os.cpu_count() or 1


def _machine_counters() -> dict[str, tuple[int, int]]:
    """The busy time and all time so far, by their source."""
    counters = {}
    if sys.platform == "linux":
        own = {f"cpu{number}" for number in os.sched_getaffinity(0)}
        rows = [[*map(int, values)] for name, *values in _read_rows("/proc/stat") if name in own]
        total = sum(sum(row[TIME_COLUMNS]) for row in rows)
        counters["processors"] = total - sum(sum(row[IDLE_COLUMNS]) for row in rows), total
        container = {name: int(value) for name, value, *_ in _read_rows("/sys/fs/cgroup/cpu.stat")}
        counters["container"] = container.get("nr_throttled", 0), container.get("nr_periods", 0)
    return counters


def _read_rows(path: str) -> list[list[str]]:
    """The words of each line; nothing if this system has no such file."""
    try:
        return [line.split() for line in Path(path).read_text().splitlines() if line]
    except OSError:
        return []


class TcpState(NamedTuple):
    """`blocked_us` is the time so far in which the broker has accepted no data, since it did not read its socket."""

    unacknowledged_segments: int
    round_trip_us: int
    unsent_bytes: int
    shortest_round_trip_us: int
    blocked_us: int

    @property
    def place(self) -> str:
        """Where the requests are, if the broker accepts data."""
        if self.unsent_bytes:
            return CONGESTED
        if self.unacknowledged_segments <= DELAYED_SEGMENTS:
            return AT_BROKER
        return CONGESTED if self.round_trip_us > self.shortest_round_trip_us + QUEUED_US else ON_THE_WAY


class ConnectionProbe:
    """Notes where the requests in flight are at each look."""

    def __init__(self) -> None:
        self.places: list[str] = []
        self.round_trip_ms: float | None = None
        # For each connection, the time of the last look, and `blocked_us` at that time.
        self._former: dict[BrokerConnection, tuple[float, int]] = {}

    def look(self, connections: Iterable[BrokerConnection], now_ms: float) -> None:
        for connection in connections:
            state = _tcp_state(connection.fileno())
            if state is None:
                continue
            self.round_trip_ms = max(self.round_trip_ms or 0.0, state.shortest_round_trip_us / 1000)
            former_ms, former_blocked_us = self._former.get(connection, (now_ms, 0))
            self._former[connection] = now_ms, state.blocked_us
            if connection.in_flight:
                is_blocked = (state.blocked_us - former_blocked_us) / 1000 > (now_ms - former_ms) / 2
                self.places.append(AT_BROKER if is_blocked else state.place)


def _tcp_state(file: int) -> TcpState | None:
    if sys.platform != "linux":
        return None
    with socket.socket(fileno=os.dup(file)) as copy:
        data = copy.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, TCP_INFO.size)
    return TcpState._make(TCP_INFO.unpack(data)) if len(data) == TCP_INFO.size else None
