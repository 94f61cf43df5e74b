"""kcli schemas list, show, diff, check: the subcommands that change nothing."""

import json
from contextlib import suppress

import click

from kcli.command_line import options
from kcli.command_line.list_options import ListOptions, list_options
from kcli.commands.schemas import arguments, plan, render
from kcli.commands.schemas.arguments import Readable, SchemaFile, explaining
from kcli.errors import ConfigurationError, UsageError
from kcli.presentation import Presentation
from kcli.records.registry import AVRO, LATEST, PROTOBUF, RegistryError, Schema
from kcli.records.registry.client import SUBJECT_NOT_FOUND, RegistryClient
from kcli.records.registry.completed_subjects import subject_names
from kcli.records.registry.references import referenced_schemas
from kcli.records.registry.subjects import of_topic, split
from kcli.report import Report
from kcli_schemas import InvalidSchema, avro_review, avro_text, json_text


@click.command("list", cls=options.Tool, examples="kcli schemas list\nkcli schemas list orders --deleted")
@click.argument("pattern", required=False, shell_complete=subject_names)
@click.option("--deleted", is_flag=True, help="Include soft-deleted subjects.")
@click.option("--names", is_flag=True, help="List only the names, which is faster with many subjects.")
@list_options("kcli.commands.schemas.subject_list:SUBJECTS")
@arguments.registry_or_directory
@options.output
@options.presented
@options.gathered(listing=ListOptions)
def list_(
    presentation: Presentation,
    registry: Readable,
    pattern: str | None,
    deleted: bool,
    names: bool,
    listing: ListOptions,
) -> Report:
    """List the subjects, each with its latest version.

    PATTERN is a substring of the name, or a glob with * and ?. On a terminal, it may also be a regular expression.
    """
    from kcli.commands.schemas.subject_list import list_subjects  # this module is imported for all subcommands

    return list_subjects(registry, pattern, listing, presentation, deleted=deleted, names=names)


@click.command(
    cls=options.Tool,
    examples="kcli schemas show orders-value\nkcli schemas show orders-value --version 2 > order.avsc\n"
    "kcli schemas show --id 17\nkcli schemas show :.eu: --id 17",
)
@arguments.subject(required=False)
@arguments.version("--version", "The version of SUBJECT, which can be soft-deleted. Default: the latest.")
@click.option("--id", "schema_id", metavar="ID", help="A schema ID or GUID, instead of SUBJECT.")
@arguments.registry_or_directory
@options.output
@options.presented
def show(
    presentation: Presentation,
    registry: Readable,
    subject: str | None,
    version: int | str | None,
    schema_id: str | None,
) -> Report:
    """Print a schema. Its version, ID and references go to standard error.

    A topic's name stands for TOPIC-value. With --id, SUBJECT can be a schema context, which has its own IDs.
    """
    with_heading = presentation.is_text
    context = subject or ""
    if schema_id and not split(context)[1] and version is None:
        if not (schema_id.isascii() and schema_id.isdigit()):
            return render.schema_of_id(schema_id, registry.schema_by_guid(schema_id), None, with_heading=with_heading)
        number = int(schema_id)
        schema = registry.schema_by_id(number, context)
        users = registry.subjects_of_id(number, context)
        return render.schema_of_id(number, schema, users, with_heading=with_heading)
    if subject is None or schema_id is not None:
        raise UsageError("Specify either a SUBJECT (optionally with --version) or an --id")
    versions = arguments.active_versions(registry, subject)
    if not versions and _is_topic(registry, subject):
        subject = of_topic(subject, "value")
        versions = arguments.active_versions(registry, subject)
    with explaining(registry, subject):
        shown = registry.version(subject, version or LATEST, deleted=isinstance(version, int))
    return render.version(shown, versions, registry.compatibility(subject), with_heading=with_heading)


def _is_topic(registry: Readable, name: str) -> bool:
    """Return whether a name is no subject, not even a deleted one, but that of a topic whose values have a subject."""
    subjects = registry.subjects(deleted=True)
    return name not in subjects and of_topic(name, "value") in subjects


