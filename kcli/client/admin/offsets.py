"""Admin calls about offsets and records. They go to partition leaders.

Source: KIP-79, KIP-734 (max timestamp), KIP-405 and KIP-1005 (tiered storage), KIP-1023, KIP-107 (deleting records).
"""

from collections import Counter
from collections.abc import Collection, Mapping, Sequence
from typing import Any

from kcli.client.admin import response_values
from kcli.client.admin.retries import chunks
from kcli.client.admin.routing import LEADER_ERRORS, Routing, partitions_by_topic
from kcli.client.model import TopicPartition
from kcli.client.model.offsets import LogPosition, Place
from kcli.client.model.replicas import ReplicaData
from kcli.client.model.results import ByBroker
from kcli.errors import BrokerError
from kcli_protocol.errors import ErrorCode
from kcli_protocol.special_timestamps import (
    EARLIEST_LOCAL,
    EARLIEST_PENDING_UPLOAD,
    LATEST,
    LATEST_TIERED,
    MAX_TIMESTAMP,
)

# The first version of ListOffsets that supports each special timestamp.
SINCE = {MAX_TIMESTAMP: 7, EARLIEST_LOCAL: 8, LATEST_TIERED: 9, EARLIEST_PENDING_UPLOAD: 11}
# A broker looks up timestamps in tiered logs with a thread pool that consumers also need. Lookups that overflow its
# queue of 100 fail with UNKNOWN_SERVER_ERROR. So the lookups per request are limited, and failed lookups are retried.
MAX_TIME_LOOKUPS = 50
TIME_LOOKUP_ATTEMPTS = 3
ALL = -1  # instead of an offset: up to the high watermark
SAMPLE_BYTES = 64 * 1024  # read at each sampled offset: enough for most batches
SAMPLES = 100  # the number of sampled offsets in one request
CONSUMER = -1  # the replica id of consumers
DEBUGGING = -2  # the replica id for debugging: followers also respond, up to their log end offsets
MAX_BYTES = 64 << 20  # the limit of one response


def list_offsets(
    kafka: Routing, times: Mapping[TopicPartition, int], *, committed_only: bool = False
) -> Mapping[TopicPartition, LogPosition | BrokerError]:
    from kcli_protocol.messages.list_offsets import (
        ListOffsetsPartition,
        ListOffsetsRequest,
        ListOffsetsResponse,
        ListOffsetsTopic,
    )

    def send(broker: int, partitions: list[TopicPartition]) -> dict[TopicPartition, LogPosition | BrokerError]:
        version = kafka.version_at(broker, "ListOffsets")
        supported = [partition for partition in partitions if version >= SINCE.get(times[partition], 0)]
        unsupported = BrokerError(
            ErrorCode.UNSUPPORTED_VERSION, f"Broker {broker} does not support this kind of offset"
        )
        positions: dict[TopicPartition, LogPosition | BrokerError] = dict.fromkeys(
            {*partitions} - {*supported}, unsupported
        )
        if not supported:
            return positions
        topics = [
            ListOffsetsTopic(
                name, [ListOffsetsPartition(index, timestamp=times[TopicPartition(name, index)]) for index in indexes]
            )
            for name, indexes in partitions_by_topic(supported).items()
        ]
        request = ListOffsetsRequest(CONSUMER, int(committed_only), topics, kafka.request_ms)
        response: ListOffsetsResponse = kafka.request_from(broker, request)
        positions |= {
            TopicPartition(topic.name, partition.partition_index): response_values.error_of(partition)
            or LogPosition(partition.offset, partition.timestamp, partition.leader_epoch)
            for topic in response.topics
            for partition in topic.partitions
        }
        return positions

    def is_by_time(partition: TopicPartition) -> bool:
        return times[partition] >= 0 or times[partition] == MAX_TIMESTAMP

    def send_in_chunks(
        broker: int, partitions: list[TopicPartition]
    ) -> dict[TopicPartition, LogPosition | BrokerError]:
        positions = dict[TopicPartition, LogPosition | BrokerError]()
        for chunk in chunks(partitions, MAX_TIME_LOOKUPS, is_by_time):
            pending = chunk
            for _ in range(TIME_LOOKUP_ATTEMPTS):
                positions |= send(broker, pending)
                pending = [
                    partition
                    for partition in pending
                    if is_by_time(partition) and _is_server_error(positions.get(partition))
                ]
                if not pending:
                    break
        return positions

    return kafka.at_leaders(times, send_in_chunks)


def _is_server_error(position: LogPosition | BrokerError | None) -> bool:
    return isinstance(position, BrokerError) and position.code == ErrorCode.UNKNOWN_SERVER_ERROR


