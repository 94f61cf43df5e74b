"""The subjects of a cluster's registry, for a shell's completion."""

from typing import TYPE_CHECKING

import click

from kcli.client.connection import Connection
from kcli.client.connection.registry_configs import URL

if TYPE_CHECKING:
    from click.shell_completion import CompletionItem


def subject_names(ctx: click.Context, param: click.Parameter, incomplete: str) -> list[str]:
    """Complete a subject, if the registry responds quickly. In NAME=SUBJECT, the NAME= prefix is kept."""
    # Only a shell's completion needs these.
    from kcli.command_line import completed_names
    from kcli.records.registry.discovery import readable_registry

    def subjects(connection: Connection) -> list[str]:
        address = {URL: url} if (url := ctx.params.get("schema_registry")) else {}
        return readable_registry(connection._replace(configs={**connection.configs, **address})).subjects()

    name, equals, beginning = incomplete.rpartition("=")
    return [f"{name}{equals}{subject}" for subject in completed_names.complete(ctx, beginning, subjects)]


def reference_subjects(ctx: click.Context, param: click.Parameter, incomplete: str) -> list[str]:
    """Complete the subject of NAME=SUBJECT."""
    return subject_names(ctx, param, incomplete) if "=" in incomplete else []


def subjects_or_files(ctx: click.Context, param: click.Parameter, incomplete: str) -> list[CompletionItem]:
    """Complete a schema: a subject, or the name of a file."""
    from click.shell_completion import CompletionItem

    return [*map(CompletionItem, subject_names(ctx, param, incomplete)), CompletionItem(incomplete, type="file")]
