"""The requests that carry a schema: register it, look it up, check its compatibility.

All raise RegistryError, Malformed and NeedsExamination.
"""

from collections.abc import Sequence
from dataclasses import replace

from kcli_server.model.coordination import Entry
from kcli_server.schema_registry.core import compatibility, errors, modes, records, subject_names
from kcli_server.schema_registry.core.call import Call, Decision
from kcli_server.schema_registry.core.data_contracts import VERSION_PROPERTY, Metadata
from kcli_server.schema_registry.core.errors import Code, RegistryError
from kcli_server.schema_registry.core.json_fields import MAX_INT
from kcli_server.schema_registry.core.sources import (
    in_requested_format,
    referenced_version,
    rewrite,
    source_of,
    validate,
)
from kcli_server.schema_registry.core.versions import LATEST, Schema, Version
from kcli_server.schema_registry.formats import PROTOBUF, Style, is_descriptor
from kcli_server.schema_registry.formats.examinations import Rewrite

_UNSUPPORTED_FIELDS = ("schemaTagsToAdd", "schemaTagsToRemove", "propagateSchemaTags")


def register(call: Call) -> Decision:
    """Register a schema: respond with the subject's version that has it, adding a version if there is none.

    A request may have the `version` that it expects (-1: the next one), and in the mode IMPORT the `id`. The
    parameter `force` skips the check of its compatibility.
    """
    fields, subject = call.fields(), call.subject
    subject_names.check_valid(subject)
    if unsupported := [name for name in _UNSUPPORTED_FIELDS if fields.values.get(name)]:
        raise RegistryError(Code.NOT_PERMITTED, f"This registry does not edit the tags of schemas: {unsupported[0]}")
    requested_id, requested_number = fields.number("id"), fields.number("version") or None
    if requested_id is not None and requested_id < 0:
        requested_id = None
    is_import = modes.is_importing(call.state, subject)
    schema = Schema.read(fields)
    if schema.rule_set is not None:
        schema.rule_set.check_valid()
    sent_text, schema = schema.text, _canonical(call, _with_latest_text(call, schema), deleted_references=is_import)
    if is_import and sent_text.strip() and not is_descriptor(sent_text):
        schema = replace(schema, text=sent_text)  # so that it keeps its GUID, too
    completed = schema if is_import else _with_inherited_contract(call, schema)
    versions = call.state.versions(subject)
    candidates = [
        version
        for version in (versions[-1:] if requested_number == LATEST else versions)
        if requested_id in (None, version.id) and requested_number in (None, LATEST, version.version)
    ]
    if existing := _find(call, candidates, schema, completed):
        return _registered(call, existing)
    validate(call, schema, is_strict=not is_import and call.state.effective_config(subject).validates_new_schemas)
    modes.check_registration(call.state, subject, has_id=requested_id is not None)
    number = _new_number(call, requested_number, is_import=is_import)
    if not is_import:
        completed = _with_version_property(completed, number, is_requested=requested_number is not None)
        if not call.flag("force"):
            _check_compatible(call, completed, versions)
    version = Version(subject, number, _new_id(call, completed, requested_id), completed.guid(), completed)
    return _registered(call, version, _records_of(call, version))


def look_up(call: Call) -> Decision:
    schema = Schema.read(call.fields())
    sent_text, versions = schema.text, call.state.versions(call.subject, deleted=call.flag("deleted"))
    if not versions:
        raise errors.subject_not_found(call.subject)
    if schema.text.strip():
        schema = _canonical(call, schema, deleted_references=True)
        completed = _with_inherited_contract(call, schema)
        version = _find(call, versions, schema, completed)
        if version is None and schema.type == PROTOBUF:
            # Earlier releases have stored some texts inexactly. Their producers must still find them, but a
            # registration adds a version with the exact text.
            style = Style.LOOSE_NORMALIZED_IDENTITY if _normalizes(call) else Style.LOOSE_IDENTITY
            version = _find(call, versions, replace(schema, text=sent_text), completed, style)
        if version is not None:
            return Decision(in_requested_format(call, version, sent_text).to_json())
        validate(call, schema, is_strict=False)
    raise errors.schema_not_found()


def check_compatibility(call: Call) -> Decision:
    """Check a schema against the version in the path or, without one, the versions that the subject's level covers."""
    versions = call.state.versions(call.subject)
    if "version" in call.path:
        version = call.state.version(call.subject, call.version)
        if version is None and call.version != LATEST:
            raise errors.version_not_found(call.version)
        versions = [] if version is None else [version]
    schema, is_verbose = Schema.read(call.fields()), call.flag("verbose")
    try:
        schema = _canonical(call, schema, deleted_references=False)
        if all(version.schema.text != schema.text for version in call.state.versions(call.subject)):
            validate(call, schema, is_strict=call.state.effective_config(call.subject).validates_new_schemas)
        messages = compatibility.problems(call, schema, versions)
    except RegistryError as error:
        if not is_verbose:
            raise
        messages = [error.message]
    return Decision({"is_compatible": not messages} | ({"messages": messages} if is_verbose else {}))


def _canonical(call: Call, schema: Schema, *, deleted_references: bool) -> Schema:
    """Return `schema` as the registry would store it: canonical text, and references to numbered versions."""
    if not schema.text.strip():
        raise RegistryError(Code.INVALID_SCHEMA, "Empty schema")
    references = [
        reference._replace(
            version=referenced_version(call.state, call.subject, reference, deleted=deleted_references).version
        )
        for reference in schema.references
    ]
    style = Style.CANONICAL
    if _normalizes(call):
        style, references = Style.NORMALIZED, sorted(set(references))
    schema = replace(schema, references=tuple(references))
    return replace(schema, text=rewrite(call, source_of(call.state, call.subject, schema), style))


