"""Sends closed batches to the leaders of their partitions, several at a time, with retries.

partition_queue.py has the rules for order and retries, partition_sender.py encodes the requests.
"""

import math
from collections.abc import Callable, Sequence
from typing import NamedTuple
from uuid import UUID

from kcli.client.model import TopicPartition
from kcli.client.pipeline import decoding
from kcli.client.pipeline.api_versions import TOPIC_IDS
from kcli.client.pipeline.broker_connection import BrokerConnection
from kcli.client.pipeline.client_configs import ProducerConfig
from kcli.client.pipeline.encoding import Batch
from kcli.client.pipeline.meter import CLIENT
from kcli.client.pipeline.network import FOREVER_MS, Network
from kcli.client.pipeline.stop_signals import DeferredStop
from kcli.client.pipeline.topology import STALE_METADATA, leaderless_notice
from kcli.client.producer.leader_watch import LeaderWatch
from kcli.client.producer.partition_queue import (
    ABANDONED,
    IN_THE_LOG,
    TOO_LARGE,
    BufferUse,
    Outcome,
    PartitionQueue,
    QueuedBatch,
)
from kcli.client.producer.partition_sender import PartitionSender, ProduceOptions, send_together
from kcli.client.producer.produce_request import EXPIRED, ProduceResult
from kcli.client.producer.producer_id import ProducerIdSource
from kcli.client.producer.queue_index import QueueIndex
from kcli.errors import error_message
from kcli.system import cpus
from kcli_protocol.api_keys import ApiKey
from kcli_protocol.ids import ZERO_UUID

MOST_AT_ONCE = 16  # batches that are created between two polls while the maximum is in flight
AMPLE_BYTES = 1 << 18  # a backlog that is large enough to keep the connections busy
EASE_MS = 100.0  # the longest wait for the backlog to shrink
QUICK_POLLS = 40  # checks for a response before sleeping: waking up takes longer than these
FULL_POLL_MS = 2.0  # how often a busy producer attends to timers, metadata and new connections
BATCH_OVERHEAD_BYTES = 64  # the largest overhead of a batch in a request, without the topic's name
EXPIRE_MS = 50.0  # the precision of the delivery timeout
ELECTION_MS = 2_000.0  # how long a partition may have no leader before the user is notified
PARTLY_INVALID = "Failed to append record because it was part of a batch which had one more more invalid records"

# The default of buffer.memory.
KEPT_HEAP_BYTES = 1 << 25


class FailedRecords(NamedTuple):
    """Records whose delivery to a partition failed or was not confirmed, each as (key, value, reason)."""

    topic: str
    partition: int
    records: Sequence[tuple[bytes | None, bytes | None, str]]
    error: int  # Kafka's error code
    may_be_in_log: bool = False  # an attempt had an unknown outcome, so sending them again may duplicate them


