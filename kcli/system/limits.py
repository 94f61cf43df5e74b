"""The limit of open files."""

import os
import sys
from contextlib import suppress

from kcli.system.networking import TOO_MANY_SOCKETS, socket_limit

MAC_OPEN_FILES = 10_240  # OPEN_MAX: macOS may reject more, whatever its hard limit is. Source: getrlimit(2).


def allow_open_files(count: int) -> None:
    """Raise this process's limit to `count`, or as far as the system allows. Windows has no such limit."""
    if sys.platform != "win32":
        import resource

        soft_limit, hard_limit = resource.getrlimit(resource.RLIMIT_NOFILE)
        if sys.platform == "darwin":
            count = min(count, MAC_OPEN_FILES)
        if hard_limit != resource.RLIM_INFINITY:
            count = min(count, hard_limit)
        if soft_limit != resource.RLIM_INFINITY and soft_limit < count:
            # A sandbox may forbid this. The limit is reported if it is ever reached.
            with suppress(OSError, ValueError):
                resource.setrlimit(resource.RLIMIT_NOFILE, (count, hard_limit))


def can_open_files(count: int) -> bool:
    """Return whether this process may open `count` more files. Near the limit, that is found out by opening them."""
    descriptors: list[int] = []
    try:
        descriptors.append(os.open(os.devnull, os.O_RDONLY))
        # A new file gets the lowest free number, which is about the number of open files.
        if descriptors[0] + count > socket_limit() // 2:
            while len(descriptors) < count:
                descriptors.append(os.dup(descriptors[0]))
    except OSError as error:
        return error.errno not in TOO_MANY_SOCKETS
    finally:
        for descriptor in descriptors:
            os.close(descriptor)
    return True
