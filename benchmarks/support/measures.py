"""Measurements for `python -m benchmarks`: processes with their memory, and clients of a broker."""

import os
import platform
import re
import subprocess
from collections.abc import Sequence
from contextlib import suppress
from mmap import MADV_HUGEPAGE, MAP_ANONYMOUS, MAP_PRIVATE, PAGESIZE, mmap
from pathlib import Path
from time import perf_counter

from confluent_kafka import TopicPartition

from tests.support.servers.nodes import Node
from tests.support.workloads.clients import librdkafka_consumer

MB = 1_000_000
WAIT_S = 120
MOST_OF_FREE = 0.5
PROCESSES = 1_000 * MB  # memory used by the benchmark's own processes


def machine() -> str:
    """Describe the machine: the cores available to this process, their model, and the memory."""
    models = re.findall(r"^model name\s*: (.+)", Path("/proc/cpuinfo").read_text(), re.MULTILINE)
    memory_gb = os.sysconf("SC_PHYS_PAGES") * PAGESIZE / 2**30
    cores = len(os.sched_getaffinity(0))
    return f"{cores} cores ({models[0] if models else platform.machine()}), {memory_gb:.0f} GB of memory, Linux"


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


def run_time_s(command: Sequence[str]) -> float:
    """Run a process to completion, and return its wall time. Raises RuntimeError if it fails."""
    started = perf_counter()
    output(command)
    return perf_counter() - started


def output(command: Sequence[str]) -> tuple[str, float]:
    """Run a process, and return its output and CPU seconds. Raises RuntimeError if it fails."""
    with subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as child:
        try:
            text = child.stdout.read().decode(errors="replace")
            _, status, usage = os.wait4(child.pid, 0)
            child.returncode = os.waitstatus_to_exitcode(status)
        finally:
            child.kill()
    if child.returncode:
        raise RuntimeError(f"{' '.join(command)}: exit {child.returncode}\n{text[-2000:]}")
    return text, usage.ru_utime + usage.ru_stime


def resident_mb(pid: int) -> float:
    for line in Path(f"/proc/{pid}/status").read_text().splitlines():
        if line.startswith("VmRSS:"):
            return int(line.split()[1]) / 1000
    return 0.0


def cpu_s(pid: int) -> float:
    """The CPU time that a process has taken, user and system."""
    fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def fetch(node: Node, topic: str, records: int) -> float:
    """Read with librdkafka, which checks the CRCs, and return the seconds."""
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
            messages = consumer.consume(min(10_000, records - got), WAIT_S)
            assert messages, f"{got} of {records} records came"
            got += sum(not message.error() for message in messages)
        return perf_counter() - started
