"""The columns of the topic list."""

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from kcli import server_files
from kcli.client.model import Partition, TopicDescription
from kcli.commands.topics import size_cells, views
from kcli.commands.topics.size_cells import BYTES, LAST_WRITES, OFFSETS, PartitionSize
from kcli.commands.topics.traffic import rate_render
from kcli.commands.topics.traffic.rates import Rates, TopicTraffic
from kcli.text import columns
from kcli.text.columns import (
    AGE,
    BYTE_RATE,
    COUNT,
    DURATION,
    NAME,
    RATE,
    SIZE,
    UNKNOWN,
    UNLIMITED,
    Column,
    Range,
    Value,
)
from kcli.text.listing import Listing
from kcli.text.quantities import config_with_unit
from kcli.text.tables import is_on_terminal
from kcli.text.units import UNLIMITED_MS
from kcli.topics.plan.internal_topics import POLICY

RETENTION_MS = "retention.ms"
RETENTION_BYTES = "retention.bytes"
RETENTION_CONFIGS = (POLICY, RETENTION_MS, RETENTION_BYTES)
COMPACT = "compact"
# The reads of the columns, besides those of sizes. Without COMPACTION, a count is still known as a bound.
CONFIGS = "configs"
COMPACTION = "compaction"
MOVES = "reassignments"
TRAFFIC = "traffic"
# None if the configs could not be read.
Configs = Mapping[str, str | None] | None


class TopicRow(NamedTuple):
    """A topic in the list. `rates` is the total of `traffic`."""

    described: TopicDescription
    configs: Configs
    sizes: Sequence[PartitionSize]
    traffic: TopicTraffic | None
    rates: Rates
    now_ms: int

    @property
    def name(self) -> str:
        return self.described.topic.name

    @property
    def partitions(self) -> list[Partition]:
        return [views.without_new_replicas(self.described, partition) for partition in self.described.topic.partitions]

    @property
    def last_write_ms(self) -> int | None:
        return size_cells.total_size(self.sizes).last_write_ms


def may_be_compacted(configs: Configs) -> bool:
    return configs is None or COMPACT in (configs.get(POLICY) or "")


def retention_ms(configs: Configs) -> Value:
    """How long records are kept. Without the policy delete, no time removes them."""
    if configs is None or configs.get(POLICY) is None:
        return UNKNOWN
    if not _deletes(configs):
        return UNLIMITED
    limit = _limit(configs, RETENTION_MS)
    return UNKNOWN if limit is None else limit


def retention_text(configs: Configs) -> str:
    """Format the retention, such as "30d" or "compact". A terminal also shows a size limit: "12h or 5GB"."""
    time_ms = retention_ms(configs)
    if configs is None or time_ms == UNKNOWN:
        return columns.UNKNOWN_CELL
    if not _deletes(configs):
        return COMPACT if may_be_compacted(configs) else columns.format_value(UNLIMITED, DURATION)
    limits = [
        config_with_unit(name, str(limit))
        for name in (RETENTION_MS, RETENTION_BYTES)
        if (limit := _limit(configs, name)) not in (None, UNLIMITED)
    ]
    return " or ".join(limits) if limits and is_on_terminal() else columns.format_value(time_ms, DURATION)


def _deletes(configs: Mapping[str, str | None]) -> bool:
    return "delete" in (configs.get(POLICY) or "")


def _limit(configs: Mapping[str, str | None], name: str) -> float | None:
    text = configs.get(name) or ""
    if not text.removeprefix("-").isdecimal():
        return None
    return int(text) if 0 <= int(text) < UNLIMITED_MS else UNLIMITED


def _replica_counts(row: TopicRow) -> list[int]:
    """A cluster that does not report the replicas gives 0."""
    return sorted({len(partition.replicas) for partition in row.partitions}) or [0]


def _replicas_cell(row: TopicRow) -> str | None:
    counts = _replica_counts(row)
    return f"{counts[0]}-{counts[-1]}" if counts[0] and counts[1:] else None


def _piped_total(total: int | None) -> str | None:
    """A pipe gets a plain number or a question mark, and no bound."""
    if is_on_terminal():
        return None
    return columns.UNKNOWN_CELL if total is None else str(total)


def _status(row: TopicRow) -> str:
    traffic = rate_render.topic_status(row.traffic, row.rates) if row.traffic else ()
    return ", ".join(filter(None, (views.problem_counts(row.partitions), *traffic)))


def _rate(low: float, high: float) -> Value:
    return low if low == high else Range(low, high)


def _rate_cell(row: TopicRow, index: int) -> str | None:
    return rate_render.topic_cells(row.traffic, row.rates)[index] if row.traffic else None


def _other_column(name: str) -> Column[TopicRow] | None:
    if name == TRAFFIC:
        return TOPICS.column("bytes/s")
    if name not in server_files.topic_configs():
        return None

    def value(row: TopicRow) -> str | Range | None:
        return (row.configs or {}).get(name, UNKNOWN)

    return columns.config_column(name, value, [CONFIGS], is_number=server_files.is_numeric_config(name))


TOPICS = Listing[TopicRow](
    "topic",
    [
        Column("topic", lambda row: row.name, NAME),
        Column("partitions", lambda row: len(row.described.topic.partitions), COUNT, priority=2),
        Column("replicas", lambda row: _replica_counts(row)[0] or UNKNOWN, COUNT, _replicas_cell, 1, [MOVES]),
        Column(
            "retention",
            lambda row: retention_ms(row.configs),
            DURATION,
            lambda row: retention_text(row.configs),
            priority=3,
            reads=[CONFIGS],
            words=[COMPACT],
        ),
        Column(
            "records",
            lambda row: size_cells.record_count(row.sizes, may_be_compacted=may_be_compacted(row.configs)),
            COUNT,
            lambda row: _piped_total(size_cells.total_size(row.sizes).records),
            priority=4,
            reads=[OFFSETS, COMPACTION],
        ),
        Column(
            "size",
            lambda row: size_cells.byte_count(row.sizes),
            SIZE,
            lambda row: _piped_total(size_cells.total_size(row.sizes).bytes),
            priority=5,
            reads=[BYTES],
        ),
        Column(
            "last-write",
            lambda row: size_cells.write_age_ms(row.last_write_ms, row.now_ms),
            AGE,
            lambda row: size_cells.write_cell(row.last_write_ms, row.now_ms),
            reads=[OFFSETS, LAST_WRITES],
            is_default=False,
        ),
        Column(
            "records/s",
            lambda row: _rate(*row.rates.records),
            RATE,
            lambda row: _rate_cell(row, 0),
            reads=[TRAFFIC],
            is_default=False,
        ),
        Column(
            "bytes/s",
            lambda row: _rate(*row.rates.bytes),
            BYTE_RATE,
            lambda row: _rate_cell(row, 1),
            reads=[TRAFFIC],
            is_default=False,
        ),
        Column("status", _status, reads=[MOVES], hides_if_empty=True),
    ],
    _other_column,
)
# In a pipe, and beside the traffic, these figures are shown only on request.
SHORT_TOPICS = TOPICS._replace(
    columns=[
        column._replace(is_default=False) if column.name in ("retention", "records", "size") else column
        for column in TOPICS.columns
    ]
)
