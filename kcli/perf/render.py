"""The output of Kafka's performance tools, exactly as they print it, and the lines that kcli adds to it."""

from collections.abc import Mapping
from decimal import ROUND_HALF_UP, Decimal

from kcli.perf.model import MB, Latencies, RunStats, StatsWindow, per_second
from kcli.text.units import format_size

CONSUMED = (
    "data.consumed.in.MB, MB.sec, data.consumed.in.nMsg, nMsg.sec, rebalance.time.ms, fetch.time.ms, fetch.MB.sec, "
    "fetch.nMsg.sec"
)
HEADER = f"start.time, end.time, {CONSUMED}"
DETAILED_HEADER = f"time, threadId, {CONSUMED}"
# Real records, even JSON logs, rarely shrink to less than this share.
UNLIKELY_COMPRESSION = 0.05


def decimal(value: float, places: int) -> str:
    """Format like Java's %.Nf, which rounds half up from the shortest decimal representation of the number."""
    if value != value:
        return "NaN"
    if value in (float("inf"), float("-inf")):
        return "Infinity" if value > 0 else "-Infinity"
    return str(Decimal(repr(value)).quantize(Decimal(1).scaleb(-places), ROUND_HALF_UP))


def window(stats: StatsWindow) -> str:
    """The line that Kafka's tool prints every few seconds."""
    rate = per_second(stats.records, stats.elapsed_ms)
    speed = per_second(stats.bytes / MB, stats.elapsed_ms)
    return (
        f"{stats.records} records sent, {decimal(rate, 1)} records/sec ({decimal(speed, 2)} MB/sec), "
        f"{decimal(stats.average_ms, 1)} ms avg latency, {decimal(stats.max_ms, 1)} ms max latency."
    )


def total(stats: RunStats, *, steady: bool = False) -> str:
    """Format the producer's final summary line."""
    latencies = stats.latencies
    rate = decimal(per_second(stats.records, stats.elapsed_ms), 6)
    speed = decimal(per_second(stats.bytes / MB, stats.elapsed_ms), 2)
    sent = f"{stats.records}{' steady state' if steady else ''} records sent, {rate} records/sec ({speed} MB/sec)"
    if stats.records and not latencies.records:  # all were sent during the warm-up
        return f"{sent}."
    p50, p95, p99, p999 = map(int, latencies.percentiles())
    return (
        f"{sent}, {decimal(latencies.average_ms, 2)} ms avg latency, {decimal(latencies.max_ms, 2)} ms max latency, "
        f"{p50} ms 50th, {p95} ms 95th, {p99} ms 99th, {p999} ms 99.9th."
    )


def corrected(latencies: Latencies, target: float) -> str:
    """Format latencies corrected for coordinated omission: measured from each record's scheduled send time."""
    p50, p95, p99, p999 = map(int, latencies.percentiles())
    rate = f"{target:.0f}" if target >= 100_000 else f"{target:g}"  # `g` would round a larger one to an exponent
    return (
        f"Counted from the moment when each record was due at {rate} records/sec (corrected for coordinated "
        f"omission): {decimal(latencies.average_ms, 2)} ms avg latency, {decimal(latencies.max_ms, 2)} ms max latency, "
        f"{p50} ms 50th, {p95} ms 95th, {p99} ms 99th, {p999} ms 99.9th."
    )


def metrics(values: Mapping[str, float | str]) -> str:
    """The output of --print-metrics. The values have Kafka's names, `group:name:{tag=value}`."""
    if not values:
        return ""
    width = max(map(len, values))
    rows = [f"{'Metric Name':<{width}}   Value"]
    for name in sorted(values):
        value = values[name]
        rows.append(f"{name:<{width}} : {decimal(value, 3) if isinstance(value, float) else value}")
    return "\n" + "".join(f"{row}\n" for row in rows)


def consumed(size: int, records: int, elapsed_ms: float, joining_ms: int) -> str:
    """Format the columns that follow the start and end times in the consumer's summary row. `size` is in bytes."""
    fetching = int(elapsed_ms) - joining_ms
    columns = [
        decimal(size / MB, 4),
        decimal(per_second(size / MB, elapsed_ms), 4),
        str(records),
        decimal(per_second(records, elapsed_ms), 4),
        str(joining_ms),
        str(fetching),
        decimal(per_second(size / MB, fetching), 4),
        decimal(per_second(records, fetching), 4),
    ]
    return ", ".join(columns)


