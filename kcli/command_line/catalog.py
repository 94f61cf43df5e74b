"""Finds a command or a subcommand by its name. Its module is imported only then, so that kcli starts quickly."""

import importlib
from collections.abc import Iterator, Mapping

import click

from kcli.command_line.conventions import ALIASES


def find_command(name: str) -> click.Command:
    """Return the command with this name or alias, which must exist. The alias of a subcommand has its own module."""
    if " " not in (full_name := ALIASES.get(name, name)):
        name = full_name
    command: click.Command = importlib.import_module(f"kcli.commands.{name.replace('-', '_')}").command
    command.name = name
    return command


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
