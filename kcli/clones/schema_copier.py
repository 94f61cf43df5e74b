"""Copies the schemas of cloned topics from the source's registry to a directory.

It copies the subjects TOPIC-key and TOPIC-value, every schema that a copied record uses, and the schemas that these
reference. A schema is saved before the first record that uses it, so an interrupted run leaves no record without its
schema.
"""

import os
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager, suppress

from kcli.client.connection import Connection
from kcli.client.connection.registry_configs import URL
from kcli.client.pipeline.decoding import Corrupt, FetchedBatch
from kcli.clones import render
from kcli.cluster import nodes
from kcli.cluster.local_cluster import CLONE_STATE, LocalCluster
from kcli.cluster.offline.local_schemas import LocalSchema
from kcli.errors import ConfigurationError, Failure
from kcli.files.user_directories import CLONE_SCHEMAS
from kcli.records.record_schemas import records_with_schemas, versions_of
from kcli.records.registry import NOT_FOUND, RegistryError, Schema, SchemaSource, SchemaVersion, discovery, subjects
from kcli.records.registry.directory import SchemaDirectory, SchemaId
from kcli.records.registry.references import MAX_REFERENCES
from kcli.records.serialization import KEY, VALUE
from kcli.records.serialization.false_ids import UnknownIds, listed_ids
from kcli.records.serialization.framing import Frame, frame_of

MAX_VERSIONS = 1_000  # the latest versions of a subject; older ones are copied only if records use them
MAX_SUBJECTS = 5  # per schema: a string schema may be the key schema of every topic


def schema_copier(
    cluster: LocalCluster, source: Connection, notice: Callable[[str], None], *, is_required: bool
) -> SchemaCopier | None:
    """Return a SchemaCopier for the source's registry, or None if no schemas are to be copied.

    With `is_required` (--schemas), a source without a registry raises ConfigurationError.
    """
    try:
        registry = discovery.schema_source(source)
    except ConfigurationError as failure:
        if is_required:
            raise
        notice(render.schemas_not_copied(failure.message, nodes.dir_option(cluster)))
        return None
    if registry is None and is_required:
        raise ConfigurationError(
            f"--schemas: no schema registry is configured for the cluster at {source.named}",
            f"Configure one: kcli context set NAME --schema-registry URL, or {URL}=URL in the --from-config file.",
        )
    if registry is None:
        return None
    if not is_required and _may_have_own_ids(cluster):
        notice(render.schemas_not_copied(render.OWN_REGISTRY, nodes.dir_option(cluster)))
        return None
    return SchemaCopier(registry, cluster, notice, is_required=is_required)


def _may_have_own_ids(cluster: LocalCluster) -> bool:
    """Return whether local schema ids could clash with the schema ids of the source cluster.

    That is the case if the cluster was cloned without schemas, and runs a schema registry.
    """
    is_clone_without_schemas = cluster.has_file(CLONE_STATE) and not cluster.has_file(CLONE_SCHEMAS)
    return is_clone_without_schemas and any(
        nodes.read_node(directory).registry_port for directory in cluster.directories()
    )


