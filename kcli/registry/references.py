"""The schemas that a schema refers to."""

from kcli.errors import Failure
from kcli.registry import Reference, Schema, SchemaSource

MAX_REFERENCES = 1_000


def referenced_schemas(source: SchemaSource, schema: Schema) -> dict[str, Schema]:
    """All schemas that `schema` uses, also through others, by name; each comes after those that it uses.

    Raises RegistryRefused, RegistryUnreachable; Failure: there are more than MAX_REFERENCES.
    """
    fetched: dict[str, Schema] = {}
    ordered: dict[str, Schema] = {}
    pending: list[tuple[Reference, bool]] = [(reference, False) for reference in reversed(schema.references)]
    while pending:
        reference, is_complete = pending.pop()
        if is_complete:
            ordered[reference.name] = fetched[reference.name]
        elif reference.name not in fetched:
            if len(fetched) == MAX_REFERENCES:
                raise Failure(f"The schema refers to more than {MAX_REFERENCES} others")
            fetched[reference.name] = source.version(reference.subject, reference.version, deleted=True).schema
            pending.append((reference, True))
            pending += [(inner, False) for inner in reversed(fetched[reference.name].references)]
    return ordered
