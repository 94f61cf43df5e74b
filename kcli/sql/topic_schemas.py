"""The schemas of topics: the versions of their subjects, and the schemas that a statement's records refer to."""

from collections.abc import Collection, Iterator
from contextlib import contextmanager

from kcli.errors import Failure
from kcli.records.registry import AVRO, JSON, NOT_FOUND, RegistryError, Schema, SchemaSource, subjects
from kcli.records.registry.references import referenced_schemas
from kcli.records.serialization import Notation
from kcli.records.serialization.schema_cache import SchemaFacts
from kcli.sql import declared_types
from kcli.sql.declared_types import Declared, Fields
from kcli_schemas import InvalidSchema

# How many of a subject's latest versions are used. Older versions count only if records refer to them.
MAX_VERSIONS = 100


class TopicSchemas:
    """Fetches each schema once. `problems` lists unusable schemas, whose types are then inferred from the records."""

    def __init__(self, source: SchemaSource) -> None:
        self._source = source
        self._is_down = False
        self._named: dict[tuple[str, int | str], Schema] = {}
        self._versions: dict[str, list[Schema]] = {}
        self._declared: dict[tuple[Schema, frozenset[str]], Declared] = {}
        self.problems: list[str] = []

    def declared(self, topic: str, part: str, named: Collection[SchemaFacts]) -> Declared:
        """Return the alternative types of a topic's keys or values, starting with those of the latest schema version.

        `named` are the schemas that the topic's records refer to.
        """
        subject = subjects.of_topic(topic, part)
        of_records = [schema for facts in named if (schema := self._named_schema(subject, facts))]
        contexts = sorted({schema.context for schema in of_records}) or [subjects.DEFAULT_CONTEXT]
        versions = [schema for context in contexts for schema in self._of_subject(subjects.qualified(context, subject))]
        messages = frozenset(str(facts["message"]) for facts in named if "message" in facts)
        schemas = dict.fromkeys([*versions, *of_records])
        return [alternative for schema in schemas for alternative in self._of_schema(subject, schema, messages)]

    def _named_schema(self, subject: str, facts: SchemaFacts) -> Schema | None:
        schema_id = facts.get("id", facts.get("guid"))
        assert isinstance(schema_id, int | str)
        if (subject, schema_id) not in self._named and not self._is_down:
            with self._reporting(subject):
                if isinstance(schema_id, int):
                    self._named[subject, schema_id] = self._source.schema_by_id(schema_id, subject)
                else:
                    self._named[subject, schema_id] = self._source.schema_by_guid(schema_id, subject)
        return self._named.get((subject, schema_id))

    def _of_subject(self, subject: str) -> list[Schema]:
        if subject not in self._versions and not self._is_down:
            schemas = self._versions[subject] = []
            with self._reporting(subject):
                latest = self._source.version(subject)
                schemas.append(latest.schema)
                for number in range(latest.version - 1, max(0, latest.version - MAX_VERSIONS), -1):
                    if not self._is_down:
                        with self._reporting(subject):
                            schemas.append(self._source.version(subject, number).schema)
        return self._versions.get(subject, [])

    def _of_schema(self, subject: str, schema: Schema, messages: frozenset[str]) -> Declared:
        if (schema, messages) not in self._declared and not (self._is_down and schema.references):
            self._declared[schema, messages] = []
            with self._reporting(subject):
                references = {
                    name: referenced.text for name, referenced in referenced_schemas(self._source, schema).items()
                }
                self._declared[schema, messages] = _declared(schema, references, messages)
        return self._declared.get((schema, messages), [])

    @contextmanager
    def _reporting(self, subject: str) -> Iterator[None]:
        """Catch a failure in this block and add it to `problems`. A missing subject or version is not reported."""
        try:
            yield
        except (Failure, InvalidSchema) as error:
            self._is_down |= not isinstance(error, RegistryError | InvalidSchema)
            if not (isinstance(error, RegistryError) and error.status == NOT_FOUND):
                reason = (error.message if isinstance(error, Failure) else str(error)).rstrip(".")
                self.problems.append(f"Cannot derive column types from a schema of {subject}: {reason}.")


def _declared(schema: Schema, references: dict[str, str], messages: frozenset[str]) -> Declared:
    """The types that a schema declares.

    `messages` are the Protobuf message types that records refer to. Raises InvalidSchema.
    """
    if schema.type == AVRO:
        return declared_types.of_avro(schema.text, references.values())
    if schema.type == JSON:
        return declared_types.of_json_schema(schema.text, references)
    from kcli.records.serialization.protobuf_codec import ProtobufSchema
    from kcli_schemas.proto_compiler import compile_for_records

    compiled = compile_for_records(schema.text, references)
    names = list(ProtobufSchema(compiled, Notation.NUMERIC).message_names)
    declared: Declared = []
    # The file's other messages may be nested in these types, or belong to records that the statement does not read.
    for name in names:
        alternatives = declared_types.of_protobuf(compiled.pool.FindMessageTypeByName(name))
        if name in (messages or names[:1]):
            declared += alternatives
        else:
            declared += [
                Fields(alternative.by_name, is_on_demand=True)
                for alternative in alternatives
                if isinstance(alternative, Fields)
            ]
    return declared
