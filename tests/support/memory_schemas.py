"""Schemas in memory, for tests of decoding and encoding that need no registry."""

import json
import uuid

from kcli.records.registry import AVRO, LATEST, RegistryRefused, Schema, SchemaVersion


class MemorySchemas:
    """A SchemaSource. failure: what each request raises; requests: how many there were"""

    def __init__(self):
        self.versions, self.failure, self.requests = [], None, 0

    def add(self, subject, schema, schema_type=AVRO, references=()):
        """schema: its text, or the JSON value of it"""
        text = schema if isinstance(schema, str) else json.dumps(schema)
        schema_id, version = len(self.versions) + 1, sum(row.subject == subject for row in self.versions) + 1
        schema = Schema(schema_type, text, tuple(references))
        self.versions.append(SchemaVersion(subject, version, schema_id, schema, str(uuid.UUID(int=schema_id))))
        return self.versions[-1]

    def schema_by_id(self, schema_id, subject=""):
        return self._last(lambda row: row.id == schema_id).schema

    def schema_by_guid(self, guid, subject=""):
        return self._last(lambda row: row.guid == guid).schema

    def version(self, subject, version=LATEST, *, deleted=False):
        return self._last(lambda row: row.subject == subject and str(version) in (LATEST, str(row.version)))

    def _last(self, matches):
        self.requests += 1
        if self.failure:
            raise self.failure
        for row in reversed(self.versions):
            if matches(row):
                return row
        raise RegistryRefused(404, 40403, "Schema not found")
