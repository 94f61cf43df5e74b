"""The JSON results of runs, for schemas/output/producer-perf-test and consumer-perf-test.

`histogram.hdr` has all latencies of a run in the format of HdrHistogram's tools: 3 KB, where a list would take 80 KB.
"""

import math
import time
from collections.abc import Mapping
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Any

from kcli.client.connection.properties import (
    HIDDEN,
    hide_kubernetes_secrets,
    hide_secrets,
    hide_url_passwords,
    is_secret,
)
from kcli.perf import hdr_histogram
from kcli.perf.client_option import KAFKA_PYTHON
from kcli.perf.latency_kinds import END_TO_END, SCHEDULE_TO_ACK, SEND_TO_ACK, SHARE_NAMES, Period
from kcli.perf.machine import machine, versions
from kcli.perf.model import MB, SHARES, Latencies, RunStats, StatsWindow, per_second

if TYPE_CHECKING:  # each tool imports only its own client
    from kcli.perf.share_consumer_run import ShareConsumersResult

COUNTS = ("start_ms", "elapsed_ms", "records", "bytes")


def latency_data(latencies: Latencies) -> dict[str, float | None]:
    """Return the average, maximum and percentile latencies in ms, which are null without records."""
    percentiles = dict(zip(SHARE_NAMES, latencies.percentiles(SHARES), strict=True))
    return {
        "avg": finite_or_none(latencies.average_ms),
        "max": latencies.max_us / 1000 if latencies.records else None,
        **{name: value if latencies.records else None for name, value in percentiles.items()},
    }


def finite_or_none(value: float) -> float | None:
    return round(value, 6) if math.isfinite(value) else None


def series(windows: list[StatsWindow]) -> list[dict[str, float | int | None]]:
    return [
        {
            "start_ms": round(window.start_ms, 3),
            "elapsed_ms": round(window.elapsed_ms, 3),
            "records": window.records,
            "bytes": window.bytes,
            "avg_ms": finite_or_none(window.average_ms),
            "max_ms": round(window.max_ms, 3),
        }
        for window in windows
    ]


def stored_windows(result: Period, offset_ms: float = 0.0) -> list[StatsWindow]:
    return [
        StatsWindow(
            start_ms=offset_ms + interval["start_ms"],
            elapsed_ms=interval["elapsed_ms"],
            records=interval["records"],
            bytes=interval["bytes"],
            total_ms=(interval.get("avg_ms") or 0.0) * interval["records"],
            max_ms=interval.get("max_ms", 0.0),
        )
        for interval in result["series"]
    ]


def rates(records: int, size: int, elapsed_ms: float) -> dict[str, float | int | None]:
    return {
        "records": records,
        "bytes": size,
        "elapsed_ms": round(elapsed_ms, 3),
        "records_per_s": finite_or_none(per_second(records, elapsed_ms)),
        "mb_per_s": finite_or_none(per_second(size / MB, elapsed_ms)),
    }


def histogram(latencies: Latencies) -> dict[str, Any]:
    """Encode all latencies. HdrHistogram has no negative values, so `negative_hdr` has their absolute values."""
    counts = latencies.counts.items()
    data = {"unit": "us", "hdr": hdr_histogram.encoded((us, count) for us, count in counts if us >= 0)}
    if negative := [(-us, count) for us, count in counts if us < 0]:
        data["negative_hdr"] = hdr_histogram.encoded(negative)
    return data


def period(stats: RunStats) -> dict[str, Any]:
    """The throughput of a run or of its steady state, and the kinds of latency that it has measured."""
    data: dict[str, Any] = rates(stats.records, stats.bytes, stats.elapsed_ms)
    by_kind = {SEND_TO_ACK: stats.latencies, SCHEDULE_TO_ACK: stats.from_due, END_TO_END: stats.end_to_end}
    for kind, latencies in by_kind.items():
        if latencies.records or latencies is stats.latencies:
            data |= {kind.field: latency_data(latencies), kind.histogram_field: histogram(latencies)}
    return data


def configs(texts: Mapping[str, str]) -> dict[str, str]:
    """Return the client configs sorted by name, with passwords and other secrets masked."""
    return {
        hide_secrets(name): HIDDEN if is_secret(name, text) else hide_url_passwords(hide_kubernetes_secrets(text))
        for name, text in sorted(texts.items())
    }


def metrics(measurements: Mapping[str, float | str]) -> dict[str, Any]:
    """The metrics of --print-metrics, under Kafka's names; empty without it."""
    values = {
        name: finite_or_none(value) if isinstance(value, float) else value
        for name, value in sorted(measurements.items())
    }
    return {"metrics": values} if values else {}


def machine_data(client: object = None) -> dict[str, Any]:
    """The time, the machine and the versions. `client` is the value of --client, if the tool has that option."""
    return {
        "at": datetime.fromtimestamp(time.time_ns() // 10**9, UTC).isoformat(timespec="seconds"),
        "machine": machine(),
        "versions": versions(KAFKA_PYTHON) if client == KAFKA_PYTHON else versions(),
    }


def latency_result(run: RunStats, options: Mapping[str, object], client: Mapping[str, str]) -> dict[str, Any]:
    """The result of e2e-latency."""
    return {
        **machine_data(),
        "run": dict(options),
        "client": configs(client),
        "records": run.latencies.records,
        "elapsed_ms": round(run.elapsed_ms, 3),
        "records_per_s": finite_or_none(per_second(run.latencies.records, run.elapsed_ms)),
        "latency_ms": latency_data(run.latencies),
        "histogram": histogram(run.latencies),
    }


def share_consumer_result(
    run: ShareConsumersResult, options: Mapping[str, object], client: Mapping[str, str]
) -> dict[str, Any]:
    """The result of share-consumer-perf-test, with the options of the run and the configs of its `client`."""
    records, size = (
        sum(consumer.records for consumer in run.consumers),
        sum(consumer.bytes for consumer in run.consumers),
    )
    return {
        "tool": "share-consumer-perf-test",
        **machine_data(),
        "run": dict(options),
        "client": configs(client),
        **rates(records, size, run.elapsed_ms),
        "timed_out": run.timed_out,
        "latency_ms": latency_data(run.waits),
        "consumers": [
            {"client_id": consumer.client_id, **rates(consumer.records, consumer.bytes, run.elapsed_ms)}
            for consumer in run.consumers
        ],
    }
