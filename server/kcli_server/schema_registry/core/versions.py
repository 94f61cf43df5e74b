"""A schema as the registry keeps it, and a version of a subject."""

import hashlib
from typing import NamedTuple
from uuid import UUID

from kcli_protocol.values import value_class
from kcli_server.schema_registry.core import subject_names
from kcli_server.schema_registry.core.data_contracts import Metadata, RuleSet
from kcli_server.schema_registry.core.json_fields import Fields, JsonObject, without_empty
from kcli_server.schema_registry.formats import AVRO

LATEST = -1


class VersionKey(NamedTuple):
    subject: str
    version: int


class Reference(NamedTuple):
    """The version of a subject that a schema imports under `name`."""

    name: str
    subject: str
    version: int

    def target(self, referring_subject: str) -> VersionKey:
        return VersionKey(subject_names.relative_to(referring_subject, self.subject), self.version)


@value_class
class Schema:
    """The content that a schema id identifies: type, text, references, metadata and rules."""

    type: str
    text: str
    references: tuple[Reference, ...] = ()
    metadata: Metadata | None = None
    rule_set: RuleSet | None = None

    @classmethod
    def read(cls, fields: Fields) -> Schema:
        """Read a schema from the JSON of a request or of a `_schemas` record. Raises Malformed."""
        references = tuple(
            Reference(
                reference.required_text("name"),
                reference.required_text("subject"),
                reference.required_number("version"),
            )
            for reference in fields.children("references")
        )
        return cls(
            fields.text("schemaType") or AVRO,
            fields.text("schema") or "",
            references,
            Metadata.read(fields.child("metadata")),
            RuleSet.read(fields.child("ruleSet")),
        )

    def to_json(self) -> JsonObject:
        fields = {
            "schemaType": self.type,
            "references": [reference._asdict() for reference in self.references],
            "metadata": self.metadata and self.metadata.to_json(),
            "ruleSet": self.rule_set and self.rule_set.to_json(),
            "schema": self.text,
        }
        return without_empty(fields)

    def guid(self) -> str:
        """Return the schema's MD5-based GUID, computed as in Confluent's registry.

        Both registries can therefore read the same records.
        """
        digest = hashlib.md5(self.text.encode(), usedforsecurity=False)
        for name, subject, version in self.references:
            digest.update(f"{name}{subject}".encode() + version.to_bytes(4, signed=True))
        for part in (self.metadata, self.rule_set):
            if part is not None:
                digest.update(b"\x01" + "".join(part.hashed_texts()).encode())
        return str(UUID(bytes=digest.digest()))


@value_class
class Version:
    """One registered version of a schema registry subject.

    deleted       whether it is soft-deleted; it can still be read by its id
    timestamp_ms  the timestamp of its `_schemas` record, or None if that is not written yet
    """

    subject: str
    version: int
    id: int
    guid: str
    schema: Schema
    deleted: bool = False
    timestamp_ms: int | None = None

    @property
    def key(self) -> VersionKey:
        return VersionKey(self.subject, self.version)

    @property
    def context(self) -> str:
        return subject_names.context_of(self.subject)

    def to_json(self) -> JsonObject:
        names = {"subject": self.subject, "version": self.version, "id": self.id, "guid": self.guid}
        return without_empty(names | self.schema.to_json() | {"ts": self.timestamp_ms, "deleted": self.deleted})
