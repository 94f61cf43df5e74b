"""Modes: whether a subject, a context or the registry accepts changes. All functions raise RegistryError."""

from kcli_server.model.coordination import Entry
from kcli_server.schema_registry.core import errors, records, subject_names
from kcli_server.schema_registry.core.call import Call, Decision
from kcli_server.schema_registry.core.config import IMPORT, MODES, READONLY, READONLY_OVERRIDE
from kcli_server.schema_registry.core.errors import Code, RegistryError
from kcli_server.schema_registry.core.state import RegistryState


def check_writable(state: RegistryState, scope: str) -> None:
    if state.effective_mode(scope) in (READONLY, READONLY_OVERRIDE):
        raise RegistryError(Code.NOT_PERMITTED, f"{_name(scope)} is in read-only mode")


def check_registration(state: RegistryState, subject: str, required_mode: str) -> None:
    check_writable(state, subject)
    if state.effective_mode(subject) != required_mode:
        mode = "import" if required_mode == IMPORT else "read-write"
        raise RegistryError(Code.NOT_PERMITTED, f"{_name(subject)} is not in {mode} mode")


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
    starts_import = mode == IMPORT and state.effective_mode(scope) != IMPORT and not call.flag("force")
    entries = _clearing(state, scope) if starts_import else []
    return Decision({"mode": requested_mode}, [*entries, records.of_mode(scope, mode)])


def _clearing(state: RegistryState, scope: str) -> list[Entry]:
    """An import needs an empty scope: remove what was deleted softly."""
    subjects = [subject for subject in state.subjects() if subject_names.is_in_scope(subject, scope)]
    if any(state.has_subject(subject) for subject in subjects):
        raise RegistryError(Code.NOT_PERMITTED, "Cannot import since found existing subjects")
    keys = [version.key for subject in subjects for version in state.versions(subject, deleted=True)]
    for key in keys:
        if not all(subject_names.is_in_scope(other.subject, scope) for other in state.versions_referring_to(key)):
            raise errors.reference_exists(*key)
    return [*map(records.of_removed_version, keys), records.of_highest_ids(state.highest_ids)] if keys else []


def delete_mode(call: Call) -> Decision:
    state, scope = call.state, call.scope
    if scope and scope not in state.modes:
        raise errors.subject_not_found(scope)
    return Decision({"mode": state.modes.get(scope) or state.effective_mode(scope)}, [records.of_mode(scope, None)])
