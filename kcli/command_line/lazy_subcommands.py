"""Sub-commands whose modules are imported when they are used, so that the tool itself starts quickly."""

import importlib
from collections.abc import Iterator, Mapping

import click


class LazySubcommands(Mapping[str, click.Command]):
    """A mapping of names to sub-commands that imports each command's module, given in `modules`, on access."""

    def __init__(self, modules: Mapping[str, str]) -> None:
        self._modules = modules

    def __getitem__(self, name: str) -> click.Command:
        command: click.Command = getattr(importlib.import_module(self._modules[name]), name.replace("-", "_"))
        return command

    def __iter__(self) -> Iterator[str]:
        return iter(self._modules)

    def __len__(self) -> int:
        return len(self._modules)