def delete_records(kafka: Routing, offsets: Mapping[TopicPartition, int]) -> Mapping[TopicPartition, int | BrokerError]:
    from kcli_protocol.messages.delete_records import (
        DeleteRecordsPartition,
        DeleteRecordsRequest,
        DeleteRecordsResponse,
        DeleteRecordsTopic,
    )

    # Look up "all" first: a repeated request must not delete records written since.
    ends = list_offsets(kafka, {partition: LATEST for partition, before in offsets.items() if before == ALL})
    rejected = {partition: end for partition, end in ends.items() if isinstance(end, BrokerError)}
    before = {**offsets, **{partition: end.offset for partition, end in ends.items() if isinstance(end, LogPosition)}}

    def send(broker: int, partitions: list[TopicPartition]) -> dict[TopicPartition, int | BrokerError]:
        topics = [
            DeleteRecordsTopic(
                name, [DeleteRecordsPartition(index, before[TopicPartition(name, index)]) for index in indexes]
            )
            for name, indexes in partitions_by_topic(partitions).items()
        ]
        response: DeleteRecordsResponse = kafka.change_at(broker, DeleteRecordsRequest(topics, kafka.request_ms))
        return {
            TopicPartition(topic.name, partition.partition_index): response_values.error_of(partition)
            or partition.low_watermark
            for topic in response.topics
            for partition in topic.partitions
        }

    return rejected | kafka.at_leaders([partition for partition in offsets if partition not in rejected], send)


def read_records(
    kafka: Routing, places: Collection[Place], *, whole: bool = False
) -> Mapping[Place, bytes | BrokerError]:
    from kcli_protocol.records.batch import LENGTH_END

    limit = None if whole else SAMPLE_BYTES

    def is_missing(data: bytes | BrokerError) -> bool:
        if isinstance(data, BrokerError):
            return False
        return not data or (whole and len(data) < LENGTH_END + int.from_bytes(data[LENGTH_END - 4 : LENGTH_END]))

    def find(places_to_find: list[Place]) -> dict[Place, int | BrokerError]:
        leaders = kafka.leaders(dict.fromkeys(partition for partition, _ in places_to_find))
        return {place: leaders[place[0]] for place in places_to_find}

    def send(broker: int, places_to_read: list[Place]) -> dict[Place, bytes | BrokerError]:
        requests: list[dict[TopicPartition, int]] = []  # a request can read from only one offset per partition
        requests_with: Counter[TopicPartition] = Counter()
        for partition, offset in places_to_read:
            if requests_with[partition] == len(requests):
                requests.append({})
            requests[requests_with[partition]][partition] = offset
            requests_with[partition] += 1
        batches = _samples(kafka, broker, requests, limit)
        # A batch larger than its share of the response is returned only if it is fetched alone.
        empty = [{partition: offset} for (partition, offset), data in batches.items() if is_missing(data)]
        return batches | _samples(kafka, broker, empty, limit) if empty and len(batches) > 1 else batches

    return kafka.request_each(places, find, send, LEADER_ERRORS, lambda broker_places: chunks(broker_places, SAMPLES))


def read_replicas(
    kafka: Routing, offsets: Mapping[int, Mapping[TopicPartition, int]], *, max_bytes: int, wait_ms: int
) -> ByBroker[Mapping[TopicPartition, ReplicaData | BrokerError]]:
    def send(broker: int) -> Mapping[TopicPartition, ReplicaData | BrokerError]:
        return _fetch(kafka, broker, [offsets[broker]], max_bytes, reader=DEBUGGING, wait_ms=wait_ms)[0]

    return kafka.at_brokers(offsets, send)


def _samples(
    kafka: Routing, broker: int, requests: Sequence[Mapping[TopicPartition, int]], limit: int | None
) -> dict[Place, bytes | BrokerError]:
    responses = _fetch(kafka, broker, requests, SAMPLE_BYTES)
    return {
        (partition, request[partition]): replica if isinstance(replica, BrokerError) else replica.data[:limit]
        for request, response in zip(requests, responses, strict=True)
        for partition, replica in response.items()
    }


def _fetch(
    kafka: Routing,
    broker: int,
    positions: Sequence[Mapping[TopicPartition, int]],
    max_bytes: int,
    *,
    reader: int = CONSUMER,
    wait_ms: int = 0,
) -> list[dict[TopicPartition, ReplicaData | BrokerError]]:
    """Send one broker a Fetch request for each partition-to-offset mapping in `positions`, pipelined.

    max_bytes   the maximum bytes to fetch from each partition
    wait_ms     how long the broker may wait for records if there are none
    """
    from kcli_protocol.messages.fetch import FetchPartition, FetchRequest, FetchResponse, FetchTopic

    requests = [
        FetchRequest(
            replica_id=reader,
            max_wait_ms=wait_ms,
            min_bytes=int(wait_ms > 0),
            max_bytes=MAX_BYTES,
            topics=[
                FetchTopic(
                    topic=name,
                    partitions=[
                        FetchPartition(
                            index, fetch_offset=offsets[TopicPartition(name, index)], partition_max_bytes=max_bytes
                        )
                        for index in indexes
                    ],
                )
                for name, indexes in partitions_by_topic(offsets).items()
            ],
        )
        for offsets in positions
    ]
    responses: list[FetchResponse] = kafka.request_all_from(broker, requests)
    return [
        {
            TopicPartition(topic.topic, partition.partition_index): response_values.error_of(partition)
            or _replica_data(partition)
            for topic in response.responses
            for partition in topic.partitions
        }
        for response in responses
    ]


def _replica_data(partition: Any) -> ReplicaData:
    return ReplicaData(partition.high_watermark, bytes(partition.records or b""))
