"""Probes of this machine's CPU usage and TCP connections on Linux. On other systems, the values are unknown."""

import os
import struct
import time
from collections.abc import Iterable
from pathlib import Path
from typing import NamedTuple

from kcli.client.pipeline.broker_connection import BrokerConnection
from kcli.perf.max_rate.plan.timeline import AT_BROKER, CONGESTED, ON_THE_WAY
from kcli.system.cpus import allowed_cpus
from kcli.system.networking import tcp_info

# The fields unacked, rtt, notsent_bytes, min_rtt and rwnd_limited of struct tcp_info (Linux 4.10).
TCP_INFO = struct.Struct("=24xI40xI72xII24xQ")
# A receiver may delay its acknowledgement of up to this many segments.
DELAYED_SEGMENTS = 2
# A round trip that takes this much longer than the shortest one has waited in a queue of the network.
QUEUED_US = 20_000
# The columns of a CPU in /proc/stat; later columns count the same time again.
TIME_COLUMNS, IDLE_COLUMNS = slice(0, 8), slice(3, 5)


class CpuProbe:
    """Measures the CPU usage of this process and this machine since the probe was created."""

    def __init__(self) -> None:
        self._start_s, self._used_s = time.monotonic(), time.process_time()
        self._counters = _machine_counters()

    def process_busy(self) -> float:
        """Return the share of one CPU that this process has used."""
        return (time.process_time() - self._used_s) / max(time.monotonic() - self._start_s, 0.001)

    def machine_busy(self) -> float | None:
        """Return the share of the time in which the CPUs were busy, or the container was throttled by its CPU quota."""
        shares = [
            (busy - self._counters[source][0]) / (total - self._counters[source][1])
            for source, (busy, total) in _machine_counters().items()
            if source in self._counters and total > self._counters[source][1]
        ]
        return max(shares, default=None)


def cpu_count() -> int:
    """Return the number of CPUs on which this process may run."""
    return os.process_cpu_count() or 1


def _machine_counters() -> dict[str, tuple[int, int]]:
    """Return the cumulative (busy, total) CPU counters of the machine and of the container."""
    counters = {}
    if allowed := allowed_cpus():
        own = {f"cpu{number}" for number in allowed}
        cpus = [[*map(int, values)] for name, *values in _read_fields("/proc/stat") if name in own]
        total = sum(sum(cpu_times[TIME_COLUMNS]) for cpu_times in cpus)
        counters["processors"] = total - sum(sum(cpu_times[IDLE_COLUMNS]) for cpu_times in cpus), total
        container = {name: int(value) for name, value, *_ in _read_fields("/sys/fs/cgroup/cpu.stat")}
        counters["container"] = container.get("nr_throttled", 0), container.get("nr_periods", 0)
    return counters


def _read_fields(path: str) -> list[list[str]]:
    """Return the fields of each line of a file; empty if this system has no such file."""
    try:
        return [line.split() for line in Path(path).read_text().splitlines() if line]
    except OSError:
        return []


class TcpState(NamedTuple):
    """Fields of a connection's TCP_INFO.

    `blocked_us` is the total time for which the broker's receive window was full.
    """

    unacknowledged_segments: int
    round_trip_us: int
    unsent_bytes: int
    shortest_round_trip_us: int
    blocked_us: int

    @property
    def place(self) -> str:
        """Return where this connection's in-flight requests are waiting: CONGESTED, ON_THE_WAY or AT_BROKER.

        The result is only valid while the broker accepts data.
        """
        if self.unsent_bytes:
            return CONGESTED
        if self.unacknowledged_segments <= DELAYED_SEGMENTS:
            return AT_BROKER
        return CONGESTED if self.round_trip_us > self.shortest_round_trip_us + QUEUED_US else ON_THE_WAY


class ConnectionProbe:
    """Samples the TCP state of broker connections, to record where their in-flight requests are waiting."""

    def __init__(self) -> None:
        self.places: list[str] = []
        self.round_trip_ms: float | None = None
        # For each connection, the time of the last sample, and `blocked_us` at that time.
        self._previous: dict[BrokerConnection, tuple[float, int]] = {}

    def look(self, connections: Iterable[BrokerConnection], now_ms: float) -> None:
        for connection in connections:
            state = _tcp_state(connection.fileno())
            if state is None:
                continue
            self.round_trip_ms = max(self.round_trip_ms or 0.0, state.shortest_round_trip_us / 1000)
            previous_ms, previous_blocked_us = self._previous.get(connection, (now_ms, 0))
            self._previous[connection] = now_ms, state.blocked_us
            if connection.in_flight:
                is_blocked = (state.blocked_us - previous_blocked_us) / 1000 > (now_ms - previous_ms) / 2
                self.places.append(AT_BROKER if is_blocked else state.place)


def _tcp_state(file: int) -> TcpState | None:
    data = tcp_info(file, TCP_INFO.size)
    return TcpState._make(TCP_INFO.unpack(data)) if len(data) == TCP_INFO.size else None