@click.command(
    cls=options.Tool,
    examples="kcli schemas diff orders-value\nkcli schemas diff orders-value --version 1 --to 3\n"
    "kcli schemas diff orders-value order.avsc",
)
@arguments.subject()
@arguments.schema_file(required=False)
@arguments.version("--version", "The old version. Default: the one before the new one; with FILE, the latest.")
@arguments.version("--to", "The new version. Default: the latest.")
@arguments.registry_or_directory
@options.output
def diff(
    registry: Readable, subject: str, file: SchemaFile | None, version: int | str | None, to: int | str | None
) -> Report:
    """Show what has changed between two versions, or between a version and FILE.

    If you only specify --version and it is the latest, it is compared with the previous version.
    """
    if file is not None and to is not None:
        raise UsageError("FILE and --to both specify the new schema", "Use only one of them.")
    with explaining(registry, subject):
        new = registry.version(subject, to or LATEST, deleted=isinstance(to, int))
        if file is None and (version is None or (to is None and version in (LATEST, new.version))):
            version = plan.version_before(subject, registry.versions(subject, deleted=True), new.version)
        old = (
            registry.version(subject, version, deleted=True) if isinstance(version, int) else registry.version(subject)
        )
    old_side = render.side(f"{subject} version {old.version}", old.version, _comparable(registry, old.schema))
    if file is None:
        new_side = render.side(f"{subject} version {new.version}", new.version, _comparable(registry, new.schema))
    else:
        try:
            new_side = render.side(file.path, None, _canonical(registry, arguments.load(registry, subject, file, new)))
        except InvalidSchema as error:
            raise ConfigurationError(f"{file.path}: {error}") from error
    return render.diff(subject, old_side, new_side)


def _comparable(registry: Readable, schema: Schema) -> Schema:
    """Return a schema in canonical form for comparison, or unchanged if kcli cannot parse it."""
    with suppress(InvalidSchema):
        return _canonical(registry, schema)
    return schema


def _canonical(registry: Readable, schema: Schema) -> Schema:
    """Normalize a schema's layout, comments, and the spelling of names. Raises InvalidSchema."""
    imports = {name: imported.text for name, imported in referenced_schemas(registry, schema).items()}
    if schema.type == PROTOBUF:
        from kcli_schemas import proto_compiler, proto_text  # slow to import

        return schema._replace(text=proto_text.to_text(proto_compiler.compile_schema(schema.text, imports)))
    try:
        if schema.type == AVRO:
            value = avro_text.rewritten(schema.text, imports.values(), avro_text.Layout(sorts=True))
            return schema._replace(text=json.dumps(value))
        json_text.parse(schema.text)
    except RecursionError as error:
        raise InvalidSchema("it is nested too deeply") from error
    return schema


@click.command(
    cls=options.Tool,
    examples="kcli schemas check orders-value order.avsc\nkcli schemas check orders-value order.proto --version 1",
)
@arguments.subject()
@arguments.schema_file()
@arguments.version(
    "--version", "Check against this version only. Default: those that the compatibility level requires."
)
@arguments.registry
@options.output
def check(registry: RegistryClient, subject: str, file: SchemaFile, version: int | str | None) -> Report:
    """Check whether FILE could be registered. The exit code is 1 if it is invalid or incompatible.

    Also warns about Avro changes that registries accept, but that make consumers fail or read different values.
    """
    latest = arguments.latest_version(registry, subject)
    schema = arguments.load(registry, subject, file, latest)
    level = registry.compatibility(subject)
    if latest is None and version is not None:
        raise arguments.unknown_subject(registry, subject)
    with explaining(registry, subject):
        messages = _incompatibilities(registry, subject, schema, version, is_new=latest is None)
    data = {
        "subject": subject,
        "compatibility": level,
        "compatible": not messages,
        "problems": render.problems(messages),
    }
    if messages:
        return Report(f"{render.rejection(file.path, subject, level, messages)}\n", data, failed=True)
    old = latest if not isinstance(version, int) else registry.version(subject, version)
    warnings = _warnings(registry, None if old is None else old.schema, schema)
    data |= {"warnings": warnings} if warnings else {}
    advice = [f"Warning: {warning}." for warning in warnings]
    if latest is None:
        text = f"{subject} has no versions, so {file.path} would be its first.\n"
        advice += filter(None, [plan.did_you_mean(subject, registry.subjects())])
    else:
        text = f"{file.path} is compatible with {subject}{f' version {version}' if version else ''} ({level}).\n"
    return Report(text, data, advice="\n".join(advice) or None)


def _warnings(registry: RegistryClient, old: Schema | None, new: Schema) -> list[str]:
    def types_of(schema: Schema) -> avro_review.AvroTypes:
        return avro_review.AvroTypes(
            schema.text, [referenced.text for referenced in referenced_schemas(registry, schema).values()]
        )

    if new.type != AVRO:
        return []
    try:
        new_types = types_of(new)
        warnings = [
            f"{mistake}. Java cannot read records without this field" for mistake in new_types.invalid_defaults()
        ]
        if old is not None and old.type == AVRO:
            warnings += avro_review.changed_meanings(types_of(old), new_types)
    except (InvalidSchema, RecursionError) as error:
        return [f"Defaults and logical types were not checked: {error}"]
    return warnings


def _incompatibilities(
    registry: RegistryClient, subject: str, schema: Schema, version: int | str | None, *, is_new: bool
) -> list[str]:
    try:
        return registry.incompatibilities(subject, schema, version)
    except RegistryError as error:
        if is_new and error.code in (SUBJECT_NOT_FOUND, arguments.VERSION_NOT_FOUND):
            return []  # some registries check only for subjects that exist
        raise
