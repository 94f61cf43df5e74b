"""The requests that read subjects, versions and schemas. All raise RegistryError."""

from dataclasses import replace
from uuid import UUID

from kcli_server.schema_registry.core import errors, subject_names
from kcli_server.schema_registry.core.call import Call, Decision
from kcli_server.schema_registry.core.errors import Code, RegistryError
from kcli_server.schema_registry.core.json_fields import JsonObject, parse_int, without_empty
from kcli_server.schema_registry.core.sources import in_requested_format
from kcli_server.schema_registry.core.subject_names import ALL_CONTEXTS, DEFAULT_CONTEXT
from kcli_server.schema_registry.core.versions import Version
from kcli_server.schema_registry.formats import TYPES

MAX_LISTED_SCHEMAS = 1_000  # in one response, as with Confluent's registry; `offset` gets the next ones
# The release of Confluent's registry whose interface this one has. Tools choose their requests by it.
INTERFACE_VERSION = "8.2.0"


def root(call: Call) -> Decision:
    return Decision({})


def schema_types(call: Call) -> Decision:
    return Decision(list(TYPES))


def cluster_ids(call: Call) -> Decision:
    clusters = {"kafka-cluster": call.cluster_id, "schema-registry-cluster": "schema-registry"}
    return Decision({"scope": {"path": [], "clusters": clusters}, "id": call.cluster_id})


def server_version(call: Call) -> Decision:
    return Decision({"version": INTERFACE_VERSION, "commitId": "kcli"})


def deployment(call: Call) -> Decision:
    return Decision({"attributes": []})


def list_contexts(call: Call) -> Decision:
    prefix = call.parameter("contextPrefix")
    return Decision(call.page(context for context in sorted(call.state.contexts) if context.startswith(prefix)))


def list_subjects(call: Call) -> Decision:
    state = call.state
    prefix = call.parameter("subjectPrefix", ALL_CONTEXTS)
    subjects = (subject for subject in state.subjects() if subject_names.has_prefix(subject, prefix))
    if call.flag("deletedOnly"):
        return Decision(call.page(subject for subject in subjects if not state.has_subject(subject)))
    deleted = call.flag("deleted")
    return Decision(call.page(subject for subject in subjects if state.has_subject(subject, deleted=deleted)))


def list_schemas(call: Call) -> Decision:
    """List schemas. With the parameter `aliases`, a subject is also listed if one of its aliases has the prefix."""
    call.reject_parameters("associations", "resourceType", "associationType", "lifecycle")
    deleted = call.flag("deleted")
    first = -1 if call.flag("latestOnly") else 0
    prefix = call.parameter("subjectPrefix")
    rule_type = call.parameter("ruleType")
    aliases = _aliases_by_subject(call, prefix) if call.flag("aliases") else {}
    versions = (
        version
        for subject in call.state.subjects()
        if subject in aliases or subject_names.has_prefix(subject, prefix)
        for version in call.state.versions(subject, deleted=deleted)[first:]
        if not rule_type or (version.schema.rule_set is not None and version.schema.rule_set.has_type(rule_type))
    )
    page = call.page(versions, MAX_LISTED_SCHEMAS)
    return Decision([version.to_json() | without_empty({"aliases": aliases.get(version.subject)}) for version in page])


def _aliases_by_subject(call: Call, prefix: str) -> dict[str, list[str]]:
    aliases: dict[str, list[str]] = {}
    for alias in sorted(call.state.configs):
        if (subject := call.state.configs[alias].text("alias")) and subject_names.has_prefix(alias, prefix):
            aliases.setdefault(subject_names.relative_to(alias, subject), []).append(alias)
    return aliases


def list_versions(call: Call) -> Decision:
    only_deleted = call.flag("deletedOnly")
    versions = call.state.versions(call.subject, deleted=only_deleted or call.flag("deleted"))
    if not versions:
        raise errors.subject_not_found(call.subject)
    if call.flag("deletedAsNegative"):
        versions = call.state.versions(call.subject, deleted=True)
        return Decision(call.page(-version.version if version.deleted else version.version for version in versions))
    return Decision(call.page(version.version for version in versions if version.deleted or not only_deleted))


def get_version(call: Call) -> Decision:
    return Decision(_as_requested(call, _version(call, deleted=call.flag("deleted"))).to_json())


