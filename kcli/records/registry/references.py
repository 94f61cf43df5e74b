"""The schemas that a schema refers to."""

from kcli.errors import Failure
from kcli.records.registry import Reference, Schema, SchemaSource

MAX_REFERENCES = 1_000


def referenced_schemas(source: SchemaSource, schema: Schema) -> dict[str, Schema]:
    """Return all schemas that `schema` references, directly or indirectly, by name and with dependencies first.

    Raises RegistryError, RegistryUnreachable; Failure: there are more than MAX_REFERENCES.
    """
    fetched: dict[str, Schema] = {}
    ordered: dict[str, Schema] = {}
    pending: list[tuple[Schema, Reference, bool]] = [(schema, first, False) for first in reversed(schema.references)]
    while pending:
        referrer, reference, is_complete = pending.pop()
        if is_complete:
            ordered[reference.name] = fetched[reference.name]
        elif reference.name not in fetched:
            if len(fetched) == MAX_REFERENCES:
                raise Failure(f"The schema refers to more than {MAX_REFERENCES} others")
            referenced = fetched[reference.name] = source.version(*referrer.target(reference), deleted=True).schema
            pending.append((referrer, reference, True))
            pending += [(referenced, inner, False) for inner in reversed(referenced.references)]
    return ordered
