"""SchemasTopic: reads the topic `_schemas` into a RegistryState, and appends to it, as a client of its leader.

Every node with a registry does this, and none is elected. Of all decisions that were made on the same state, only one
may be written: otherwise two schemas could get the same id. So a decision's batch has a producer id that is derived
from the offset at which the previous decision ends, and the sequence number 0. The partition's leader accepts one such
batch, and treats any other as a duplicate or rejects it (KIP-98), as Apache Kafka does. The writer then reads what was
accepted. If that is not its own batch, it decides again. The records of other clients do not change the producer id:
two nodes must compete with each other even if only one of them has seen such a record.
"""

import asyncio
import logging
from collections.abc import Callable, Sequence
from typing import NamedTuple

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.buffers import Buffer
from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import NO_LEADER, NodeId, TopicId, uuid_text
from kcli_protocol.messages.create_topics import CreatableTopic, CreatableTopicConfig
from kcli_protocol.messages.fetch import FetchPartition, FetchRequest, FetchTopic
from kcli_protocol.messages.produce import PartitionProduceData, ProduceRequest, TopicProduceData
from kcli_protocol.records import batch, body, build
from kcli_protocol.special_timestamps import EARLIEST, LATEST
from kcli_server.broker.broker import Broker
from kcli_server.broker.coordinators.coordinator_log_reader import ATTEMPT_MS, LeaderReader
from kcli_server.broker.membership.broker_connections import BrokerConnections
from kcli_server.broker.topics.auto_topic_creation import CREATED
from kcli_server.metadata.image import Topic
from kcli_server.model.coordination import Entry
from kcli_server.net.node_client import Unreachable
from kcli_server.schema_registry.core.state import RegistryState
from kcli_server.schema_registry.given_ids import GivenIds

logger = logging.getLogger(__name__)

TOPIC = "_schemas"
FIRST_PRODUCER_ID = 1 << 62  # no cluster assigns this many ids to clients
FETCH_BYTES = 128 * 1024  # replayed in one turn of the event loop
# How long the leader waits for its replicas, or for new records.
LEADER_WAIT_MS = ATTEMPT_MS - 1_000
FOLLOW_PAUSE_S = 0.25


class UnusableTopic(Exception):
    """The `_schemas` topic is unusable, and retrying does not help. The message says how to fix it."""


class _Append(NamedTuple):
    """An append to `_schemas` whose outcome is not known yet.

    `replayed` has the records read back with `producer_id`; they differ from `sent` if another node wrote first.
    """

    producer_id: int
    sent: list[Entry]
    replayed: list[Entry]


