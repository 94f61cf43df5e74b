"""Whether a new schema is compatible with earlier versions, at the level that the subject's config has."""

from collections.abc import Sequence

from kcli_server.schema_registry.core.call import Call
from kcli_server.schema_registry.core.config import Config
from kcli_server.schema_registry.core.sources import invalid_schema, source_of
from kcli_server.schema_registry.core.versions import Schema, Version
from kcli_server.schema_registry.formats.examinations import Compare

MAX_QUOTED_CHARACTERS = 10 * 1024  # of the old schema
BACKWARD, FORWARD = ("new", "old"), ("old", "new")  # (reader, writer)
_DIRECTIONS = {"BACKWARD": (BACKWARD,), "FORWARD": (FORWARD,), "FULL": (FORWARD, BACKWARD)}


def problems(call: Call, schema: Schema, earlier_versions: Sequence[Version]) -> list[str]:
    """Return messages about the newest earlier version that `schema` is incompatible with; empty if it is compatible.

    earlier_versions  the oldest first
    raises            RegistryError, NeedsExamination
    """
    config = call.state.effective_config(call.subject)
    level, _, transitive = config.level.partition("_")
    directions = _DIRECTIONS.get(level, ())
    versions = [version for version in earlier_versions if _group(config, version.schema) == _group(config, schema)]
    if not directions or not versions:
        return []
    versions = versions[::-1] if transitive else versions[-1:]
    new_source, lenient = source_of(call.state, call.subject, schema), config.text("compatibilityPolicy") == "LENIENT"
    comparisons = {}
    for version in versions:
        if version.schema.type == schema.type:
            sources = {"new": new_source, "old": source_of(call.state, version.subject, version.schema)}
            for reader, writer in directions:
                comparisons[version.version, reader] = Compare(sources[reader], sources[writer], lenient)
    findings = dict(zip(comparisons, call.findings([*comparisons.values()]), strict=True))
    for version in versions:
        if version.schema.type != schema.type:
            return ["Incompatible because of different schema type", _configs_message(config)]
        messages = []
        for reader, writer in directions:
            finding = findings[version.version, reader]
            if finding.error is not None:
                raise invalid_schema(schema.type, f"Version {version.version} cannot be compared: {finding.error}")
            for kind, description in finding.incompatibilities:
                sentence = description.replace("{reader}", reader).replace("{writer}", writer)
                messages.append(f"{{errorType:'{kind}', description:'{sentence}'}}")
        if messages:
            return [*messages, *_old_version_messages(version), _configs_message(config)]
    return []


def _group(config: Config, schema: Schema) -> str | None:
    """Return a schema's value of the compatibilityGroup metadata property.

    Only schemas with equal values are compared.
    """
    name = config.text("compatibilityGroup")
    return None if name is None or schema.metadata is None else schema.metadata.properties.get(name)


def _old_version_messages(version: Version) -> list[str]:
    text = version.schema.text
    quoted = f"'{text}'" if len(text) <= MAX_QUOTED_CHARACTERS else f"<truncated> '{text[:MAX_QUOTED_CHARACTERS]}...'"
    return [f"{{oldSchemaVersion: {version.version}}}", f"{{oldSchema: {quoted}}}"]


def _configs_message(config: Config) -> str:
    return f"{{validateFields: 'false', compatibility: '{config.level}'}}"
