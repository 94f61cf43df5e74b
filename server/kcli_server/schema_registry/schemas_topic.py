"""SchemasTopic: reads the topic `_schemas` into a RegistryState, and appends to it, as a client of its leader.

Every node with a registry does this, and none is elected. Of all decisions that were made on the same state, only one
may be written: otherwise two schemas could get one id. So a decision's batch has a producer id that follows from the
offset at which its state ends, and the sequence number 0. The partition's leader accepts one such batch, and takes any
other for a repetition or refuses it (KIP-98); so does Apache Kafka's. The writer then reads what was accepted. If that
is not its own batch, it decides again.
"""

import asyncio
import logging
from collections.abc import Sequence

from kcli_protocol.buffers import Buffer
from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import NO_LEADER, NodeId
from kcli_protocol.messages.create_topics import CreatableTopic, CreatableTopicConfig
from kcli_protocol.messages.produce import PartitionProduceData, ProduceRequest, TopicProduceData
from kcli_protocol.records import batch, body, build
from kcli_server.broker.broker import Broker
from kcli_server.broker.coordinators.coordinator_log_reader import ATTEMPT_MS, EARLIEST, LATEST, LeaderReader
from kcli_server.broker.membership.broker_connections import BrokerConnections
from kcli_server.broker.topics.auto_topic_creation import CREATED
from kcli_server.metadata.image import Topic
from kcli_server.model.coordination import Entry
from kcli_server.schema_registry.core.state import RegistryState

logger = logging.getLogger(__name__)

TOPIC = "_schemas"
PRODUCE = 0
FIRST_PRODUCER_ID = 1 << 62  # no cluster gives so many ids to clients
FETCH_BYTES = 128 * 1024  # replayed in one turn of the event loop
REPLICAS_MS = ATTEMPT_MS - 1_000  # how long the leader waits for its replicas


class UnusableTopic(Exception):
    """Trying again does not help; the text says what does."""


