"""kcli configs --alter: change settings, quotas and passwords, after the former values were written to the journal."""

import time
from collections.abc import Iterable, Mapping, Sequence
from contextlib import AbstractContextManager, nullcontext, suppress
from typing import NamedTuple

from kcli.access.scram_credentials import new_credential
from kcli.brokers import releases
from kcli.client.admin import Admin, new_settings
from kcli.client.connection import properties
from kcli.client.model import ConfigResource, Setting, TopicListing
from kcli.client.model.quotas import NewScram
from kcli.command_line import confirmation
from kcli.command_line.notices import warn
from kcli.command_line.printing import print_safely
from kcli.commands.configs import plan, render
from kcli.commands.configs.describe import KINDS
from kcli.commands.configs.entities import ConfigEntities, SettingsEdit
from kcli.commands.configs.journal import Change, Values, keeping
from kcli.errors import Failure, Refused
from kcli.report import Report
from kcli.text.spelling import did_you_mean
from kcli.topics.plan import internal_topics
from kcli.topics.plan.retention import RETENTION
from kcli.topics.record_counts import count_records_before


def new_values(texts: str | None, file: str | None) -> dict[str, str]:
    """The settings of --add-config or --add-config-file. Raises Setup."""
    if file is not None:
        return properties.resolve_settings(properties.load(file))
    typed = plan.parse_settings(texts) if texts is not None else {}
    return {
        name: properties.read_secret(value) if properties.SECRET.search(name) else value
        for name, value in typed.items()
    }


def alter(
    admin: Admin,
    entities: ConfigEntities,
    new: Mapping[str, str],
    deleted: Sequence[str],
    *,
    dry_run: bool,
    yes: bool = False,
    undoes: Change | None = None,
) -> Report:
    """Change settings, quotas or passwords. A user at a terminal is asked before records are deleted, and by `undo`.

    undoes  the change that this one reverts
    raises  Refused, Setup
    """
    mode = _Mode(dry_run, yes, undoes)
    if not entities.has_quotas:
        return _alter_settings(admin, entities, new, deleted, mode)
    if plan.for_passwords(entities, new, deleted):
        return _alter_passwords(admin, entities, new, deleted, dry_run=dry_run)
    entity = plan.entity(entities)
    current = admin.describe_client_quotas(dict(entity)).get(entity, {})
    quotas = plan.quotas(new, deleted, current)
    edit = SettingsEdit(entities, {name: current.get(name) for name in quotas}, quotas)
    if mode.confirm(admin, edit):
        with mode.journal_entry(admin, edit):
            admin.alter_client_quotas(entity, quotas, validate_only=dry_run)
    return mode.report(edit)


class _Mode(NamedTuple):
    """How a change is made, reported and recorded."""

    dry_run: bool
    yes: bool
    undoes: Change | None

    def confirm(
        self, admin: Admin, edit: SettingsEdit, losses: Sequence[str] = (), *, deletes_records: bool = False
    ) -> bool:
        """Ask if necessary; return whether there is something to change. Raises Setup: the answer is no."""
        if self.undoes and edit.new == edit.former:
            return False
        if self.undoes:
            _warn_of_later_changes(self.undoes, edit)
        question = "Restore these values?" if self.undoes else "Change that?"
        subject = confirmation.Subject(admin, edit.entities.names if edit.entities.types[0] == "topics" else ())
        if not self.dry_run and deletes_records and internal_topics.is_internal(edit.entities.names[0]):
            confirmation.require_confirmation([*render.changes(edit), *losses], question, yes=self.yes, subject=subject)
        elif not self.dry_run and (self.undoes or deletes_records):
            confirmation.confirm_plan([*render.changes(edit), *losses], question, yes=self.yes, subject=subject)
        return True

    def journal_entry(self, admin: Admin, edit: SettingsEdit) -> AbstractContextManager[None]:
        """Write the change to the journal, unless this is a dry run or nothing changes."""
        if self.dry_run or edit.new == edit.former:
            return nullcontext()
        return keeping(admin, edit, self.undoes and self.undoes.id)

    def report(self, edit: SettingsEdit, losses: Sequence[str] = ()) -> Report:
        changed = not self.dry_run and not (self.undoes and edit.new == edit.former)
        data = render.edit_data(edit, changed=changed)
        lines = "".join(f"{line}\n" for line in (*render.changes(edit), *losses))
        if self.dry_run:
            return Report(f"This would change:\n{lines}Nothing was changed.\n", data)
        if not changed:
            return Report("The values are already those before that change.\n", data)
        # A user at a terminal has seen the lines with the question.
        shown = lines if self.undoes and not confirmation.is_interactive() else ""
        return Report(render.completed(edit.entities) + shown, data)


def _warn_of_later_changes(change: Change, edit: SettingsEdit) -> None:
    """Name the settings that no longer have the value which the change has set: its undo replaces the later one."""

    def plain(value: object) -> float | str:
        """Brokers report a value in their own spelling: 0.5 for 0.50."""
        try:
            return float(str(value))
        except ValueError:
            return str(value).lower().replace(" ", "")

    for name, value in (change.new or {}).items():
        # Brokers do not report secrets.
        if name in edit.former and not properties.SECRET.search(name) and plain(edit.former[name]) != plain(value):
            warn(f"{name} was changed again after {change.id}. The undo replaces that later value.")


