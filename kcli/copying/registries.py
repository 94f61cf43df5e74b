"""Checks or transfers a copy's schemas between the source and target registries.

Schema ids are specific to a registry.
"""

import json
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import suppress
from typing import NamedTuple

from kcli.client.pipeline.decoding import FetchedBatch
from kcli.copying import render, schema_ids
from kcli.copying.schema_ids import Registered, SchemaUse
from kcli.errors import ConfigurationError, Failure
from kcli.records.record_schemas import records_with_schemas, versions_of
from kcli.records.registry import NOT_FOUND, Reference, RegistryError, Schema, SchemaSource, SchemaVersion, subjects
from kcli.records.registry.client import FORBIDDEN, RegistryClient
from kcli.records.registry.references import referenced_schemas
from kcli.records.serialization import KEY, VALUE
from kcli.records.serialization.decoder import RecordDecoder
from kcli.records.serialization.false_ids import PLAIN_KEYS, LookupsSuspended, UnknownIds, listed_ids
from kcli.records.serialization.framing import Frame
from kcli_protocol.records.batch import Record


class SchemasDiffer(ConfigurationError):
    """Copied records would be decoded with different schemas than the originals, or could not be decoded at all."""


class _SourceSchema(NamedTuple):
    """A schema, and its subject (without the context) and version at the source; None and 0 if those are unknown."""

    schema: Schema
    subject: str | None
    version: int


class SourceSchemas:
    """Looks up the schemas that source records refer to. The methods raise Failure if the registry cannot be used.

    Numbers and other binary data may begin like a schema id prefix. A prefix therefore counts only if the topic's
    subject has that schema, or if the remaining bytes can be decoded with the schema.

    rewrites       whether the copy gives the records new ids, so that it must not pass a key whose id may be real
    prefixed_keys  the key schemas whose id is in the key, not in a header, and is therefore part of the key's hash
    """

    def __init__(
        self, registry: SchemaSource, decoder: RecordDecoder, warn: Callable[[str], None], *, rewrites: bool = False
    ) -> None:
        self._rewrites = rewrites
        self.registry = registry
        self._decoder = decoder
        self.warn = warn
        self.schemas: dict[SchemaUse, _SourceSchema] = {}
        self.prefixed_keys: set[SchemaUse] = set()
        self._unknown: set[SchemaUse] = set()
        self._unknown_ids = UnknownIds(lambda: listed_ids(registry.schema_ids))

    def named_by(self, topic: str, record: Record) -> Iterator[tuple[SchemaUse, Frame]]:
        for part, decode in ((KEY, self._decoder.key), (VALUE, self._decoder.value)):
            frame = schema_ids.frame_of(record, part)
            if frame is None or (frame.header_indexes is None and self._decoder.is_without_schema(part)):
                continue
            use = SchemaUse(topic, part, frame.schema_id)
            known = self.schemas.get(use) or self._fetch(use, frame)
            if known is None:
                continue
            is_certain = frame.header_indexes is not None or known.subject == subjects.of_topic(topic, part)
            if is_certain or decode(schema_ids.data_of(record, part), record.headers, topic):
                if part == KEY and frame.header_indexes is None:
                    self.prefixed_keys.add(use)
                yield use, frame
            else:
                self.warn(render.not_schemas(topic, part))

    def _fetch(self, use: SchemaUse, frame: Frame) -> _SourceSchema | None:
        topic, part, schema_id = use
        if use in self._unknown or not self._may_exist(topic, part, frame):
            return None
        subject = subjects.of_topic(topic, part)
        try:
            schema = _find(self.registry, schema_id, subject)
        except RegistryError as error:
            if error.status == FORBIDDEN and part == KEY and frame.header_indexes is None:
                raise Failure(f"{error.message.rstrip('.')}. {PLAIN_KEYS}", error.advice) from error
            raise
        if schema is None:
            self._unknown.add(use)
            self._unknown_ids.add(topic, part, frame)
            self.warn(render.not_schemas(topic, part))
            return None
        versions = versions_of(self.registry, schema_id, schema.context, subject)
        name, version = (subjects.split(versions[0][0])[1], versions[0][1]) if versions else (None, 0)
        self.schemas[use] = _SourceSchema(schema, name, version)
        return self.schemas[use]

    def _may_exist(self, topic: str, part: str, frame: Frame) -> bool:
        if not self._rewrites or part == VALUE:
            return self._unknown_ids.is_worth_lookup(topic, part, frame)
        try:
            return self._unknown_ids.may_exist(topic, part, frame)
        except LookupsSuspended as error:
            message = f"The copy cannot tell whether the keys of {topic} have schema IDs: {error}."
            raise Failure(message, PLAIN_KEYS) from error