class SchemaCopier:
    """Copies schemas from the source's registry to the clone's directory.

    If the registry cannot be used, the methods raise Failure if `is_required`; otherwise the run continues without
    schemas.
    """

    def __init__(
        self, registry: SchemaSource, cluster: LocalCluster, notice: Callable[[str], None], *, is_required: bool
    ) -> None:
        self._registry = registry
        self._notice = notice
        self._is_required = is_required
        self._directory = SchemaDirectory(os.path.join(cluster.path, CLONE_SCHEMAS))
        self._dir_option = nodes.dir_option(cluster)
        self._seen_ids: set[tuple[str, str, SchemaId]] = set()
        self._unknown_ids = UnknownIds(lambda: listed_ids(registry.schema_ids))
        self._reported_parts: set[tuple[str, str]] = set()  # a topic, and KEY or VALUE
        self._has_given_up = False
        self._own_schemas: dict[tuple[str, int], Schema] = {}

    @property
    def count(self) -> int | None:
        """The number of schemas in the clone, or None if there are none and --schemas was not specified."""
        return self._directory.count if self._is_required or self._directory.schemas else None

    def reserve_ids(self, registered: Iterable[LocalSchema]) -> None:
        """Protect the ids of the schemas that were registered in the clone. Raises Failure if a fetched one has one."""
        copied = SchemaDirectory(self._directory.path).schemas
        for subject, schema_id, fields in registered:
            schema = Schema.from_json(fields, subject)
            if (schema.context, schema_id) not in copied:
                self._own_schemas[schema.context, schema_id] = schema
        self._check_ids()

    def _check_ids(self) -> None:
        for key, own in self._own_schemas.items():
            fetched = self._directory.schemas.get(key, own)
            if (fetched.type, fetched.text, fetched.references) != (own.type, own.text, own.references):
                raise Failure(
                    f"The source's schema {key[1]} cannot be copied: the clone's registry has given that id to another "
                    "schema, and records of one would be decoded with the other.",
                    "Give a new clone its own directory: --dir DIR --port 0",
                )

    def save(self) -> None:
        """Store the fetched schemas. Raises Failure, also if one has a reserved id."""
        self._check_ids()
        if self.count is not None:
            self._directory.save()

    def discard_unsaved(self) -> None:
        self._directory = SchemaDirectory(self._directory.path)

    def fetch_subjects(self, topics: Iterable[str]) -> None:
        """Fetch the missing versions of the topics' key and value subjects, without saving them yet."""
        with self._using_registry():
            for subject in (subjects.of_topic(topic, part) for topic in topics for part in (KEY, VALUE)):
                with _ignore_not_found():
                    latest = self._registry.version(subject).version
                    for number in range(max(1, latest + 1 - MAX_VERSIONS), latest + 1):
                        with _ignore_not_found():  # it was deleted
                            self._fetch_version(subject, number)

    def copy_schemas_of(self, batches: Sequence[FetchedBatch]) -> None:
        """Fetch and save the schemas that the records in these batches use."""
        counts = len(self._directory.schemas), len(self._directory.versions)
        with self._using_registry():
            for batch in () if self._has_given_up else batches:
                # A clone keeps a batch that cannot be decoded as it is.
                with suppress(Corrupt):
                    self._fetch_named_by(batch)
        if counts != (len(self._directory.schemas), len(self._directory.versions)):
            self.save()

    @contextmanager
    def _using_registry(self) -> Iterator[None]:
        try:
            yield
        except Failure as failure:
            if self._is_required:
                raise
            self._has_given_up = True
            self._notice(render.schemas_not_copied(failure.message, self._dir_option))

    def _fetch_named_by(self, batch: FetchedBatch) -> None:
        for _, _, key, value, headers in records_with_schemas(batch):
            for part, data in ((KEY, key), (VALUE, value)):
                frame = None if data is None else frame_of(data, headers, part)
                if frame and (batch.topic, part, frame.schema_id) not in self._seen_ids:
                    self._fetch_named(frame, batch.topic, part)

    def _fetch_named(self, frame: Frame, topic: str, part: str) -> None:
        """Fetch the schema of an id found in a record, unless it is binary data that only looks like an id."""
        if not self._unknown_ids.is_worth_lookup(topic, part, frame):
            return
        schema_id = frame.schema_id
        self._seen_ids.add((topic, part, schema_id))
        subject = subjects.of_topic(topic, part)
        with _ignore_not_found():
            if isinstance(schema_id, int):
                schema = self._registry.schema_by_id(schema_id, subject)
            else:
                schema = self._registry.schema_by_guid(schema_id, subject)
            self._fetch_references(schema)
            self._directory.add_schema(schema_id, schema)
            self._fetch_subjects_of(schema_id, schema.context, subject)
            return
        self._unknown_ids.add(topic, part, frame)
        if (topic, part) not in self._reported_parts:
            self._reported_parts.add((topic, part))
            self._notice(f"A {part} in {topic} appears to use schema {schema_id}, which is not in the registry.")

    def _fetch_subjects_of(self, schema_id: SchemaId, context: str, topic_subject: str) -> None:
        """Fetch the subject versions that contain a schema, for producers that name subjects after record types.

        Registry errors are ignored, because records can be decoded without their subjects.
        """
        for subject, number in versions_of(self._registry, schema_id, context, topic_subject)[:MAX_SUBJECTS]:
            with suppress(RegistryError):
                self._fetch_version(subject, number)

    def _fetch_version(self, subject: str, number: int) -> None:
        if (subject, number) not in self._directory.versions:
            version = self._registry.version(subject, number)
            self._fetch_references(version.schema)
            self._directory.add(version)

    def _fetch_references(self, schema: Schema) -> None:
        pending = list(map(schema.target, schema.references))
        fetched = dict[tuple[str, int], SchemaVersion]()
        while pending:
            subject, number = pending.pop()
            if (subject, number) not in self._directory.versions and (subject, number) not in fetched:
                if len(fetched) == MAX_REFERENCES:
                    raise Failure(f"A schema refers to more than {MAX_REFERENCES} others")
                version = fetched[subject, number] = self._registry.version(subject, number, deleted=True)
                pending += map(version.schema.target, version.schema.references)
        for version in fetched.values():
            self._directory.add(version)


@contextmanager
def _ignore_not_found() -> Iterator[None]:
    """Suppress the schema registry's 404 error, ending the block."""
    try:
        yield
    except RegistryError as error:
        if error.status != NOT_FOUND:
            raise
