"""The measurements of a producer or consumer, under the names of Kafka's metrics.

Rates and averages are for the whole run; Kafka's are for its last samples, at most a minute. Metrics that are not
measured are left out instead of shown as zero:

    commit-id                                   not known to a build
    failed-authentication-*, buffer-exhausted-* either ends the run with a message
    successful-authentication-no-reauth-total   about old brokers
    record-size-max                             not measured in the hot path
    failed-rebalance-*, partition-*-latency-*   about rebalance listeners, which no tool has
    commit-sync-*, committed-*, poll-idle-*     about calls that no tool makes
Source: the monitoring chapter of Apache Kafka's documentation, producer and consumer metrics.
"""

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from kcli import __version__
from kcli.client.consumer.group.group_configs import CLASSIC
from kcli.client.pipeline.meter import CLIENT, NOTHING, Measurements

NS_PER_MS = 1_000_000
# The last two are for offsets committed in a transaction and for two-phase commits, which no tool uses: zeros.
TRANSACTIONS = ("init", "begin", "commit", "abort", "send-offsets", "prepare")
NODE, TOPIC, PARTITION = "node-id=", "topic=", ", partition="  # these distinguish the kinds of scopes


class _Metric(NamedTuple):
    """Defines how a Kafka client metric, `name`, is computed from a series of samples that kcli collects.

    `word` is the name of the series, `of` is the statistic to take (such as "average"), and `factor` scales it.
    """

    name: str
    word: str
    of: str
    factor: float = 1.0


def _total_and_rate(name: str, word: str, of: str) -> tuple[_Metric, ...]:
    return _Metric(f"{name}-total", word, of), _Metric(f"{name}-rate", word, f"{of} a second")


def _avg_and_max(name: str, word: str) -> tuple[_Metric, ...]:
    return _Metric(f"{name}-avg", word, "average"), _Metric(f"{name}-max", word, "largest")


_TRAFFIC = (
    *_total_and_rate("incoming-byte", "response", "total"),
    *_total_and_rate("outgoing-byte", "request", "total"),
    *_total_and_rate("request", "request", "times"),
    *_total_and_rate("response", "response", "times"),
    *_avg_and_max("request-size", "request"),
)
_OF_A_NODE = (*_TRAFFIC, *_avg_and_max("request-latency", "latency"))
_RECORDS = (
    *_total_and_rate("record-error", "error", "total"),
    *_total_and_rate("record-retry", "retry", "total"),
    *_total_and_rate("record-send", "records", "total"),
)
_NETWORK = (
    *_TRAFFIC,
    *_total_and_rate("successful-authentication", "authenticated", "times"),
    *_total_and_rate("successful-reauthentication", "again", "times"),  # always zero: connections do not reauthenticate
    *_total_and_rate("failed-reauthentication", "again", "times"),
    *_avg_and_max("reauthentication-latency", "again"),
    *_total_and_rate("connection-close", "connection-close", "times"),
    *_total_and_rate("connection-creation", "connection-creation", "times"),
    *_total_and_rate("select", "wait", "times"),
    *_total_and_rate("network-io", "operation", "times"),
    _Metric("connection-count", "connections", "total"),
    _Metric("io-wait-time-ns-avg", "wait", "average", NS_PER_MS),
    _Metric("io-wait-time-ns-total", "wait", "total", NS_PER_MS),
    _Metric("io-wait-ratio", "wait", "share"),
    _Metric("io-time-ns-avg", "io", "average", NS_PER_MS),
    _Metric("io-time-ns-total", "io", "total", NS_PER_MS),
    _Metric("io-ratio", "io", "share"),
)
_CLIENT = (
    *_NETWORK,
    *_RECORDS,
    *_avg_and_max("request-latency", "latency"),
    *_avg_and_max("batch-size", "batch"),
    *_total_and_rate("batch-split", "split", "times"),
    *_avg_and_max("produce-throttle-time", "produce throttle"),
    *_avg_and_max("record-queue-time", "queue"),
    _Metric("buffer-available-bytes", "buffer-available", "total"),
    _Metric("buffer-total-bytes", "buffer-total", "total"),
    _Metric("bufferpool-wait-time-ns-total", "room", "total", NS_PER_MS),
    _Metric("bufferpool-wait-ratio", "room", "share"),
    _Metric("compression-rate-avg", "compression", "average"),
    _Metric("flush-time-ns-total", "flush", "total", NS_PER_MS),
    _Metric("metadata-age", "metadata-age", "average"),
    _Metric("record-size-avg", "plain", "a record"),
    _Metric("records-per-request-avg", "records", "a request"),
    _Metric("requests-in-flight", "in-flight", "total"),
    _Metric("metadata-wait-time-ns-total", "metadata wait", "total", NS_PER_MS),
    *(_Metric(f"txn-{what}-time-ns-total", f"txn {what}", "total", NS_PER_MS) for what in TRANSACTIONS),
    _Metric("waiting-threads", "waiting", "total"),  # only one thread uses the producer
)
_OF_A_TOPIC = (
    *_RECORDS,
    *_total_and_rate("byte", "batch", "total"),
    _Metric("compression-rate", "compression", "average"),
)


