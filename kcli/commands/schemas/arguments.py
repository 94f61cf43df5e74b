"""What the subcommands of kcli schemas share: their registry, subjects and versions, and a schema from a file."""

import functools
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from typing import NamedTuple

import click

from kcli.client.connection import Connection
from kcli.client.connection.registry_configs import URL
from kcli.command_line import cluster_names, options, suggestions
from kcli.commands.schemas import plan
from kcli.errors import ConfigurationError, Failure, UsageError
from kcli.records.registry import AVRO, LATEST, Reference, RegistryError, Schema, SchemaVersion
from kcli.records.registry.client import SUBJECT_NOT_FOUND, RegistryClient
from kcli.records.registry.completed_subjects import reference_subjects, subject_names
from kcli.records.registry.directory import DirectoryReader
from kcli.records.registry.discovery import readable_registry, require_registry
from kcli.records.registry.subjects import context_of, qualified
from kcli.system import input_files
from kcli.text import spelling
from kcli_schemas import InvalidSchema, read_schema_file, without_comments

VERSION_NOT_FOUND = 40402
Readable = RegistryClient | DirectoryReader


class SchemaFile(NamedTuple):
    """A schema file with its references as they were typed. If `type` is None, it is detected from the file."""

    path: str
    type: str | None
    references: Sequence[str]


def registry(body: Callable[..., object]) -> options.Body:
    """Add --schema-registry and the options of a cluster; the body gets a RegistryClient as `registry`."""
    return _with_registry(body, require_registry)


def registry_or_directory(body: Callable[..., object]) -> options.Body:
    """Decorate a subcommand that reads schemas from either a schema registry or a clone's schema directory.

    `body` receives the source as a Readable.
    """
    return _with_registry(body, readable_registry)


def _with_registry(body: Callable[..., object], find: Callable[[Connection], Readable]) -> options.Body:
    @functools.wraps(body)
    def with_client(connection: Connection, **arguments: object) -> object:
        client = find(connection)
        cluster_names.remember(cluster_names.cluster_name(suggestions.cluster_options(), client.url, connection.route))
        return body(registry=client, **arguments)

    with_connection = options.connection(opened=False)(with_client)

    @functools.wraps(with_connection)
    def with_address(schema_registry: str | None, command_property: Sequence[str], **arguments: object) -> object:
        if schema_registry is not None and not schema_registry.strip():
            raise UsageError("--schema-registry is empty", "Is a shell variable unset?")
        address = [] if schema_registry is None else [f"{URL}={schema_registry}"]
        return with_connection(command_property=[*command_property, *address], **arguments)

    help_text = (
        f"The registry URL. Default: {URL} in the client properties, then the context's, then a local cluster's."
    )
    return click.option("--schema-registry", metavar="URL", help=help_text)(with_address)


def subject(*, required: bool = True) -> options.Decorator:
    return click.argument("subject", required=required, callback=_check_subject, shell_complete=subject_names)


def _check_subject(ctx: click.Context, param: click.Parameter, name: str | None) -> str | None:
    if name is not None and (not name.strip() or name in (".", "..")):
        raise UsageError(f"'{name}' is not a valid subject name", "Is a shell variable unset?")
    if name is not None and not spelling.is_text(name):
        raise UsageError(f"The subject {spelling.escaped(name)} is not UTF-8")
    return name


def version(option: str, help_text: str) -> options.Decorator:
    """Add a schema version option; the body gets a number, LATEST, or None."""
    return click.option(
        option, metavar="N", help=help_text, callback=lambda ctx, param, text: plan.parse_version(option, text)
    )


