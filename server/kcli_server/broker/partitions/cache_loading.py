"""Lets a request wait until a thread has loaded what it is about to read: see `log/uncached_reads`."""

import asyncio
import math
from collections.abc import Sequence
from itertools import accumulate

from kcli_server.log.log_manager import LogManager
from kcli_server.log.uncached_reads import LoadIntoCache, UncachedPart
from kcli_server.ports import READS


async def load_into_cache(logs: LogManager, parts: Sequence[UncachedPart], enough_bytes: float = math.inf) -> None:
    """Read parts of logs into the page cache in a thread, except those that begin beyond `enough_bytes` in total."""
    sizes_before = accumulate((part.size for part in parts), initial=0)
    parts = [part for part, size in zip(parts, sizes_before, strict=False) if size < enough_bytes]
    loaded = asyncio.Event()
    logs.workers.run_in_thread(LoadIntoCache(logs.disk, parts, loaded.set), READS)
    await loaded.wait()