# The metrics about fetched records, for the client, a topic or a partition.
_READ = (
    *_total_and_rate("bytes-consumed", "bytes", "total"),
    *_total_and_rate("records-consumed", "records", "total"),
    *_avg_and_max("fetch-size", "fetched"),
    _Metric("records-per-request-avg", "records", "a request"),
)
_FETCHES = (
    *_READ,
    *_total_and_rate("fetch", "Fetch", "times"),
    *_avg_and_max("fetch-latency", "Fetch"),
    *_avg_and_max("fetch-throttle-time", "fetch throttle"),
    _Metric("records-lag-max", "lag", "largest"),
    _Metric("records-lead-min", "lead", "largest", -1),
)
_POLLS = (*_avg_and_max("time-between-poll", "between polls"), _Metric("last-poll-seconds-ago", "poll ago", "total"))
_OF_A_PARTITION = (
    _Metric("preferred-read-replica", "near", "node"),
    _Metric("records-lag", "lag now", "total"),
    *_avg_and_max("records-lag", "lag"),
    _Metric("records-lead", "lead now", "total"),
    _Metric("records-lead-avg", "lead", "average", -1),
    _Metric("records-lead-min", "lead", "largest", -1),
)
_MEMBER = (
    _Metric("assigned-partitions", "assigned", "total"),
    *_total_and_rate("commit", "OffsetCommit", "times"),
    *_avg_and_max("commit-latency", "OffsetCommit"),
    *_total_and_rate("heartbeat", "Heartbeat", "times"),
    _Metric("heartbeat-response-time-max", "Heartbeat", "largest"),
    *_total_and_rate("join", "JoinGroup", "times"),
    *_avg_and_max("join-time", "JoinGroup"),
    *_total_and_rate("sync", "SyncGroup", "times"),
    *_avg_and_max("sync-time", "SyncGroup"),
    _Metric("last-heartbeat-seconds-ago", "heartbeat ago", "total"),
)
_REBALANCES = (
    _Metric("rebalance-total", "rebalance", "times"),
    _Metric("rebalance-rate-per-hour", "rebalance", "times a second", 3600),
    _Metric("rebalance-latency-total", "rebalance", "total"),
    *_avg_and_max("rebalance-latency", "rebalance"),
    _Metric("last-rebalance-seconds-ago", "rebalance ago", "total"),
)


def producer_metrics(
    counted: Measurements, client: Mapping[str, str], elapsed_ms: float, started_ms: int
) -> Mapping[str, float | str]:
    """The metrics of a producer with the configs `client`, by their full names, `group:name:{tags}`."""
    lists = {"": ("producer-metrics", _CLIENT), NODE: ("producer-node-metrics", _OF_A_NODE)}
    lists[TOPIC] = "producer-topic-metrics", _OF_A_TOPIC
    return _all([lists], counted, client, elapsed_ms, started_ms)


