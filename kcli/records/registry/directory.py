"""Schemas in a directory instead of a registry: schema.registry.url=file:///PATH.

The directory has one file, schemas.json (schemas/schema-folder.schema.json). `kcli cluster up --from` writes it.
"""

import json
import os
from contextlib import suppress
from typing import Self
from urllib.parse import unquote

from kcli.errors import ConfigurationError, Failure
from kcli.files import atomic_writes, documents
from kcli.records.registry import LATEST, NOT_FOUND, RegistryError, Schema, SchemaSource, SchemaVersion
from kcli.records.registry.subjects import DEFAULT_CONTEXT, context_of, qualified
from kcli.system.support import local_cluster_advice

FILE = "schemas.json"
VERSION = 1
SUBJECT_NOT_FOUND = 40401
VERSION_NOT_FOUND = 40402
SCHEMA_NOT_FOUND = 40403
SchemaId = int | str  # a number, or a GUID


class SchemaDirectory:
    """A SchemaSource backed by a directory, which need not exist before `save`.

    Raises ConfigurationError if the source's file is unreadable.

    schemas   by context and id, and by context and GUID
    versions  by subject and version
    """

    def __init__(self, path: str) -> None:
        self.path = path
        self._file = os.path.join(path, FILE)
        self.schemas: dict[tuple[str, SchemaId], Schema] = {}
        self.versions: dict[tuple[str, int], SchemaVersion] = {}
        if os.path.exists(self._file):
            content = documents.load(self._file, "schema-folder")
            for entry in content["withoutSubject"]:
                self.add_schema(
                    entry["id"], Schema.from_json(entry)._replace(context=entry.get("context", DEFAULT_CONTEXT))
                )
            for entry in content["versions"]:
                self.add(
                    SchemaVersion(
                        entry["subject"], entry["version"], entry["id"], Schema.from_json(entry), entry["guid"]
                    )
                )

    @classmethod
    def existing(cls, path: str) -> Self:
        """Open the schema directory at `path`, which may be URL-encoded. Raises ConfigurationError if missing."""
        for candidate in (path, unquote(path)):
            if os.path.exists(os.path.join(candidate, FILE)):
                return cls(candidate)
        raise ConfigurationError(
            f"{path} is not a directory that contains {FILE}",
            local_cluster_advice("kcli cluster up --from creates one: DIR/clone-schemas.", "Check its path."),
        )

    def schema_by_id(self, schema_id: int, subject: str = "") -> Schema:
        return self._schema(schema_id, subject, [context_of(subject)])

    def schema_by_guid(self, guid: str, subject: str = "") -> Schema:
        return self._schema(guid, subject, sorted(context for context, name in self.schemas if name == guid))

    def _schema(self, schema_id: SchemaId, subject: str, other_contexts: list[str]) -> Schema:
        """Look up a schema id in the registry contexts where `subject` uses that id, then in `other_contexts`."""
        contexts = sorted(
            context_of(name)
            for (name, _), entry in self.versions.items()
            if schema_id in (entry.id, entry.guid) and name == qualified(context_of(name), subject)
        )
        for context in (*contexts, *other_contexts):
            if (context, schema_id) in self.schemas:
                return self.schemas[context, schema_id]
        raise RegistryError(NOT_FOUND, SCHEMA_NOT_FOUND, f"{self.path} has no schema {schema_id}.")

    def version(self, subject: str, version: int | str = LATEST, *, deleted: bool = False) -> SchemaVersion:
        of_subject = {str(number): entry for (name, number), entry in sorted(self.versions.items()) if name == subject}
        if not of_subject:
            raise RegistryError(NOT_FOUND, SUBJECT_NOT_FOUND, f"{self.path} has no subject {subject}.")
        number = next(reversed(of_subject)) if str(version) in (LATEST, "-1") else str(version)
        if number not in of_subject:
            raise RegistryError(NOT_FOUND, VERSION_NOT_FOUND, f"{self.path} has no version {version} of {subject}.")
        return of_subject[number]

    def versions_of(self, schema_id: SchemaId, context: str) -> list[tuple[str, int]]:
        """Return the (subject, version) pairs in the registry context `context` that use a schema id or GUID."""
        return sorted(
            (subject, number)
            for (subject, number), entry in self.versions.items()
            if schema_id in (entry.id, entry.guid) and context_of(subject) == context
        )

    def subjects_using(self, schema_id: SchemaId, context: str) -> set[str]:
        return {subject for subject, _ in self.versions_of(schema_id, context)}

    def schema_ids(self) -> set[int]:
        return {schema_id for _, schema_id in self.schemas if isinstance(schema_id, int)}

    @property
    def count(self) -> int:
        """The number of different schemas."""
        return len({schema.content for schema in self.schemas.values()})

    def add(self, version: SchemaVersion) -> None:
        self.versions[version.subject, version.version] = version
        context = context_of(version.subject)
        self.schemas |= {(context, name): version.schema for name in (version.id, version.guid) if name is not None}

    def add_schema(self, schema_id: SchemaId, schema: Schema) -> None:
        """Add a schema whose subjects are unknown."""
        self.schemas.setdefault((schema.context, schema_id), schema)

    def clear(self) -> None:
        self.schemas.clear()
        self.versions.clear()

    def save(self) -> None:
        """Write the index of the directory's subjects, versions and schemas. Raises Failure."""
        with_subject = {
            (context_of(entry.subject), name) for entry in self.versions.values() for name in (entry.id, entry.guid)
        }
        content = {
            "version": VERSION,
            "versions": [
                {"subject": entry.subject, "version": entry.version, "id": entry.id, "guid": entry.guid}
                | entry.schema.to_json()
                for _, entry in sorted(self.versions.items())
            ],
            "withoutSubject": [
                {"id": name, "context": context, "guid": schema.guid} | schema.to_json()
                for (context, name), schema in self.schemas.items()
                if (context, name) not in with_subject
            ],
        }
        try:
            os.makedirs(self.path, mode=0o700, exist_ok=True)
            atomic_writes.replace_file(self._file, json.dumps(content, indent=2) + "\n")
        except OSError as error:
            raise Failure(f"Cannot write {self._file}: {error.strerror}.") from error


