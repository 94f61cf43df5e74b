"""Reads Apache Kafka's own message schemas, which are JSON files in the jar of its clients."""

import json
import re
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any
from zipfile import ZipFile


@dataclass(frozen=True)
class FieldSchema:
    """The schema of a message field.

    kind       a primitive type, or the name of a struct
    null_from  the first version in which the field can be null
    default    in the schema's own notation; None if it has none
    """

    name: str
    kind: str
    is_array: bool
    first: int
    last: int
    null_from: int | None
    tag: int | None
    default: str | None


Structs = dict[str, list[FieldSchema]]


@dataclass(frozen=True)
class MessageSchema:
    """The schema of one request or response. `structs` has the inner structs first, and the message itself last."""

    key: int
    name: str
    first: int
    last: int
    first_flexible: int
    structs: Structs


def read_schemas(jar: Path) -> dict[str, MessageSchema]:
    """The requests and responses of a release, by name."""
    documents = (document for document in read_documents(jar) if document["type"] in ("request", "response"))
    schemas = [_message(document) for document in documents if document["validVersions"] != "none"]
    return {schema.name: schema for schema in schemas}


def read_documents(jar: Path) -> list[dict[str, Any]]:
    """All schemas in a jar, of messages and of records."""
    with ZipFile(jar) as archive:
        names = [name for name in archive.namelist() if re.fullmatch(r".*(message|metadata)/\w+\.json", name)]
        texts = [archive.read(name).decode() for name in names]
    return [json.loads(re.sub(r"(?m)^\s*//.*$", "", text)) for text in texts]


def _message(document: dict[str, Any]) -> MessageSchema:
    first, last = _span(document["validVersions"], 0, 1 << 15)
    flexible = document["flexibleVersions"]
    first_flexible = last + 1 if flexible == "none" else max(first, _span(flexible, 0, last)[0])
    structs: Structs = {}
    shared = {struct["name"]: struct["fields"] for struct in document.get("commonStructs", ())}
    _add_struct(document["name"], document["fields"], shared, structs, first, last)
    return MessageSchema(document["apiKey"], document["name"], first, last, first_flexible, structs)


def _add_struct(
    name: str, fields: list[dict[str, Any]], shared: dict[str, Any], structs: Structs, first: int, last: int
) -> None:
    schemas = []
    for field in fields:
        kind = field["type"].removeprefix("[]")
        field_first, field_last = _span(field["versions"], first, last)
        if field_first > field_last:
            continue  # only in versions that are no longer supported
        inner = field.get("fields") or shared.get(kind)
        if inner:
            _add_struct(kind, inner, shared, structs, field_first, field_last)
        nullable = field.get("nullableVersions", "none")
        null_first, null_last = (1, 0) if nullable == "none" else _span(nullable, field_first, field_last)
        null_from = null_first if null_first <= null_last else None
        schemas.append(
            FieldSchema(
                snake_case(field["name"]),
                kind,
                field["type"].startswith("[]"),
                field_first,
                field_last,
                null_from,
                field.get("tag"),
                None if "default" not in field else str(field["default"]),
            )
        )
    if used := structs.get(name):  # a common struct: its fields are in the versions of both places
        schemas = [
            replace(field, first=min(field.first, previous.first), last=max(field.last, previous.last))
            for field, previous in zip(schemas, used, strict=True)
        ]
    structs[name] = schemas


def _span(versions: str, first: int, last: int) -> tuple[int, int]:
    """Return the first and last version of a range such as 3+, 0-5 or 2, clamped to [first, last]."""
    low, _, high = versions.rstrip("+").partition("-")
    end = last if versions.endswith("+") else int(high or low)
    return max(first, int(low)), min(last, end)


def snake_case(name: str) -> str:
    return re.sub(r"(?<=[a-z0-9])(?=[A-Z])|(?<=[A-Z])(?=[A-Z][a-z])", "_", name).lower().replace("k_raft", "kraft")
