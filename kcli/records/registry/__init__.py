"""Schema registries: the REST interface of Confluent's, which Karapace, Apicurio and kcli's server offer, too.

`discovery` finds the registry of a cluster, `client` talks to it, `login` has its address and credentials.
"""

import json
from collections.abc import Mapping
from typing import Any, NamedTuple, Protocol

from kcli.errors import Failure, Unreachable
from kcli.records.registry import subjects
from kcli.records.registry.subjects import DEFAULT_CONTEXT

AVRO = "AVRO"
PROTOBUF = "PROTOBUF"
JSON = "JSON"
LATEST = "latest"
NOT_FOUND = 404


class Reference(NamedTuple):
    """Another schema that a schema uses, and calls by `name`: an Avro type, a Protobuf import, or a `$ref`."""

    name: str
    subject: str
    version: int


class Schema(NamedTuple):
    """What an id stands for.

    type                AVRO, PROTOBUF or JSON
    metadata, rule_set  its data contract, each as a JSON text; they are part of what the GUID is computed from
    guid                None: it is not registered, or its registry is older than Confluent's 8.0
    context             in which its id counts, and in which the subjects of its references are
    """

    type: str
    text: str
    references: tuple[Reference, ...] = ()
    metadata: str | None = None
    rule_set: str | None = None
    guid: str | None = None
    context: str = DEFAULT_CONTEXT

    @classmethod
    def from_json(cls, fields: Mapping[str, Any], subject: str = "") -> "Schema":
        """The schema in a response. Raises KeyError, TypeError, ValueError: it has none.

        subject  the one that was requested; it gives the context if the response names none
        """
        if not isinstance(fields["schema"], str):
            raise TypeError("the schema is not a string")
        references = (
            Reference(str(row["name"]), str(row["subject"]), int(row["version"]))
            for row in fields.get("references") or ()
        )
        metadata, rule_set = (
            None if fields.get(name) is None else json.dumps(fields[name]) for name in ("metadata", "ruleSet")
        )
        context = subjects.context_of(str(fields.get("subject") or subject))
        schema_type = str(fields.get("schemaType") or AVRO)
        return cls(
            type=schema_type,
            text=fields["schema"],
            references=tuple(references),
            metadata=metadata,
            rule_set=rule_set,
            guid=fields.get("guid"),
            context=context,
        )

    @property
    def content(self) -> "Schema":
        """The schema without what its registry has added, for comparisons with that of another registry."""
        return self._replace(guid=None, context=DEFAULT_CONTEXT)

    def target(self, reference: Reference) -> tuple[str, int]:
        """The full subject and the version that one of its references names."""
        return subjects.qualified(self.context, reference.subject), reference.version

    def to_json(self) -> dict[str, object]:
        """The fields of a request. Those with default values are left out, since old registries refuse them."""
        fields: dict[str, object] = {"schema": self.text}
        if self.type != AVRO:
            fields["schemaType"] = self.type
        if self.references:
            fields["references"] = [reference._asdict() for reference in self.references]
        contract = {"metadata": self.metadata, "ruleSet": self.rule_set}
        return fields | {name: json.loads(text) for name, text in contract.items() if text is not None}


class SchemaVersion(NamedTuple):
    """A version of a subject. It has no GUID if the registry is older than Confluent's 8.0."""

    subject: str
    version: int
    id: int
    schema: Schema
    guid: str | None = None


class RegistryRefused(Failure):
    """A registry's response with an error: an HTTP status, and the registry's own code, such as 40401."""

    framed = False

    def __init__(self, status: int, code: int, message: str, advice: str | None = None) -> None:
        super().__init__(message, advice)
        self.status = status
        self.code = code


class RegistryUnreachable(Unreachable):
    """No registry answers, or not in time, or what answers is not a registry."""


class SchemaSource(Protocol):
    """What decoding needs of a registry. The methods raise RegistryRefused (404: unknown) and RegistryUnreachable."""

    def schema_by_id(self, schema_id: int, subject: str = "") -> Schema:
        """Each context has ids of its own, so the subject decides which schema this is.

        subject  if it names no context, the id counts in the first context in which such a subject has it, and
                 otherwise in the default context
        """
        ...

    def schema_by_guid(self, guid: str, subject: str = "") -> Schema:
        """The schema with this GUID. If several contexts have it, `subject` chooses the context of its references."""
        ...

    def version(self, subject: str, version: int | str = LATEST, *, deleted: bool = False) -> SchemaVersion:
        """A version of a subject. With `deleted`, a softly deleted one is found, too."""
        ...
