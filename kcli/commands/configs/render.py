"""The output of `kcli configs`: configs with their sources, quotas, credentials."""

from collections.abc import Iterable, Mapping, Sequence

from kcli.client.connection.properties import HIDDEN
from kcli.client.model import ConfigEntry
from kcli.client.model.quotas import CLIENT, IP, USER, Entity, Scram
from kcli.commands.configs.entities import ConfigDifference, ConfigEntities, ConfigsEdit
from kcli.errors import few_of
from kcli.text import java
from kcli.text.quantities import config_with_unit
from kcli.text.tables import is_on_terminal, table_text
from kcli.text.units import format_config_duration

KINDS = {USER: "user-principal", CLIENT: "client-id", IP: "ip"}


def heading(kind: str, name: str, *, every: bool) -> str:
    """The line above the configs of an entity, whose `kind` is a value of --entity-type.

    `every` says whether configs with default values are included.
    """
    if not name:
        return f"Default configs for {kind} in the cluster are:\n"
    return f"{'All' if every else 'Dynamic'} configs for {kind[:-1]} {name} are:\n"


def config(config: ConfigEntry) -> str:
    synonyms = ", ".join(f"{synonym.source}:{synonym.name}={_value(synonym.value)}" for synonym in config.synonyms)
    sensitive = str(config.sensitive).lower()
    return f"  {config.name}={_value(config.value)} sensitive={sensitive} synonyms={{{synonyms}}}\n"


def configs_data(kind: str, name: str, configs: Iterable[ConfigEntry]) -> dict[str, object]:
    return {
        "type": kind[:-1],
        "name": name or None,
        "settings": [
            {
                "name": config.name,
                "value": config.value,
                "source": config.source,
                "sensitive": config.sensitive,
                "readOnly": config.read_only,
                "synonyms": [
                    {"name": synonym.name, "value": synonym.value, "source": synonym.source}
                    for synonym in config.synonyms
                ],
            }
            for config in configs
        ],
    }


def entity_not_found(kind: str, name: str) -> str:
    return f"The {kind[:-1]} '{name}' doesn't exist and doesn't have dynamic config.\n"


def completed(entities: ConfigEntities) -> str:
    """Return the success message. Like Kafka's tool, it mentions only the first of two entities."""
    kind = entities.types[0]
    name = entities.names[0]
    if not name:
        return f"Completed updating default config for {kind} in the cluster.\n"
    return f"Completed updating config for {kind[:-1]} {name}.\n"


def owner_names(entities: ConfigEntities) -> str:
    """Name the entities in kcli's own messages: "topic orders", or "user ann, clients by default"."""
    types, names = entities
    if types[:2] == ("topics", "topics"):
        return f"topics {few_of(names)}"
    return ", ".join(
        f"{kind[:-1]} {name}" if name else f"{kind} by default" for kind, name in zip(types, names, strict=True)
    )


def quotas(entity: Entity, values: Mapping[str, float]) -> str:
    pairs = ", ".join(f"{name}={java.number(values[name])}" for name in sorted(values))
    return f"Quota configs for {entity_names(entity)} are {pairs}\n"


def entity_names(entity: Entity) -> str:
    parts = dict(entity)
    return ", ".join(
        f"the default {words}" if parts[kind] is None else f"{words} '{parts[kind]}'"
        for kind, words in KINDS.items()
        if kind in parts
    )


def quotas_data(entity: Entity, values: Mapping[str, float]) -> dict[str, object]:
    return {"entity": dict(entity), "quotas": dict(sorted(values.items()))}


def credentials(user: str, credentials: Sequence[Scram]) -> str:
    pairs = ", ".join(f"{credential.mechanism}=iterations={credential.iterations}" for credential in credentials)
    return f"SCRAM credential configs for user-principal '{user}' are {pairs}\n"


def credentials_data(user: str, credentials: Sequence[Scram]) -> dict[str, object]:
    return {"user": user, "credentials": [credential._asdict() for credential in credentials]}


def changes(edit: ConfigsEdit) -> list[str]:
    """A line for each config that is set or deleted."""
    return [f"  {name}: {_change(edit, name)}" for name in edit.new]


def dry_run_heading(edit: ConfigsEdit) -> str:
    if is_on_terminal() and all(_stays(edit, name) for name in edit.new):
        return "This would change nothing:"
    return "This would change:"


def _stays(edit: ConfigsEdit, name: str) -> bool:
    """Whether a config is known to have its new value already. All secrets look alike."""
    return name in edit.former and edit.former[name] == edit.new[name] != HIDDEN


def _change(edit: ConfigsEdit, name: str) -> str:
    if is_on_terminal() and _stays(edit, name):
        return f"{_after(edit, name)}, unchanged"
    return f"{_before(edit, name)} -> {_after(edit, name)}"


def _before(edit: ConfigsEdit, name: str) -> str:
    if name not in edit.former:
        return "(hidden)"
    return shown_value(name, edit.former[name]) if edit.former[name] is not None else _not_set(edit, name)


def _after(edit: ConfigsEdit, name: str) -> str:
    return shown_value(name, edit.new[name]) if edit.new[name] is not None else _not_set(edit, name)


def _not_set(edit: ConfigsEdit, name: str) -> str:
    default = edit.defaults.get(name)
    if default is None:
        return shown_value(name, None)
    is_time = name.endswith(".ms") and str(default).isdecimal()
    value = format_config_duration(int(default)) if is_time else shown_value(name, default)
    # Brokers do not report the default of a config that is set: an undo has it from the journal.
    return f"not set ({value})" if edit.former.get(name) is None else f"not set (the default was {value})"


def history(previous: Mapping[str, object], new: Mapping[str, object]) -> str:
    """Format the values of a journal entry for `history`. Older entries lack the new values."""
    return ", ".join(
        f"{name} {shown_value(name, value)} -> {shown_value(name, new[name])}"
        if name in new
        else f"{name} was {shown_value(name, value)}"
        for name, value in previous.items()
    )


def edit_data(edit: ConfigsEdit, *, changed: bool) -> dict[str, object]:
    """Return a config change as data for --output json."""
    entities = edit.entities
    return {
        "changed": changed,
        "entity": [
            {"type": kind[:-1], "name": name or None} for kind, name in zip(entities.types, entities.names, strict=True)
        ],
        "settings": [
            {"name": name, "former": edit.former.get(name), "value": value, "default": edit.defaults.get(name)}
            | ({} if name in edit.former else {"formerUnknown": True})
            for name, value in edit.new.items()
        ],
    }


def differences(left: str, right: str, rows: Sequence[ConfigDifference]) -> str:
    """A table of the configs that differ."""
    if not rows:
        return f"{left} and {right} have the same settings.\n"
    table = [(row.name, shown_value(row.name, row.left), shown_value(row.name, row.right)) for row in rows]
    return table_text(("SETTING", left, right), table, spacious=True)


def _value(value: str | None) -> str:
    return "null" if value is None else value


def shown_value(name: str, value: object) -> str:
    if value is None:
        return "not set"
    text = java.number(value) if isinstance(value, float) else str(value) or '""'
    if not is_on_terminal():
        return text
    # Java writes a quota of ten million as 1.0E7.
    return config_with_unit(name, f"{value:.1f}" if isinstance(value, float) and value.is_integer() else text)
