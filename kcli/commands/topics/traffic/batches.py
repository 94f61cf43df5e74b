"""Which batches of a topic to read, and the statistics of these batches. Everything here is pure."""

from collections import Counter
from collections.abc import Collection, Iterable, Mapping
from math import ceil
from typing import NamedTuple

from kcli.client.model import TopicPartition
from kcli.client.pipeline.decoding import Corrupt, OldMessageFormat, decompress_records, last_header, split_batches
from kcli.commands.topics.traffic.rates import Log
from kcli.errors import Failure
from kcli_protocol.errors import Rejected
from kcli_protocol.records import body
from kcli_protocol.records.batch import CODECS, HEADER_SIZE, Header

# Decoding more offsets of a topic would take long, and hardly change a percentile.
MAX_OFFSETS = 100_000
# Before compression. This is a quarter of the default batch.size of Java's producer.
TINY_BATCH_BYTES = 4096


class Percentiles(NamedTuple):
    median: int
    p99: int


class SentBatch(NamedTuple):
    """A batch as its producer has sent it.

    plain_bytes   the size of its records before compression
    record_sizes  how many records have each size of key and value
    """

    header: Header
    plain_bytes: int
    record_sizes: Counter[int]
    has_line_breaks: bool


class CodecUse:
    """The batches of one codec, and the bytes of their records before and after compression."""

    def __init__(self) -> None:
        self.batches = 0
        self.plain_bytes = 0
        self.stored_bytes = 0

    @property
    def ratio(self) -> float:
        return self.plain_bytes / self.stored_bytes


class BatchStatistics:
    """Counts the batches that producers have sent."""

    def __init__(self, read_bytes: int) -> None:
        self.read_bytes = read_bytes
        self.partitions: set[int] = set()
        self.batch_sizes = Counter[int]()
        self.record_counts = Counter[int]()
        self.record_sizes = Counter[int]()
        self.codecs: dict[str, CodecUse] = {}
        self.producer_ids: set[int] = set()
        self.batches_without_producer_id = 0
        self.tiny_batches = 0
        self.has_line_breaks = False

    def add(self, partition: int, batches: Iterable[SentBatch]) -> None:
        for header, plain_bytes, record_sizes, has_line_breaks in batches:
            self.partitions.add(partition)
            self.batch_sizes[header.size] += 1
            self.record_counts[header.count] += 1
            self.record_sizes.update(record_sizes)
            self.tiny_batches += plain_bytes < TINY_BATCH_BYTES
            self.has_line_breaks |= has_line_breaks
            use = self.codecs.setdefault(CODECS[header.codec], CodecUse())
            use.batches += 1
            use.plain_bytes += plain_bytes
            use.stored_bytes += header.size - HEADER_SIZE
            if header.producer_id < 0:
                self.batches_without_producer_id += 1
            else:
                self.producer_ids.add(header.producer_id)

    @property
    def batches(self) -> int:
        return self.batch_sizes.total()

    @property
    def are_tiny(self) -> bool:
        return 2 * self.tiny_batches > self.batches

    @property
    def are_uncompressed(self) -> bool:
        return "none" in self.codecs and 2 * self.codecs["none"].batches > self.batches


def percentiles(counts: Counter[int]) -> Percentiles:
    """Return the percentiles of at least one value."""
    values = sorted(counts.elements())
    return Percentiles(values[len(values) // 2], values[len(values) * 99 // 100])


def sent_batches(data: bytes, name: str, end: int) -> list[SentBatch]:
    """Return the producers' batches in a fetch response that begin before the offset `end`. Raises Failure."""
    try:
        last_header(memoryview(data))
        return [
            _decoded(header, batch)
            for header, batch in split_batches(memoryview(data), name)
            # Compaction leaves batches with fewer records than their producer has sent.
            if header.base_offset < end and not header.is_control and header.count > header.last_offset_delta
        ]
    except OldMessageFormat:
        raise Failure("The messages have a format from before Kafka 0.11, which has no batches") from None
    except Rejected as error:
        raise Corrupt("A record batch has invalid records") from error


def _decoded(header: Header, batch: memoryview) -> SentBatch:
    records = decompress_records(header.codec, batch[HEADER_SIZE:])
    sizes = Counter[int]()
    has_line_breaks = False
    for record in body.reader(records, header):
        value = record.value or b""
        sizes[len(record.key or b"") + len(value)] += 1
        has_line_breaks = has_line_breaks or b"\n" in value
    return SentBatch(header, len(records), sizes, has_line_breaks)


def bytes_per_record(batches: Collection[SentBatch]) -> float:
    """Return the mean stored size of a record; 0 without batches."""
    return sum(batch.header.size for batch in batches) / max(1, sum(batch.header.count for batch in batches))


def busiest_partitions(logs: Mapping[int, Log], limit: int) -> dict[int, int]:
    """Return how many of its newest offsets each of the busiest partitions has to offer.

    These are the offsets of the period, so that earlier producers do not count. An idle topic offers all its offsets.
    """
    offsets = {index: min(log.offsets + log.growth, log.later.end - log.start) for index, log in logs.items()}
    if not any(offsets.values()):
        offsets = {index: log.later.end - log.start for index, log in logs.items()}
    return {index: count for index, count in Counter(offsets).most_common(limit) if count > 0}


def offsets_to_read(
    offered: Mapping[TopicPartition, int], record_bytes: float, max_bytes: int
) -> dict[TopicPartition, int]:
    """Reduce all partitions by the same factor, so that each keeps its weight and fills at most half of `max_bytes`."""
    share = min(1, MAX_OFFSETS / sum(offered.values()), max_bytes / 2 / max(1, record_bytes) / max(offered.values()))
    return {partition: ceil(count * share) for partition, count in offered.items()}
