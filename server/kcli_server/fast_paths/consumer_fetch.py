"""The Fetch fast path for a consumer that reads one partition continuously, each time from a later offset.

It skips decoding the request, planning what to read, the handler, and encoding the response; what is left is a read of
the log. Conditions: no fetch session (librdkafka has none), one partition, read_uncommitted, no rack, a version since
Kafka 3.5, and at least as many committed bytes after the offset as the consumer waits for, in the page cache.

Otherwise `serve` returns None without any effect, and the normal path (`handlers/fetch`) responds.
"""

from kcli_protocol.errors import Rejected
from kcli_protocol.messages.fetch import FetchRequest
from kcli_server.broker.broker import Broker
from kcli_server.broker.partitions.partition import Partition
from kcli_server.broker.request_metrics import FETCH_CONSUMER
from kcli_server.broker.requests.fetch_reader import AT_ONCE_BYTES, READ_COMMITTED, RESPONSE_BYTES
from kcli_server.fast_paths.fetch_response_template import FetchResponseTemplate
from kcli_server.net.service import Bytes
from kcli_server.replication.fetch_sessions import FINAL_EPOCH
from kcli_server.replication.partition_leader import PartitionLeader

NO_SESSION, CONSUMER = 0, -1


class ConsumerFetch:
    __slots__ = ("_clock", "_leader", "_limit", "_min_bytes", "_partition", "_served", "_template")

    def __init__(
        self, broker: Broker, version: int, request: FetchRequest, partition: Partition, leader: PartitionLeader
    ) -> None:
        topic = request.topics[0]
        configured, requested = broker.config.number("fetch.max.bytes"), topic.partitions[0].partition_max_bytes
        self._partition, self._leader = partition, leader
        self._limit = max(min(request.max_bytes, configured, RESPONSE_BYTES, requested), 0)
        self._min_bytes = min(request.min_bytes, self._limit)
        self._template = FetchResponseTemplate(version, NO_SESSION, topic.topic_id, partition.index)
        self._clock, self._served = broker.clock, broker.request_metrics.of_api(FETCH_CONSUMER, version)

    @staticmethod
    def of(broker: Broker, version: int, request: FetchRequest) -> ConsumerFetch | None:
        """Create the fast path for repetitions of this single-partition Fetch, or return None if it is not eligible."""
        topic = request.topics[0]
        requested = topic.partitions[0]
        if (
            request.session_id != NO_SESSION
            or request.session_epoch != FINAL_EPOCH
            or request.replica_state.replica_id != CONSUMER
            or request.isolation_level == READ_COMMITTED  # the response has to list aborted transactions
            or request.rack_id  # another replica may be preferred
            or requested.last_fetched_epoch >= 0
        ):
            return None
        try:
            partition = broker.partition(topic.topic_id, requested.partition)
            return ConsumerFetch(
                broker, version, request, partition, partition.require_leader(requested.current_leader_epoch)
            )
        except Rejected:
            return None

    @property
    def closed(self) -> bool:
        """Whether this fast path is no longer usable, because the partition's leadership has changed."""
        return self._partition.leader is not self._leader

    def serve(self, correlation_id: int, epoch: int, offset: int) -> Bytes | None:
        """Return the response to a consumer's fetch from `offset`, or None if the normal path must handle it."""
        partition, leader = self._partition, self._leader
        log, hw = partition.log, leader.hw
        if (
            partition.leader is not leader
            or epoch != FINAL_EPOCH
            or log.failed
            or not log.log_start_offset <= offset < hw
        ):
            return None
        began_ms = self._clock.now_ms()
        try:
            if log.uncached_parts(offset, self._limit, hw):
                return None
            batches = partition.find(offset, self._limit, hw, at_once=AT_ONCE_BYTES)
        except Rejected:  # the normal path hits the same error, and reports it
            return None
        if not batches.data or len(batches.data) < self._min_bytes:
            return None
        partition.metrics.fetches += 1
        partition.metrics.bytes_out += len(batches.data)
        self._served.count_requests(1, self._clock.now_ms() - began_ms, 0)
        return self._template.frame(correlation_id, hw, partition.lso, log.log_start_offset, batches.data)
