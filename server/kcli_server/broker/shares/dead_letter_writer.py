"""DeadLetterWriter: writes the dead-letter records of share groups to their topics, on this broker or another.

`shares.dead_letters` decides what a dead-letter record contains, and which topics are valid. If a group's topic is
invalid, its dead-letter records are lost, as in Apache Kafka: members are not notified. The reason is logged once, and
lost records are counted.

While the topic is valid, a write is retried until the partition's leader confirms it, however long the partition is
unavailable. (Apache Kafka gives up after five attempts.) So a record may be written twice, but is not lost. After five
attempts, the reason is logged once. Members continue meanwhile, up to a limit (`shares.record_deliveries`).
Source: KIP-1191.
"""

import asyncio
import logging
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import partial

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.buffers import Buffer
from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import NO_LEADER
from kcli_protocol.messages.create_topics import CreatableTopic, CreatableTopicConfig
from kcli_protocol.messages.produce import PartitionProduceData, ProduceRequest, TopicProduceData
from kcli_protocol.records import batch, body, compression
from kcli_protocol.records.batch import HEADER_SIZE, Record
from kcli_server.background.jobs import run_in_thread
from kcli_server.broker.environment import BrokerEnvironment
from kcli_server.broker.membership.broker_connections import BrokerConnections
from kcli_server.broker.partitions.partition import Partition
from kcli_server.broker.shares.share_group_configs import ShareGroupConfig
from kcli_server.broker.topics.auto_topic_creation import CREATED, AutoTopicCreation
from kcli_server.broker.topics.auto_topic_creation import RETRIABLE as RETRIABLE_CREATION
from kcli_server.metadata.image import Topic
from kcli_server.net.node_client import Unreachable
from kcli_server.ports import READS
from kcli_server.shares.dead_letters import Source, batches_of, dead_letters_of
from kcli_server.shares.in_flight_batches import DeadRecords

logger = logging.getLogger(__name__)

RECORDS_PER_WRITE = 200
COPIED_BYTES = 1 << 20  # size of one read of the original records to copy
MAX_DECOMPRESSED_BYTES = 64 << 20  # records of larger batches are not copied
REPLICAS_MS = 30_000  # how long the leader waits for its replicas
RESPONSE_TIMEOUT_MS = 35_000  # how long this broker waits for the leader
FIRST_PAUSE_MS = 100
LONGEST_PAUSE_MS = 5_000
SILENT_ATTEMPTS = 5
MAX_LOGGED_GROUPS = 1_000
MAX_COUNTED_GROUPS = 10_000
RETRIABLE = frozenset(
    {
        ErrorCode.FENCED_LEADER_EPOCH,
        ErrorCode.KAFKA_STORAGE_ERROR,
        ErrorCode.LEADER_NOT_AVAILABLE,
        ErrorCode.NETWORK_EXCEPTION,
        ErrorCode.NOT_ENOUGH_REPLICAS,
        ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND,
        ErrorCode.NOT_LEADER_OR_FOLLOWER,
        ErrorCode.REQUEST_TIMED_OUT,
        ErrorCode.THROTTLING_QUOTA_EXCEEDED,
        ErrorCode.UNKNOWN_TOPIC_ID,  # the leader does not know the new topic yet
        ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
    }
)


@dataclass(slots=True)
class DeadLetterCounts:
    """Counts the Produce requests to dead-letter topics, and the dead-letter records that were written or lost."""

    requests: int = 0
    failed_requests: int = 0
    written: int = 0
    lost: int = 0


