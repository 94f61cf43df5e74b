"""Finds the schemas that records reference, for commands that copy records to another cluster."""

from contextlib import suppress

from kcli.client.pipeline.decoding import FetchedBatch, has_leading_zero
from kcli.records.registry import RegistryError, RegistryUnreachable, SchemaSource, subjects
from kcli.records.registry.client import RegistryClient
from kcli.records.registry.directory import SchemaDirectory, SchemaId
from kcli.records.serialization.framing import HEADER_ENDING
from kcli_protocol.records.batch import Record


def records_with_schemas(batch: FetchedBatch) -> list[Record]:
    """Return a batch's records, or an empty list if a quick scan of its bytes rules out schema ids. Raises Corrupt."""
    if batch.head.is_control:
        return []
    return batch.records_at(lambda data: None if HEADER_ENDING in data or has_leading_zero(data) else ())


def versions_of(source: SchemaSource, schema_id: SchemaId, context: str, topic_subject: str) -> list[tuple[str, int]]:
    """Return the (subject, version) pairs that have a schema of this context, with the topic's subject first.

    Decoding does not need them, so the list is empty if the registry rejects the request.
    """
    versions: list[tuple[str, int]] = []
    if isinstance(source, SchemaDirectory):
        versions = source.versions_of(schema_id, context)
    elif isinstance(source, RegistryClient):
        with suppress(RegistryError, RegistryUnreachable):
            places = [(context, schema_id)] if isinstance(schema_id, int) else source.ids_of_guid(schema_id)
            for context_of_id, number in places:
                versions += source.subjects_of_id(number, subjects.qualified(context_of_id, topic_subject))
    return sorted(versions, key=lambda version: subjects.split(version[0])[1] != topic_subject)
