"""Schema registries: the REST interface of Confluent's, which Karapace, Apicurio and kcli's server offer, too.

`discovery` finds the registry of a cluster, `client` talks to it, `login` has its address and credentials.
"""

from collections.abc import Mapping
from typing import Any, NamedTuple, Protocol

from kcli.errors import Failure, Unreachable

AVRO, PROTOBUF, JSON = "AVRO", "PROTOBUF", "JSON"
LATEST = "latest"
NOT_FOUND = 404


class Reference(NamedTuple):
    """Another schema that a schema uses. name: as the schema calls it: an Avro type, a Protobuf import, a `$ref`"""

    name: str
    subject: str
    version: int


class Schema(NamedTuple):
    """type: AVRO, PROTOBUF or JSON"""

    type: str
    text: str
    references: tuple[Reference, ...] = ()

    @classmethod
    def from_json(cls, fields: Mapping[str, Any]) -> "Schema":
        """The schema in a response. Raises KeyError, TypeError, ValueError: it has none."""
        if not isinstance(fields["schema"], str):
            raise TypeError("the schema is not a text")
        references = (
            Reference(str(row["name"]), str(row["subject"]), int(row["version"]))
            for row in fields.get("references") or ()
        )
        return cls(str(fields.get("schemaType") or AVRO), fields["schema"], tuple(references))

    def to_json(self) -> dict[str, object]:
        """The fields of a request. Those with default values are left out, since old registries refuse them."""
        fields: dict[str, object] = {"schema": self.text}
        if self.type != AVRO:
            fields["schemaType"] = self.type
        if self.references:
            fields["references"] = [reference._asdict() for reference in self.references]
        return fields


class SchemaVersion(NamedTuple):
    """A version of a subject. guid: None: the registry is older than Confluent's 8.0, and has none"""

    subject: str
    version: int
    id: int
    schema: Schema
    guid: str | None = None


class RegistryRefused(Failure):
    """A registry's response with an error. status: of HTTP; code: the registry's own, such as 40401"""

    framed = False

    def __init__(self, status: int, code: int, message: str, advice: str | None = None) -> None:
        super().__init__(message, advice)
        self.status, self.code = status, code


class RegistryUnreachable(Unreachable):
    """No registry answers, or not in time, or what answers is not a registry."""


class SchemaSource(Protocol):
    """What decoding needs of a registry. The methods raise RegistryRefused (404: unknown) and RegistryUnreachable."""

    def schema_by_id(self, schema_id: int) -> Schema: ...

    def schema_by_guid(self, guid: str) -> Schema: ...

    def version(self, subject: str, version: int | str = LATEST, *, deleted: bool = False) -> SchemaVersion:
        """deleted: also find a version that was deleted, but not permanently"""
        ...
