"""The statistics of a topic's batches as text and JSON, and the commands that try other producer configs."""

from collections import Counter
from math import ceil, inf

from kcli.commands.topics.traffic.batches import BatchStatistics, percentiles
from kcli.commands.topics.traffic.rates import TopicTraffic
from kcli.text.tables import is_on_terminal, labelled_lines, table_lines
from kcli.text.units import count_of, format_size

# The values for a sweep should be many times as large as its batches, and still quick to consume.
SWEEP_VALUE_BYTES = 10_000_000
SWEEP_OPTIONS = ("--batch-sizes", "131072", "--lingers", "5,100", "--compressions", "none,lz4,zstd", "--acks", "all")
# It separates values that contain line breaks.
VALUE_SEPARATOR = "-NEXT-VALUE-"


def batch_lines(statistics: BatchStatistics) -> list[str]:
    read = format_size(statistics.read_bytes)
    if not statistics.batches:
        return [f"Read {read}, and found no batch as a producer has sent it."]
    batches = "batch" if statistics.batches == 1 else f"{statistics.batches} batches"
    records = count_of(statistics.record_sizes.total(), "record")
    partitions = count_of(len(statistics.partitions), "partition")
    rows = [
        ("Batch size", *map(_size, percentiles(statistics.batch_sizes))),
        ("Records per batch", *map(str, percentiles(statistics.record_counts))),
        ("Record size", *map(_size, percentiles(statistics.record_sizes))),
    ]
    return [
        *labelled_lines("", f"Read {read} for the newest {batches} of {partitions}, with {records}:"),
        *table_lines(("", "MEDIAN", "P99"), rows, right=(1, 2)),
        *labelled_lines("Compression: ", _codecs(statistics)),
        *labelled_lines("Producers: ", _producers(statistics)),
    ]


def _size(count: int) -> str:
    return format_size(count) if is_on_terminal() else str(count)


def _codecs(statistics: BatchStatistics) -> str:
    parts = []
    for codec, use in sorted(statistics.codecs.items(), key=lambda item: -item[1].batches):
        share = f" in {use.batches} of {statistics.batches} batches" if len(statistics.codecs) > 1 else ""
        ratio = "" if codec == "none" else f" (ratio {use.ratio:.1f})"
        parts.append(f"{codec}{ratio}{share}")
    return ", ".join(parts)


def _producers(statistics: BatchStatistics) -> str:
    count = len(statistics.producer_ids)
    if not statistics.batches_without_producer_id:
        return str(count)
    return f"at least {count + 1}; those without idempotence cannot be counted"


def tuning_problem(statistics: BatchStatistics) -> str | None:
    """Return "tiny", "uncompressed" or both, if the batches are that."""
    if not statistics.batches:
        return None
    problems = {"tiny": statistics.are_tiny, "uncompressed": statistics.are_uncompressed}
    return " and ".join(problem for problem, is_present in problems.items() if is_present) or None


def tuning_commands(
    topic: str, traffic: TopicTraffic, statistics: BatchStatistics
) -> tuple[tuple[str, ...], str, tuple[str, ...]]:
    """Return the command that prints the topic's newest values, a file for them, and the sweep that sends them."""
    sizes = statistics.record_sizes
    mean_size = max(1, sum(size * count for size, count in sizes.items()) / sizes.total())
    count = ceil(min(SWEEP_VALUE_BYTES / mean_size, sizes.total()) / len(statistics.partitions))
    partitions = ",".join(map(str, sorted(statistics.partitions)))
    file = f"{topic.lstrip('-')}.values"
    consume: tuple[str, ...] = ("consume", "--topic", topic, "--last", str(count), "--value-format", "bytes")
    if len(statistics.partitions) < len(traffic.partitions):
        consume += ("--partition", partitions)
    sweep: tuple[str, ...] = ("perf", "sweep", "--payload-file", file)
    if statistics.has_line_breaks:
        consume += ("--format", f"%s{VALUE_SEPARATOR}")
        sweep += (f"--payload-delimiter={VALUE_SEPARATOR}",)
    total = traffic.total()
    if rate := total.records.high if total.records.high < inf else total.current:
        sweep += ("--throughput", str(ceil(rate)))
    return consume, file, (*sweep, *SWEEP_OPTIONS)


def batches_data(statistics: BatchStatistics) -> dict[str, object]:
    def distribution(counts: Counter[int]) -> dict[str, int] | None:
        return percentiles(counts)._asdict() if counts else None

    return {
        "bytesRead": statistics.read_bytes,
        "partitions": sorted(statistics.partitions),
        "count": statistics.batches,
        "records": statistics.record_sizes.total(),
        "batchBytes": distribution(statistics.batch_sizes),
        "recordsPerBatch": distribution(statistics.record_counts),
        "recordBytes": distribution(statistics.record_sizes),
        "codecs": {
            codec: {"batches": use.batches, "ratio": round(use.ratio, 3)} for codec, use in statistics.codecs.items()
        },
        "producerIds": len(statistics.producer_ids),
        "batchesWithoutProducerId": statistics.batches_without_producer_id,
    }