def _alter_settings(
    admin: Admin, entities: ConfigEntities, new: Mapping[str, str], deleted: Sequence[str], mode: _Mode
) -> Report:
    kind, name = entities.types[0], entities.names[0]
    resource = ConfigResource(KINDS[kind], name)
    names = (*new, *deleted)
    to_describe = None if kind == "broker-loggers" else (*names, *(RETENTION if kind == "topics" else ()))
    current = admin.describe_configs([resource], to_describe, synonyms=True)[resource]
    changed = {**new, **dict.fromkeys(deleted)}
    if kind == "brokers":
        _warn_of_unknown_settings(admin, new)
    edit, losses, deletes_records = SettingsEdit(entities, dict.fromkeys(names), changed), tuple[str, ...](), False
    if not isinstance(current, Refused):  # otherwise the change is refused, too, with a better message
        if kind == "broker-loggers":
            plan.unknown_loggers(current, names)
        edit = _edit(entities, changed, current, mode.undoes.defaults if mode.undoes else {})
        if kind == "topics":
            losses, deletes_records = _losses(admin, edit, current)
        if not mode.undoes and kind != "broker-loggers":
            _warn_of_unset(admin, resource, [name for name in deleted if edit.former.get(name, name) is None])
    if mode.confirm(admin, edit, losses, deletes_records=deletes_records):
        with mode.journal_entry(admin, edit):
            changes = {resource: plan.changes(new, deleted)}
            refused = admin.incremental_alter_configs(changes, validate_only=mode.dry_run)[resource]
            if refused:
                refused.advice = refused.advice or _suggest_name(admin, resource, names)
                raise refused
    return mode.report(edit, losses)


def _edit(entities: ConfigEntities, changed: Values, current: Sequence[Setting], defaults: Values) -> SettingsEdit:
    """The change without secrets: those that brokers do not report, and those that their names show."""
    secret = {*plan.secret(current, changed), *filter(properties.SECRET.search, changed)}
    source = plan.source(entities.types[0], entities.names[0])
    former = plan.former(current, source, [name for name in changed if name not in secret])
    new = {
        name: properties.HIDDEN if name in secret and value is not None else value for name, value in changed.items()
    }
    return SettingsEdit(entities, former, new, {**defaults, **plan.defaults(current, former)})


def _losses(admin: Admin, edit: SettingsEdit, current: Sequence[Setting]) -> tuple[tuple[str, ...], bool]:
    """The effects on a topic's records, and whether some may be deleted at once."""
    shorter = plan.shorter_retention(edit, current)
    expired = None
    if shorter.ms is not None:
        with suppress(Failure):  # an unknown count does not stop the change
            topic, oldest_ms = edit.entities.names[0], time.time_ns() // 1_000_000 - shorter.ms
            expired = count_records_before(admin, {topic: oldest_ms}).get(topic)
    nothing_expires = shorter == (None, None) or (expired == 0 and shorter.bytes is None)
    changed = {name: value for name, value in edit.new.items() if value != edit.former.get(name)}
    warnings = internal_topics.warnings(edit.entities.names)
    if warnings and (not nothing_expires or internal_topics.ends_compaction(changed)):
        return (*render.losses(shorter, expired), *warnings), True
    return render.losses(shorter, expired), not nothing_expires


def _warn_of_unset(admin: Admin, resource: ConfigResource, names: Sequence[str]) -> None:
    """Report settings that cannot be deleted since they are not set: for Kafka that is a success, even if mistyped."""
    if names:
        advice = _suggest_name(admin, resource, names)
        message = f"Not set, so there is nothing to delete: {', '.join(names)}."
        print_safely(f"{message} {advice}" if advice else message, err=True)


def _warn_of_unknown_settings(admin: Admin, names: Iterable[str]) -> None:
    """Report settings that have no effect: brokers accept unknown ones, since plugins may use them."""
    from kcli import server_files  # the table of settings is needed only for changes

    for name in names:
        advice = server_files.name_for_brokers(name)
        if not advice and name in new_settings.OF_BROKERS and releases.is_before_4_4(admin):
            advice = new_settings.NEEDED_RELEASE
        if advice:
            print_safely(f"Brokers do not know the setting {name}: it does nothing. {advice}", err=True)


def _suggest_name(admin: Admin, resource: ConfigResource, names: Sequence[str]) -> str | None:
    """A suggestion for a mistyped topic or setting."""
    from kcli import server_files

    settings = admin.describe_configs([resource])[resource]
    if isinstance(settings, Refused):
        topics: Sequence[TopicListing] = ()
        with suppress(Refused):  # controllers do not list topics
            topics = admin.list_topics() if resource.kind == "topic" else ()
        return did_you_mean(resource.name, (topic.name for topic in topics))
    existing = [setting.name for setting in settings]
    unknown = next((name for name in names if name not in existing), None)
    if unknown is None:
        return None
    return (server_files.name_for_topics(unknown) if resource.kind == "topic" else None) or did_you_mean(
        unknown, existing
    )


def _alter_passwords(
    admin: Admin, entities: ConfigEntities, new: Mapping[str, str], deleted: Sequence[str], *, dry_run: bool
) -> Report:
    """Set and delete passwords. This cannot be undone, since brokers do not report the former ones."""
    credentials = [_salted(plan.password(mechanism, text)) for mechanism, text in new.items()]
    if not dry_run:
        with keeping(admin, SettingsEdit(entities, {}, {}), None):
            admin.alter_user_scram_credentials(entities.names[0], credentials, deleted)
    changed = dict.fromkeys(new, properties.HIDDEN) | dict.fromkeys(deleted)
    return _Mode(dry_run, yes=True, undoes=None).report(SettingsEdit(entities, {}, changed))


def _salted(typed: plan.Password) -> NewScram:
    return new_credential(typed.mechanism, typed.iterations, properties.read_secret(typed.password))