class DeadLetterWriter:
    def __init__(
        self, environment: BrokerEnvironment, config: ShareGroupConfig, topic_creation: AutoTopicCreation
    ) -> None:
        self._image = environment.image
        self._clock = environment.clock
        self._workers = environment.logs.workers
        self._config = config
        self._topic_creation = topic_creation
        self._connections = BrokerConnections(
            environment.network, f"broker-{environment.node_id}-dead-letters", environment.metadata.address_of
        )
        self._logged: dict[str, str] = {}  # by group: the last logged reason for delayed or lost records
        self.counts: dict[str, DeadLetterCounts] = {}  # by group, least recently written first
        self.lost = 0  # lost dead-letter records of all groups

    async def write(self, group_id: str, partition: Partition, dead_records: Sequence[DeadRecords]) -> None:
        """Write dead-letter records for these offset ranges, and return once each is written or counted as lost."""
        source = Source(group_id, partition.topic, partition.index)
        for dead in dead_records:
            first = dead.first_offset
            while first <= dead.last_offset:
                offsets = range(first, min(dead.last_offset + 1, first + RECORDS_PER_WRITE))
                originals: Mapping[int, Record] = {}
                if self._config.copies_dead_records(group_id):
                    offsets, originals = await self._read_originals(partition, offsets)
                await self._write_dead_letters(source, dead, offsets, originals)
                first = offsets.stop

    async def _read_originals(self, partition: Partition, offsets: range) -> tuple[range, Mapping[int, Record]]:
        """Read the original records for dead-lettering, from the start of `offsets` up to about COPIED_BYTES.

        Return the offset range that was covered, and its records by offset. Deleted and corrupt records are omitted.
        """
        try:
            batches = partition.read(offsets.start, COPIED_BYTES, partition.log.leo, minimum_one=True)
            if not batches.data:
                return offsets, {}
            read = range(offsets.start, min(offsets.stop, max(batches.next_offset, offsets.start + 1)))
            decode = partial(_records_by_offset, batches.data, read)
            return read, await run_in_thread(self._workers, READS, decode)
        except (Rejected, OSError) as error:
            logger.warning(
                "DLQ records of %s lack the original key and value from offset %d on: %s",
                partition,
                offsets.start,
                error,
            )
            return offsets, {}

    async def _write_dead_letters(
        self, source: Source, dead: DeadRecords, offsets: range, originals: Mapping[int, Record]
    ) -> None:
        """Write a dead-letter record for each offset, or count the record as lost."""
        counts = self.counts[source.group_id] = self.counts.pop(source.group_id, DeadLetterCounts())
        if len(self.counts) > MAX_COUNTED_GROUPS:
            del self.counts[next(iter(self.counts))]
        records = dead_letters_of(source, dead, offsets, originals, self._clock.timestamp_ms())
        topic = self._config.dead_letter_topic(source.group_id)
        for data in batches_of(records, self._config.max_message_bytes(topic.name)):
            count = batch.header(data).count
            rejection = await self._write_batch(source, data, counts)
            if rejection is None:
                counts.written += count
                self._logged.pop(source.group_id, None)
            else:
                counts.lost += count
                self.lost += count
                if self._is_new_reason(source.group_id, rejection):
                    logger.error("Failed to write to DLQ, proceeding to ARCHIVED regardless. %s", rejection)

    async def _write_batch(self, source: Source, data: bytes, counts: DeadLetterCounts) -> str | None:
        """Write a dead-letter batch, retrying while the topic is valid. Return None, or why it cannot be written."""
        for attempt, pause_ms in enumerate(_pauses(), 1):
            dead_letter_topic = self._config.dead_letter_topic(source.group_id)
            rejection = dead_letter_topic.rejection(source.group_id)
            if rejection is not None:
                return rejection
            topic = self._image().topics.get(dead_letter_topic.name)
            if topic is None:
                rejection = await self._create(dead_letter_topic.name)
                if rejection is not None:
                    return rejection
                obstacle = f"{dead_letter_topic.name} is not created yet"
            else:
                counts.requests += 1
                index = source.partition % len(topic.partitions)
                code, message = await self._produce(topic, index, data)
                if not code:
                    return None
                counts.failed_requests += 1
                if code not in RETRIABLE:
                    return f"{dead_letter_topic.name} rejects them: {message or code.words}"
                obstacle = f"{topic.name}-{index} is not available ({code.name})"
            if attempt == SILENT_ATTEMPTS and self._is_new_reason(source.group_id, obstacle):
                logger.warning(
                    "DLQ records of share group %s are delayed because %s. They will be retried. If hundreds are "
                    "pending, the group gets no more records from their partition.",
                    source.group_id,
                    obstacle,
                )
            await asyncio.sleep(pause_ms / 1000)
        raise AssertionError("there is always a next attempt")

    async def _create(self, name: str) -> str | None:
        """Create a dead-letter topic with default partitions and replicas. Return the reason if that is impossible."""
        config_values = {"errors.deadletterqueue.group.enable": "true", "message.timestamp.type": "CreateTime"}
        configs = [CreatableTopicConfig(*config) for config in config_values.items()]
        result = (await self._topic_creation.create([CreatableTopic(name, -1, -1, configs=configs)])).get(name)
        if result is None or result.error_code in CREATED or result.error_code in RETRIABLE_CREATION:
            return None
        return f"{name} cannot be created: {result.error_message or ErrorCode(result.error_code).words}"

    async def _produce(self, topic: Topic, index: int, data: bytes) -> tuple[ErrorCode, str | None]:
        leader = topic.partitions[index].leader
        if leader == NO_LEADER:
            return ErrorCode.LEADER_NOT_AVAILABLE, None
        topic_data = [TopicProduceData(topic.name, topic.topic_id, [PartitionProduceData(index, data)])]
        request = ProduceRequest(acks=-1, timeout_ms=REPLICAS_MS, topic_data=topic_data)
        try:
            response = await self._connections.request(leader, ApiKey.PRODUCE, request, RESPONSE_TIMEOUT_MS)
        except Unreachable as error:
            return ErrorCode.NETWORK_EXCEPTION, str(error)
        except Rejected as rejection:
            return ErrorCode(rejection.code), rejection.message
        result = response.responses[0].partition_responses[0]
        return ErrorCode(result.error_code), result.error_message

    def _is_new_reason(self, group_id: str, reason: str) -> bool:
        """Remember why a group's dead-letter writes fail, and return whether the reason is new.

        A new reason should be logged.
        """
        if self._logged.get(group_id) == reason:
            return False
        if len(self._logged) >= MAX_LOGGED_GROUPS:
            self._logged.clear()
        self._logged[group_id] = reason
        return True

    def close(self) -> None:
        self._connections.close()


def _pauses() -> Iterator[int]:
    """Yield the backoff delays between attempts in milliseconds, endlessly."""
    pause_ms = FIRST_PAUSE_MS
    while True:
        yield pause_ms
        pause_ms = min(2 * pause_ms, LONGEST_PAUSE_MS)


def _records_by_offset(data: Buffer, offsets: range) -> dict[int, Record]:
    """Decode the records with these offsets, skipping corrupt batches. Runs in a thread."""
    records = dict[int, Record]()
    for at, header in batch.headers(data):
        if header.is_control or header.last_offset < offsets.start or header.base_offset >= offsets.stop:
            continue
        compressed = memoryview(data)[at + HEADER_SIZE : at + header.size]
        try:
            plain = compression.decompress(header.codec, compressed, MAX_DECOMPRESSED_BYTES)
            records |= {record.offset: record for record in body.records(plain, header) if record.offset in offsets}
        except Rejected as error:
            logger.warning("Records of the batch at offset %d are not copied: %s", header.base_offset, error)
    return records
