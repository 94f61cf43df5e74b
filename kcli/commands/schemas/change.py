"""kcli schemas register, compatibility, delete: the subcommands that change a registry."""

import click

from kcli.changes.execution import Change, NoEntry, NoPrompt, execute_change
from kcli.command_line import cluster_names, confirmation, dry_runs, options
from kcli.commands.schemas import arguments, plan, render
from kcli.commands.schemas.arguments import SchemaFile, explaining
from kcli.commands.schemas.resources import DEFAULT, NO_VERSIONS, Compatibility, Registration, VersionDeletion, pinned
from kcli.errors import ConfigurationError, UsageError, few_of
from kcli.records.registry import NOT_FOUND, RegistryError
from kcli.records.registry.client import RegistryClient
from kcli.records.registry.subjects import DEFAULT_CONTEXT, context_of, qualified
from kcli.report import Report

CONFLICT = 409
INVALID_SCHEMA = 42201


@click.command(
    cls=options.Tool,
    examples="kcli schemas register orders-value order.avsc\n"
    "kcli schemas register orders-value order.proto --reference customer.proto=customer",
)
@arguments.subject()
@arguments.schema_file()
@click.option("--normalize", is_flag=True, help="Normalize the schema, for example by sorting its properties.")
@options.dry_run
@arguments.registry
@options.output
def register(registry: RegistryClient, subject: str, file: SchemaFile, normalize: bool, dry_run: bool) -> Report:
    """Register FILE as the next version of SUBJECT, unless it is already registered."""
    same_cluster = None if dry_run else pinned(registry)
    latest = arguments.latest_version(registry, subject)
    schema = arguments.load(registry, subject, file, latest)
    if dry_run:
        if latest is not None and registry.lookup(subject, schema, normalize=normalize):
            return dry_runs.report([])._replace(advice=f"{file.path} is registered already.")
        if latest is not None and (messages := registry.incompatibilities(subject, schema)):
            raise _incompatible(registry, subject, file, messages)
        return dry_runs.report([f"register {file.path} as a new version of {subject}"])
    registration = Registration(registry, schema, normalize=normalize)
    change = Change(registration, {subject: False}, {subject: True}, NoEntry.OUTSIDE_THE_CLUSTER)
    try:
        execute_change(change._replace(precondition=same_cluster), NoPrompt.NO_LOSS)
    except RegistryError as error:
        if error.code == INVALID_SCHEMA:
            raise ConfigurationError(f"{file.path}: {error.message}", plan.reference_advice(error.message)) from error
        if error.status != CONFLICT:
            raise
        messages = registry.incompatibilities(subject, schema) or [error.message]
        raise _incompatible(registry, subject, file, messages) from error
    schema_id = registration.schema_id
    assert schema_id is not None
    full_name = qualified(DEFAULT_CONTEXT, subject)
    version = max(
        (number for name, number in registry.subjects_of_id(schema_id, subject) if name == full_name), default=None
    )
    is_new = latest is None or version is None or version > latest.version
    place = f"{subject}{f' version {version}' if version else ''}, id {schema_id}"
    text = f"Registered {file.path} as {place}.\n" if is_new else f"{file.path} is registered already: {place}.\n"
    return Report(text, {"subject": subject, "version": version, "id": schema_id, "type": schema.type, "new": is_new})


def _incompatible(registry: RegistryClient, subject: str, file: SchemaFile, messages: list[str]) -> ConfigurationError:
    message = render.rejection(file.path, subject, registry.compatibility(subject), messages)
    return ConfigurationError(message, "Nothing was registered. See:", command=("schemas", "diff", subject, file.path))


