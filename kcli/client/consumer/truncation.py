"""Finds out whether a log still has the records before a position, after its leader has changed.

After an unclean election or a power cut, the new leader may lack records, and gives their offsets to other ones. It
knows where each leader epoch of its log ends.
Source: KIP-101, KIP-279, KIP-320.
"""

from collections.abc import Callable, Mapping
from functools import partial
from typing import NamedTuple

from kcli.client.consumer.offset_lookup import NO_REPLICA, RETRIABLE
from kcli.client.model import TopicPartition
from kcli.client.pipeline.api_versions import group_by_topic
from kcli.client.pipeline.network import Network
from kcli.errors import Failure, Refused
from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages.offset_for_leader_epoch import (
    OffsetForLeaderEpochRequest,
    OffsetForLeaderEpochResponse,
    OffsetForLeaderPartition,
    OffsetForLeaderTopic,
)

NO_EPOCH = -1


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


def request_epoch_ends(network: Network, epochs: Mapping[TopicPartition, int], on_ends: OnEnds) -> list[TopicPartition]:
    """Ask the leaders where these epochs end; returns the partitions whose leaders could be asked now.

    `on_ends` gets the results of each leader; without a response, an error that allows a retry.
    """
    by_node: dict[int, dict[TopicPartition, OffsetForLeaderPartition]] = {}
    for key, epoch in epochs.items():
        if leader := network.topology.leader(*key):
            by_node.setdefault(leader.node, {})[key] = OffsetForLeaderPartition(key.partition, leader.epoch, epoch)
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
            partial(_on_response, network, list(rows), on_ends),
        )
    return requested


def _on_response(
    network: Network, keys: list[TopicPartition], on_ends: OnEnds, response: OffsetForLeaderEpochResponse | None
) -> None:
    answered = {
        TopicPartition(topic.topic, row.partition): EpochEnd(row.error_code, row.leader_epoch, row.end_offset)
        for topic in (response.topics if response else ())
        for row in topic.partitions
    }
    ends = {key: answered.get(key, EpochEnd(ErrorCode.REQUEST_TIMED_OUT)) for key in keys}
    if any(end.error in RETRIABLE for end in ends.values()):
        network.refresh_metadata()
    on_ends(ends)
