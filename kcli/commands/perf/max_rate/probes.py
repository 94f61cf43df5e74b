"""What Linux says about this machine's processors and about connections. On other systems, these are unknown."""

import os
import socket
import struct
import sys
import time
from collections.abc import Iterable
from pathlib import Path

from kcli.client.pipeline.broker_connection import BrokerConnection
from kcli.commands.perf.max_rate.plan.timeline import AT_BROKER, CONGESTED, ON_THE_WAY

# The fields tcpi_unacked, tcpi_notsent_bytes, tcpi_min_rtt and tcpi_rwnd_limited of struct tcp_info (Linux 4.10).
TCP_INFO = struct.Struct("=24xI116xII24xQ")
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


class ConnectionProbe:
    """Notes where the requests in flight are at each look."""

    def __init__(self) -> None:
        self.places: list[str] = []
        self.round_trip_ms: float | None = None
        # For each connection, the time of the last look, and for how long its broker had accepted no data by then.
        self._former: dict[BrokerConnection, tuple[float, float]] = {}

    def look(self, connections: Iterable[BrokerConnection], now_ms: float) -> None:
        for connection in connections:
            state = _tcp_state(connection.fileno())
            if state is None:
                continue
            unacknowledged, unsent, round_trip_us, blocked_us = state
            self.round_trip_ms = max(self.round_trip_ms or 0.0, round_trip_us / 1000)
            former_ms, former_blocked_ms = self._former.get(connection, (now_ms, 0.0))
            self._former[connection] = now_ms, blocked_us / 1000
            if not connection.in_flight:
                continue
            # Data also stays unsent if the broker does not read from its socket.
            is_blocked = blocked_us / 1000 - former_blocked_ms > (now_ms - former_ms) / 2
            if is_blocked or not (unsent or unacknowledged):
                self.places.append(AT_BROKER)
            else:
                self.places.append(CONGESTED if unsent else ON_THE_WAY)


def _tcp_state(file: int) -> tuple[int, int, int, int] | None:
    if sys.platform != "linux":
        return None
    with socket.socket(fileno=os.dup(file)) as copy:
        data = copy.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, TCP_INFO.size)
    return TCP_INFO.unpack(data) if len(data) == TCP_INFO.size else None
