"""Appends what a leader sent, and fetches again, while one partition of the fetch session is written to.

Under load each response holds the next batches of that partition, and the next request changes only the offset. Both
are handled as soon as the response is received: its batches are appended from the receive buffer, and the next request
is sent. This skips decoding the response, the fetcher's task, and encoding the request. Conditions: all partitions
followed from this leader are in sync, one of them is written to, a version since Kafka 3.5, and a log that need not be
synced before it takes the batches.

Otherwise `next_request` returns None, and the normal path (`broker.replication.replica_fetcher`) handles the response.
The same happens if the next request differs in more than its offset; the normal path then ignores the batches that were
appended here.
"""

from collections.abc import Callable, Collection, Mapping

from kcli_protocol.errors import Rejected
from kcli_protocol.ids import BrokerEpoch, TopicIdPartition
from kcli_protocol.messages.fetch import FetchRequest, PartitionData
from kcli_server.broker.partitions.partition import Partition
from kcli_server.fast_paths.fetch_request_pattern import FetchRequestTemplate
from kcli_server.fast_paths.fetch_response_template import FetchResponseReader
from kcli_server.replication.fetch_session_handler import FetchSessionHandler
from kcli_server.replication.fetch_sessions import FIRST_EPOCH


class FetchFromLeader:
    __slots__ = (
        "_broker_epoch",
        "_catching_up",
        "_core",
        "_epoch",
        "_on_response",
        "_partition",
        "_reader",
        "_requested",
        "_session",
        "_template",
    )

    def __init__(
        self,
        request: FetchRequest,
        partition: Partition,
        session: FetchSessionHandler,
        broker_epoch: Callable[[], BrokerEpoch],
        catching_up: Collection[TopicIdPartition],
        on_response: Callable[[], None],
    ) -> None:
        self._partition = partition
        self._core = partition.follower
        self._session = session
        self._requested = request.topics[0].partitions[0]  # an object of the session, whose offset is advanced here
        self._broker_epoch = broker_epoch
        self._epoch = request.replica_state.replica_epoch
        self._catching_up = catching_up
        self._on_response = on_response
        self._reader = FetchResponseReader(request.session_id, partition.topic_id, partition.index)
        self._template: FetchRequestTemplate | None = None

    @staticmethod
    def of(
        request: FetchRequest,
        partitions: Mapping[TopicIdPartition, Partition],
        session: FetchSessionHandler,
        broker_epoch: Callable[[], BrokerEpoch],
        catching_up: Collection[TopicIdPartition],
        on_response: Callable[[], None],
    ) -> FetchFromLeader | None:
        """Create a follower's fast path for fetching.

        Return None unless `request` is a one-partition incremental Fetch.
        """
        if request.session_epoch <= FIRST_EPOCH or request.forgotten_topics_data or len(request.topics) != 1:
            return None
        topic = request.topics[0]
        if len(topic.partitions) != 1:
            return None
        partition = partitions.get((topic.topic_id, topic.partitions[0].partition))
        if partition is None:
            return None
        return FetchFromLeader(request, partition, session, broker_epoch, catching_up, on_response)

    def first_request(self, frame: bytes) -> None:
        self._template = FetchRequestTemplate.of(frame)

    def next_request(self, response: memoryview, correlation_id: int) -> bytes | None:
        """Append the batches of a Fetch response, and return the next request, or None to use the normal path."""
        partition = self._partition
        requested = self._requested
        session = self._session
        core = self._core
        log = partition.log
        decoded = self._reader.read(response)
        if (
            decoded is None
            or core is None
            or self._template is None
            or session.has_changes
            or self._catching_up
            or self._broker_epoch() != self._epoch
            or partition.follower is not core
            or log.failed
            or log.truncation is not None
            or log.leo != requested.fetch_offset
            or log.log_start_offset != requested.log_start_offset
        ):
            return None
        hw, log_start_offset, records = decoded
        is_new = records or hw > core.hw
        if not is_new or log.roll_needs_sync(len(records)) or log_start_offset > log.log_start_offset:
            return None
        partition_data = PartitionData(partition.index, 0, hw, log_start_offset=log_start_offset, records=records)
        try:
            partition.handle_fetch_response(core.position, partition_data)
        except Rejected:
            return None
        if log.epochs.latest != requested.last_fetched_epoch:
            return None
        self._on_response()
        requested.fetch_offset = log.leo
        return self._template.frame(correlation_id, session.next_epoch(), log.leo)
