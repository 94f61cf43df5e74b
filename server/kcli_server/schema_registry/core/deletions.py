"""The requests that delete versions, subjects and contexts. All raise RegistryError.

A soft deletion hides a version, and records that were written with it stay readable by its id. Only then can it be
deleted permanently.
"""

from collections.abc import Sequence
from dataclasses import replace

from kcli_server.model.coordination import Entry
from kcli_server.schema_registry.core import errors, modes, records, subject_names
from kcli_server.schema_registry.core.call import Call, Decision
from kcli_server.schema_registry.core.errors import Code, RegistryError
from kcli_server.schema_registry.core.state import RegistryState
from kcli_server.schema_registry.core.versions import Version

_PERMANENT_ADVICE = "was soft deleted.Set permanent=true to delete permanently"
_SOFT_FIRST = "was not deleted first before being permanently deleted"


def delete_version(call: Call) -> Decision:
    state, subject, is_permanent = call.state, call.subject, call.flag("permanent")
    version = state.version(subject, call.version, deleted=True)
    if version is None:
        is_known = state.has_subject(subject, deleted=True)
        raise errors.version_not_found(call.version) if is_known else errors.subject_not_found(subject)
    name = f"Subject '{subject}' Version {version.version}"
    if version.deleted and not is_permanent:
        raise RegistryError(Code.VERSION_SOFT_DELETED, f"{name} {_PERMANENT_ADVICE}")
    modes.check_writable(state, subject)
    if any(is_permanent or not referring.deleted for referring in state.versions_referring_to(version.key)):
        raise errors.reference_exists(*version.key)
    if not is_permanent:
        return Decision(version.version, [records.of_version(replace(version, deleted=True))])
    if not version.deleted:
        raise RegistryError(Code.VERSION_NOT_SOFT_DELETED, f"{name} {_SOFT_FIRST}")
    return Decision(version.version, _removal(state, subject, [version]))


def delete_subject(call: Call) -> Decision:
    state, subject, is_permanent = call.state, call.subject, call.flag("permanent")
    if not state.has_subject(subject, deleted=True):
        raise errors.subject_not_found(subject)
    versions = state.versions(subject, deleted=is_permanent)
    if not versions:
        raise RegistryError(Code.SUBJECT_SOFT_DELETED, f"Subject '{subject}' {_PERMANENT_ADVICE}")
    modes.check_writable(state, subject)
    for version in versions:
        for referring in state.versions_referring_to(version.key):
            if referring.subject != subject and (is_permanent or not referring.deleted):
                raise errors.reference_exists(*version.key)
        if is_permanent and not version.deleted:
            raise RegistryError(Code.SUBJECT_NOT_SOFT_DELETED, f"Subject '{subject}' {_SOFT_FIRST}")
    numbers = [version.version for version in versions]
    if is_permanent:
        return Decision(numbers, _removal(state, subject, versions))
    return Decision(numbers, [records.of_deleted_subject(subject, numbers[-1])])


def delete_context(call: Call) -> Decision:
    """Delete an empty context, which the path gives either as in subjects (`:.test:`) or as listed (`.test`)."""
    name = call.path["context"].strip(":")
    context = name if name.startswith(".") else f".{name}"
    if any(subject_names.context_of(subject) == context for subject in call.state.subjects()):
        raise RegistryError(Code.CONTEXT_NOT_EMPTY, f"The specified context '{call.path['context']}' is not empty.")
    exists = context in call.state.contexts and context != subject_names.DEFAULT_CONTEXT
    return Decision(None, [records.of_removed_context(context)] if exists else [])


def _removal(state: RegistryState, subject: str, versions: Sequence[Version]) -> list[Entry]:
    """Return the records that permanently delete `versions`. The subject's config and mode go with its last version."""
    entries = [records.of_removed_version(version.key) for version in reversed(versions)]
    if len(versions) == len(state.versions(subject, deleted=True)):
        entries += [records.of_mode(subject, None)] if subject in state.modes else []
        entries += [records.of_config(subject, None)] if subject in state.configs else []
    return entries
