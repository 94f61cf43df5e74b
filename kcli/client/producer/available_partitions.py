"""The number of partitions of a topic, and which have leaders: a producer needs both before it sends."""

from kcli.client.pipeline import topic_suggestions
from kcli.client.pipeline.network import Network
from kcli.errors import BrokerError, Failure, error_message
from kcli.text.spelling import did_you_mean
from kcli_protocol.errors import ErrorCode

PATIENCE_MS = 1_000  # how long to wait for a topic before notifying the user


class AvailablePartitions:
    """Finds a topic's usable partitions, waiting up to `max_block_ms`. Leaders in `rack` are preferred (KIP-1123)."""

    def __init__(self, network: Network, max_block_ms: int, rack: str | None = None) -> None:
        self._network, self._max_block_ms, self._rack = network, max_block_ms, rack
        self._known: dict[str, tuple[float, int, list[int]]] = {}

    def of(self, name: str) -> tuple[int, list[int]]:
        """Return a topic's partition count, and the partitions available for keyless records.

        Raises Failure, BrokerError.
        """
        entry = self._known.get(name)
        if entry is None or entry[0] != self._network.metadata_at:
            if not self._has_partitions(name):
                self._wait_for(name)
            leaders = self._network.topology.topics[name].leaders
            with_leader = [index for index in leaders if self._network.topology.leader(name, index)]
            racks = self._network.topology.racks
            in_rack = [index for index in with_leader if self._rack and racks[leaders[index].node] == self._rack]
            available = sorted(in_rack or with_leader or leaders)
            entry = self._known[name] = self._network.metadata_at, len(leaders), available
        return entry[1], entry[2]

    def _wait_for(self, name: str) -> None:
        """Wait until the topic is in the metadata. Brokers may create a missing topic, as for Kafka's clients."""
        network = self._network
        start_ms, notice_sent, other_topics = network.timeout_clock_ms(), False, None
        network.keep_metadata_of({name, *self._known})
        previous_view = network.topology.topics.get(name)
        while not self._has_partitions(name):
            view = network.topology.topics.get(name)
            error = view.error if view else 0
            if error == ErrorCode.INVALID_TOPIC_EXCEPTION:
                raise BrokerError(error, f"Invalid topics: [{name}]")
            if error == ErrorCode.TOPIC_AUTHORIZATION_FAILED:
                raise BrokerError(error, f"Not authorized to access topics: [{name}]")
            waited_ms = network.timeout_clock_ms() - start_ms
            if waited_ms >= self._max_block_ms:
                message = f"Topic {name} not present in metadata after {self._max_block_ms} ms."
                raise Failure(message, did_you_mean(name, other_topics or ()))
            if error == ErrorCode.UNKNOWN_TOPIC_OR_PARTITION and other_topics is None:
                other_topics = topic_suggestions.other_topics(network, self._max_block_ms - waited_ms)
                network.keep_metadata_of({name, *self._known}, create=True)
                continue
            if waited_ms > PATIENCE_MS and error and not notice_sent:
                notice_sent = True
                network.notice(f"Topic {name} does not exist yet ({error_message(error).rstrip('.')}); waiting for it")
            if view is not previous_view or not network.in_flight:  # otherwise the last request is still under way
                previous_view = view
                network.refresh_metadata()
            network.poll(min(self._max_block_ms - waited_ms, PATIENCE_MS))
        if other_topics is not None and name not in other_topics:
            message = f"Topic {name} did not exist and was created."
            network.notice(" ".join(filter(None, (message, did_you_mean(name, other_topics)))))

    def _has_partitions(self, name: str) -> bool:
        topics = self._network.topology.topics
        return name in topics and bool(topics[name].leaders)
