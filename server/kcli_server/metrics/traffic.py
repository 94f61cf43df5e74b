"""Metrics of the traffic of topics, and of requests."""

from collections import Counter
from collections.abc import Iterator
from operator import attrgetter

from kcli_protocol.errors import ErrorCode
from kcli_server.broker.broker import Broker
from kcli_server.broker.request_metrics import FETCH_CONSUMER, FETCH_FOLLOWER, ApiMetrics
from kcli_server.metrics.metric import COUNT, NO_TAGS, Metric, Samples, Tags, counter, gauge
from kcli_server.model.duration_histogram import DurationHistogram, DurationSummary, summary

TOPICS = "kafka.server:type=BrokerTopicMetrics"
REQUESTS = "kafka.network:type=RequestMetrics"
OF_TOPICS = (
    ("MessagesInPerSec", "messages_in", "Records produced."),
    ("BytesInPerSec", "bytes_in", "Bytes produced."),
    ("BytesOutPerSec", "bytes_out", "Bytes consumed."),
    ("TotalProduceRequestsPerSec", "produces", "Batches received."),
    ("TotalFetchRequestsPerSec", "fetches", "Partition fetches."),
    ("FailedProduceRequestsPerSec", "failed_produces", "Batches rejected as invalid."),
    ("FailedFetchRequestsPerSec", "failed_fetches", "Failed partition fetches."),
    ("TotalShareFetchRequestsPerSec", "share_fetches", "Partition fetches by share groups."),
    ("FailedShareFetchRequestsPerSec", "failed_share_fetches", "Failed partition fetches by share groups."),
    (
        "TotalShareAcknowledgementRequestsPerSec",
        "share_acknowledgements",
        "Partitions acknowledged by members of share groups.",
    ),
    (
        "FailedShareAcknowledgementRequestsPerSec",
        "failed_share_acknowledgements",
        "Rejected acknowledgements of share group members.",
    ),
)
REPLICATED = (
    ("ReplicationBytesInPerSec", "replicated_in", "Bytes fetched from leaders."),
    ("ReplicationBytesOutPerSec", "replicated_out", "Bytes sent to followers."),
)
FETCHES = {FETCH_CONSUMER: "FetchConsumer", FETCH_FOLLOWER: "FetchFollower"}
TIMES = (
    ("TotalTimeMs", "total", "Request latency in milliseconds, from arrival to response."),
    ("LocalTimeMs", "local", "Processing time on this node, in milliseconds."),
    ("RemoteTimeMs", "remote", "Time spent waiting for other nodes, records or members, in milliseconds."),
    ("ThrottleTimeMs", "throttled", "Time for which a quota throttled a client, in milliseconds."),
)


def of_topics(broker: Broker) -> Iterator[Metric]:
    traffic = broker.replica_manager.topic_stats
    total = traffic.total
    topics = list(traffic)
    for name, field, help_ in OF_TOPICS:
        value = attrgetter(field)
        samples: list[tuple[Tags, int]] = [(NO_TAGS, value(total))]
        # A topic appears with its first event, as with Apache Kafka.
        samples += [
            ((("topic", topic),), value(topic_traffic)) for topic, topic_traffic in topics if value(topic_traffic)
        ]
        yield Metric(f"{TOPICS},name={name}", help_, samples, COUNT)
    for name, field, help_ in REPLICATED:
        yield Metric(f"{TOPICS},name={name}", help_, [(NO_TAGS, getattr(total, field))], COUNT)


def of_sessions(broker: Broker) -> Iterator[Metric]:
    """Metrics of fetch sessions and share sessions."""
    shares = list(broker.share_partitions.sessions)
    name = "kafka.server:type=FetchSessionCache,name=IncrementalFetchSessionEvictionsPerSec"
    yield counter(name, "Fetch sessions evicted from the cache.", broker.fetch_sessions.evicted)
    for bean, help_, value in (
        ("FetchSessionCache,name=NumIncrementalFetchSessions", "Fetch sessions.", len(broker.fetch_sessions)),
        ("ShareSessionCache,name=ShareSessionsCount", "Share sessions.", len(shares)),
        (
            "ShareSessionCache,name=SharePartitionsCount",
            "Partitions in share sessions.",
            sum(len(session.partitions) for session in shares),
        ),
    ):
        yield gauge(f"kafka.server:type={bean}", help_, value)


def of_requests(broker: Broker, delays_ms: list[float]) -> Iterator[Metric]:
    """Yield the request rate, error and latency metrics of each API.

    `delays_ms` are the event loop's delays. They are reported as RequestQueueTimeMs, since requests wait in the
    kernel's buffers during these delays.
    """
    requests = [(title, version, served) for name, version, served in broker.request_metrics for title in titles(name)]
    versions = Counter[tuple[str, int]]()
    errors = Counter[tuple[str, str]]()
    for title, version, served in requests:
        versions[title, version] += served.count
        errors[title, "NONE"] += served.count - served.failed
        for code, times in served.errors.items():
            errors[title, ErrorCode(code).name] += times
    yield Metric(
        f"{REQUESTS},name=RequestsPerSec",
        "Requests answered. Fetch includes those of consumers and followers.",
        [((("request", title), ("version", str(version))), count) for (title, version), count in versions.items()],
        COUNT,
    )
    yield Metric(
        f"{REQUESTS},name=ErrorsPerSec",
        "Errors in responses; NONE: responses without an error.",
        [((("request", title), ("error", error)), count) for (title, error), count in errors.items() if count],
        COUNT,
    )
    now_ms = broker.clock.now_ms()
    for name, field, help_ in TIMES:
        yield Metric(f"{REQUESTS},name={name}", help_, _times([(t, s) for t, _, s in requests], field, now_ms))
    queued = summary(len(delays_ms), Counter(map(round, delays_ms)).items())
    yield Metric(
        f"{REQUESTS},name=RequestQueueTimeMs",
        "Event loop delay in milliseconds, which adds to request latency.",
        [((("request", title),), queued) for title in dict.fromkeys(title for title, _, _ in requests)],
    )


def titles(name: str) -> tuple[str, ...]:
    """Return the `request` tag values under which Kafka's metrics count an API, such as FetchConsumer and Fetch."""
    return (FETCHES[name], "Fetch") if name in FETCHES else (name.title().replace("_", ""),)


def _times(requests: list[tuple[str, ApiMetrics]], field: str, now_ms: int) -> Samples:
    by_title: dict[str, list[ApiMetrics]] = {}
    for title, served in requests:
        by_title.setdefault(title, []).append(served)
    for title, counters in by_title.items():
        yield (("request", title),), merged([(getattr(counter, field), counter.count) for counter in counters], now_ms)


def merged(times: list[tuple[DurationHistogram, int]], now_ms: int) -> DurationSummary:
    """Merge the latency histograms of several request types into one summary.

    `times` has a (histogram, request count) pair for each type.
    """
    recent = Counter[float]()
    for histogram, count in times:
        recent.update(histogram.recent(count, now_ms))
    return summary(sum(count for _, count in times), recent.items())