class SchemaCheck:
    """Checks that records' schema ids mean the same in the target registry.

    `names` maps source topics to target topics.
    """

    def __init__(self, source: SourceSchemas, target: SchemaSource, names: Mapping[str, str]) -> None:
        self._source = source
        self._target = target
        self._names = names
        self._same: set[SchemaUse] = set()

    def check(self, uses: Iterable[SchemaUse]) -> None:
        """Check that these schema ids mean the same in the registry of the target. Raises SchemasDiffer, Failure."""
        differences = []
        for use in uses:
            if use in self._same:
                continue
            schema = self._source.schemas[use].schema
            target_schema = _find(self._target, use.schema_id, subjects.of_topic(self._names[use.topic], use.part))
            if target_schema and _canonical_form(self._target, target_schema) == _canonical_form(
                self._source.registry, schema
            ):
                self._same.add(use)
            else:
                differences.append(render.schema_differs(use, self._names[use.topic], is_missing=target_schema is None))
        if differences:
            raise SchemasDiffer(render.few_sentences(differences), render.SCHEMA_CHOICES)

    def translate(self, batch: FetchedBatch, selected: list[Record] | None) -> list[Record] | None:
        """Check the schema ids of the batch's records, and return None to leave the records unchanged.

        See `packing.Translate`.
        """
        records = records_with_schemas(batch) if selected is None else selected
        self.check({use: None for record in records for use, _ in self._source.named_by(batch.topic, record)})
        return None


