"""Which compiled packages a host can use. A platform is written like cpython-314-linux-x86_64-glibc-2.36.

Source: PEP 600 (manylinux), PEP 656 (musllinux).
"""

import re
from typing import NamedTuple

from kcli.errors import Failure

PLATFORM = re.compile(r"cpython-3(\d+)-linux-(\w+)-(glibc|musl)-(\d+)\.(\d+)")
OLDEST_PYTHON_MINOR = 14  # for kcli itself; the agent also runs with older ones
OLDEST_GLIBC = 17  # the oldest 2.x for which wheels are still published


class Platform(NamedTuple):
    """A host's Python version, CPU architecture and libc, which determine the wheels that it can use.

    `python_minor` is 14 for Python 3.14, and `libc` is (2, 36) for glibc 2.36.
    """

    python_minor: int
    machine: str
    libc_name: str
    libc: tuple[int, int]


def parse_platform(text: str) -> Platform | None:
    """Parse a platform string. Returns None if no wheels are published for such a host."""
    match = PLATFORM.match(text)
    return match and Platform(int(match[1]), match[2], match[3], (int(match[4]), int(match[5])))


def can_use(host: str, this_machine: str) -> bool:
    """Whether a host can use the packages that are installed here: the platform is the same, and its libc not older."""
    there, here = parse_platform(host), parse_platform(this_machine)
    return there is not None and here is not None and there[:3] == here[:3] and there.libc >= here.libc


def pip_options(text: str) -> list[str]:
    """Return the `pip download` options that select wheels for a platform. Raises Failure if it is unsupported."""
    platform = parse_platform(text)
    if platform is None:
        raise Failure(f"There are no packages for {text}.", "Hosts need Linux and CPython.")
    if platform.libc_name == "musl":
        tags = [f"musllinux_1_{minor}_{platform.machine}" for minor in range(platform.libc[1], -1, -1)]
    else:
        tags = [f"manylinux_2_{minor}_{platform.machine}" for minor in range(platform.libc[1], OLDEST_GLIBC - 1, -1)]
        tags.append(f"manylinux2014_{platform.machine}")
    version = ["--only-binary=:all:", "--implementation", "cp", "--python-version", f"3.{platform.python_minor}"]
    return [*version, *(word for tag in tags for word in ("--platform", tag))]