def _as_requested(call: Call, version: Version) -> Version:
    """Return a schema version formatted according to the request's `format` and `referenceFormat` parameters.

    With `referenceFormat=qualified`, references include their contexts.
    """
    call.reject_parameters("tags API", "findTags")
    version = in_requested_format(call, version)
    if call.parameter("referenceFormat") != "qualified":
        return version
    references = (
        reference._replace(subject=reference.target(version.subject).subject) for reference in version.schema.references
    )
    return replace(version, schema=replace(version.schema, references=tuple(references)))


def get_text_of_version(call: Call) -> Decision:
    return Decision(in_requested_format(call, _version(call, deleted=call.flag("deleted"))).schema.text.encode())


def list_referring_ids(call: Call) -> Decision:
    referring = call.state.versions_referring_to(_version(call, deleted=True).key)
    deleted = call.flag("deleted")
    return Decision(call.page(sorted({version.id for version in referring if deleted or not version.deleted})))


def _version(call: Call, *, deleted: bool) -> Version:
    version = call.state.version(call.subject, call.version, deleted=deleted)
    if version is not None:
        return version
    if call.state.has_subject(call.subject, deleted=deleted):
        raise errors.version_not_found(call.version)
    raise errors.subject_not_found(call.subject)


def get_latest_with_metadata(call: Call) -> Decision:
    properties = dict(zip(call.query.get("key", ()), call.query.get("value", ()), strict=False))
    versions = call.state.versions(call.subject, deleted=call.flag("deleted"))
    for version in reversed(versions):
        if version.schema.metadata is not None and properties.items() <= version.schema.metadata.properties.items():
            return Decision(in_requested_format(call, version).to_json())
    raise errors.schema_not_found() if versions else errors.subject_not_found(call.subject)


def get_by_id(call: Call) -> Decision:
    version = _as_requested(call, _versions_with_id(call)[0])
    max_id = {"maxId": call.state.highest_ids[version.context]} if call.flag("fetchMaxId") else {}
    return Decision(_json_without(version, "id") | max_id)


def get_text_by_id(call: Call) -> Decision:
    return Decision(in_requested_format(call, _versions_with_id(call)[0]).schema.text.encode())


def list_subjects_of_id(call: Call) -> Decision:
    return Decision(call.page(dict.fromkeys(version.subject for version in _listed_versions_with_id(call))))


def list_versions_of_id(call: Call) -> Decision:
    return Decision(call.page(version.key._asdict() for version in _listed_versions_with_id(call)))


def _listed_versions_with_id(call: Call) -> list[Version]:
    deleted = call.flag("deleted")
    versions = (version for version in _versions_with_id(call) if deleted or not version.deleted)
    return sorted(versions, key=lambda version: version.key)


def _versions_with_id(call: Call) -> list[Version]:
    """Return the versions with the schema id in the path, those of the `subject` parameter first.

    Raises if there are no such versions.

    If that parameter specifies no context, all contexts are searched.
    """
    schema_id = parse_int(call.path["id"])
    if schema_id is None:
        raise RegistryError(Code.NO_SUCH_PATH, "HTTP 404 Not Found")
    context, name = subject_names.split(call.parameter("subject"))
    for candidate in sorted(call.state.contexts) if name and context == DEFAULT_CONTEXT else [context]:
        versions = call.state.versions_with_id(candidate, schema_id)
        subject = subject_names.join(candidate, name)
        if any(version.subject == subject for version in versions):
            return sorted(versions, key=lambda version: version.subject != subject)
    if versions := call.state.versions_with_id(context, schema_id):
        return versions
    if 0 < schema_id <= call.state.lost_ids.get(context, 0):
        message = f"Schema {schema_id} not found: the topic _schemas was deleted after this id was assigned"
        raise RegistryError(Code.SCHEMA_NOT_FOUND, message)
    raise errors.schema_not_found(schema_id)


def get_by_guid(call: Call) -> Decision:
    versions = _versions_with_guid(call)
    if not versions:
        raise errors.schema_not_found(call.path["guid"])
    return Decision(_json_without(in_requested_format(call, versions[0]), "id", "subject", "version"))


def list_ids_of_guid(call: Call) -> Decision:
    ids = sorted({(version.context, version.id) for version in _versions_with_guid(call)})
    return Decision([{"context": context, "id": schema_id} for context, schema_id in ids])


def _versions_with_guid(call: Call) -> list[Version]:
    try:
        return call.state.versions_with_guid(str(UUID(call.path["guid"])))
    except ValueError:
        return []


def _json_without(version: Version, *names: str) -> JsonObject:
    return {name: value for name, value in version.to_json().items() if name not in names}