def _keep_freed_memory() -> None:
    """Let malloc reuse the memory of delivered batches: new pages from the system cost more than encoding a batch.

    glibc keeps twice the size of the largest block that was freed. The pages of this block are never touched.
    """
    bytes(KEPT_HEAP_BYTES // 2)


class Sender:
    """Sends a producer's batches to the partition leaders, with retries.

    If `offsets` is true, the batches passed to the `delivered` callback have their base offset.
    """

    def __init__(
        self,
        network: Network,
        config: ProducerConfig,
        failed: Callable[[FailedRecords], None],
        delivered: Callable[[str, int, Batch], None],
        identity: ProducerIdSource | None,
        offsets: bool,
    ) -> None:
        self._network = network
        self._configs = config
        self._failed = failed
        self._delivered = delivered
        self._queues: dict[tuple[str, int], PartitionQueue] = {}  # a plain tuple is cheaper to create
        self._active: dict[PartitionQueue, None] = {}  # queues that are not empty
        self._index = QueueIndex[PartitionQueue]()
        self._buffer_use = BufferUse()
        self._partition_senders: dict[PartitionQueue, PartitionSender] = {}
        self._topic_ids: dict[PartitionQueue, UUID] = {}  # that each queue has last sent to
        self._senders_made_for = 0, 0  # the state that the senders were created for
        self._leaderless_since_ms: dict[PartitionQueue, float] = {}  # infinite once the user has been notified
        self._flushing = False
        self._wants_offsets = offsets
        self._linger_ms = float(config.linger_ms)  # how long open batches wait at present
        self._expire_ms = 0.0
        self._has_new_results = False  # a batch was delivered or given up since `poll` was called
        self._producer_ids = identity or ProducerIdSource(network, config)
        self._max_burst = min(config.in_flight, MOST_AT_ONCE)
        self._leader_watch = LeaderWatch(network) if config.adapts_to_link else None
        self.repeated_count = 0  # the records that may be stored twice, since there is no idempotence
        self.hold: DeferredStop | None = None  # checked during every wait
        _keep_freed_memory()

    @property
    def has_pending(self) -> bool:
        """Whether any batch is waiting to be sent, or for its response."""
        return bool(self._active)

    @property
    def unconfirmed_count(self) -> int:
        """The number of pending records that may already be in the log."""
        return sum(queue.unconfirmed_count for queue in self._active)

    @property
    def held_bytes(self) -> int:
        """Return the total size of the closed record batches that the producer has not delivered yet."""
        return self._buffer_use.held_bytes

    @property
    def _has_one_broker(self) -> bool:
        """Return whether the cluster has a single broker, in which case busy polling is faster than sleeping.

        Several brokers take longer to respond, and on a shared machine busy polling would take CPU time from them.
        """
        return len(self._network.topology.nodes) == 1

    @property
    def _is_poll_due(self) -> bool:
        return self._network.now_ms() >= self._network.polled_ms + FULL_POLL_MS

    def _queue_of(self, topic: str, partition: int) -> PartitionQueue:
        queue = self._queues.get((topic, partition))
        if queue is None:
            queue = PartitionQueue(topic, partition, self._configs, self._buffer_use, self._index)
            self._queues[topic, partition] = queue
        self._active.setdefault(queue)
        return queue

    def poll(self, timeout_ms: float) -> set[int]:
        """Send what is due, and wait for responses. Returns the watched files of the network that are ready."""
        if self.hold:
            self.hold.check()
        if timeout_ms > 0:
            now_ms = self._network.now_ms()  # a batch that becomes due from now on must end the wait
            self._has_new_results = False
            while self._send_ready() and not self._configs.acks:
                self._network.flush()  # data accepted by the sockets makes room for more, and no response reports it
            if self._flushing and not self._active:
                # Without acknowledgements no response ends the wait.
                self._network.flush()
                if not self._network.has_unsent_data:
                    return set()
            self._expire()
            queues = self._index.with_next_timers(now_ms, min(self._configs.linger_ms, self._configs.delivery_ms))
            wake_times = [time_ms for queue in queues for time_ms in queue.wake_times()]
            wake_times.append(self._producer_ids.next_ms)
            if self._leader_watch and self._active:
                wake_times.append(self._leader_watch.next_ms)
            next_ms = [time_ms - now_ms for time_ms in wake_times if time_ms > now_ms]
            # The caller may be waiting for just these results, and nothing else would end the wait.
            timeout_ms = 0 if self._has_new_results else min([timeout_ms, *next_ms])
        ready = self._network.poll(timeout_ms)
        if self._network.now_ms() >= self._expire_ms:  # not in each of thousands of polls a second
            self._expire()
        self._send_ready()
        self._network.flush()
        return ready

    def request_producer_id(self) -> bool:
        """Request the producer id if one is missing, and return whether the producer can send without waiting."""
        if self._configs.idempotence and self._producer_ids.producer is None:
            self._producer_ids.request_id()
            return self._producer_ids.transactional_id is not None  # its id came from the coordinator, at its start
        return True

    def flush(self, timeout_ms: float = math.inf) -> bool:
        """Send all buffered records, and return whether all Produce responses arrived within `timeout_ms`.

        With acks=0 there are none, so the last flush must be followed by `Network.wait_until_read`.
        """
        self._flushing = True
        deadline_ms = self._network.now_ms() + timeout_ms
        self._linger_ms = 0.0
        # A queue is active but empty if its records could not be encoded. No response would remove it.
        self._active = {queue: None for queue in self._active if not queue.is_empty}
        try:
            while self._active or self._network.has_unsent_data:
                remaining_ms = deadline_ms - self._network.now_ms()
                if remaining_ms <= 0:
                    return False
                self.poll(min(remaining_ms, FOREVER_MS))
        finally:
            self._flushing = False
            self._linger_ms = float(self._configs.linger_ms)
        return True

    def reduce_backlog(self) -> None:
        """Briefly wait until most queued batches are sent. For callers that produce as fast as possible.

        Data that is sent soon after it was created is still in the CPU cache. Open batches stay open, since the caller
        is about to fill them: with many partitions, each would be sent with one or two records.
        """
        self._linger_ms = math.inf
        try:
            if self._is_poll_due:
                self.poll(0)  # the latency of a batch ends when its response is read
            self._wait_for_small_backlog()
        finally:
            self._linger_ms = float(self._configs.linger_ms)

    def _wait_for_small_backlog(self) -> None:
        # Each connection needs batches for all requests in flight, and a burst to replace the acknowledged batches.
        batch_count = (self._configs.in_flight + self._max_burst) * self._network.connection_count
        target_bytes = max(AMPLE_BYTES, batch_count * self._configs.batch_size)
        quick_polls = QUICK_POLLS if self._configs.acks and self._has_one_broker else 0
        deadline_ms = self._network.now_ms() + EASE_MS
        empty_polls = 0
        while (held_bytes := self.held_bytes) > target_bytes and (
            remaining_ms := deadline_ms - self._network.now_ms()
        ) > 0:
            if empty_polls < quick_polls:
                self._exchange(has_new_batches=False)
            else:
                self.poll(remaining_ms)
            empty_polls = 0 if self.held_bytes < held_bytes else empty_polls + 1
            if 0 < empty_polls < quick_polls:
                cpus.yield_cpu()  # the broker may be waiting for this CPU

    def _exchange(self, *, has_new_batches: bool) -> None:
        """Process Produce responses and send ready batches, without blocking.

        This is cheaper than `poll`, which it calls only every few milliseconds.
        """
        if self._is_poll_due:
            self.poll(0)
        elif self._network.receive() or has_new_batches or self._network.has_unsent_data:
            self._send_ready()
            self._network.flush()

    def abandon(self) -> None:
        """Give up all batches that are not in flight, since their transaction will be aborted."""
        for queue in list(self._active):
            queue.close()
            for batch in queue.remove_expired(float("inf")):
                self._give_up(queue, batch, ABANDONED)
            if queue.is_empty:
                self._active.pop(queue, None)

    def _expire(self) -> None:
        now_ms = self._network.now_ms()
        self._expire_ms = now_ms + EXPIRE_MS
        if self._leader_watch:
            self._leader_watch.check(self._active)
        for queue in self._index.with_next_timers(now_ms, self._configs.delivery_ms):
            for batch in queue.remove_expired(now_ms):
                waited_ms = round(now_ms - batch.created_ms)
                self._give_up(
                    queue,
                    batch,
                    f"Expiring {batch.encoded.count} record(s) for {queue.topic}-{queue.partition}:"
                    f"{waited_ms} ms has passed since batch creation",
                )
            if queue.is_empty:
                self._active.pop(queue, None)

    def _send_ready(self) -> bool:
        """Send the batches that are ready. Returns whether there were any."""
        if self._active:
            self.request_producer_id()
        if self._producer_ids.must_abandon:
            self.abandon()
        now_ms = self._network.now_ms()
        any_sent = False
        self._network.receive_after_pause(now_ms)
        if self._leader_watch:  # a new leader must get the batches that its predecessor has not acknowledged first
            self._leader_watch.check(self._active)
        if len(self._active) == 1:
            (queue,) = self._active
            sender = None if queue.has_nothing_to_send(now_ms, self._linger_ms) else self._ready_sender(queue)
            while sender and (room := sender.room) and (batches := self._next_batches(sender, now_ms, room)):
                sender.send(batches, now_ms)
                any_sent = True
            return any_sent
        while self._send_one_each(now_ms):
            any_sent = True
        return any_sent

    def _send_one_each(self, now_ms: float) -> bool:
        """Send one Produce request to each ready broker, with at most one batch per partition.

        Return whether any request was sent.
        """
        requests: dict[BrokerConnection, list[tuple[PartitionSender, QueuedBatch]]] = {}
        sizes: dict[BrokerConnection, int] = {}
        full = set[BrokerConnection]()  # they take no further batch now, while thousands of queues may be due
        self._drop_outdated_senders()
        for queue in self._index.due(now_ms, self._linger_ms):
            sender = self._partition_senders.get(queue) or self._new_sender(queue)
            if sender is None or (connection := sender.connection) in full:
                continue
            size = sizes.get(connection, 0) + queue.next_size + BATCH_OVERHEAD_BYTES + len(queue.topic)
            has_room = size <= self._configs.max_request if connection in requests else sender.room > 0
            if not has_room:
                full.add(connection)
                if len(full) == len(self._network.topology.nodes):
                    break
            elif self._producer_ids.prepare(queue):
                for batch in self._next_batches(sender, now_ms, 1):
                    self._index.on_sent(queue)
                    requests.setdefault(connection, []).append((sender, batch))
                    sizes[connection] = size
        for batches in requests.values():
            if len(batches) == 1:
                batches[0][0].send([batches[0][1]], now_ms)
            else:
                send_together(batches, now_ms)
        return bool(requests)

    def _next_batches(self, sender: PartitionSender, now_ms: float, max_batches: int) -> list[QueuedBatch]:
        batches = sender.queue.next_batches(now_ms, max_batches, self._linger_ms)
        if not batches and sender.queue.is_empty:  # its open batch had no records
            self._active.pop(sender.queue, None)
        for batch in batches:
            batch.leader = sender.leader
            if batch.may_be_in_log and not (self._configs.idempotence or batch.is_repeated):
                batch.is_repeated = True
                self.repeated_count += batch.encoded.count
            if self._network.meter:
                self._network.meter.add(CLIENT, "queue", now_ms - batch.created_ms)
        return batches

    def _ready_sender(self, queue: PartitionQueue) -> PartitionSender | None:
        """Return the PartitionSender of a queue that has something to send, or None if it has to wait."""
        self._drop_outdated_senders()
        sender = self._partition_senders.get(queue) or self._new_sender(queue)
        return sender if sender and sender.room and self._producer_ids.prepare(queue) else None

    def _drop_outdated_senders(self) -> None:
        state = self._network.changes, self._producer_ids.produce_version
        if self._senders_made_for != state:
            self._senders_made_for = state
            self._partition_senders.clear()

    def _report_leaderless(self, queue: PartitionQueue) -> None:
        """Notify the user once of partitions that have had no leader for longer than an election takes."""
        now_ms = self._network.now_ms()
        since_ms = self._leaderless_since_ms
        if now_ms - since_ms.setdefault(queue, now_ms) >= ELECTION_MS:
            unreported = [
                leaderless for leaderless in since_ms if since_ms[leaderless] < math.inf and leaderless in self._active
            ]
            since_ms |= dict.fromkeys(unreported, math.inf)
            self._network.notice(
                leaderless_notice([TopicPartition(leaderless.topic, leaderless.partition) for leaderless in unreported])
            )

    def _new_sender(self, queue: PartitionQueue) -> PartitionSender | None:
        """Create the sender for a partition's leader.

        Returns None if there is no leader, or no connection to it yet.
        """
        network = self._network
        producer_ids = self._producer_ids
        configs = self._configs
        leader = network.topology.leader(queue.topic, queue.partition)
        if leader is None:
            network.refresh_metadata()
            self._report_leaderless(queue)
            return None
        self._leaderless_since_ms.pop(queue, None)
        connection = network.connection_to(leader.node)
        if connection is None:
            return None
        topic = network.topology.topics[queue.topic].topic
        if self._topic_ids.get(queue, topic.id) != topic.id:
            queue.on_topic_lost()
        self._topic_ids[queue] = topic.id
        version = min(
            connection.version(ApiKey.PRODUCE), producer_ids.produce_version, TOPIC_IDS - (topic.id == ZERO_UUID)
        )
        options = ProduceOptions(
            configs.acks,
            configs.request_timeout_ms,
            configs.in_flight,
            producer_ids.attributes,
            producer_ids.transactional_id,
            self._wants_offsets,
            configs.adapts_to_link,
        )
        sender = self._partition_senders[queue] = PartitionSender(
            queue, leader.node, connection, version, topic, options, self._on_result
        )
        return sender

    def _on_result(self, queue: PartitionQueue, batches: Sequence[QueuedBatch], result: ProduceResult) -> None:
        """Handle the broker's result for these batches, which may be NO_RESPONSE."""
        if result.error in IN_THE_LOG:
            if self._leader_watch:
                self._leader_watch.on_acknowledged(batches[-1].leader)
            queue.on_delivered(batches)
            self._has_new_results = True
            for batch in batches:
                encoded = batch.encoded._replace(offset=result.base_offset) if self._wants_offsets else batch.encoded
                self._delivered(queue.topic, queue.partition, encoded)
        else:
            for batch in batches:
                self._on_error(queue, batch, result)
        if queue.is_empty:
            self._active.pop(queue, None)

    def _on_error(self, queue: PartitionQueue, batch: QueuedBatch, result: ProduceResult) -> None:
        if result.error in STALE_METADATA:
            self._network.refresh_metadata()
        if queue.on_error(batch, result.error, self._network.now_ms()) is Outcome.FAILED:
            self._give_up(queue, batch, result.message or error_message(result.error), result)
        elif self._network.meter:
            self._network.meter.retried(queue.topic, batch.encoded.count, split=result.error in TOO_LARGE)

    def _give_up(self, queue: PartitionQueue, batch: QueuedBatch, reason: str, result: ProduceResult = EXPIRED) -> None:
        self._has_new_results = True
        reasons = {index: message or reason for index, message in result.record_errors}
        default_reason = PARTLY_INVALID if reasons else reason
        failed_records = [
            (record.key, record.value, reasons.get(index, default_reason))
            for index, record in enumerate(decoding.own_records(batch.encoded))
        ]
        self._failed(FailedRecords(queue.topic, queue.partition, failed_records, result.error, batch.may_be_in_log))
