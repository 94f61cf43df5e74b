"""Lets a request wait while a thread loads the log data it needs into the page cache. See `log/uncached_reads`."""

import asyncio
import math
from collections.abc import Sequence
from itertools import accumulate

from kcli_server.log.log_manager import LogManager
from kcli_server.log.uncached_reads import LoadIntoCache, UncachedPart
from kcli_server.ports import READS


async def load_into_cache(logs: LogManager, parts: Sequence[UncachedPart], enough_bytes: float = math.inf) -> None:
    """Read log ranges into the page cache in a thread, skipping ranges that begin after `enough_bytes` in total."""
    sizes_before = accumulate((part.size for part in parts), initial=0)
    parts = [part for part, size in zip(parts, sizes_before, strict=False) if size < enough_bytes]
    loaded = asyncio.Event()
    logs.workers.run_in_thread(LoadIntoCache(logs.disk, parts, loaded.set), READS)
    await loaded.wait()
