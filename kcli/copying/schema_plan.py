"""Decides before a copy what happens to the schema ids of its records, from the first and the last records."""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from typing import NamedTuple

from kcli.client.pipeline.decoding import Corrupt, FetchedBatch
from kcli.command_line.second_cluster import NamedCluster
from kcli.copying import packing, render, schema_ids
from kcli.copying.registries import SchemaCheck, SchemasDiffer, SchemaTransfer, SourceSchemas
from kcli.copying.schema_ids import SchemaUse
from kcli.errors import ConfigurationError, Failure
from kcli.records.plan.record_filter import RecordFilter
from kcli.records.ranges.offset_range import OffsetRange
from kcli.records.ranges.source import RangeSource
from kcli.records.record_schemas import records_with_schemas
from kcli.records.registry import SchemaSource, discovery
from kcli.records.registry.client import RegistryClient
from kcli.records.serialization import KEY, VALUE
from kcli.records.serialization.decoder import RecordDecoder
from kcli.records.serialization.formats import Format
from kcli_protocol.records.batch import Record

# Bytes to search for schemas before the copy: SEARCHED if every round is checked anyway, SAMPLED otherwise.
SEARCHED_BYTES = 16 << 20
SAMPLED_BYTES = 1 << 18
LAST_OFFSETS = 10


class SchemaRequest(NamedTuple):
    """The options of a copy that concern schemas.

    registers             whether --schemas was given
    new_filter            makes the copy's filter with a decoder
    on_new_keys, on_loss  see `SchemaTransfer`
    """

    source: NamedCluster
    target: NamedCluster
    names: Mapping[str, str]
    registers: bool
    new_filter: Callable[[RecordDecoder], RecordFilter]
    rate: int | None
    on_new_keys: Callable[[str], None]
    on_loss: Callable[[str], None]
    key_format: Format


