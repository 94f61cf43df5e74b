"""Reads the records that one statement needs, and makes them its tables."""

from collections.abc import Iterator, Sequence
from typing import NamedTuple

import duckdb

from kcli.client import Admin
from kcli.commands.sql import topic_ranges
from kcli.commands.sql.database import Database
from kcli.commands.sql.plan import Needs
from kcli.commands.sql.record_columns import RecordColumns
from kcli.commands.sql.topic_table import PARTS, TopicTable
from kcli.common.ranges import options as range_options
from kcli.common.ranges.offset_range import Estimate, OffsetRange, describe_size, total
from kcli.common.ranges.progress import ReadProgressBar
from kcli.common.ranges.reader import RangeReader
from kcli.common.ranges.source import RangeSource
from kcli.connection import Connection
from kcli.errors import Failure, few_of
from kcli.render.units import count_of, format_size
from kcli.serialization import Notation
from kcli.serialization.decoder import record_decoder

# Records go to the database in chunks. The first ones are small, since a LIMIT may need no more.
FIRST_CHUNK_RECORDS, MAX_CHUNK_RECORDS, MAX_CHUNK_BYTES = 1000, 250_000, 32 << 20
ENDS_BY_TIME = "Reading ends a minute after the time range. To find records that came later, add --read-to-end."


class ReadOptions(NamedTuple):
    """max_bytes: statements that need more are refused. rate: bytes per second. yes: do not ask before large reads"""

    committed: bool = True
    read_to_end: bool = False
    max_bytes: int | None = None
    rate: int | None = None
    yes: bool = False


class TopicReading:
    """The tables of one statement's topics: `read` fills them, and `drop` frees them."""

    def __init__(
        self, database: Database, connection: Connection, statement: str, needs: Needs, options: ReadOptions
    ) -> None:
        self._database, self._connection, self._options = database, connection, options
        self._statement, self._needs = statement, needs
        self._decoder, self._bar = record_decoder(connection, notation=Notation.NUMERIC), ReadProgressBar()
        self._tables = {topic: TopicTable(database, topic, needs.columns) for topic in needs.topics}

    def read(self, admin: Admin) -> None:
        self._publish()
        self._check_names()
        # A statement that has a row without any record is an aggregate: it needs all of them, whatever its LIMIT.
        may_stop = self._needs.row_limit == 0 or (self._needs.row_limit is not None and self._count_rows() == 0)
        source = RangeSource(self._connection, committed=self._options.committed, notice=self._bar.notice)
        with self._bar, source:
            ranges = self._choose_ranges(source, admin)
            size = total(source.estimate(ranges).values())
            self._announce(ranges, size, may_stop=may_stop)
            chunks = self._load_chunks(source.read(ranges, rate=self._options.rate))
            if may_stop:
                self._load_until_limit(chunks, size)
            else:
                self._confirm(size)
                list(chunks)
        for line in (*self._publish(), *self._decoder.problems()):
            self._bar.notice(line)

    def drop(self) -> None:
        for table in self._tables.values():
            table.drop()

    def _publish(self) -> list[str]:
        return [warning for table in self._tables.values() for warning in table.publish()]

    def _check_names(self) -> None:
        """Report mistyped names before anything is read. The fields of keys and values are not known yet."""
        if self._statement.lower().startswith("explain"):
            return
        try:
            self._database.execute(f"EXPLAIN {self._statement}")
        except duckdb.Error as error:
            if isinstance(error, duckdb.CatalogException) or self._needs.columns.keys().isdisjoint(PARTS):
                raise

    def _count_rows(self) -> int | None:
        """The size of the result with the records so far; None: it fails, perhaps for a field of later records."""
        try:
            return len(self._database.sql(self._statement))
        except duckdb.Error:
            return None

    def _choose_ranges(self, source: RangeSource, admin: Admin) -> list[OffsetRange]:
        chosen = topic_ranges.find_ranges(source, admin, self._needs.topics, read_to_end=self._options.read_to_end)
        for line in source.open_transactions(chosen.partitions):
            self._bar.notice(line)
        if chosen.ends_by_time:
            self._bar.notice(ENDS_BY_TIME)
        return chosen.ranges

    def _announce(self, ranges: Sequence[OffsetRange], size: Estimate, *, may_stop: bool) -> None:
        amount = f"{'up to ' if may_stop else ''}{describe_size(size)}"
        self._bar.notice(f"Reading {amount} from {count_of(len(ranges), 'partition')} of {few_of(self._tables)}.")

    def _confirm(self, size: Estimate) -> None:
        max_bytes = self._options.max_bytes
        if max_bytes is not None and size.bytes > max_bytes:
            raise Failure(
                f"The statement has to read {format_size(size.bytes)}, and the limit is {format_size(max_bytes)}.",
                "Add a condition on timestamp, partition or offset.",
            )
        self._bar.clear()
        range_options.confirm_size(size, yes=self._options.yes)

    def _load_until_limit(self, chunks: Iterator[int], size: Estimate) -> None:
        """Try the statement whenever the records have doubled. The user is asked if the first chunk is not enough."""
        next_try = 0
        for count in chunks:
            if count < next_try:
                continue
            self._publish()
            if (self._count_rows() or 0) >= (self._needs.row_limit or 0):
                return
            if not next_try:
                self._confirm(size)
            next_try = 2 * count

    def _load_chunks(self, reader: RangeReader) -> Iterator[int]:
        """Fill the tables; yields the number of records so far after each full chunk."""
        chunks = {topic: RecordColumns(table.columns, self._decoder) for topic, table in self._tables.items()}
        count = 0
        for batch in reader:
            chunk = chunks[batch.topic]
            chunk.add(batch)
            self._bar.show(reader.progress)
            if chunk.count >= min(max(count, FIRST_CHUNK_RECORDS), MAX_CHUNK_RECORDS) or chunk.size >= MAX_CHUNK_BYTES:
                count += chunk.count
                self._tables[batch.topic].append(chunk.take())
                yield count
        for topic, chunk in chunks.items():
            self._tables[topic].append(chunk.take())
