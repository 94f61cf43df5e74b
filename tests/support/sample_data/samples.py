"""Builds a message of any API with one element in every list, and `x` for every string."""

from importlib import import_module
from typing import Any

from kcli_protocol.messages.by_hand import ALL

SAMPLES = {"string": "x", "bytes": b"x", "bool": False, "float64": 1.0, "records": None}


def request(key: int) -> Any:
    file, stem, *_ = ALL[key]
    return sample(import_module(f"kcli_protocol.messages.{file}"), f"{stem}Request")


def sample(module: Any, struct: str) -> Any:
    def value(kind: str) -> Any:
        if kind == "[]int32":
            return [0]  # partitions
        if kind.startswith("[]"):
            return [value(kind[2:])]
        return sample(module, kind) if kind in module.SCHEMA else SAMPLES[kind]

    types = module.SCHEMA.keys() | SAMPLES.keys() | {"[]int32"}
    declared = ((name, kind) for name, kind, *_ in module.SCHEMA[struct])
    return getattr(module, struct)(
        **{name: value(kind) for name, kind in declared if kind in types or kind.removeprefix("[]") in types}
    )
