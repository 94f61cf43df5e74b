"""Starts a program under limits of the operating system: python -m kcli.monitor.limited_process PROGRAM ...

The monitor has threads, so it cannot safely set the limits between fork and exec itself.
"""

import os
import resource
import sys

# DuckDB keeps its tables and results within --memory, but does not count single values, such as a long string.
MAX_MEMORY_BYTES = 1 << 30
MAX_FILE_BYTES = 2 << 30
# These limits also end a process whose monitor was killed.
MAX_CPU_S = 150


def run_limited(arguments: list[str]) -> None:
    """Set the resource limits and exec the program.

    RLIMIT_DATA counts writable memory; RLIMIT_AS would also count reserved addresses.
    """
    limits = {
        resource.RLIMIT_DATA: MAX_MEMORY_BYTES,
        resource.RLIMIT_FSIZE: MAX_FILE_BYTES,
        resource.RLIMIT_CPU: MAX_CPU_S,
        resource.RLIMIT_CORE: 0,
    }
    # macOS rejects such a limit on memory, and would not apply it to mapped memory.
    if sys.platform == "darwin":
        del limits[resource.RLIMIT_DATA]
    for kind, limit in limits.items():
        lowest = min(
            [limit, *(previous for previous in resource.getrlimit(kind) if previous != resource.RLIM_INFINITY)]
        )
        resource.setrlimit(kind, (lowest, lowest))
    os.execv(arguments[0], arguments)


if __name__ == "__main__":
    run_limited(sys.argv[1:])
