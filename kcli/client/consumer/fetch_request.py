"""The Fetch request and its response, without a fetch session: every request lists all its partitions.

Record data is returned as views into the response.
Source: KIP-98 (v4), KIP-320 (v9: leader epochs), KIP-392 (v11), KIP-482 (v12), KIP-516 (v13: topic ids).
"""

from collections.abc import Iterator, Mapping, Sequence
from itertools import groupby
from operator import attrgetter
from typing import NamedTuple
from uuid import UUID

from kcli.client.pipeline.topology import Topic
from kcli_protocol.messages.fetch import FetchPartition, FetchRequest, FetchResponse, FetchTopic

NO_REPLICA = -1
_NO_RECORDS = memoryview(b"")
_ABORTED_FIELDS = attrgetter("producer_id", "first_offset")


class FetchPosition(NamedTuple):
    """The offset and leader epoch at which to fetch one partition."""

    topic: Topic
    partition: int
    epoch: int
    offset: int


class FetchLimits(NamedTuple):
    """How long a broker may wait for `min_bytes`, and how much it may return: in total, and for each partition.

    `rack` is the consumer's location, so that a leader can suggest a closer replica (KIP-392). Without it, the consumer
    reads from the leader.
    """

    max_wait_ms: int
    min_bytes: int
    max_bytes: int
    partition_bytes: int
    rack: str = ""


class FetchedPartition(NamedTuple):
    """One partition of a Fetch response.

    aborted            (producer id, first offset) of aborted transactions
    preferred_replica  the node from which the leader wants this consumer to read (KIP-392); then there are no records
                       here
    """

    topic: str
    partition: int
    error: int
    high_watermark: int
    last_stable: int
    log_start: int
    aborted: tuple[tuple[int, int], ...]
    records: memoryview
    preferred_replica: int = NO_REPLICA


def build_request(limits: FetchLimits, committed: bool, positions: Sequence[FetchPosition]) -> FetchRequest:
    """Brokers fill a response in the order of `positions`. To keep it, a topic may be listed repeatedly, as in Java."""
    topics = [
        FetchTopic(
            topic.name,
            topic.id,
            [
                FetchPartition(
                    position.partition, position.epoch, position.offset, partition_max_bytes=limits.partition_bytes
                )
                for position in topic_positions
            ],
        )
        for topic, topic_positions in groupby(positions, attrgetter("topic"))
    ]
    return FetchRequest(
        max_wait_ms=limits.max_wait_ms,
        min_bytes=limits.min_bytes,
        max_bytes=limits.max_bytes,
        isolation_level=int(committed),
        topics=topics,
        rack_id=limits.rack,
    )


def fetched_partitions(response: FetchResponse, names: Mapping[UUID, str]) -> Iterator[FetchedPartition]:
    """Yield the partitions of a Fetch response. `names` maps the request's topic ids to topic names."""
    for topic in response.responses:
        name = topic.topic or names.get(topic.topic_id, "")
        for partition in topic.partitions:
            yield FetchedPartition(
                name,
                partition.partition_index,
                partition.error_code,
                partition.high_watermark,
                partition.last_stable_offset,
                partition.log_start_offset,
                tuple(map(_ABORTED_FIELDS, aborted)) if (aborted := partition.aborted_transactions) else (),
                memoryview(partition.records) if partition.records else _NO_RECORDS,  # type: ignore[arg-type]  # lists of buffers are only sent
                partition.preferred_read_replica,
            )