def steady_consumed(stats: RunStats) -> str:
    rate = decimal(per_second(stats.records, stats.elapsed_ms), 4)
    speed = decimal(per_second(stats.bytes / MB, stats.elapsed_ms), 2)
    return f"{stats.records} steady state records consumed, {rate} records/sec ({speed} MB/sec)."


SHARED = "start.time, end.time, data.consumed.in.MB, MB.sec, nMsg.sec, data.consumed.in.nMsg, fetch.time.ms"


def shared(size: int, records: int, elapsed_ms: float, since: tuple[int, int] = (0, 0)) -> str:
    """Format a share-consumer-perf-test row without its timestamps: MB, MB/s, records/s, records, elapsed ms.

    since  bytes and records before the interval, which do not count for the rates
    """
    columns = [
        decimal(size / MB, 4),
        decimal(per_second((size - since[0]) / MB, elapsed_ms), 4),
        decimal(per_second(records - since[1], elapsed_ms), 4),
        str(records),
        str(int(elapsed_ms)),
    ]
    return ", ".join(columns)


def consumed_since(size: int, records: int, interval: StatsWindow, joining_ms: int) -> str:
    """Format the columns that follow the time in a --show-detailed-stats row: running totals and interval rates."""
    fetching = int(interval.elapsed_ms) - joining_ms
    speed = interval.bytes / MB
    rate = float(interval.records)
    columns = [
        "0",
        decimal(size / MB, 4),
        decimal(per_second(speed, interval.elapsed_ms), 4),
        str(records),
        decimal(per_second(rate, interval.elapsed_ms), 4),
        str(joining_ms),
        str(fetching),
        decimal(per_second(speed, fetching) if fetching > 0 else 0.0, 4),
        decimal(per_second(rate, fetching) if fetching > 0 else 0.0, 4),
    ]
    return ", ".join(columns)


def plain_double(value: float) -> str:
    """A double as Java prints it, with an exponent if Java uses one."""
    if value and not 1e-3 <= abs(value) < 1e7:
        digits, _, exponent = f"{Decimal(repr(value)).normalize():e}".partition("e")
        return f"{digits if '.' in digits else f'{digits}.0'}E{int(exponent)}"
    return repr(value)


def latency_summary(latencies: Latencies, total_ns: int) -> str:
    """The summary of kafka-e2e-latency."""
    average = total_ns / latencies.records / 1000.0 / 1000.0 if latencies.records else float("nan")
    p50, p99, p999 = map(int, latencies.percentiles((0.5, 0.99, 0.999)))
    return f"Avg latency: {decimal(average, 4)} ms\nPercentiles: 50th = {p50}, 99th = {p99}, 99.9th = {p999}\n"


def end_to_end(latencies: Latencies, *, steady: bool = False) -> str:
    """Format the summary of end-to-end latencies, in the style of the producer's."""
    p50, p95, p99, p999 = latencies.percentiles()
    return (
        f"{latencies.records}{' steady state' if steady else ''} records read end to end, "
        f"{decimal(latencies.average_ms, 2)} ms avg latency, "
        f"{decimal(latencies.max_us / 1000, 2)} ms max latency, {decimal(p50, 2)} ms 50th, {decimal(p95, 2)} ms 95th, "
        f"{decimal(p99, 2)} ms 99th, {decimal(p999, 2)} ms 99.9th."
    )


def negative_latencies(latencies: Latencies) -> str:
    return (
        f"{latencies.negative_count:,} of {latencies.records:,} end-to-end latencies are negative, down to "
        f"{min(latencies.counts) / 1000:,.0f} ms. Synchronize the clocks."
    )


def compression_notice(counted_bytes: int, batch_bytes: int) -> str | None:
    """Return a notice if the records compressed so well that the run's MB/sec says little about the brokers."""
    if not 0 < batch_bytes < counted_bytes * UNLIKELY_COMPRESSION:
        return None
    return (
        f"Compression reduced the records to {batch_bytes / counted_bytes:.1%}: the brokers got only "
        f"{format_size(batch_bytes)} of {format_size(counted_bytes)}. Real records are likely to be more varied."
    )


def missing_records(planned: int, acknowledged: int, unconfirmed: int) -> list[str]:
    """Say how many records of a producer may be in the log without an acknowledgement, and how many are not."""
    counts = {"not confirmed, and may have been stored": unconfirmed, "not sent": planned - acknowledged - unconfirmed}
    return [f"{count} of {planned} records were {outcome}." for outcome, count in counts.items() if count]
