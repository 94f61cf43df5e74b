"""Schemas in memory, for tests of decoding and encoding that need no registry."""

import json
import uuid

from kcli.records.registry import AVRO, LATEST, RegistryError, Schema, SchemaVersion


class MemorySchemas:
    """An in-memory SchemaSource. Each request raises `failure` if it is set, and is counted in `requests`."""

    def __init__(self):
        self.versions, self.failure, self.requests = [], None, 0
        self.has_list = True

    def add(self, subject, schema, schema_type=AVRO, references=()):
        """Add a new version of a subject; `schema` is its text or its JSON value."""
        text = schema if isinstance(schema, str) else json.dumps(schema)
        schema_id, version = len(self.versions) + 1, sum(entry.subject == subject for entry in self.versions) + 1
        schema = Schema(schema_type, text, tuple(references))
        self.versions.append(SchemaVersion(subject, version, schema_id, schema, str(uuid.UUID(int=schema_id))))
        return self.versions[-1]

    def schema_by_id(self, schema_id, subject=""):
        return self._last(lambda entry: entry.id == schema_id).schema

    def schema_by_guid(self, guid, subject=""):
        return self._last(lambda entry: entry.guid == guid).schema

    def subjects_using(self, schema_id, context):
        self.requests += 1
        if self.failure:
            raise self.failure
        return {entry.subject for entry in self.versions if schema_id in (entry.id, entry.guid)}

    def schema_ids(self):
        self.requests += 1
        if self.failure or not self.has_list:
            raise self.failure or RegistryError(404, 404, "Not found")
        return {entry.id for entry in self.versions}

    def version(self, subject, version=LATEST, *, deleted=False):
        return self._last(lambda entry: entry.subject == subject and str(version) in (LATEST, str(entry.version)))

    def _last(self, matches):
        self.requests += 1
        if self.failure:
            raise self.failure
        for entry in reversed(self.versions):
            if matches(entry):
                return entry
        raise RegistryError(404, 40403, "Schema not found")
