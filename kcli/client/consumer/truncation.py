"""Finds out whether a log still has the records before a position, after its leader has changed.

After an unclean election or a power cut, the new leader may lack records, and gives their offsets to other ones. It
knows where each leader epoch of its log ends. But a replica that was copied from a compacted log does not know the
epochs whose records had all been removed. So a missing epoch counts only if another record is in the place of the last.
Source: KIP-101, KIP-279, KIP-320.
"""

from collections.abc import Callable, Mapping
from functools import partial
from typing import NamedTuple

from kcli.client.consumer import fetch_request
from kcli.client.consumer.fetch_request import FetchedPartition, FetchLimits, FetchPosition
from kcli.client.consumer.offset_lookup import NO_REPLICA, RETRIABLE
from kcli.client.model import TopicPartition
from kcli.client.pipeline.api_versions import TOPIC_IDS, group_by_topic
from kcli.client.pipeline.network import Network
from kcli.errors import Failure, Refused
from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode
from kcli_protocol.ids import ZERO_UUID
from kcli_protocol.messages.fetch import FetchResponse
from kcli_protocol.messages.offset_for_leader_epoch import (
    OffsetForLeaderEpochRequest,
    OffsetForLeaderEpochResponse,
    OffsetForLeaderPartition,
    OffsetForLeaderTopic,
)
from kcli_protocol.records import batch

NO_EPOCH = -1
# Brokers return the first batch even if it exceeds the limits.
ONE_BATCH = FetchLimits(max_wait_ms=0, min_bytes=1, max_bytes=1, partition_bytes=1)


class LogPosition(NamedTuple):
    """An offset that a log had reached.

    epoch     no record before the offset has a higher leader epoch
    is_exact  the last record before the offset has this epoch
    """

    offset: int
    epoch: int
    is_exact: bool = False

    def moved_back(self, offset: int) -> "LogPosition":
        """The position at `offset`, if that comes first."""
        return self if offset >= self.offset else LogPosition(offset, self.epoch)


class EpochEnd(NamedTuple):
    """The highest epoch of a log up to a requested one, and the offset after it; -1 for both: unknown."""

    error: int
    epoch: int = NO_EPOCH
    offset: int = -1


NO_RESPONSE = EpochEnd(ErrorCode.REQUEST_TIMED_OUT)


class LogTruncated(Failure):
    """A partition has lost records that were read from it or written to it."""

    def __init__(self, key: TopicPartition, offset: int | None, advice: str | None = None) -> None:
        lost = "records" if offset is None else f"its records from offset {offset} on"
        super().__init__(f"{key} has lost {lost}, possibly in an unclean leader election.", advice)
        self.key = key
        self.offset = offset


def is_truncated(position: LogPosition, end: EpochEnd) -> bool:
    """Whether a log in which the position's epoch has this end lacks records before the position."""
    if end.offset < 0:
        return False
    return end.offset < position.offset or (position.is_exact and end.epoch < position.epoch)


def first_lost_offset(position: LogPosition, end: EpochEnd) -> int | None:
    """For a truncated log.

    Returns None if the leader has none of the position's epoch, and an older one goes further.
    """
    return end.offset if end.offset < position.offset else None


OnEnds = Callable[[Mapping[TopicPartition, EpochEnd]], None]


def request_epoch_ends(
    network: Network, positions: Mapping[TopicPartition, LogPosition], on_ends: OnEnds
) -> list[TopicPartition]:
    """Ask the leaders where the epochs of these positions end; returns the partitions whose leaders could be asked now.

    `on_ends` gets the results as they arrive; without a response, an error that allows a retry.
    """
    by_node: dict[int, dict[TopicPartition, OffsetForLeaderPartition]] = {}
    for key, position in positions.items():
        if leader := network.topology.leader(*key):
            row = OffsetForLeaderPartition(key.partition, leader.epoch, position.epoch)
            by_node.setdefault(leader.node, {})[key] = row
        else:
            network.refresh_metadata()
    requested: list[TopicPartition] = []
    for node, rows in by_node.items():
        connection = network.connection_to(node)
        if connection is None:
            continue
        requested += rows
        try:
            connection.version(ApiKey.OFFSET_FOR_LEADER_EPOCH)
        except Refused:
            # Brokers before Kafka 2.3 answer this only to other brokers.
            on_ends(dict.fromkeys(rows, EpochEnd(ErrorCode.NONE)))
            continue
        topics = [
            OffsetForLeaderTopic(name, list(parts.values())) for name, parts in group_by_topic(rows.items()).items()
        ]
        connection.request(
            ApiKey.OFFSET_FOR_LEADER_EPOCH,
            OffsetForLeaderEpochRequest(NO_REPLICA, topics),
            network.now_ms() + network.settings.request_timeout_ms,
            partial(_on_response, network, {key: positions[key] for key in rows}, on_ends),
        )
    return requested


def _on_response(
    network: Network,
    positions: Mapping[TopicPartition, LogPosition],
    on_ends: OnEnds,
    response: OffsetForLeaderEpochResponse | None,
) -> None:
    answered = {
        TopicPartition(topic.topic, row.partition): EpochEnd(row.error_code, row.leader_epoch, row.end_offset)
        for topic in (response.topics if response else ())
        for row in topic.partitions
    }
    ends = {}
    for key, position in positions.items():
        end = answered.get(key, NO_RESPONSE)
        if not end.error and is_truncated(position, end) and first_lost_offset(position, end) is None:
            _check_last_record(network, key, position, end, on_ends)
        else:
            ends[key] = end
    _report(network, on_ends, ends)


def _check_last_record(
    network: Network, partition: TopicPartition, position: LogPosition, end: EpochEnd, on_ends: OnEnds
) -> None:
    """The leader lacks the position's epoch. If it has no record right before the position, that epoch has ended."""
    leader = network.topology.leader(*partition)
    connection = leader and network.connection_to(leader.node)
    if not leader or not connection:
        _report(network, on_ends, {partition: NO_RESPONSE})
        return

    def on_response(response: FetchResponse | None) -> None:
        fetched = response and next(fetch_request.fetched_partitions(response, {}), None)
        if not fetched:
            result = NO_RESPONSE
        elif fetched.error in RETRIABLE:
            result = EpochEnd(fetched.error)
        elif not fetched.error and fetched.high_watermark < position.offset:
            result = EpochEnd(ErrorCode.OFFSET_NOT_AVAILABLE)
        else:
            result = end._replace(epoch=position.epoch) if _has_gap_before(position.offset, fetched) else end
        _report(network, on_ends, {partition: result})

    last_record = FetchPosition(partition.partition, leader.epoch, position.offset - 1)
    topic = network.topology.topics[partition.topic].topic
    connection.request(
        ApiKey.FETCH,
        fetch_request.build_request(ONE_BATCH, committed=False, positions={topic: [last_record]}),
        network.now_ms() + network.settings.request_timeout_ms,
        on_response,
        newest=TOPIC_IDS - 1 if topic.id == ZERO_UUID else None,
    )


def _has_gap_before(offset: int, fetched: FetchedPartition) -> bool:
    """Whether a fetch from the previous offset shows that compaction or retention has removed its record."""
    if fetched.error:
        return fetched.error == ErrorCode.OFFSET_OUT_OF_RANGE
    return len(fetched.records) < batch.HEADER_SIZE or batch.header(fetched.records).base_offset >= offset


def _report(network: Network, on_ends: OnEnds, ends: Mapping[TopicPartition, EpochEnd]) -> None:
    if any(end.error in RETRIABLE for end in ends.values()):
        network.refresh_metadata()
    on_ends(ends)
