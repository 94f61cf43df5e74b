"""Modes: whether a subject, a context or the registry accepts changes. All functions raise RegistryError."""

from kcli_server.model.coordination import Entry
from kcli_server.schema_registry.core import errors, records, subject_names
from kcli_server.schema_registry.core.call import Call, Decision
from kcli_server.schema_registry.core.config import FORWARD, IMPORT, MODES, READONLY, READONLY_OVERRIDE
from kcli_server.schema_registry.core.errors import Code, RegistryError
from kcli_server.schema_registry.core.json_fields import without_empty
from kcli_server.schema_registry.core.state import RegistryState


def check_writable(state: RegistryState, scope: str) -> None:
    if state.effective_mode(scope) in (READONLY, READONLY_OVERRIDE):
        raise RegistryError(Code.NOT_PERMITTED, f"{_name(scope)} is in read-only mode")


def is_importing(state: RegistryState, subject: str) -> bool:
    """Return whether a subject is in IMPORT or FORWARD mode, where new versions bring their ids and are not checked."""
    return state.effective_mode(subject) in (IMPORT, FORWARD)


def check_registration(state: RegistryState, subject: str, *, has_id: bool) -> None:
    check_writable(state, subject)
    if has_id != is_importing(state, subject):
        raise RegistryError(
            Code.NOT_PERMITTED, f"{_name(subject)} is not in {'import' if has_id else 'read-write'} mode"
        )


def _name(scope: str) -> str:
    return f"Subject {scope}" if scope else "The registry"


def get_mode(call: Call) -> Decision:
    scope = call.scope
    if not scope or call.flag("defaultToGlobal"):
        return Decision({"mode": call.state.effective_mode(scope)})
    if scope not in call.state.modes:
        raise RegistryError(Code.MODE_NOT_SET, f"Subject '{scope}' does not have subject-level mode configured")
    return Decision({"mode": call.state.modes[scope]})


def set_mode(call: Call) -> Decision:
    state, scope, requested_mode = call.state, call.scope, call.fields().text("mode")
    subject_names.check_valid(scope)
    mode = (requested_mode or "").upper()
    if mode not in MODES:
        raise RegistryError(Code.INVALID_MODE, "Invalid mode. Valid values are READWRITE, READONLY and IMPORT.")
    if mode == FORWARD and scope != subject_names.GLOBAL_SCOPE:
        raise RegistryError(Code.INVALID_MODE, "Forward mode only supported on global level")
    starts_import = mode == IMPORT and state.effective_mode(scope) != IMPORT and not call.flag("force")
    entries = _clearing(state, scope) if starts_import else []
    return Decision({"mode": requested_mode}, [*entries, records.of_mode(scope, mode)])


def _clearing(state: RegistryState, scope: str) -> list[Entry]:
    """Return the records that purge the soft-deleted versions of a subject or context, to enter IMPORT mode.

    Raises RegistryError if versions are still active or referenced.
    """
    subjects = [subject for subject in state.subjects() if subject_names.is_in_scope(subject, scope)]
    if any(state.has_subject(subject) for subject in subjects):
        raise RegistryError(Code.NOT_PERMITTED, "Cannot import since found existing subjects")
    keys = [version.key for subject in subjects for version in state.versions(subject, deleted=True)]
    for key in keys:
        if not all(
            subject_names.is_in_scope(referring.subject, scope) for referring in state.versions_referring_to(key)
        ):
            raise errors.reference_exists(*key)
    return [*map(records.of_removed_version, keys)]


def delete_mode(call: Call) -> Decision:
    """Delete a scope's mode. With the parameter `recursive`, also delete the modes of a context's subjects."""
    state, scope, is_recursive = call.state, call.scope, call.flag("recursive")
    if scope and scope not in state.modes and not is_recursive:
        raise errors.subject_not_found(scope)
    inner_scopes = [
        candidate for candidate in state.modes if is_recursive and subject_names.is_in_scope(candidate, scope)
    ]
    entries = [records.of_mode(deleted_scope, None) for deleted_scope in sorted({scope, *inner_scopes})]
    mode = state.modes.get(scope) or (None if scope else state.effective_mode(scope))
    return Decision(without_empty({"mode": mode}), entries)
