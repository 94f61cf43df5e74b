"""Metadata and rule sets: what a schema may carry besides its text. The registry stores them; clients run the rules."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field, replace

from kcli_server.schema_registry.core.errors import Code, RegistryError
from kcli_server.schema_registry.core.json_fields import Fields, JsonObject, without_empty

VERSION_PROPERTY = "confluent:version"
_MIGRATION_MODES, _RECORD_MODES = ("UPGRADE", "DOWNGRADE", "UPDOWN"), ("WRITE", "READ", "WRITEREAD")
_MODES_BY_PHASE = {"migrationRules": _MIGRATION_MODES, "domainRules": _RECORD_MODES, "encodingRules": _RECORD_MODES}
_RULE_TEXTS = ("name", "doc", "kind", "mode", "type", "expr", "onSuccess", "onFailure")


@dataclass(frozen=True)
class Metadata:
    tags: Mapping[str, list[str]] = field(default_factory=dict)
    properties: Mapping[str, str] = field(default_factory=dict)
    sensitive: tuple[str, ...] = ()

    @classmethod
    def read(cls, fields: Fields | None) -> Metadata | None:
        """Read the metadata of a schema from its JSON fields. Raises Malformed."""
        if fields is None:
            return None
        tags = fields.child("tags") or Fields({}, "tags")
        tags_by_path = {path: tags.text_set(path) for path in tags.values}
        return cls(tags_by_path, fields.text_map("properties"), tuple(fields.text_set("sensitive")))

    def to_json(self) -> JsonObject:
        tags, properties = dict(sorted(self.tags.items())), dict(sorted(self.properties.items()))
        return without_empty({"tags": tags or None, "properties": properties or None, "sensitive": [*self.sensitive]})

    def overridden_by(self, other: Metadata) -> Metadata:
        sensitive = tuple(sorted({*self.sensitive, *other.sensitive}))
        return Metadata({**self.tags, **other.tags}, {**self.properties, **other.properties}, sensitive)

    def with_version(self, version: int | None) -> Metadata:
        """Return a copy of the schema metadata with its version property set to `version`, or removed if None."""
        properties = {name: value for name, value in self.properties.items() if name != VERSION_PROPERTY}
        return replace(self, properties=properties | ({} if version is None else {VERSION_PROPERTY: str(version)}))

    def hashed_texts(self) -> Iterator[str]:
        """Yield the strings that this metadata contributes to a schema's GUID."""
        for path, tags in sorted(self.tags.items()):
            yield from (path, *tags)
        for name_and_value in sorted(self.properties.items()):
            yield from name_and_value
        yield from self.sensitive


@dataclass(frozen=True)
class Rule:
    """A rule of a data contract. `texts` has the string fields in `_RULE_TEXTS`; unset fields are empty."""

    texts: Mapping[str, str]
    tags: list[str]
    params: Mapping[str, str]
    disabled: bool

    @classmethod
    def read(cls, fields: Fields) -> Rule:
        defaults = {"kind": "TRANSFORM", "mode": "WRITEREAD"}
        texts = {name: fields.text(name) or defaults.get(name, "") for name in _RULE_TEXTS}
        return cls(texts, fields.text_set("tags"), fields.text_map("params"), bool(fields.flag("disabled")))

    @property
    def name(self) -> str:
        return self.texts["name"]

    def to_json(self) -> JsonObject:
        return without_empty(
            {**self.texts, "tags": self.tags, "params": self.params or None, "disabled": self.disabled}
        )

    def hashed_texts(self) -> Iterator[str]:
        yield from (self.texts[name] for name in ("name", "doc", "kind", "mode", "type"))
        yield from self.tags
        for name_and_value in self.params.items():
            yield from name_and_value
        yield from (self.texts[name] for name in ("expr", "onSuccess", "onFailure"))
        yield "\x01" if self.disabled else ""


@dataclass(frozen=True)
class RuleSet:
    """The rules of a schema, for each phase of `_MODES_BY_PHASE`."""

    rules: Mapping[str, list[Rule]]
    enable_at: str | None

    @classmethod
    def read(cls, fields: Fields | None) -> RuleSet | None:
        """Read the rules of a schema from their JSON fields. Raises Malformed."""
        if fields is None:
            return None
        rules = {phase: [Rule.read(rule) for rule in fields.children(phase)] for phase in _MODES_BY_PHASE}
        return cls(rules, fields.text("enableAt"))

    def to_json(self) -> JsonObject:
        phases = {phase: [rule.to_json() for rule in rules] for phase, rules in self.rules.items()}
        return without_empty({**phases, "enableAt": self.enable_at})

    def overridden_by(self, other: RuleSet) -> RuleSet:
        merged = {}
        for phase, rules in other.rules.items():
            replaced_names = {rule.name for rule in rules}
            merged[phase] = [rule for rule in self.rules[phase] if rule.name not in replaced_names] + rules
        return RuleSet(merged, other.enable_at or self.enable_at)

    def has_type(self, rule_type: str) -> bool:
        return any(rule.texts["type"] == rule_type for rules in self.rules.values() for rule in rules)

    def check_valid(self) -> None:
        """Check that each rule has a unique name, a type, and a mode that fits its phase. Raises RegistryError."""
        names = set[str]()
        for phase, modes in _MODES_BY_PHASE.items():
            for rule in self.rules[phase]:
                if not rule.name or not rule.texts["type"]:
                    raise RegistryError(Code.INVALID_RULE_SET, f"Missing rule {'type' if rule.name else 'name'}")
                if rule.name in names:
                    raise RegistryError(Code.INVALID_RULE_SET, f"Found rule with duplicate name '{rule.name}'")
                if rule.texts["mode"] not in modes:
                    raise RegistryError(Code.INVALID_RULE_SET, f"The mode of {phase} can only be {', '.join(modes)}")
                names.add(rule.name)

    def hashed_texts(self) -> Iterator[str]:
        """Yield the strings that this rule set contributes to a schema's GUID."""
        for rules in self.rules.values():
            for rule in rules:
                yield from rule.hashed_texts()
        yield self.enable_at or ""
