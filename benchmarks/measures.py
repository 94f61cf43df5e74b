"""Measurements for `python -m benchmarks`: processes with their memory, and clients of a broker."""

import os
import platform
import re
import subprocess
import tempfile
from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from itertools import cycle, islice
from mmap import MADV_HUGEPAGE, MAP_ANONYMOUS, MAP_PRIVATE, PAGESIZE, mmap
from pathlib import Path
from resource import struct_rusage
from time import perf_counter
from typing import Any, NamedTuple

import confluent_kafka
import crc32c
from confluent_kafka import TopicPartition

from tests.support.servers.nodes import Node
from tests.support.workloads.clients import librdkafka_consumer

MB = 1_000_000
WAIT_S = 120
MOST_OF_FREE = 0.5
PROCESSES = 1_000 * MB  # memory used by the benchmark's own processes
RESET_PEAK_MEMORY = "5"


class Ran(NamedTuple):
    seconds: float
    peak_mb: float


def machine() -> str:
    """Describe the machine: the cores available to this process, their model, and the memory."""
    models = re.findall(r"^model name\s*: (.+)", Path("/proc/cpuinfo").read_text(), re.MULTILINE)
    memory_gb = os.sysconf("SC_PHYS_PAGES") * PAGESIZE / 2**30
    cores = len(os.sched_getaffinity(0))
    return f"{cores} cores ({models[0] if models else platform.machine()}), {memory_gb:.0f} GB of memory, Linux"


def calibration() -> float:
    """The speed of CRC-32C for 1 MB in GB/s, as a measure of the machine."""
    data = os.urandom(MB)
    best = 0.0
    for _ in range(20):
        started = perf_counter()
        for _ in range(10):
            crc32c.crc32c(data)
        best = max(best, 10 * MB / (perf_counter() - started) / 1e9)
    return best


def level(size: int) -> None:
    """Prepare the machine so that the next writer of `size` bytes finds an idle disk and free memory.

    A virtual machine returns unused memory to its host. Getting it back costs more than writing a log into it, so
    results would depend on what the previous run left behind.
    """
    os.sync()
    free = os.sysconf("SC_AVPHYS_PAGES") * PAGESIZE
    size_bytes = max(PAGESIZE, min(size + PROCESSES, int(free * MOST_OF_FREE)))
    with mmap(-1, size_bytes, MAP_PRIVATE | MAP_ANONYMOUS) as memory:
        # Huge pages are much quicker to get, if the kernel has them.
        with suppress(OSError):
            memory.madvise(MADV_HUGEPAGE)
        for at in range(0, len(memory), PAGESIZE):
            memory[at] = 1

    # Reset the peak RSS, which child processes would otherwise report as their own.
    Path("/proc/self/clear_refs").write_text(RESET_PEAK_MEMORY)


def process(command: Sequence[str], stdin: bytes = b"") -> Ran:
    """Run a process to completion, and return its wall time and peak memory. Raises RuntimeError if it fails."""
    started = perf_counter()
    _, usage = _finished(command, stdin)
    return Ran(perf_counter() - started, usage.ru_maxrss / 1000)


def output(command: Sequence[str]) -> tuple[str, float]:
    """Run a process, and return its output and CPU seconds. Raises RuntimeError if it fails."""
    text, usage = _finished(command)
    return text, usage.ru_utime + usage.ru_stime


def _finished(command: Sequence[str], stdin: bytes = b"") -> tuple[str, struct_rusage]:
    with tempfile.TemporaryFile() as stdin_file, tempfile.TemporaryFile() as printed:
        stdin_file.write(stdin)
        stdin_file.seek(0)
        child = subprocess.Popen(command, stdin=stdin_file, stdout=printed, stderr=subprocess.STDOUT)
        _, status, usage = os.wait4(child.pid, 0)
        child.returncode = os.waitstatus_to_exitcode(status)
        printed.seek(0)
        text = printed.read().decode(errors="replace")
    if child.returncode:
        raise RuntimeError(f"{' '.join(command)}: exit {child.returncode}\n{text[-2000:]}")
    return text, usage


def start_up(node: Node) -> Ran:
    """Start a formatted node, return the time until it responds and its idle memory, and stop it again."""
    started = perf_counter()
    node.launch()
    node.wait_ready()
    seconds = perf_counter() - started
    idle_mb = resident_mb(node.pid)
    node.stop()
    return Ran(seconds, idle_mb)


def resident_mb(pid: int) -> float:
    for line in Path(f"/proc/{pid}/status").read_text().splitlines():
        if line.startswith("VmRSS:"):
            return int(line.split()[1]) / 1000
    return 0.0


def cpu_s(pid: int) -> float:
    """The CPU time that a process has taken, user and system."""
    fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def produce(
    bootstrap: str,
    topic: str,
    records: int,
    size: int,
    config: Mapping[str, Any],
    *,
    partitions: int = 1,
    keys: Sequence[bytes] = (),
) -> float:
    """Send with librdkafka until all records are acknowledged; return the seconds.

    partitions  the number of partitions to cycle through; ignored if there are keys
    """
    producer = confluent_kafka.Producer(
        {
            "bootstrap.servers": bootstrap,
            "queue.buffering.max.messages": 1_000_000,
            "queue.buffering.max.kbytes": 1_000_000,
            **config,
        }
    )
    payload = os.urandom(size)
    producer.list_topics(topic, timeout=WAIT_S)
    started = perf_counter()
    destinations: Iterable[dict[str, Any]] = cycle(
        [{"key": key} for key in keys] or [{"partition": partition} for partition in range(partitions)]
    )
    for where in islice(destinations, records):
        while True:
            try:
                producer.produce(topic, payload, **where)
                break
            except BufferError:
                producer.poll(0.01)
    unsent = producer.flush(WAIT_S)
    assert not unsent, f"{unsent} records were not acknowledged"
    return perf_counter() - started


def fetch(node: Node, topic: str, records: int) -> Ran:
    """Read with librdkafka, CRCs checked."""
    with librdkafka_consumer(
        node.bootstrap,
        {
            "fetch.max.bytes": 50 * MB,
            "max.partition.fetch.bytes": 10 * MB,
            # With fewer, librdkafka stops fetching for a second whenever a broker is faster than the application.
            "queued.min.messages": 10_000_000,
            "queued.max.messages.kbytes": 1_000_000,
        },
    ) as consumer:
        consumer.assign([TopicPartition(topic, 0, 0)])
        consumer.consume(1, WAIT_S)
        started, got = perf_counter(), 1
        while got < records:
            messages = consumer.consume(10_000, WAIT_S)
            assert messages, f"{got} of {records} records came"
            got += sum(not message.error() for message in messages)
        return Ran(perf_counter() - started, resident_mb(node.pid))