class SchemaPlan:
    """The plan for a copy's schema ids. Nothing is changed before `register`. Raises SchemasDiffer, Failure.

    translate  the function to apply to each copied batch; None if batches pass through uninspected
    subjects   the subjects under which schemas will be registered, as far as they are known yet
    """

    def __init__(
        self, request: SchemaRequest, source: RangeSource, ranges: Sequence[OffsetRange], warn: Callable[[str], None]
    ) -> None:
        self._request = request
        self._source = source
        self._ranges = ranges
        self._warn = warn
        self.translate: packing.Translate | None = None
        self.subjects: list[str] = []
        self._transfer: SchemaTransfer | None = None
        self._source_schemas: SourceSchemas | None = None
        self._sampled_uses: list[SchemaUse] = []
        self._registry = discovery.schema_source(request.source.connection)
        self._decoder = RecordDecoder(lambda: self._registry, request.key_format, on_outage=_raise)
        self._filter = request.new_filter(self._decoder)
        if request.registers:
            self._plan_transfer()
            return
        with request.target.named_in_failures():
            target = discovery.schema_source(request.target.connection) if request.target.label else self._registry
        if self._registry is not None and target is not None:
            self._plan_check(self._registry, target)
        elif self._registry is not None or target is not None:
            self._plan_without_comparison()

    @property
    def registered_count(self) -> int | None:
        """Return how many target registry schemas the copied records use; None if ids are not rewritten."""
        return len({schema.id for schema in self._transfer.registered.values()}) if self._transfer else None

    def register(self) -> None:
        """Register in the target registry the schemas used by the first and the last records to be copied.

        Other schemas are registered when the copy reaches a record that uses them.
        """
        if self._transfer:
            self._transfer.register(self._sampled_uses)

    def check_copied_keys(self, copied: Sequence[OffsetRange]) -> None:
        """Report the topics whose keys got another schema id in earlier runs, which have copied these ranges."""
        if self._transfer and self._source_schemas:
            last_ranges = {part.topic_partition: part for part in sorted(copied)}
            uses = self._uses(self._source_schemas, _last_offsets(last_ranges.values()), SEARCHED_BYTES)
            self._transfer.check_key_ids(uses)

    def _plan_transfer(self) -> None:
        request = self._request
        if self._registry is None:
            message = (
                "--schemas: no schema registry is configured for the cluster at "
                f"{request.source.connection.description}"
            )
            raise ConfigurationError(message, discovery.HOW_TO_NAME_ONE)
        with request.target.named_in_failures():
            target = discovery.find_registry(request.target.connection)
        if target is None:
            message = (
                "--schemas: no schema registry is configured for the cluster at "
                f"{request.target.connection.description}"
            )
            raise ConfigurationError(message, render.NAME_TARGET_REGISTRY)
        schemas = self._source_schemas = SourceSchemas(self._registry, self._decoder, self._warn, rewrites=True)
        transfer = self._transfer = SchemaTransfer(schemas, target, request.names, request.on_new_keys, request.on_loss)
        sampled_ranges = (self._ranges, _last_offsets(self._ranges))
        samples = (self._uses(schemas, ranges, SEARCHED_BYTES) for ranges in sampled_ranges)
        uses = self._sampled_uses = list({use: None for sample in samples for use in sample})
        transfer.check(uses)
        transfer.check_versions(uses)
        transfer.check_key_ids(uses)
        self.subjects = sorted(set(map(transfer.subject, uses)))
        self.translate = transfer.translate

    def _plan_check(self, registry: SchemaSource, target: SchemaSource) -> None:
        """Check that the schema ids of sampled records refer to the same schemas in the target registry.

        If source and target share a registry, the schemas can differ only if the topics use different schema contexts.
        """
        names = self._request.names
        is_shared = registry is target or (
            isinstance(registry, RegistryClient) and isinstance(target, RegistryClient) and registry.url == target.url
        )
        if is_shared and all(source == name for source, name in names.items()):
            return
        schemas = SourceSchemas(registry, self._decoder, lambda text: None)
        check = SchemaCheck(schemas, target, names)
        limit = SAMPLED_BYTES if is_shared else SEARCHED_BYTES
        try:
            uses = [*self._uses(schemas, self._ranges, limit), *self._uses(schemas, _last_offsets(self._ranges), limit)]
            check.check(dict.fromkeys(uses))
        except SchemasDiffer:
            raise
        except Failure as failure:
            if not is_shared:
                raise ConfigurationError(render.not_compared(failure.message), render.WITHOUT_COMPARISON) from failure
            self._warn(render.not_compared(failure.message))
        self.translate = None if is_shared else check.translate

    def _plan_without_comparison(self) -> None:
        """Reject the records with schema ids, since only one side has a registry with which to check them."""
        if self._registry is not None:
            self._source_schemas = SourceSchemas(self._registry, self._decoder, lambda text: None)
        for ranges in (self._ranges, _last_offsets(self._ranges)):
            for topic, record in self._records(ranges, SEARCHED_BYTES):
                self._reject_schema_id(topic, record)
        self.translate = self._reject_schema_ids

    def _reject_schema_ids(self, batch: FetchedBatch, selected: list[Record] | None) -> None:
        for record in records_with_schemas(batch) if selected is None else selected:
            self._reject_schema_id(batch.topic, record)

    def _reject_schema_id(self, topic: str, record: Record) -> None:
        if self._source_schemas:
            try:
                has_id = any(self._source_schemas.named_by(topic, record))
            except Failure as failure:
                raise ConfigurationError(render.not_compared(failure.message), render.WITHOUT_COMPARISON) from failure
        else:
            parts = (part for part in (KEY, VALUE) if not self._decoder.is_without_schema(part))
            has_id = any(schema_ids.frame_of(record, part) for part in parts)
        if has_id:
            side = "target" if self._source_schemas else "source"
            raise ConfigurationError(render.registry_unknown(topic, side), render.WITHOUT_REGISTRY)

    def _uses(self, schemas: SourceSchemas, ranges: Sequence[OffsetRange], limit: int) -> list[SchemaUse]:
        records = self._records(ranges, limit)
        return list({use: None for topic, record in records for use, _ in schemas.named_by(topic, record)})

    def _records(self, ranges: Sequence[OffsetRange], limit: int) -> Iterator[tuple[str, Record]]:
        """Yield (topic, record) for records that pass the filter and may have a schema id.

        Reads about `limit` bytes, or one second's worth of the rate limit if that is less.
        """
        remaining = min(limit, self._request.rate or limit)
        reader = self._source.read(self._source.existing_parts(ranges), rate=self._request.rate)
        # The copy itself reports the batches that cannot be read.
        reader.skip_corrupt_batches()
        for batch in reader:
            with suppress(Corrupt):
                for record in records_with_schemas(batch):
                    if self._filter.selects_all or self._filter.selects(record, batch.topic):
                        yield batch.topic, record
            remaining -= batch.head.size
            if remaining <= 0:
                return


def _last_offsets(ranges: Iterable[OffsetRange]) -> list[OffsetRange]:
    return [part._replace(start=max(part.start, part.end - LAST_OFFSETS)) for part in ranges]


def _raise(failure: Failure) -> None:
    raise failure