class DirectoryWithRegistry(SchemaDirectory):
    """The schemas of a cloned cluster: those saved in a directory when it was cloned, then those in its own registry.

    The directory takes precedence, because the cloned records contain the source cluster's schema ids.
    """

    def __init__(self, path: str, registry: SchemaSource) -> None:
        super().__init__(path)
        self._registry = registry

    def schema_by_id(self, schema_id: int, subject: str = "") -> Schema:
        with suppress(RegistryError):
            return super().schema_by_id(schema_id, subject)
        return self._registry.schema_by_id(schema_id, subject)

    def schema_by_guid(self, guid: str, subject: str = "") -> Schema:
        with suppress(RegistryError):
            return super().schema_by_guid(guid, subject)
        return self._registry.schema_by_guid(guid, subject)

    def subjects_using(self, schema_id: SchemaId, context: str) -> set[str]:
        if (context, schema_id) in self.schemas:
            return super().subjects_using(schema_id, context)
        return self._registry.subjects_using(schema_id, context)

    def schema_ids(self) -> set[int]:
        return super().schema_ids() | self._registry.schema_ids()

    def version(self, subject: str, version: int | str = LATEST, *, deleted: bool = False) -> SchemaVersion:
        """Look up a numbered version in the directory first, and the latest version in the registry first."""
        sources = (super().version, self._registry.version)
        first, second = sources if isinstance(version, int) and version > 0 else reversed(sources)
        with suppress(RegistryError):
            return first(subject, version, deleted=deleted)
        return second(subject, version, deleted=deleted)


class DirectoryReader:
    """A directory with the methods of a RegistryClient that `kcli schemas` needs to list, show and compare schemas."""

    def __init__(self, directory: SchemaDirectory) -> None:
        self._directory = directory
        self.url = directory.path
        self.schema_by_id = directory.schema_by_id
        self.schema_by_guid = directory.schema_by_guid
        self.subjects_using = directory.subjects_using
        self.schema_ids = directory.schema_ids
        self.version = directory.version

    def subjects(self, *, deleted: bool = False) -> list[str]:
        return sorted({subject for subject, _ in self._directory.versions})

    def versions(self, subject: str, *, deleted: bool = False) -> list[int]:
        """The numbers of a subject's versions, in order. Raises RegistryError if there is no such subject."""
        self.version(subject)
        return sorted(number for name, number in self._directory.versions if name == subject)

    def subjects_of_id(self, schema_id: int, subject: str = "") -> list[tuple[str, int]]:
        return self._directory.versions_of(schema_id, context_of(subject))

    def compatibility(self, subject: str | None = None) -> None:
        """Return None: schemas saved in a directory have no compatibility level, unlike those in a registry."""
