"""Sends the batches of one partition to its leader: usually alone in a request, or with other partitions' batches.

The parts that single-batch requests have in common are encoded once. A PartitionSender is valid for one connection and
one state of the metadata: when either changes, the producer creates new senders. Responses to earlier requests still
arrive at the old sender.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from functools import cached_property
from typing import NamedTuple

from kcli.client.model import TopicPartition
from kcli.client.pipeline.broker_connection import BrokerConnection
from kcli.client.pipeline.meter import CLIENT
from kcli.client.pipeline.topology import Topic
from kcli.client.producer import produce_request
from kcli.client.producer.partition_queue import PartitionQueue, QueuedBatch
from kcli.client.producer.produce_request import NO_RESPONSE, SENT, ProduceResult
from kcli_protocol.api_keys import ApiKey
from kcli_protocol.messages.produce import ProduceResponse

# The result applies to each of the batches.
OnResult = Callable[[PartitionQueue, Sequence[QueuedBatch], ProduceResult], None]

# A request's timeout is extended by the time that it takes on a slow link, but stays below the delivery timeout.
SLOW_LINK_BYTES_PER_MS = 15
MAX_TRANSFER_MS = 70_000


class ProduceOptions(NamedTuple):
    """The options that all batches of a producer share."""

    acks: int
    timeout_ms: int
    in_flight: int  # requests per connection that wait for their responses
    attributes: int  # attributes of every batch
    transactional_id: str | None
    wants_offsets: bool  # whether the offsets of batches are needed
    adapts_to_link: bool  # whether a large request gets more time

    def deadline_ms(self, now_ms: float, size: int) -> float:
        """Return the time by which the response to a request of `size` bytes has to begin."""
        transfer_ms = min(size / SLOW_LINK_BYTES_PER_MS, MAX_TRANSFER_MS) if self.adapts_to_link else 0
        return now_ms + self.timeout_ms + transfer_ms


class PartitionSender:
    """Sends one partition's batches to its leader. `on_result` gets each batch's result, or NO_RESPONSE.

    Batches are sent and reported several at a time: in Python, the calls for a batch of 16 KB cost more than its bytes.
    """

    def __init__(
        self,
        queue: PartitionQueue,
        leader: int,
        connection: BrokerConnection,
        version: int,
        topic: Topic,
        options: ProduceOptions,
        on_result: OnResult,
    ) -> None:
        self.queue = queue
        self.leader = leader
        self.connection = connection
        self.version = version
        self.topic = topic
        self.options = options
        self.on_result = on_result
        self._in_flight: list[QueuedBatch] = []

    @cached_property
    def _request(self) -> produce_request.SingleBatchRequest:
        """Most partitions of a wide topic never need this, because their batches share requests."""
        options = self.options
        return produce_request.SingleBatchRequest(
            self.version, options.acks, options.timeout_ms, self.topic, self.queue.partition, options.transactional_id
        )

    @property
    def room(self) -> int:
        """Return how many more Produce requests may be sent now, given max.in.flight and throttling."""
        connection = self.connection
        if connection.muted_until_ms:
            return 0
        if not self.options.acks:  # only the socket shows how much the broker accepts
            return 0 if connection.has_unsent_data else self.options.in_flight
        return max(self.options.in_flight - connection.in_flight, 0)

    def send(self, batches: Sequence[QueuedBatch], now_ms: float) -> None:
        """Send record batches to the leader, each in a separate Produce request."""
        options = self.options
        encode = self._request.encode
        requests = [encode(batch.pieces(options.attributes)) for batch in batches]
        if options.acks:
            self._in_flight += batches
            deadline_ms = options.deadline_ms(now_ms, max([batch.size for batch in batches]))
            self.connection.request_encoded(ApiKey.PRODUCE, self.version, requests, deadline_ms, self._on_responses)
        else:
            self.connection.request_encoded(ApiKey.PRODUCE, self.version, requests, 0, None)
            self.on_result(self.queue, batches, SENT)

    def _on_responses(self, bodies: Sequence[memoryview | None]) -> None:
        batches = self._in_flight[: len(bodies)]  # responses arrive in order
        del self._in_flight[: len(bodies)]
        offsets = self._request.success_offsets(bodies)
        if self.connection.meter:
            for _ in offsets:
                self.connection.meter.add(CLIENT, "produce throttle", 0)
        if self.options.wants_offsets:
            for batch, offset in zip(batches, offsets, strict=False):
                self.on_result(self.queue, (batch,), SENT._replace(base_offset=offset))
        elif offsets:
            self.on_result(self.queue, batches[: len(offsets)], SENT)
        for at in range(len(offsets), len(bodies)):
            self.on_result(self.queue, (batches[at],), self._result(bodies[at]))

    def _result(self, body: memoryview | None) -> ProduceResult:
        if body is None:
            return NO_RESPONSE
        return _read_results(self.connection, self.version, body, (self.topic,)).get(
            self.queue.topic_partition, NO_RESPONSE
        )


def _read_results(
    connection: BrokerConnection, version: int, body: memoryview, topics: Iterable[Topic]
) -> dict[TopicPartition, ProduceResult]:
    """The broker's result for each batch of a request."""
    response: ProduceResponse = connection.decode_response(ApiKey.PRODUCE, version, body)
    if connection.meter:
        connection.meter.add(CLIENT, "produce throttle", response.throttle_time_ms)
    return produce_request.read_results(response, {topic.id: topic.name for topic in topics})


def send_together(batches_to_send: Sequence[tuple[PartitionSender, QueuedBatch]], now_ms: float) -> None:
    """Send batches of several partitions with the same leader in one request."""
    (first_sender, _) = batches_to_send[0]
    version = min(sender.version for sender, _ in batches_to_send)
    connection = first_sender.connection
    options = first_sender.options
    batches: dict[Topic, list[tuple[int, produce_request.BatchPieces]]] = {}
    for sender, batch in batches_to_send:
        batches.setdefault(sender.topic, []).append((sender.queue.partition, batch.pieces(options.attributes)))
    body = produce_request.encode_request(version, options.acks, options.timeout_ms, batches, options.transactional_id)

    def pass_on(results: Mapping[TopicPartition, ProduceResult], default: ProduceResult) -> None:
        for sender, batch in batches_to_send:
            sender.on_result(sender.queue, (batch,), results.get(sender.queue.topic_partition, default))

    def on_response(bodies: Sequence[memoryview | None]) -> None:
        (body,) = bodies
        pass_on(_read_results(connection, version, body, batches) if body is not None else {}, NO_RESPONSE)

    deadline_ms = options.deadline_ms(now_ms, sum([batch.size for _, batch in batches_to_send]))
    connection.request_encoded(ApiKey.PRODUCE, version, [body], deadline_ms, on_response if options.acks else None)
    if not options.acks:
        pass_on({}, SENT)
