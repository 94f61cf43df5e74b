"""The PYTHONPATH that gives a child process the import order of this process."""

import importlib.util
import os
import sys
from itertools import takewhile


def python_path(*packages: str) -> str:
    """Return a PYTHONPATH that gives a child process this process's import order.

    The standard library comes before site-packages.

    Python and test runners also put the directories of scripts and tests before the standard library. Such a directory
    is omitted, unless PYTHONPATH lists it, or one of `packages` is imported from it.
    """
    origins = [spec.origin for spec in map(importlib.util.find_spec, packages) if spec and spec.origin]
    roots = [os.path.dirname(os.path.dirname(origin)) for origin in origins]
    configured = filter(None, os.environ.get("PYTHONPATH", "").split(os.pathsep))
    needed = {os.path.abspath(directory) for directory in (*roots, *configured)}

    directories = [os.path.abspath(directory) for directory in sys.path]
    standard_library = os.path.dirname(os.path.abspath(os.__file__))
    prepended = list(takewhile(lambda directory: directory != standard_library, directories))
    path = [*(directory for directory in prepended if directory in needed), *directories[len(prepended) :]]
    return os.pathsep.join(dict.fromkeys(path))
