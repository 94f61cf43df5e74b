"""The records of the topic `_schemas`, as Confluent's registry writes them: JSON keys and values.

`state` reads them. A scope is a subject, a context (`:.test:`), or empty for the default context.
"""

import base64
from collections.abc import Mapping
from uuid import UUID

import orjson

from kcli_server.model.coordination import Entry
from kcli_server.schema_registry.core.config import Config
from kcli_server.schema_registry.core.json_fields import Fields, JsonObject, without_empty
from kcli_server.schema_registry.core.versions import Version, VersionKey
from kcli_server.schema_registry.formats import AVRO

SCHEMA, CONFIG, MODE, CONTEXT, NOOP = "SCHEMA", "CONFIG", "MODE", "CONTEXT", "NOOP"
DELETE_SUBJECT, CLEAR_SUBJECT = "DELETE_SUBJECT", "CLEAR_SUBJECT"
HIGHEST_IDS = "highestIds"


def of_version(version: Version) -> Entry:
    value = {"subject": version.subject, "version": version.version, "id": version.id} | version.schema.to_json()
    if version.schema.type == AVRO:
        del value["schemaType"]
    if version.guid != version.schema.guid():  # Confluent's registry has encrypted a part of its metadata
        value["md5"] = base64.b64encode(UUID(version.guid).bytes).decode()
    return Entry(_version_key(version.key), orjson.dumps(value | {"deleted": version.deleted}))


def of_removed_version(key: VersionKey) -> Entry:
    return Entry(_version_key(key), None)


def _version_key(key: VersionKey) -> bytes:
    return orjson.dumps({"keytype": SCHEMA, "subject": key.subject, "version": key.version, "magic": 1})


def of_deleted_subject(subject: str, last_version: int) -> Entry:
    return _of_scope(DELETE_SUBJECT, subject, {"version": last_version})


def of_config(scope: str, config: Config | None) -> Entry:
    return _of_scope(CONFIG, scope, None if config is None else config.to_json())


def of_mode(scope: str, mode: str | None) -> Entry:
    return _of_scope(MODE, scope, None if mode is None else {"mode": mode})


def _of_scope(key_type: str, scope: str, value: JsonObject | None) -> Entry:
    subject = without_empty({"subject": scope})
    key = orjson.dumps({"keytype": key_type, **subject, "magic": 0})
    return Entry(key, None if value is None else orjson.dumps(subject | value))


def of_context(context: str) -> Entry:
    return Entry(_context_key(context), orjson.dumps({"tenant": "default", "context": context}))


def of_removed_context(context: str) -> Entry:
    return Entry(_context_key(context), None)


def _context_key(context: str) -> bytes:
    return orjson.dumps({"keytype": CONTEXT, "tenant": "default", "context": context, "magic": 0})


def of_highest_ids(ids_by_context: Mapping[str, int]) -> Entry:
    """Build the record that keeps the ids of removed schemas reserved after compaction. Other registries skip it.

    The key has a subject because other registries write tombstones for the NOOP key without a subject.
    """
    key = orjson.dumps({"keytype": NOOP, "subject": f"__{HIGHEST_IDS}", "magic": 0})
    return Entry(key, orjson.dumps({HIGHEST_IDS: ids_by_context}))


def own_spelling(key: Fields) -> bytes | None:
    """Re-encode a `_schemas` record key in this registry's JSON formatting. Raises Malformed.

    Returns None for key types that this registry never deletes with a tombstone.
    """
    key_type, scope = key.text("keytype"), key.text("subject") or ""
    if key_type == SCHEMA:
        return _version_key(VersionKey(scope, key.required_number("version")))
    if key_type == CONTEXT:
        return _context_key(key.required_text("context"))
    return _of_scope(key_type, scope, None).key if key_type in (CONFIG, MODE) else None
