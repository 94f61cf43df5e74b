"""BrokerTopicStats: records, bytes and requests of the topics on this node."""

from collections.abc import Iterator

from kcli_protocol.errors import ErrorCode

NORMAL_ERRORS = (
    ErrorCode.CORRUPT_MESSAGE,
    ErrorCode.KAFKA_STORAGE_ERROR,
    ErrorCode.MESSAGE_TOO_LARGE,
    ErrorCode.RECORD_LIST_TOO_LARGE,
)


class BrokerTopicMetrics:
    """The counters of one topic, or of several together.

    messages_in, bytes_in    appended by this node as the leader
    bytes_out                sent to consumers
    replicated_in, _out      bytes from leaders, and to followers
    produces, fetches        partitions in requests, except those that are idle in a fetch session
    failed_produces          batches that were rejected because of their content
    failed_fetches           reads that failed on this broker
    share_fetches, _acknowledgements   partitions in requests of share groups, including failed ones
    """

    __slots__ = (
        "bytes_in",
        "bytes_out",
        "failed_fetches",
        "failed_produces",
        "failed_share_acknowledgements",
        "failed_share_fetches",
        "fetches",
        "messages_in",
        "produces",
        "replicated_in",
        "replicated_out",
        "share_acknowledgements",
        "share_fetches",
    )

    def __init__(self) -> None:
        self.messages_in = self.bytes_in = self.bytes_out = self.replicated_in = self.replicated_out = 0
        self.produces = self.fetches = self.failed_produces = self.failed_fetches = 0
        self.share_fetches = self.share_acknowledgements = 0
        self.failed_share_fetches = self.failed_share_acknowledgements = 0

    def count_rejected(self, code: ErrorCode) -> None:
        """Count a rejected batch as a produce request.

        As in Apache Kafka, routine errors do not count as failed requests.
        """
        self.produces += 1
        self.failed_produces += code not in NORMAL_ERRORS

    def add(self, other: BrokerTopicMetrics) -> None:
        for name in self.__slots__:
            setattr(self, name, getattr(self, name) + getattr(other, name))


class BrokerTopicStats:
    """The broker's counters by topic. Removed topics still count toward the total, which never decreases."""

    def __init__(self) -> None:
        self._topics: dict[str, BrokerTopicMetrics] = {}
        self._removed = BrokerTopicMetrics()

    def of_topic(self, topic: str) -> BrokerTopicMetrics:
        metrics = self._topics.get(topic)
        if metrics is None:
            metrics = self._topics[topic] = BrokerTopicMetrics()
        return metrics

    def forget(self, topic: str) -> None:
        self._removed.add(self._topics.pop(topic, BrokerTopicMetrics()))

    def __iter__(self) -> Iterator[tuple[str, BrokerTopicMetrics]]:
        return iter(list(self._topics.items()))

    @property
    def total(self) -> BrokerTopicMetrics:
        total = BrokerTopicMetrics()
        for metrics in (self._removed, *self._topics.values()):
            total.add(metrics)
        return total
