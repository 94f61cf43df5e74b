"""Reads the records that one statement needs, and makes them its tables."""

from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from functools import cache, cached_property, partial
from typing import NamedTuple

import duckdb
import pyarrow

from kcli.client.admin import Admin
from kcli.client.connection import Connection
from kcli.client.connection.registry_configs import URL
from kcli.errors import Failure, few_of
from kcli.printing import print_message
from kcli.records.consoles.schema_census import SchemaCensus
from kcli.records.ranges import options as range_options
from kcli.records.ranges.offset_range import Estimate, OffsetRange, describe_size, total
from kcli.records.ranges.progress import ReadProgressBar
from kcli.records.ranges.reader import RangeReader
from kcli.records.ranges.source import SAMPLED_RANGES, RangeSource
from kcli.records.registry import discovery
from kcli.records.serialization import Notation
from kcli.records.serialization.decoder import RecordDecoder
from kcli.sql import topic_ranges
from kcli.sql.column_types import Typing
from kcli.sql.database import Database
from kcli.sql.declared_types import Declared, Entries
from kcli.sql.field_usage import PARTS
from kcli.sql.plan import Needs
from kcli.sql.record_columns import RecordColumns
from kcli.sql.topic_schemas import TopicSchemas
from kcli.sql.topic_table import TopicTable, publish_for
from kcli.text.units import count_of, format_size

# Records go to the database in chunks. The first ones are small, since a LIMIT may need no more.
FIRST_CHUNK_RECORDS = 1000
MAX_CHUNK_RECORDS = 250_000
MAX_CHUNK_BYTES = 32 << 20
LACKS_SCHEMAS = (
    "The result may be incomplete, because the registry has not delivered a schema.\n"
    f"To query without schemas, add --command-property {URL}="
)
END_EARLY = "To stop one minute after the time range, and miss records that arrived later, add --no-read-to-end."


class ReadOptions(NamedTuple):
    """Options for how `kcli sql` reads topics.

    read_to_end       whether to read past a time range; None: wherever late records are possible
    max_bytes         statements that need more are rejected
    rate              the maximum number of bytes per second
    yes               whether large reads begin without a prompt
    has_command_line  false for the monitor, whose user needs no announcement of a read, and cannot add options
    """

    committed: bool = True
    read_to_end: bool | None = None
    max_bytes: int | None = None
    rate: int | None = None
    yes: bool = False
    has_command_line: bool = True


class Chunk(NamedTuple):
    """A group of one topic's fetched records, as an Arrow table that is ready to load into DuckDB.

    has_maps        whether a schema declares the topic's keys or values to be maps
    records_so_far  the number of records read from all topics
    """

    topic: str
    records: pyarrow.Table
    has_maps: bool
    records_so_far: int
    is_last: bool = False