class SchemasTopic:
    """Methods raise Rejected and Unreachable if they may work later, and else UnusableTopic.

    state: of committed records only. It is another object once the topic was deleted or truncated
    """

    def __init__(self, broker: Broker) -> None:
        self._broker = broker
        network, address_of = broker.listener_security.between_brokers, broker.metadata.address_of
        # A write that waits for replicas must not delay reads.
        self._reads = BrokerConnections(network, f"broker-{broker.node_id}-schemas", address_of)
        self._writes = BrokerConnections(network, f"broker-{broker.node_id}-schemas", address_of)
        self._reading = asyncio.Lock()
        self._start_anew(None)

    def _start_anew(self, topic: Topic | None) -> None:
        self.state = RegistryState()
        self._topic_id = None if topic is None else topic.topic_id
        self._end_offset = 0
        self._awaited: tuple[int, list[Entry]] | None = None  # a producer id, and the records that were read with it

    async def catch_up(self) -> None:
        """Replay all that was committed before this call. The topic is created if it does not exist."""
        topic = self._broker.image.topics.get(TOPIC) or await self._create()
        reader = LeaderReader(self._reads, _leader(topic), topic, 0)
        async with self._reading:
            end_offset = await reader.offset(LATEST)
            if topic.topic_id != self._topic_id or end_offset < self._end_offset:
                self._start_anew(topic)
            try:
                await reader.read(self._end_offset, end_offset, FETCH_BYTES, self._replay)
            except Rejected as error:
                if error.code == ErrorCode.OFFSET_OUT_OF_RANGE:
                    self._skip_deleted_records(await reader.offset(EARLIEST))
                raise
            self._end_offset = max(self._end_offset, end_offset)  # compaction may have left a gap at the end

    def _skip_deleted_records(self, start_offset: int) -> None:
        if self._end_offset < start_offset:
            logger.warning("The records of %s before offset %d were deleted: schemas may be lost", TOPIC, start_offset)
            self._end_offset = start_offset

    def _replay(self, data: Buffer, position: int, header: batch.Header) -> None:
        for record in () if header.is_control else body.of_batch(data, position):
            if record.offset >= self._end_offset and record.key is not None:
                entry = Entry(record.key, record.value)
                if self._awaited is not None and self._awaited[0] == header.producer_id:
                    self._awaited[1].append(entry)
                try:
                    self.state.replay(entry, record.timestamp)
                except ValueError as error:
                    logger.warning("The record at offset %d of %s is skipped: %s", record.offset, TOPIC, error)
        self._end_offset = max(self._end_offset, header.next_offset)

    async def append(self, entries: Sequence[Entry]) -> None:
        """Append the records of a decision on the present state, unless another decision came first.

        Whether this returns or raises, `was_appended` tells the result after the next `catch_up`. One call at a time.
        """
        self._awaited, topic = None, self._broker.image.topics.get(TOPIC)
        if topic is None or topic.topic_id != self._topic_id:
            raise Rejected(ErrorCode.UNKNOWN_TOPIC_ID, "It was deleted")
        self._check_compacted()
        producer_id, timestamp_ms = FIRST_PRODUCER_ID + self._end_offset, self._broker.clock.timestamp_ms()
        records = [batch.Record(0, timestamp_ms, key, value) for key, value in entries]
        data = build.build(records, producer_id=producer_id, producer_epoch=0, base_sequence=0)
        self._awaited = producer_id, []
        rows = [TopicProduceData(TOPIC, topic.topic_id, [PartitionProduceData(0, data)])]
        request = ProduceRequest(acks=-1, timeout_ms=REPLICAS_MS, topic_data=rows)
        response = await self._writes.request(_leader(topic), PRODUCE, request, ATTEMPT_MS)
        row = response.responses[0].partition_responses[0]
        if row.error_code:  # OUT_OF_ORDER_SEQUENCE_NUMBER: the batch that came first has another number of records
            raise Rejected(ErrorCode(row.error_code), row.error_message)

    def was_appended(self, entries: Sequence[Entry]) -> bool:
        """Whether the records of the last `append` have been replayed."""
        return self._awaited is not None and self._awaited[1] == list(entries)

    def _check_compacted(self) -> None:
        if "delete" in self._broker.log_settings(TOPIC).cleanup_policy:
            raise UnusableTopic(
                f"{TOPIC} would lose old schemas: its cleanup.policy is not compact. "
                f"Set it: kcli configs --alter --topic {TOPIC} --add-config cleanup.policy=compact"
            )

    async def _create(self) -> Topic:
        """With as many replicas as `__consumer_offsets`."""
        replicas = self._broker.config.number("offsets.topic.replication.factor")
        settings = {"cleanup.policy": "compact", "unclean.leader.election.enable": "false"}
        definition = CreatableTopic(
            TOPIC, 1, replicas, configs=[CreatableTopicConfig(*row) for row in settings.items()]
        )
        row = (await self._broker.topic_creation.create([definition])).get(TOPIC)
        if row is not None and row.error_code not in CREATED:
            is_short = row.error_code == ErrorCode.INVALID_REPLICATION_FACTOR
            reason = (
                f"offsets.topic.replication.factor is {replicas}, and fewer brokers are alive" if is_short else None
            )
            raise Rejected(ErrorCode(row.error_code), f"It cannot be created: {reason or row.error_message}")
        if TOPIC not in self._broker.image.topics:
            raise Rejected(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, "It is being created")
        return self._broker.image.topics[TOPIC]

    def close(self) -> None:
        self._reads.close()
        self._writes.close()


def _leader(topic: Topic) -> NodeId:
    if len(topic.partitions) != 1:
        raise UnusableTopic(
            f"{TOPIC} has {len(topic.partitions)} partitions. Delete it: the registry needs exactly one"
        )
    if topic.partitions[0].leader == NO_LEADER:
        raise Rejected(ErrorCode.LEADER_NOT_AVAILABLE, "It has no leader")
    return topic.partitions[0].leader
