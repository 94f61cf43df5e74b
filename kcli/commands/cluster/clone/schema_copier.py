"""--schemas: copies the schemas of cloned topics from the source's registry to a folder.

These are the subjects TOPIC-key and TOPIC-value, every schema that a copied record names, and what these refer to. A
schema is saved before the first record that names it, so an interrupted run leaves no record without its schema.
"""

import os
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager, suppress

from kcli.cluster.local_cluster import LocalCluster
from kcli.connection import Connection
from kcli.connection.registry_settings import URL
from kcli.errors import Failure, Setup
from kcli.files.user_folders import CLONE_SCHEMAS
from kcli.pipeline.decoding import FetchedBatch
from kcli.registry import NOT_FOUND, RegistryRefused, Schema, SchemaSource, SchemaVersion, discovery, subjects
from kcli.registry.client import RegistryClient
from kcli.registry.folder import SchemaFolder, SchemaId
from kcli.registry.references import MAX_REFERENCES
from kcli.serialization import KEY, VALUE
from kcli.serialization.framing import schema_id_of
from kcli.serialization.schema_cache import MAX_UNKNOWN_SCHEMAS

MAX_VERSIONS = 1_000  # the latest ones of a subject; older ones are copied if records name them
MAX_SUBJECTS = 5  # of one schema: that of a string may be the key of every topic


def schema_copier(cluster: LocalCluster, source: Connection, notice: Callable[[str], None]) -> "SchemaCopier":
    """Raises Setup: the source has no known registry."""
    registry = discovery.schema_source(source)
    if registry is None:
        raise Setup(
            f"--schemas: no schema registry is known for the cluster at {source.named}",
            f"Name it: kcli context set NAME --schema-registry URL, or {URL}=URL in the file of --from-config.",
        )
    return SchemaCopier(registry, SchemaFolder(os.path.join(cluster.path, CLONE_SCHEMAS)), notice)


class SchemaCopier:
    """The methods raise Failure: the registry cannot be used."""

    def __init__(self, registry: SchemaSource, folder: SchemaFolder, notice: Callable[[str], None]) -> None:
        self._registry, self.folder, self._notice = registry, folder, notice
        self._seen_ids: set[tuple[str, str, SchemaId]] = set()
        self._unknown_counts = Counter[tuple[str, str]]()  # by topic, and KEY or VALUE

    def fetch_subjects(self, topics: Iterable[str]) -> None:
        """Fetch the versions that the folder lacks; they are not saved yet."""
        for subject in (f"{topic}-{part}" for topic in topics for part in (KEY, VALUE)):
            with _unless_unknown():
                latest = self._registry.version(subject).version
                for number in range(max(1, latest + 1 - MAX_VERSIONS), latest + 1):
                    with _unless_unknown():  # it was deleted
                        self._fetch_version(subject, number)

    def copy_schemas_of(self, batches: Sequence[FetchedBatch]) -> None:
        """Save the schemas that these records name."""
        schemas, count = self.folder.schemas, len(self.folder.schemas)
        for batch in batches:
            for _, _, key, value, headers in () if batch.head.is_control else batch.records():
                for part, data in ((KEY, key), (VALUE, value)):
                    schema_id = schema_id_of(data, headers, part)
                    if schema_id is not None and (batch.topic, part, schema_id) not in self._seen_ids:
                        self._fetch_named(schema_id, batch.topic, part)
        if len(schemas) > count:
            self.folder.save()

    def _fetch_named(self, schema_id: SchemaId, topic: str, part: str) -> None:
        """Numbers and other binary data may begin like an id: the search ends after many that the registry lacks."""
        if self._unknown_counts[topic, part] >= MAX_UNKNOWN_SCHEMAS:
            return
        self._seen_ids.add((topic, part, schema_id))
        subject = subjects.of_topic(topic, part)
        with _unless_unknown():
            if isinstance(schema_id, int):
                schema = self._registry.schema_by_id(schema_id, subject)
            else:
                schema = self._registry.schema_by_guid(schema_id, subject)
            self._fetch_references(schema)
            self.folder.add_schema(schema_id, schema)
            self._fetch_subjects_of(schema_id, subject)
            return
        self._unknown_counts[topic, part] += 1
        if self._unknown_counts[topic, part] == 1:
            self._notice(f"A {part} in {topic} seems to name schema {schema_id}, which the registry does not have.")

    def _fetch_subjects_of(self, schema_id: SchemaId, topic_subject: str) -> None:
        """Producers that name subjects after their records need them. Decoding does not, so a refusal does no harm."""
        if isinstance(self._registry, RegistryClient) and isinstance(schema_id, int):
            with suppress(RegistryRefused):
                versions = self._registry.subjects_of_id(schema_id, topic_subject)
                versions.sort(key=lambda version: subjects.split(version[0])[1] != topic_subject)
                for subject, number in versions[:MAX_SUBJECTS]:
                    self._fetch_version(subject, number)

    def _fetch_version(self, subject: str, number: int) -> None:
        if (subject, number) not in self.folder.versions:
            version = self._registry.version(subject, number)
            self._fetch_references(version.schema)
            self.folder.add(version)

    def _fetch_references(self, schema: Schema) -> None:
        pending, fetched = list(map(schema.target, schema.references)), dict[tuple[str, int], SchemaVersion]()
        while pending:
            subject, number = pending.pop()
            if (subject, number) not in self.folder.versions and (subject, number) not in fetched:
                if len(fetched) == MAX_REFERENCES:
                    raise Failure(f"A schema refers to more than {MAX_REFERENCES} others")
                version = fetched[subject, number] = self._registry.version(subject, number, deleted=True)
                pending += map(version.schema.target, version.schema.references)
        for version in fetched.values():
            self.folder.add(version)


@contextmanager
def _unless_unknown() -> Iterator[None]:
    """Leave the block if the registry does not have what is requested."""
    try:
        yield
    except RegistryRefused as refusal:
        if refusal.status != NOT_FOUND:
            raise