def consumer_metrics(
    counted: Measurements, client: Mapping[str, str], elapsed_ms: float, started_ms: int, *, protocol: str | None
) -> Mapping[str, float | str]:
    """Like `producer_metrics`, for a consumer. `protocol` is its group protocol, or None without a group."""
    network = {"": ("consumer-metrics", _NETWORK + _POLLS), NODE: ("consumer-node-metrics", _OF_A_NODE)}
    group = "consumer-fetch-manager-metrics"
    fetches = {"": (group, _FETCHES), TOPIC: (group, _READ), PARTITION: (group, _OF_A_PARTITION)}
    # With KIP-848 a member cannot see when a rebalance begins or ends.
    member = _MEMBER + _REBALANCES * (protocol == CLASSIC)
    coordinator = {"": ("consumer-coordinator-metrics", member)} if protocol else {}
    return _all([network, fetches, coordinator], counted, client, elapsed_ms, started_ms)


def share_metrics(
    counted: Measurements, client: Mapping[str, str], elapsed_ms: float, started_ms: int
) -> Mapping[str, float | str]:
    """As `producer_metrics`, for a share consumer: only network metrics."""
    network = {"": ("consumer-metrics", _NETWORK), NODE: ("consumer-node-metrics", _OF_A_NODE)}
    return _all([network], counted, client, elapsed_ms, started_ms)


def _all(
    groups: Sequence[Mapping[str, tuple[str, tuple[_Metric, ...]]]],
    counted: Measurements,
    client: Mapping[str, str],
    elapsed_ms: float,
    started_ms: int,
) -> Mapping[str, float | str]:
    """Return all client metrics, keyed by Kafka's `group:name:{tags}`.

    Each item of `groups` maps a scope (client, node, topic or partition) to a metric group's name and its metrics.
    """
    client_tag = f"client-id={client['client.id']}"
    metrics: dict[str, float | str] = {
        f"app-info:start-time-ms:{{{client_tag}}}": str(started_ms),
        f"app-info:version:{{{client_tag}}}": __version__,
    }
    # Every connection has been authenticated, if the protocol requires that.
    if client.get("security.protocol", "PLAINTEXT").upper() != "PLAINTEXT":
        counted = {**counted, (CLIENT, "authenticated"): counted.get((CLIENT, "connection-creation"), NOTHING)}
    for scope in sorted({CLIENT} | {scope for scope, _ in counted}):
        kind = next((kind for kind in (PARTITION, NODE, TOPIC) if kind in scope), CLIENT)
        tags = f"{client_tag}, {scope}" if scope else client_tag
        for group_by_kind in groups:
            if kind in group_by_kind:
                group, group_metrics = group_by_kind[kind]
                metrics |= _group(
                    group, tags, scope=scope, metrics=group_metrics, counted=counted, elapsed_ms=elapsed_ms
                )
    metrics[f"kafka-metrics-count:count:{{{client_tag}}}"] = float(len(metrics) + 1)
    return metrics


def _group(
    group: str, tags: str, scope: str, metrics: tuple[_Metric, ...], counted: Measurements, elapsed_ms: float
) -> dict[str, float | str]:
    requests = (counted.get((scope, "produce")) or counted.get((scope, "fetched"), NOTHING)).times
    records = counted.get((scope, "records"), NOTHING).total
    lifetime_ms = counted.get((scope, "lived"), NOTHING).total
    values: dict[str, float | str] = {}
    for name, word, of, factor in metrics:
        series = counted.get((scope, word), NOTHING)
        kinds = {
            "times": float(series.times),
            "total": series.total,
            "average": series.average,
            "largest": series.largest,
            "times a second": 1000 * series.times / elapsed_ms if elapsed_ms else 0.0,
            "total a second": 1000 * series.total / elapsed_ms if elapsed_ms else 0.0,
            "a request": series.total / requests if requests else float("nan"),
            "share": series.total / lifetime_ms if lifetime_ms else 0.0,
            "a record": series.total / records if records else float("nan"),
        }
        values[f"{group}:{name}:{{{tags}}}"] = int(series.total) if of == "node" else float(kinds[of] * factor)
    return values