class TopicReading:
    """Loads the topics that a SQL statement queries into DuckDB tables; `drop` frees the tables."""

    def __init__(
        self, database: Database, connection: Connection, statement: str, needs: Needs, options: ReadOptions
    ) -> None:
        self._database = database
        self._connection = connection
        self._options = options
        self._statement = statement
        self._needs = needs
        self._find_source = cache(partial(discovery.schema_source, connection))
        self._decoder = RecordDecoder(self._find_source, notation=Notation.NUMERIC)
        self._bar = ReadProgressBar()
        self._census = SchemaCensus()
        self._has_only_doubles = False
        self._could_end_early = False
        self._tables = {topic: TopicTable(database, topic, needs.columns) for topic in needs.topics}
        self._records = {
            topic: RecordColumns(table.columns, self._decoder, self._census) for topic, table in self._tables.items()
        }

    def read(self, admin: Admin) -> None:
        for table in self._tables.values():
            table.publish(Typing(self._needs.usage), {})
        self._check_names()
        # A statement that has a row without any record is an aggregate: it needs all of them, whatever its LIMIT.
        may_stop = self._needs.row_limit == 0 or (self._needs.row_limit is not None and self._count_rows() == 0)
        with self._bar, self._open_source() as source:
            ranges = self._choose_ranges(source, admin)
            checks_size_now = self._options.max_bytes is not None and not may_stop
            size = total(source.estimate(ranges).values()) if checks_size_now else source.estimate_roughly(ranges)
            self._announce(ranges, size, may_stop=may_stop)
            chunks = self._read_chunks(source.read(ranges, rate=self._options.rate))
            if may_stop:
                self._load_until_limit(chunks, partial(self._confirm_rough_size, ranges, size))
            else:
                self._confirm(size)
                self._load_all(chunks)
        for line in dict.fromkeys([*self._publish(), *self._problems()]):
            print_message(line)
        if not self.is_complete:
            print_message(LACKS_SCHEMAS)

    @property
    def is_complete(self) -> bool:
        return not self._decoder.lacks_schemas

    def use_doubles(self) -> bool:
        """Give decimals the type DOUBLE, for results that DECIMAL cannot hold. Returns whether any column changed."""
        views = self._view_definitions()
        self._has_only_doubles = True
        self._publish()
        return self._view_definitions() != views

    def drop(self) -> None:
        for table in self._tables.values():
            table.drop()

    def _publish(self) -> list[str]:
        """Create each topic's view, with column types that suit the statement. Return warnings for the user."""
        declared = {topic: self._declared(topic) for topic in self._tables}
        typing = Typing(self._needs.usage, has_only_doubles=self._has_only_doubles)
        return publish_for(self._database, self._statement, self._tables, declared, typing)

    def _declared(self, topic: str) -> dict[str, Declared]:
        return {
            part: self._schemas.declared(topic, part, named.values())
            for part, named in self._records[topic].schemas.items()
            if part in self._needs.columns and self._schemas is not None
        }

    @cached_property
    def _schemas(self) -> TopicSchemas | None:
        source = self._find_source()
        return None if source is None else TopicSchemas(source)

    def _problems(self) -> list[str]:
        lines = [*self._decoder.problems(), *self._census.sentences()]
        uses_schemas = not self._needs.columns.keys().isdisjoint(PARTS)
        return [*lines, *self._schemas.problems] if uses_schemas and self._schemas else lines

    def _view_definitions(self) -> list[str]:
        return [table.definition for table in self._tables.values()]

    def _check_names(self) -> None:
        """Raise an error for unknown table or column names in the SQL statement, before fetching any records.

        The fields of keys and values cannot be checked yet.
        """
        if self._statement.lower().startswith("explain"):
            return
        try:
            self._database.execute(f"EXPLAIN {self._statement}")
        except duckdb.Error as error:
            if isinstance(error, duckdb.CatalogException) or self._needs.columns.keys().isdisjoint(PARTS):
                raise

    def _count_rows(self) -> int | None:
        """Run the statement on the records loaded so far, and return its row count.

        Return None if the statement fails, perhaps because it uses a field that only later records have.
        """
        try:
            return len(self._database.sql(self._statement))
        except duckdb.Error:
            return None

    def _open_source(self) -> RangeSource:
        return RangeSource(self._connection, committed=self._options.committed, notice=print_message)

    def _choose_ranges(self, source: RangeSource, admin: Admin) -> list[OffsetRange]:
        chosen = topic_ranges.find_ranges(source, admin, self._needs.topics, read_to_end=self._options.read_to_end)
        for line in source.open_transactions(chosen.partitions):
            print_message(line)
        self._could_end_early = chosen.could_end_early
        return chosen.ranges

    def _announce(self, ranges: Sequence[OffsetRange], size: Estimate, *, may_stop: bool) -> None:
        amount = f"{'up to ' if may_stop else ''}{describe_size(size)}"
        if self._options.has_command_line:
            print_message(f"Reading {amount} from {count_of(len(ranges), 'partition')} of {few_of(self._tables)}.")

    def _confirm_rough_size(self, ranges: Sequence[OffsetRange], size: Estimate) -> None:
        if self._options.max_bytes is not None and len(ranges) > SAMPLED_RANGES and not size.is_exact:
            # A partition that the rough estimate has left out may have much larger records.
            with self._open_source() as source:
                size = total(source.estimate(ranges).values())
        self._confirm(size)

    def _confirm(self, size: Estimate) -> None:
        max_bytes = self._options.max_bytes
        advice = [END_EARLY] if self._could_end_early and self._options.has_command_line else []
        if max_bytes is not None and size.bytes > max_bytes:
            columns = "partition or offset" if self._could_end_early else "timestamp, partition or offset"
            raise Failure(
                f"The statement would read {format_size(size.bytes)}, but the limit is {format_size(max_bytes)}.",
                " ".join([f"Add a condition on {columns}.", *advice]),
            )
        self._bar.clear()
        range_options.confirm_size(size, yes=self._options.yes, advice=advice)

    def _load_all(self, chunks: Iterator[Chunk]) -> None:
        """Load all record chunks into DuckDB in a worker thread, while the next chunk is fetched and decoded."""
        with ThreadPoolExecutor(1) as thread:
            storing: Future[None] | None = None
            for chunk in chunks:
                if storing is not None:
                    storing.result()
                storing = thread.submit(self._store, chunk)
            if storing is not None:
                storing.result()

    def _load_until_limit(self, chunks: Iterator[Chunk], confirm: Callable[[], None]) -> None:
        """Load records until the statement returns enough rows for its LIMIT.

        The statement is retried whenever the record count has doubled.

        If the first chunk is not enough, the user may be prompted to confirm the size of the read.
        """
        next_try = 0
        for chunk in chunks:
            self._store(chunk)
            if chunk.is_last or chunk.records_so_far < next_try:
                continue
            self._publish()
            if (self._count_rows() or 0) >= (self._needs.row_limit or 0):
                return
            if not next_try:
                confirm()
            next_try = 2 * chunk.records_so_far

    def _store(self, chunk: Chunk) -> None:
        self._tables[chunk.topic].append(chunk.records, has_maps=chunk.has_maps)

    def _read_chunks(self, reader: RangeReader) -> Iterator[Chunk]:
        count = 0
        while not reader.is_finished:
            for fetched in reader.poll_chunks():
                records = self._records[fetched.topic]
                self._bar.update(reader.progress)
                # A chunk for the database ends with the batch that fills it, since a LIMIT may need no more.
                if _has_room(records, count, fetched.stored_count) and records.add_chunk(fetched):
                    continue
                for batch in fetched.batches():
                    records.add(batch)
                    if not _has_room(records, count):
                        count += records.count
                        yield Chunk(batch.topic, records.take(), self._has_maps(batch.topic), count)
        for topic, records in self._records.items():
            count += records.count
            yield Chunk(topic, records.take(), self._has_maps(topic), count, is_last=True)

    def _has_maps(self, topic: str) -> bool:
        return any(
            isinstance(alternative, Entries) for declared in self._declared(topic).values() for alternative in declared
        )


def _has_room(records: RecordColumns, loaded_count: int, added_count: int = 0) -> bool:
    """Return whether the next chunk for the database is still incomplete with `added_count` more records."""
    enough = min(max(loaded_count, FIRST_CHUNK_RECORDS), MAX_CHUNK_RECORDS)
    return records.count + added_count < enough and records.size < MAX_CHUNK_BYTES
