"""The rates of topics as cells of tables, sentences and JSON. In a pipe, a cell is a plain number or a `?`."""

from collections.abc import Iterable
from math import inf

from kcli.commands.topics.traffic.rates import Caveat, Period, Range, Rates, TopicTraffic
from kcli.text.columns import EMPTY_CELL, UNKNOWN_CELL
from kcli.text.tables import is_on_terminal, labelled_lines, table_lines
from kcli.text.units import format_duration, format_size

HEADINGS = ("RECORDS/S", "BYTES/S")
HOT = "hot"
EXPLANATIONS = {
    Caveat.OLD_TIMESTAMPS: "New records have timestamps of the past, or have arrived late.",
    Caveat.IDLE_OR_BACKFILLED: "All timestamps are older than the period. Kafka does not report when records arrived.",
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


def cells(rates: Rates) -> tuple[str, str]:
    return _cell(rates.records, is_size=False), _cell(rates.bytes, is_size=True)


def _cell(bounds: Range, *, is_size: bool) -> str:
    figure = bounds.best_bound
    text = _number(figure)
    if is_size and is_on_terminal():
        text = f"{text} bytes" if 0 < figure < 10 else format_size(round(figure))
    if bounds.value is not None:
        return text
    if not (figure and is_on_terminal()):
        return UNKNOWN_CELL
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


def topic_cells(traffic: TopicTraffic, total: Rates) -> tuple[str, str]:
    return (EMPTY_CELL, EMPTY_CELL) if _idle_time(traffic) else cells(total)


def _idle_time(traffic: TopicTraffic) -> str | None:
    """On a terminal, the age of an idle topic's newest record takes the place of its rates."""
    if traffic.newest_ms is None or not is_on_terminal():
        return None
    return format_duration((traffic.period.end_ms - traffic.newest_ms) // 1000)


def topic_status(traffic: TopicTraffic, total: Rates) -> list[str]:
    if idle_time := _idle_time(traffic):
        return [f"last write {idle_time} ago"]
    return [*([_last(traffic.period)] if traffic.is_shortened else []), *status(total)]


def _last(period: Period) -> str:
    return f"last {format_duration(round(period.duration_ms / 1000))}"


def notes(period: Period, caveats: Iterable[Caveat], *, has_shorter_periods: bool = False) -> list[str]:
    """Say what the rates are based on, and explain the caveats that the table mentions."""
    exception = ", or the time in STATUS" if has_shorter_periods else ""
    lines = labelled_lines("", f"Rates count the records by their timestamps, in the {_last(period)}{exception}.")
    mentioned = set(caveats)
    for caveat, explanation in EXPLANATIONS.items():
        if caveat in mentioned:
            lines += labelled_lines(f"{caveat}: ", explanation)
    return lines


def partition_lines(topic: str, traffic: TopicTraffic) -> list[str]:
    """Format the rates of each partition and their total."""
    if idle_time := _idle_time(traffic):
        text = f"no record has a timestamp in the {_last(traffic.period)}. The newest is {idle_time} old."
        return labelled_lines("", f"Traffic of {topic}: {text}")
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
