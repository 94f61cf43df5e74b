"""Partial imports of libraries, as importing a whole library can take several times as long."""

import importlib.util
import sys
from typing import Any


def postpone_init(name: str) -> None:
    """Make a package importable without running its __init__ until one of its attributes is used."""
    spec = None if name in sys.modules else importlib.util.find_spec(name)
    if spec is None:
        return
    module = sys.modules[name] = importlib.util.module_from_spec(spec)
    loader = spec.loader
    parent, _, own_name = name.rpartition(".")
    if parent:
        setattr(sys.modules[parent], own_name, module)

    def load_attribute(attribute: str) -> Any:
        if attribute.startswith("__") or loader is None:
            raise AttributeError(attribute)
        del module.__dict__["__getattr__"]
        loader.exec_module(module)
        return getattr(module, attribute)

    module.__dict__["__getattr__"] = load_attribute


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