@click.command(
    cls=options.Tool,
    examples="kcli schemas compatibility\nkcli schemas compatibility orders-value --set FULL_TRANSITIVE\n"
    "kcli schemas compatibility orders-value --reset",
)
@arguments.subject(required=False)
@click.option("--set", "level", type=click.Choice(plan.LEVELS, case_sensitive=False), help="The new level.")
@click.option("--reset", is_flag=True, help="Revert SUBJECT to the registry's default level.")
@options.dry_run
@arguments.registry
@options.output
def compatibility(
    registry: RegistryClient, subject: str | None, level: str | None, reset: bool, dry_run: bool
) -> Report:
    """Show or set the compatibility level of SUBJECT, or the registry's default level.

    BACKWARD: a new schema can read the records of the latest version. FORWARD: the latest version can read those of
    the new schema. FULL: both. TRANSITIVE: this holds for all versions.
    """
    if reset and (level is not None or subject is None):
        raise UsageError("--reset requires a SUBJECT, and cannot be used with --set")
    same_cluster = pinned(registry) if (level is not None or reset) and not dry_run else None
    advice = None
    if subject is not None and arguments.latest_version(registry, subject) is None:  # a level may be set in advance
        suggestion = plan.did_you_mean(subject, registry.subjects())
        advice = " ".join(filter(None, (f"{subject} has no versions.", suggestion)))
    previous = current = registry.compatibility(subject)
    if dry_run and (level is not None or reset):
        change = f"set the compatibility of {subject or 'the registry'} from {previous} to {level or 'the default'}"
        return dry_runs.report([change])._replace(advice=advice)
    if level is not None or reset:
        key = subject or DEFAULT
        update = Change[str, str | None](
            Compatibility(registry), {key: previous}, {key: level}, NoEntry.OUTSIDE_THE_CLUSTER
        )
        execute_change(update._replace(precondition=same_cluster), NoPrompt.NO_LOSS)
        current = level or registry.compatibility(subject)
    text = f"{subject or 'The default'}: {current}, before: {previous}\n" if level or reset else f"{current}\n"
    data = {"subject": subject, "compatibility": current} | ({"former": previous} if level or reset else {})
    return Report(text, data, advice=advice)


@click.command(
    cls=options.Tool,
    examples="kcli schemas delete orders-value --version 1\nkcli schemas delete orders-value --permanent --yes",
)
@arguments.subject()
@arguments.version("--version", "Only this version. Default: the whole subject.")
@click.option(
    "--permanent",
    is_flag=True,
    help="Delete permanently (hard delete). Records with this schema ID can no longer be decoded.",
)
@options.dry_run
@options.yes
@arguments.registry
@options.output
def delete(
    registry: RegistryClient, subject: str, version: int | str | None, permanent: bool, dry_run: bool, yes: bool
) -> Report:
    """Delete a subject or one of its versions. Requires confirmation, or --yes in scripts."""
    same_cluster = None if dry_run else pinned(registry)
    with explaining(registry, subject):
        existing = registry.versions(subject, deleted=True)
    active = arguments.active_versions(registry, subject)
    deletion = plan.deletion(subject, active, existing, version, permanent=permanent)
    _reject_if_referenced(registry, subject, deletion, is_whole=version is None)
    if dry_run:
        versions_text = plan.number_ranges(deletion.versions)
        return dry_runs.report([f"delete {versions_text} of {subject}{' permanently' if permanent else ''}"])
    resources = VersionDeletion(registry, deletion, is_whole=version is None, permanent=permanent, is_shown=not yes)
    previous = {subject: resources.versions(subject, active, existing)}
    registry.approve_change()
    consequences = render.consequences(subject, registry.url, deletion, permanent=permanent)
    prompt = confirmation.required(consequences, "Delete it?", yes, where=cluster_names.current())
    change = Change(resources, previous, {subject: NO_VERSIONS}, NoEntry.OUTSIDE_THE_CLUSTER, precondition=same_cluster)
    execute_change(change, prompt)
    versions = sorted(resources.deleted.union(deletion.versions))
    text = f"Deleted {plan.number_ranges(versions)} of {subject}{' permanently' if permanent else ''}.\n"
    return Report(text, {"subject": subject, "versions": versions, "permanent": permanent})


def _reject_if_referenced(registry: RegistryClient, subject: str, deletion: plan.Deletion, *, is_whole: bool) -> None:
    """Raise ConfigurationError if other schemas refer to the versions.

    The registry would also reject this, but not list them.
    """
    context = qualified(context_of(subject), "")
    for number in deletion.active:
        try:
            ids = registry.referring_ids(subject, number)
        except RegistryError as error:
            if error.status == NOT_FOUND:  # this registry does not report references
                return
            raise
        users = [user for schema_id in ids for user in registry.subjects_of_id(schema_id, context)]
        if names := [f"{name} version {version}" for name, version in users if not (is_whole and name == subject)]:
            raise ConfigurationError(
                f"Version {number} of {subject} is referenced by {few_of(names)}", "Delete those first."
            )