def _normalizes(call: Call) -> bool:
    return call.flag("normalize") or call.state.effective_config(call.subject).flag("normalize")


def _with_latest_text(call: Call, schema: Schema) -> Schema:
    """Fill in the latest version's schema if the request has no schema text, and so changes only metadata or rules."""
    latest = None if schema.text.strip() else call.state.version(call.subject, LATEST)
    return schema if latest is None else replace(latest.schema, metadata=schema.metadata, rule_set=schema.rule_set)


def _with_inherited_contract(call: Call, schema: Schema) -> Schema:
    """Give a schema the latest version's metadata and rules if the schema has none.

    Then apply the config's defaults and overrides.
    """
    config, latest = call.state.effective_config(call.subject), call.state.version(call.subject, LATEST)
    inherited = schema if latest is None else latest.schema
    return replace(
        schema,
        metadata=config.complete_metadata(schema.metadata or inherited.metadata),
        rule_set=config.complete_rule_set(schema.rule_set or inherited.rule_set),
    )


def _with_version_property(schema: Schema, number: int, *, is_requested: bool) -> Schema:
    metadata = schema.metadata or Metadata()
    if is_requested or VERSION_PROPERTY in metadata.properties:
        return replace(schema, metadata=metadata.with_version(number))
    return schema


def _find(
    call: Call, versions: Sequence[Version], schema: Schema, completed: Schema, identity: Style = Style.IDENTITY
) -> Version | None:
    """Return the newest of `versions` that is equal to `schema`, preferring identical text and metadata, or None.

    The version's metadata and rules must match either `schema` or `completed`, which includes inherited values.

    Equal schemas may have different texts: another registry may have stored them, or an Avro client sends the types of
    its references as part of the schema.
    """
    candidates = [
        version
        for version in reversed(versions)
        if version.schema.type == schema.type
        and schema.references in ((), version.schema.references)
        and (_has_contract_of(version, schema) or _has_contract_of(version, completed))
    ]
    identical = [version for version in candidates if version.schema.text == schema.text]
    if identical or not candidates:
        return min(identical, key=lambda version: version.schema.metadata != schema.metadata, default=None)
    sources = [
        source_of(call.state, call.subject, candidate_schema)
        for candidate_schema in (schema, *(v.schema for v in candidates))
    ]
    own, *others = call.findings([Rewrite(source, identity) for source in sources])
    equal = (
        version for version, finding in zip(candidates, others, strict=True) if finding == own and own.error is None
    )
    return next(equal, None)


def _has_contract_of(version: Version, schema: Schema) -> bool:
    stored, requested = version.schema.metadata or Metadata(), schema.metadata or Metadata()
    return (
        version.schema.rule_set == schema.rule_set
        and stored.with_version(None) == requested.with_version(None)
        and requested.properties.get(VERSION_PROPERTY) in (None, str(version.version))
    )


def _check_compatible(call: Call, schema: Schema, versions: Sequence[Version]) -> None:
    if messages := compatibility.problems(call, schema, versions):
        raise RegistryError(
            Code.INCOMPATIBLE_SCHEMA,
            f'Schema being registered is incompatible with an earlier schema for subject "{call.subject}", '
            f"details: [{', '.join(messages)}]",
        )


def _new_number(call: Call, requested_number: int | None, *, is_import: bool) -> int:
    versions = call.state.versions(call.subject, deleted=True)
    next_number = versions[-1].version + 1 if versions else 1
    if requested_number is None or requested_number < 0:
        return _within_range(next_number, "version")
    if not is_import and requested_number != next_number:
        raise RegistryError(Code.INVALID_SCHEMA, "Version is not one more than previous version")
    if call.state.version(call.subject, requested_number) is not None:
        message = f"Subject {call.subject} has another schema or id as version {requested_number}"
        raise RegistryError(Code.NOT_PERMITTED, message)
    return requested_number


def _new_id(call: Call, schema: Schema, requested_id: int | None) -> int:
    """Return the id for a new version. A schema has the same id in all subjects of a context. Raises RegistryError."""
    state, context, guid = call.state, subject_names.context_of(call.subject), schema.guid()
    if requested_id is None:
        for version in reversed(state.versions_with_guid(guid)):
            if (version.context, version.schema.type) == (context, schema.type):
                return version.id
        return _within_range(state.highest_ids.get(context, 0) + 1, "id")
    if any(version.guid != guid for version in state.versions_with_id(context, requested_id)):
        message = f"Overwrite new schema with id {requested_id} in context {context} is not permitted."
        raise RegistryError(Code.NOT_PERMITTED, message)
    return requested_id


def _within_range(number: int, name: str) -> int:
    if number > MAX_INT:
        raise RegistryError(Code.NOT_PERMITTED, f"There is no {name} after {MAX_INT}")
    return number


def _records_of(call: Call, version: Version) -> list[Entry]:
    """Return the records that add `version`. They remove unreferenced soft-deleted versions with the same id."""
    state = call.state
    entries = [] if version.context in state.contexts else [records.of_context(version.context)]
    entries += [
        records.of_removed_version(old.key)
        for old in state.versions(version.subject, deleted=True)
        if old.deleted and old.id == version.id and old.version < version.version
        if not state.versions_referring_to(old.key)
    ]
    return [*entries, records.of_version(version)]


def _registered(call: Call, version: Version, entries: Sequence[Entry] = ()) -> Decision:
    text = in_requested_format(call, version, call.fields().text("schema") or "").schema.to_json()
    return Decision({"id": version.id, "version": version.version, "guid": version.guid} | text, entries)
