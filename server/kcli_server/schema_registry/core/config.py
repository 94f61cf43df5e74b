"""The config of a subject, a context or the registry: its compatibility level, and what is added to new schemas."""

from collections.abc import Mapping
from dataclasses import dataclass, field

from kcli_server.schema_registry.core.data_contracts import Metadata, RuleSet
from kcli_server.schema_registry.core.json_fields import Fields, JsonObject

LEVEL = "compatibilityLevel"
LEVELS = ("NONE", "BACKWARD", "FORWARD", "FULL", "BACKWARD_TRANSITIVE", "FORWARD_TRANSITIVE", "FULL_TRANSITIVE")
DEFAULT_LEVEL = "BACKWARD"
MODES = ("READWRITE", "READONLY", "READONLY_OVERRIDE", "IMPORT", "FORWARD")
READWRITE, READONLY, READONLY_OVERRIDE, IMPORT, FORWARD = MODES
_TEXTS = ("alias", LEVEL, "compatibilityPolicy", "compatibilityGroup")
_FLAGS = ("normalize", "validateFields", "validateNewSchemas", "validateRules")
_METADATA = ("defaultMetadata", "overrideMetadata")
RULE_SETS = ("defaultRuleSet", "overrideRuleSet")

Value = str | bool | Metadata | RuleSet


@dataclass(frozen=True)
class Config:
    """The schema registry configs, such as the compatibility level, set on a subject, a context or globally.

    `values` is keyed by the names used in `_schemas` records.
    """

    values: Mapping[str, Value] = field(default_factory=dict)

    def updated(self, fields: Fields) -> Config:
        """Return a copy with the values of a request or record applied; null removes a value. Raises Malformed."""
        changes: dict[str, Value | None] = {name: fields.text(name) for name in _TEXTS}
        changes |= {name: fields.flag(name) for name in _FLAGS}
        changes |= {name: Metadata.read(fields.child(name)) for name in _METADATA}
        changes |= {name: RuleSet.read(fields.child(name)) for name in RULE_SETS}
        values = {**self.values, **{name: value for name, value in changes.items() if name in fields.values}}
        return Config({name: value for name, value in values.items() if value is not None and value != ""})

    def overridden_by(self, other: Config) -> Config:
        return Config({**self.values, **other.values})

    def to_json(self) -> JsonObject:
        return {
            name: value if isinstance(value, str | bool) else value.to_json() for name, value in self.values.items()
        }

    @property
    def level(self) -> str:
        return self.text(LEVEL) or DEFAULT_LEVEL

    @property
    def validates_new_schemas(self) -> bool:
        return self.values.get("validateNewSchemas") is not False

    def text(self, name: str) -> str | None:
        value = self.values.get(name)
        return value if isinstance(value, str) else None

    def flag(self, name: str) -> bool:
        return self.values.get(name) is True

    def complete_metadata(self, own: Metadata | None) -> Metadata | None:
        """Merge the config's default metadata, a schema's `own` metadata, and the config's override, in that order."""
        default, override = map(self.values.get, _METADATA)
        merged = None
        for layer in (default, own, override):
            if isinstance(layer, Metadata):
                merged = layer if merged is None else merged.overridden_by(layer)
        return merged

    def complete_rule_set(self, own: RuleSet | None) -> RuleSet | None:
        """Merge the config's default rule set, a schema's `own` rule set, and the config's override, in that order."""
        default, override = map(self.values.get, RULE_SETS)
        merged = None
        for layer in (default, own, override):
            if isinstance(layer, RuleSet):
                merged = layer if merged is None else merged.overridden_by(layer)
        return merged


DEFAULT_CONFIG = Config({LEVEL: DEFAULT_LEVEL})
