"""Finds a command by its name. Its module is imported only then."""

import importlib

import click

from kcli.command_line.conventions import ALIASES


def find_command(name: str) -> click.Command:
    """Return the command with this name or alias, which must exist. The alias of a subcommand has its own module."""
    if " " not in (full_name := ALIASES.get(name, name)):
        name = full_name
    command: click.Command = importlib.import_module(f"kcli.commands.{name.replace('-', '_')}").command
    command.name = name
    return command
