"""The traffic of topics as cells of tables, sentences and JSON. In a pipe, a cell is a plain number or a `?`."""

from collections import Counter
from collections.abc import Iterable
from math import ceil, inf

from kcli.commands.topics.size_cells import UNKNOWN
from kcli.commands.topics.traffic.batches import BatchStatistics, percentiles
from kcli.commands.topics.traffic.rates import Caveat, Period, Range, Rates, TopicTraffic
from kcli.text.tables import is_on_terminal, labelled_lines, table_lines
from kcli.text.units import count_of, format_duration, format_size

HEADINGS = ("RECORDS/S", "BYTES/S")
HOT = "hot"
EXPLANATIONS = {
    Caveat.OLD_TIMESTAMPS: "New records have timestamps of the past.",
    Caveat.FUTURE_TIMESTAMPS: "A record's timestamp is ahead of this machine's clock.",
    Caveat.UNORDERED_TIMESTAMPS: "Many records after the period's first one are no newer than it.",
    Caveat.DELETED: "Records of the period may have been deleted.",
    Caveat.COMPACTED: "Compaction may have removed the period's first records.",
    Caveat.UNKNOWN_CONFIGS: "The topic may be compacted.",
    Caveat.TRANSACTIONS: "The offsets include transaction markers.",
    Caveat.UNKNOWN_PRODUCERS: (
        "The offsets may include transaction markers. Ruling that out needs the Read permission, Kafka 2.8, and a "
        "period of at most a day."
    ),
    Caveat.UNKNOWN_SIZE: "The size of the log does not show the size of the period's records.",
}
# The values for a sweep should be many times as large as its batches, and still quick to consume.
SWEEP_VALUE_BYTES = 10_000_000
SWEEP_OPTIONS = ("--batch-sizes", "131072", "--lingers", "5,100", "--compressions", "none,lz4,zstd", "--acks", "all")
# It separates values that contain line breaks.
VALUE_SEPARATOR = "-NEXT-VALUE-"


def cells(rates: Rates) -> tuple[str, str]:
    return _cell(rates.records, is_size=False), _cell(rates.bytes, is_size=True)


def _cell(bounds: Range, *, is_size: bool) -> str:
    figure = bounds.best_bound
    text = format_size(round(figure)) if is_size and is_on_terminal() and not 0 < figure < 1 else _number(figure)
    if bounds.value is not None:
        return text
    if not (figure and is_on_terminal()):
        return UNKNOWN
    return f">={text}" if bounds.high == inf else f"<={text}"


def _number(rate: float) -> str:
    """Format a rate with at least two digits, so that only an idle log shows 0."""
    if rate >= 100 or not rate:
        return f"{rate:.0f}"
    exponent = int(f"{rate:e}".partition("e")[2])
    return f"{rate:.{max(1, 1 - exponent)}f}"


def status(rates: Rates) -> list[str]:
    """Return why the rates are not known, and the current rate if nothing limits them."""
    parts: list[str] = list(rates.caveats)
    if rates.records.high == inf and rates.current:
        parts.append(f"now {_number(rates.current)}/s")
    return parts


def topic_status(traffic: TopicTraffic, total: Rates) -> list[str]:
    return [*([_last(traffic.period)] if traffic.is_shortened else []), *status(total)]


def _last(period: Period) -> str:
    return f"last {format_duration(round(period.duration_ms / 1000))}"


def notes(period: Period, caveats: Iterable[Caveat]) -> list[str]:
    """Say what the rates are based on, and explain the caveats that the table mentions."""
    basis = f"Rates are means of the {_last(period)}, by the records' timestamps."
    lines = labelled_lines("", f"{basis} BYTES/S is an estimate for one replica, after compression.")
    mentioned = set(caveats)
    for caveat, explanation in EXPLANATIONS.items():
        if caveat in mentioned:
            lines += labelled_lines(f"{caveat}: ", explanation)
    return lines


def partition_lines(topic: str, traffic: TopicTraffic) -> list[str]:
    """Format the rates of each partition and their total."""
    hot = traffic.hot_partitions()
    total = traffic.total()
    rows = [
        (str(index), *cells(rates), ", ".join([*([HOT] if index in hot else []), *status(rates)]))
        for index, rates in traffic.partitions.items()
    ]
    rows.append(("total", *cells(total), ""))
    headings = ("PARTITION", *HEADINGS, *(["STATUS"] if any(row[-1] for row in rows) else []))
    table = table_lines(headings, [row[: len(headings)] for row in rows], right=range(3))
    return [*labelled_lines("", f"Traffic of {topic}:"), *table, *notes(traffic.period, total.caveats)]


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


def rates_data(rates: Rates) -> dict[str, object]:
    return {
        "recordsPerSecond": _rounded(rates.records.value),
        "bytesPerSecond": _rounded(rates.bytes.value),
        "recordsPerSecondRange": [*map(_rounded, rates.records)],
        "bytesPerSecondRange": [*map(_rounded, rates.bytes)],
        "currentOffsetsPerSecond": _rounded(rates.current),
        "caveats": [caveat.value for caveat in rates.caveats],
    }


def _rounded(rate: float | None) -> float | None:
    return None if rate is None or rate == inf else round(rate, 9 if rate < 1 else 3)


def topic_data(traffic: TopicTraffic, total: Rates) -> dict[str, object]:
    return {"periodMs": traffic.period.duration_ms, **rates_data(total)}


def partitions_data(traffic: TopicTraffic) -> dict[int, dict[str, object]]:
    hot = traffic.hot_partitions()
    return {index: rates_data(rates) | {"hot": index in hot} for index, rates in traffic.partitions.items()}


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