class SchemaTransfer:
    """Registers the records' schemas in the target registry, and rewrites the schema ids in the copied records.

    A source topic's key or value subject maps to the corresponding subject of the target topic. Other subjects keep
    their names. All are registered in the default context. The methods raise Failure.

    on_new_keys  is called with a source topic whose keys will or may get another schema id
    on_loss      is called with a harm that the next registration does. It raises Failure unless the user accepts that
    """

    def __init__(
        self,
        source: SourceSchemas,
        target: RegistryClient,
        names: Mapping[str, str],
        on_new_keys: Callable[[str], None],
        on_loss: Callable[[str], None],
    ) -> None:
        self._source = source
        self._target = target
        self._names = names
        self._on_new_keys = on_new_keys
        self._on_loss = on_loss
        self.registered: dict[SchemaUse, Registered] = {}
        self._references: dict[tuple[str, int], int] = {}

    def subject(self, use: SchemaUse) -> str:
        """Return the subject under which a source schema is registered in the target schema registry."""
        subject = self._source.schemas[use].subject
        if subject in (None, subjects.of_topic(use.topic, use.part)):
            return subjects.of_topic(self._names[use.topic], use.part)
        return str(subject)

    def check(self, uses: Iterable[SchemaUse]) -> None:
        """Check that the source schemas are compatible with their subjects in the target registry.

        The schemas are not registered.

        Only the oldest missing schema of each subject is checked.
        """
        checked = set[str]()
        for use in self._oldest_first(uses):
            subject = self.subject(use)
            schema = self._for_target(self._source.schemas[use].schema, registers=False)
            if subject in checked or (schema and self._target.lookup(subject, schema)):
                continue
            checked.add(subject)
            try:
                reasons = self._target.incompatibilities(subject, schema) if schema else []
            except RegistryError as error:
                reasons = [] if error.status == NOT_FOUND else [error.message]
            if reasons:
                raise SchemasDiffer(*render.schema_rejected(subject, reasons[0]))

    def check_versions(self, uses: Iterable[SchemaUse]) -> None:
        """Report a loss if one of these schemas, or of their references, would follow a newer version of the source."""
        registry = self._source.registry
        if not isinstance(registry, RegistryClient):
            return
        missing = set[tuple[int, str, str]]()  # the version and the subject at the source, and the target's subject
        for use in uses:
            schema, source_subject, version = self._source.schemas[use]
            if self._at_target(self.subject(use), schema):
                continue
            if source_subject is not None:
                missing.add((version, subjects.qualified(schema.context, source_subject), self.subject(use)))
            for referrer in (schema, *referenced_schemas(registry, schema).values()):
                for qualified, number in map(referrer.target, referrer.references):
                    subject = subjects.split(qualified)[1]
                    if not self._at_target(subject, registry.version(qualified, number, deleted=True).schema):
                        missing.add((number, qualified, subject))
        newest = {subject: (qualified, version) for version, qualified, subject in sorted(missing)}
        for subject, (qualified, version) in newest.items():
            # The target's subject may be new, and the source's may not be readable. Neither prevents the copy.
            with suppress(RegistryError):
                latest_version = self._version_at_source(registry, qualified, self._target.version(subject).schema)
                if latest_version > version:
                    self._on_loss(render.older_schema_is_latest(subject, version, latest_version))

    def _version_at_source(self, registry: RegistryClient, subject: str, target_schema: Schema) -> int:
        """Return the version of the source's subject that equals a schema of the target; 0 if there is none."""
        if not target_schema.references:
            at_source = registry.lookup(subject, target_schema.content)
            return at_source.version if at_source else 0
        # A lookup would compare the version numbers of the references, which differ between registries.
        form = _canonical_form(self._target, target_schema)
        for version in sorted(registry.versions(subject), reverse=True):
            if _canonical_form(registry, registry.version(subject, version).schema) == form:
                return version
        return 0

    def check_key_ids(self, uses: Iterable[SchemaUse]) -> None:
        """Report the topics whose keys will or may get another schema id."""
        for use in uses:
            if use in self._source.prefixed_keys and not self._keeps_id(use):
                self._on_new_keys(use.topic)

    def register(self, uses: Iterable[SchemaUse]) -> None:
        for use in self._oldest_first(uses):
            subject = self.subject(use)
            schema_id = self._register(subject, self._source.schemas[use].schema)
            self.registered[use] = Registered(schema_id, self._target.schema_by_id(schema_id, subject).guid)
            if schema_id != use.schema_id and use in self._source.prefixed_keys:
                self._on_new_keys(use.topic)

    def translate(self, batch: FetchedBatch, selected: list[Record] | None) -> list[Record] | None:
        """Return the records with the target registry's schema ids, or None if no id changes.

        See `packing.Translate`.
        """
        records = records_with_schemas(batch) if selected is None else selected
        copies = [self._copy_of(batch.topic, record) for record in records]
        return None if copies == records else copies

    def _copy_of(self, topic: str, record: Record) -> Record:
        copy = record
        for use, frame in self._source.named_by(topic, record):
            if use not in self.registered:
                self.check_versions([use])
                self.register([use])
            copy = schema_ids.with_schema(copy, use.part, frame, self.registered[use])
        return copy

    def _keeps_id(self, use: SchemaUse) -> bool:
        """Return whether a schema is certain to have its source id at the target."""
        if existing := self._at_target(self.subject(use), self._source.schemas[use].schema):
            return existing.id == use.schema_id
        try:
            holder = self._target.schema_by_id(int(use.schema_id), self.subject(use))
            held_form = _canonical_form(self._target, holder)
        except RegistryError:
            return False
        return held_form == _canonical_form(self._source.registry, self._source.schemas[use].schema)

    def _at_target(self, subject: str, schema: Schema) -> SchemaVersion | None:
        """Return the version of the target's subject that has this schema; None if it is missing or unreadable."""
        try:
            translated = self._for_target(schema, registers=False)
            return translated and self._target.lookup(subject, translated)
        except RegistryError:  # the registration reports it, with advice
            return None

    def _oldest_first(self, uses: Iterable[SchemaUse]) -> list[SchemaUse]:
        """Sort schemas by source version, so that a subject's latest version is also latest in the target registry."""
        return sorted(uses, key=lambda use: self._source.schemas[use].version)

    def _register(self, subject: str, schema: Schema) -> int:
        """Register a schema in the target registry, and return its id.

        Read access suffices if the subject already has it.
        """
        translated = self._for_target(schema, registers=True)
        assert translated, "its references were registered"
        try:
            existing = self._target.lookup(subject, translated)
            return existing.id if existing else self._target.register(subject, translated)
        except RegistryError as error:
            raise SchemasDiffer(*render.schema_rejected(subject, error.message)) from error

    def _for_target(self, schema: Schema, *, registers: bool) -> Schema | None:
        """Return the schema with its references rewritten to the target registry's versions.

        Return None if a reference is missing from that registry.
        """
        references = []
        for reference in schema.references:
            place = schema.target(reference)
            subject = subjects.split(place[0])[1]
            if place not in self._references:
                referenced = self._source.registry.version(*place, deleted=True).schema
                version = self._version_at_target(subject, referenced, registers=registers)
                if version is None:
                    return None
                self._references[place] = version
            references.append(Reference(reference.name, subject, self._references[place]))
        return schema.content._replace(references=tuple(references))

    def _version_at_target(self, subject: str, schema: Schema, *, registers: bool) -> int | None:
        if not registers:
            translated = self._for_target(schema, registers=False)
            existing = translated and self._target.lookup(subject, translated)
            return existing.version if existing else None
        schema_id = self._register(subject, schema)
        versions = dict(self._target.subjects_of_id(schema_id, subject))
        if subject not in versions:
            raise Failure(f"The target registry accepted a schema for {subject}, but does not list it.")
        return versions[subject]


def _find(registry: SchemaSource, schema_id: int | str, subject: str) -> Schema | None:
    try:
        if isinstance(schema_id, int):
            return registry.schema_by_id(schema_id, subject)
        return registry.schema_by_guid(schema_id, subject)
    except RegistryError as error:
        if error.status != NOT_FOUND:
            raise
        return None


def _canonical_form(registry: SchemaSource, schema: Schema) -> dict[str, object]:
    """Return a comparable form of a schema and its references.

    Whitespace and the references' subjects and versions are ignored.
    """
    return {name: _content(part) for name, part in {**referenced_schemas(registry, schema), "": schema}.items()}


def _content(schema: Schema) -> object:
    with suppress(ValueError, RecursionError):
        return schema.type, json.loads(schema.text)
    return schema.type, schema.text.split()
