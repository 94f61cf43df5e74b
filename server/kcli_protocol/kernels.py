"""Finds the compiled kernels. A kernel is a module of `kcli_protocol.records` with a .pxd file of C types beside it.

hatch_build.py compiles the kernels with Cython into a directory that is named after a checksum of their sources.
Python searches that directory first. If it has no build for this Python, or a source was edited, the sources are
interpreted, with the same results.
"""

from binascii import crc32
from importlib.machinery import EXTENSION_SUFFIXES, PathFinder

NAMES = ("batch_kernel", "line_kernel", "record_kernel")
SOURCES = f"{__file__.removesuffix('kernels.py')}records"
BUILDS = f"{SOURCES}/compiled"
COMPILER_OPTIONS = ("-O3", "-g0")
INTERPRETED = "kcli's kernels are interpreted, so reading and writing records takes several times as much CPU time."
HOW_TO_COMPILE = (  # for a git commit or an sdist, pip and uv would reuse the wheel that they built without a compiler
    "To compile them, install a C compiler and Python's headers, and reinstall kcli with UV_NO_CACHE=1 "
    "PIP_NO_CACHE_DIR=1."
)


def build_directory() -> str:
    """Return the directory for the builds of the present sources. It may not exist."""
    checksum = 0
    for name in NAMES:
        for suffix in (".py", ".pxd"):
            with open(f"{SOURCES}/{name}{suffix}", "rb") as source:
                checksum = crc32(source.read(), checksum)
    return f"{BUILDS}/{checksum:08x}"


def compiled_file(directory: str, name: str) -> str:
    """Return the path of a kernel's build for this Python. It may not exist."""
    return f"{directory}/{name}{EXTENSION_SUFFIXES[0]}"


def are_compiled() -> bool:
    """Return whether this Python uses compiled kernels, without loading them."""
    directory = build_directory()
    return all(PathFinder.find_spec(name, [directory]) for name in NAMES)
