"""Builds Fetch requests for a `DataPlane`, and reads their responses."""

from typing import Any

from kcli_protocol import api
from kcli_protocol.api_keys import ApiKey
from kcli_protocol.messages.fetch import (
    FetchPartition,
    FetchRequest,
    FetchResponse,
    FetchTopic,
    PartitionData,
)
from kcli_protocol.records.batch import frames
from kcli_server.log.partition_log import AppendOrigin
from tests.support.server_parts.data_plane import DataPlane, topic_id

LARGE = 1 << 30


def want(topic: str = "a", index: int = 0, offset: int = 0, max_bytes: int = LARGE, **fields: Any) -> FetchTopic:
    return FetchTopic(
        topic, topic_id(topic), [FetchPartition(index, fetch_offset=offset, partition_max_bytes=max_bytes, **fields)]
    )


def request(*topics: FetchTopic, min_bytes: int = 1, wait_ms: int = 500, **fields: Any) -> FetchRequest:
    return FetchRequest(topics=topics, min_bytes=min_bytes, max_wait_ms=wait_ms, **fields)


def partitions_of(response: FetchResponse) -> list[PartitionData]:
    return [partition for topic in response.responses for partition in topic.partitions]


def only_partition(response: FetchResponse) -> PartitionData:
    (only,) = partitions_of(response)
    return only


def bases(partition: PartitionData) -> list[int]:
    """Return the base offsets of the fetched batches."""
    assert isinstance(partition.records, bytes | memoryview)
    sizes = list(frames(partition.records))
    assert sum(size for _, size, _ in sizes) == len(partition.records), "whole batches only"
    return [base for _, _, base in sizes]


def append(p: DataPlane, topic: str = "a", index: int = 0, n: int = 1, size: int = 10, **options: Any) -> None:
    partition = p.partition(topic, index)
    for _ in range(n):
        partition.append(p.batch(b"v" * size, **options), all_replicas=False, origin=AppendOrigin.COORDINATOR)


async def fetch(p: DataPlane, *topics: FetchTopic, version: int = 12, **options: Any) -> FetchResponse:
    response = await p.call(request(*topics, **options), version)
    assert isinstance(response, FetchResponse)
    api.encode_response_pieces(ApiKey.FETCH, version, response)
    return response