class SchemasTopic:
    """Reads and appends to `_schemas`. Methods raise Rejected or Unreachable if a retry may work, else UnusableTopic.

    state: built from committed records only. It is replaced whenever the topic is reread from its start
    """

    def __init__(self, broker: Broker) -> None:
        self._broker = broker
        network = broker.listener_security.between_brokers
        address_of = broker.metadata.address_of
        # A request that waits for replicas or for new records must not delay the others.
        self._reads, self._writes, self._waits = (
            BrokerConnections(network, f"broker-{broker.node_id}-schemas", address_of) for _ in range(3)
        )
        self._given_ids = GivenIds(broker.logs.disk, broker.logs.workers, broker.config.log_dirs[0])
        self._reading = asyncio.Lock()
        self._topic_id: TopicId | None = None
        self._awaited: _Append | None = None
        self._reset_state()

    def _reset_state(self) -> None:
        self.state = RegistryState(self._given_ids.highest, self._given_ids.lost)
        self._end_offset = self._end_of_last_decision = 0
        # None: the state has reached the end of the topic once.
        self._loading_since_ms: int | None = self._broker.clock.now_ms()
        self._may_have_missed_tombstones = False
        if self._awaited is not None:
            self._awaited.replayed.clear()

    async def forget(self) -> None:
        """Clear all cached schemas and restart the schema ids, after a cluster reset has deleted all topics."""
        async with self._reading:
            self._topic_id = self._awaited = None
            self._given_ids.forget()
            self._reset_state()
            await self._given_ids.save()

    @property
    def max_batch_bytes(self) -> int:
        return self._broker.log_configs(TOPIC).max_message_bytes

    async def follow(self, is_ready: Callable[[], bool]) -> None:
        """Read new records as they arrive, so that even an idle node knows the assigned ids. Never returns."""
        while True:
            topic = self._broker.image.topics.get(TOPIC) if is_ready() else None
            try:
                if topic is not None:
                    await self._wait_for_records(topic)
                    await self._catch_up_with(self._broker.image.topics.get(TOPIC, topic))
                    await self._given_ids.save()
            except (Rejected, Unreachable, UnusableTopic) as error:
                logger.debug("%s cannot be read now: %s", TOPIC, error)
            await asyncio.sleep(FOLLOW_PAUSE_S)

    async def _wait_for_records(self, topic: Topic) -> None:
        """Long-poll for new records. The response is ignored, as the next read gets the same records or error."""
        position = FetchPartition(0, fetch_offset=self._end_offset, partition_max_bytes=1)
        topics = [FetchTopic(TOPIC, topic.topic_id, [position])]
        request = FetchRequest(max_wait_ms=LEADER_WAIT_MS, min_bytes=1, max_bytes=1, topics=topics)
        await self._waits.request(_leader(topic), ApiKey.FETCH, request, ATTEMPT_MS)

    async def catch_up(self, *, create: bool = False) -> None:
        """Replay everything that was committed before this call. If the topic does not exist, the state is empty.

        create  whether to create the topic if it does not exist
        """
        topic = self._broker.image.topics.get(TOPIC)
        if topic is None and not create:
            await self._confirm_absence()
        else:
            await self._catch_up_with(topic or await self._create())

    async def _confirm_absence(self) -> None:
        """Confirm with the controller that `_schemas` does not exist, as another node may have just created it."""
        result = await self._broker.topic_creation.validate(CreatableTopic(TOPIC, 1, 1))
        if result.error_code:
            raise Rejected(ErrorCode(result.error_code), f"It is not known to this broker: {result.error_message}")
        async with self._reading:
            if TOPIC in self._broker.image.topics:
                raise Rejected(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, "It is being created")
            self._topic_id = self._awaited = None
            self._given_ids.note_deletion()
            self._reset_state()

    async def _catch_up_with(self, topic: Topic) -> None:
        reader = LeaderReader(self._reads, _leader(topic), topic, 0)
        async with self._reading:
            end_offset = await reader.offset(LATEST)
            if topic.topic_id != self._topic_id:
                self._given_ids.note_topic(uuid_text(topic.topic_id))
                self._topic_id = topic.topic_id
                self._awaited = None
                self._reset_state()
            elif end_offset < self._end_offset or self._has_loaded_too_long():
                self._reset_state()
            await self._read(reader, end_offset)
            if self._may_have_missed_tombstones:
                logger.info("%s was compacted before this node had read it, and is read from its start", TOPIC)
                self._reset_state()
                await self._read(reader, end_offset)
            self._loading_since_ms = None

    def _has_loaded_too_long(self) -> bool:
        """Return whether loading has outlasted delete.retention.ms, so that tombstones may have been compacted."""
        retention_ms = self._broker.log_configs(TOPIC).delete_retention_ms
        since_ms = self._loading_since_ms
        return since_ms is not None and self._broker.clock.now_ms() - since_ms > retention_ms

    async def _read(self, reader: LeaderReader, end_offset: int) -> None:
        try:
            await reader.read(self._end_offset, end_offset, FETCH_BYTES, self._replay)
        except Rejected as error:
            if error.code == ErrorCode.OFFSET_OUT_OF_RANGE:
                self._skip_deleted_records(await reader.offset(EARLIEST))
            raise
        finally:
            self._given_ids.note_ids(self.state.highest_ids)
        self._advance(end_offset, record_count=0)

    def _advance(self, offset: int, record_count: int) -> None:
        """Advance the read offset, and note gaps: compacted offsets may have held tombstones that the state needs."""
        if self._loading_since_ms is None and offset - self._end_offset > record_count:
            self._may_have_missed_tombstones = True
        self._end_offset = max(self._end_offset, offset)

    def _skip_deleted_records(self, start_offset: int) -> None:
        if self._end_offset < start_offset:
            logger.warning("The records of %s before offset %d were deleted: schemas may be lost", TOPIC, start_offset)
            self._end_offset = self._end_of_last_decision = start_offset

    def _replay(self, data: Buffer, position: int, header: batch.Header) -> None:
        is_decision = header.producer_id >= FIRST_PRODUCER_ID
        for record in () if header.is_control else body.of_batch(data, position):
            if record.offset >= self._end_offset and record.key is not None:
                entry = Entry(record.key, record.value)
                if self._awaited is not None and self._awaited.producer_id == header.producer_id:
                    self._awaited.replayed.append(entry)
                try:
                    self.state.replay(entry, record.timestamp, is_confirmed=is_decision)
                except ValueError as error:
                    logger.warning("The record at offset %d of %s is skipped: %s", record.offset, TOPIC, error)
        if is_decision:
            self._end_of_last_decision = header.next_offset
        self._advance(header.next_offset, header.count)

    async def append(self, entries: Sequence[Entry]) -> None:
        """Append records to `_schemas`, unless another write has been appended since this node last read the topic.

        Whether this returns or raises, `was_appended` reports the outcome after the next `catch_up`. Do not call it
        concurrently.
        """
        self._awaited = None
        topic = self._broker.image.topics.get(TOPIC)
        if topic is None or topic.topic_id != self._topic_id:
            raise Rejected(ErrorCode.UNKNOWN_TOPIC_ID, "It was deleted")
        self._check_compacted()
        producer_id = FIRST_PRODUCER_ID + self._end_of_last_decision
        timestamp_ms = self._broker.clock.timestamp_ms()
        entries = self.state.completed(entries)
        records = [batch.Record(0, timestamp_ms, key, value) for key, value in entries]
        data = build.build(records, producer_id=producer_id, producer_epoch=0, base_sequence=0)
        self._awaited = _Append(producer_id, entries, [])
        topic_data = [TopicProduceData(TOPIC, topic.topic_id, [PartitionProduceData(0, data)])]
        request = ProduceRequest(acks=-1, timeout_ms=LEADER_WAIT_MS, topic_data=topic_data)
        response = await self._writes.request(_leader(topic), ApiKey.PRODUCE, request, ATTEMPT_MS)
        result = response.responses[0].partition_responses[0]
        if result.error_code:  # OUT_OF_ORDER_SEQUENCE_NUMBER: the batch that came first has another number of records
            raise Rejected(ErrorCode(result.error_code), result.error_message)

    def was_appended(self) -> bool:
        """Whether the records of the last `append` have been replayed."""
        return self._awaited is not None and self._awaited.replayed == self._awaited.sent

    def _check_compacted(self) -> None:
        if "delete" in self._broker.log_configs(TOPIC).cleanup_policy:
            raise UnusableTopic(
                f"{TOPIC} would lose old schemas: its cleanup.policy is not compact. "
                f"Set it: kcli configs --alter --topic {TOPIC} --add-config cleanup.policy=compact"
            )

    async def _create(self) -> Topic:
        """Create `_schemas`, with as many replicas as `__consumer_offsets`."""
        replicas = self._broker.config.number("offsets.topic.replication.factor")
        configs = {"cleanup.policy": "compact", "unclean.leader.election.enable": "false"}
        definition = CreatableTopic(
            TOPIC, 1, replicas, configs=[CreatableTopicConfig(*config) for config in configs.items()]
        )
        result = (await self._broker.topic_creation.create([definition])).get(TOPIC)
        if result is not None and result.error_code not in CREATED:
            is_short = result.error_code == ErrorCode.INVALID_REPLICATION_FACTOR
            reason = (
                f"offsets.topic.replication.factor is {replicas}, and fewer brokers are alive" if is_short else None
            )
            raise Rejected(ErrorCode(result.error_code), f"It cannot be created: {reason or result.error_message}")
        if TOPIC not in self._broker.image.topics:
            raise Rejected(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, "It is being created")
        return self._broker.image.topics[TOPIC]

    def close(self) -> None:
        self._reads.close()
        self._writes.close()
        self._waits.close()


def _leader(topic: Topic) -> NodeId:
    if len(topic.partitions) != 1:
        raise UnusableTopic(
            f"{TOPIC} has {len(topic.partitions)} partitions, and the registry needs exactly one. Deleting it loses "
            f"all schemas, so save them first: kcli copy {TOPIC} --to-topic schemas-backup --create. Then delete it "
            "(--yes), create it with one partition and cleanup.policy=compact, and bring them back before anybody "
            "registers a schema: "
            f"kcli copy schemas-backup --partition 0 --to-topic {TOPIC}"
        )
    if topic.partitions[0].leader == NO_LEADER:
        raise Rejected(ErrorCode.LEADER_NOT_AVAILABLE, "It has no leader")
    return topic.partitions[0].leader
