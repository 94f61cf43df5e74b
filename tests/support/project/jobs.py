"""The jobs of kcli, which the campaigns must cover: each action, and each command that has no actions."""

from collections.abc import Iterable

import click

from tests.support.running.parsing import parse
from tools.reference import command_contexts


def changing_jobs() -> set[str]:
    """Return the names of the jobs that change a cluster, such as "topics delete" and "leader-election"."""
    names = set()
    for name, context in command_contexts():
        command = context.command
        names |= {f"{name} {word}" for word, action in command.actions.items() if action.changes}
        names |= {name} if command.option("--dry-run") and not command.actions else set()
    return names


def all_jobs() -> set[str]:
    names = set()
    for name, context in command_contexts():
        command = context.command
        names |= {f"{name} {word}" for word in command.actions}
        names |= set() if command.actions or isinstance(command, click.Group) else {name}
    return names


def jobs_of(lines: Iterable[str]) -> set[str]:
    """Return the names of the jobs that these command lines run."""
    names = {}
    for name, context in command_contexts():
        names.setdefault(context.command, set()).add(name)
    parsed_lines = (parse(line.partition(" < ")[0]) for line in lines)
    return {
        f"{name} {parsed.values['action']}" if parsed.command.actions and parsed.values["action"] else name
        for parsed in parsed_lines
        for name in names[parsed.command]
    }