def schema_file(*, required: bool = True) -> options.Decorator:
    """Add FILE, --type and --reference; the body gets a SchemaFile as `file`, or None if it is not required."""

    def decorate(body: Callable[..., object]) -> options.Body:
        @functools.wraps(body)
        def with_file(
            file: str | None, schema_type: str | None, reference: Sequence[str], **arguments: object
        ) -> object:
            if file is None and (schema_type or reference):
                raise UsageError("--type and --reference require a FILE")
            return body(file=None if file is None else SchemaFile(file, schema_type, reference), **arguments)

        return options.together(
            click.argument("file", required=required, type=click.Path(allow_dash=True, readable=False)),
            click.option(
                "--type",
                "schema_type",
                type=click.Choice(plan.TYPES, case_sensitive=False),
                help="The format of FILE. Default: detected from its name and content.",
            ),
            click.option(
                "--reference",
                metavar="NAME=SUBJECT[@N]",
                shell_complete=reference_subjects,
                multiple=True,
                help="A schema that FILE refers to as NAME (an Avro type, an import or a $ref); repeatable. Default: "
                "the matching references of the subject's latest version.",
            ),
        )(with_file)

    return decorate


def load(registry: Readable, subject: str, file: SchemaFile, latest: SchemaVersion | None) -> Schema:
    """Read a schema from its file. `latest` is the latest version of the subject that it is for. Raises Failure."""
    try:
        source = input_files.path_or_descriptor(input_files.STANDARD_INPUT_PATH if file.path == "-" else file.path)
        text = read_schema_file(source)  # type: ignore[arg-type]  # it only passes this to `open`
    except InvalidSchema as error:
        raise ConfigurationError(f"{file.path}: {error}") from error
    if not text.strip():
        raise ConfigurationError(f"{file.path} is empty")
    schema_type = file.type or plan.guess_type(file.path, text, latest and latest.schema.type)
    text = without_comments(text) if schema_type == AVRO else text
    context = context_of(subject)
    typed = [_reference(registry, context, *plan.parse_reference(reference)) for reference in file.references]
    inherited = plan.used_references(latest.schema, text) if latest and latest.schema.type == schema_type else []
    references = {reference.name: reference for reference in (*inherited, *typed)}
    return Schema(schema_type, text, tuple(references.values()), context=context)


def _reference(registry: Readable, context: str, name: str, subject: str, version: int | str) -> Reference:
    full_name = qualified(context, subject)
    with explaining(registry, full_name):
        return Reference(name, subject, registry.version(full_name, version).version)


def latest_version(registry: Readable, subject: str) -> SchemaVersion | None:
    """Return the subject's latest version, or None if the subject does not exist or was deleted."""
    try:
        return registry.version(subject, LATEST)
    except RegistryError as error:
        if error.code in (SUBJECT_NOT_FOUND, VERSION_NOT_FOUND):
            return None
        raise


def active_versions(registry: Readable, subject: str) -> list[int]:
    """Return the subject's versions that are not soft-deleted."""
    try:
        return registry.versions(subject)
    except RegistryError as error:
        if error.code == SUBJECT_NOT_FOUND:
            return []
        raise


@contextmanager
def explaining(registry: Readable, subject: str) -> Iterator[None]:
    """Re-raise the registry's "subject or version not found" errors in this block with a hint on what exists."""
    try:
        yield
    except RegistryError as error:
        if error.code == VERSION_NOT_FOUND:
            numbers = plan.number_ranges(registry.versions(subject, deleted=True))
            raise ConfigurationError(
                f"{subject}: {error.message}", f"Including deleted versions, it has {numbers}."
            ) from error
        if error.code == SUBJECT_NOT_FOUND:
            raise unknown_subject(registry, subject) from error
        raise


def unknown_subject(registry: Readable, subject: str) -> Failure:
    subjects = registry.subjects(deleted=True)
    if subject in subjects:
        return ConfigurationError(
            f"The subject {subject} was deleted", "See:", command=("schemas", "list", "--deleted")
        )
    message = f"There is no subject {subject} at {registry.url}"
    suggestion = plan.did_you_mean(subject, subjects)
    return ConfigurationError(message, suggestion or "See:", command=() if suggestion else ("schemas", "list"))
