"""Partial imports of libraries, as importing a whole library can take several times as long."""

import importlib
import sys


def import_without(name: str, *, optional: str) -> None:
    """Import library `name` as if its dependency `optional` were not installed. Other code can still import it."""
    if optional in sys.modules:
        importlib.import_module(name)
        return
    sys.modules[optional] = None  # type: ignore[assignment]  # Python's way to make an import fail
    try:
        importlib.import_module(name)
    finally:
        del sys.modules[optional]
