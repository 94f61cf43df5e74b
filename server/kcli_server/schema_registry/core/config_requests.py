"""The requests that read and change the config of a subject, a context or the registry. All raise RegistryError."""

from kcli_server.schema_registry.core import errors, modes, records, subject_names
from kcli_server.schema_registry.core.call import Call, Decision
from kcli_server.schema_registry.core.config import LEVEL, LEVELS, Config
from kcli_server.schema_registry.core.data_contracts import RuleSet
from kcli_server.schema_registry.core.errors import Code, RegistryError
from kcli_server.schema_registry.core.json_fields import Fields

REQUESTED_LEVEL = "compatibility"  # the level's name in PUT requests and their responses


def get_config(call: Call) -> Decision:
    scope = call.scope
    if not scope or call.flag("defaultToGlobal"):
        return Decision(call.state.effective_config(scope).to_json())
    if scope not in call.state.configs:
        message = f"Subject '{scope}' does not have subject-level compatibility configured"
        raise RegistryError(Code.CONFIG_NOT_SET, message)
    return Decision(_own_config(call).to_json())


def _own_config(call: Call) -> Config:
    """Return the config that is set on the request's scope itself, plus its effective compatibility level."""
    level = Config({LEVEL: call.state.effective_config(call.scope).level})
    return level.overridden_by(call.state.configs.get(call.scope, Config()))


def set_config(call: Call) -> Decision:
    """Update the config of a subject, a context or the registry. Values that the request omits are unchanged."""
    scope, fields = call.scope, call.fields()
    subject_names.check_valid(scope)
    config = call.state.configs.get(scope, Config()).updated(_checked_changes(fields))
    for value in config.values.values():
        if isinstance(value, RuleSet):
            value.check_valid()
    modes.check_writable(call.state, scope)
    response = {REQUESTED_LEVEL if name == LEVEL else name: value for name, value in config.to_json().items()}
    return Decision(response, [records.of_config(scope, config)])


def _checked_changes(fields: Fields) -> Fields:
    """Validate a config request's fields, and return them under the names that records use."""
    changes = {name: value for name, value in fields.values.items() if name != LEVEL}
    if REQUESTED_LEVEL in changes:
        level = fields.text(REQUESTED_LEVEL)
        if level is not None and level.upper() not in LEVELS:
            names = [name.lower() for name in LEVELS]
            message = f"Invalid compatibility level. Valid values are {', '.join(names[:-1])}, and {names[-1]}"
            raise RegistryError(Code.INVALID_COMPATIBILITY, message)
        changes[LEVEL] = level and level.upper()
    if fields.text("compatibilityPolicy") not in (None, "STRICT", "LENIENT"):
        raise RegistryError(
            Code.INVALID_COMPATIBILITY, "Invalid compatibility policy. Valid values are STRICT, LENIENT"
        )
    if fields.flag("validateFields"):
        raise RegistryError(Code.NOT_PERMITTED, "This registry does not check reserved fields: validateFields")
    return Fields(changes, "The body")


def delete_config(call: Call) -> Decision:
    scope = call.scope
    if scope and scope not in call.state.configs:
        raise errors.subject_not_found(scope)
    modes.check_writable(call.state, scope)
    return Decision(_own_config(call).to_json(), [records.of_config(scope, None)])
