"""A schema together with the schemas that it refers to, and its text in other styles."""

from dataclasses import replace

from kcli_server.schema_registry.core.call import Call
from kcli_server.schema_registry.core.errors import Code, RegistryError, schema_too_large
from kcli_server.schema_registry.core.state import RegistryState
from kcli_server.schema_registry.core.versions import Reference, Schema, Version
from kcli_server.schema_registry.formats import AVRO, PROTOBUF, TYPES, Source, Style, is_descriptor
from kcli_server.schema_registry.formats.examinations import Rewrite, Validate

MAX_IMPORTS = 500  # of one schema, directly or not
_STYLES_BY_FORMAT = {(AVRO, "resolved"): Style.RESOLVED, (PROTOBUF, "serialized"): Style.SERIALIZED}
_MISSING_FORMATS = ((PROTOBUF, "ignore_extensions"), *((schema_type, "logical") for schema_type in TYPES))


def invalid_schema(schema_type: str, reason: str) -> RegistryError:
    return RegistryError(Code.INVALID_SCHEMA, f"Invalid schema of type {schema_type}, details: {reason}")


def referenced_version(state: RegistryState, subject: str, reference: Reference, *, deleted: bool) -> Version:
    """Return the version that a reference in a schema of `subject` points to. Raises RegistryError."""
    target = reference.target(subject)
    version = state.version(*target, deleted=deleted)
    if version is None:
        reason = f'No schema reference found for subject "{target.subject}" and version {target.version}'
        raise RegistryError(Code.INVALID_SCHEMA, f"Invalid schema, details: {reason}")
    return version


def source_of(state: RegistryState, subject: str, schema: Schema) -> Source:
    """Bundle a schema with all schemas that it refers to, directly or transitively.

    Raises RegistryError if its type is unknown, or a referenced schema is missing.
    """
    if schema.type not in TYPES:
        raise RegistryError(Code.INVALID_SCHEMA, f"Invalid schema type {schema.type}")
    imports, visited_names = list[tuple[str, str]](), set[str]()

    def add_imports(referring_subject: str, referring_schema: Schema) -> None:
        for reference in referring_schema.references:
            if reference.name not in visited_names:
                visited_names.add(reference.name)
                if len(visited_names) > MAX_IMPORTS:
                    raise invalid_schema(schema.type, f"It refers to more than {MAX_IMPORTS} schemas")
                version = referenced_version(state, referring_subject, reference, deleted=True)
                add_imports(version.subject, version.schema)
                imports.append((reference.name, version.schema.text))

    add_imports(subject, schema)
    return Source(schema.type, schema.text, tuple(imports))


def rewrite(call: Call, source: Source, style: Style) -> str:
    """Return a schema's text reformatted in `style`, such as canonical or normalized.

    Raises NeedsExamination if the result is not cached yet, or RegistryError if the schema is invalid.
    """
    (finding,) = call.findings([Rewrite(source, style)])
    if finding.error is not None:
        raise invalid_schema(source.type, finding.error)
    return finding.text


def validate(call: Call, schema: Schema, *, is_strict: bool) -> None:
    """Check the size and validity of a schema that is new to its subject. Raises RegistryError, NeedsExamination."""
    if len(schema.text.encode()) > call.max_schema_bytes:
        raise schema_too_large()
    (finding,) = call.findings([Validate(source_of(call.state, call.subject, schema), is_strict)])
    if finding.error is not None:
        raise invalid_schema(schema.type, finding.error)


def in_requested_format(call: Call, version: Version, sent_text: str = "") -> Version:
    """Return the version with its text in the request's `format`. An unknown format gives the stored text.

    sent_text  the request's schema. A client that sends a descriptor caches the response, and expects a descriptor
               there
    """
    default_format = "serialized" if is_descriptor(sent_text) else ""
    format_name = call.parameter("format", default_format).lower()
    if (version.schema.type, format_name) in _MISSING_FORMATS:
        raise RegistryError(Code.NOT_PERMITTED, f"This registry has no format {format_name}")
    style = _STYLES_BY_FORMAT.get((version.schema.type, format_name))
    if style is None:
        return version
    text = rewrite(call, source_of(call.state, version.subject, version.schema), style)
    return replace(version, schema=replace(version.schema, text=text))
