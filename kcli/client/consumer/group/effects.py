"""The effects that a group member's state machine returns: coordinator requests, and actions on its partitions."""

from collections.abc import Mapping
from typing import NamedTuple

from kcli.client.consumer.group.group_requests import MemberEpoch
from kcli.client.consumer.read_log import OffsetOrigin
from kcli.client.model import TopicPartition
from kcli.errors import Failure


class FindCoordinator(NamedTuple):
    """Look up the group coordinator. The result is passed to `on_coordinator` or `on_no_response`."""


class JoinGroup(NamedTuple):
    """Send a JoinGroup request. `owned` has the partitions assigned to the member as of `generation`."""

    member_id: str
    topics: tuple[str, ...]
    owned: frozenset[TopicPartition] = frozenset()
    generation: int = -1


class FetchMetadata(NamedTuple):
    """Refresh the metadata of these topics. The result is passed to `on_partition_counts`."""

    topics: frozenset[str]


class DescribeGroup(NamedTuple):
    """Request the partitions of all members. The result is passed to `on_described`."""


class SyncGroup(NamedTuple):
    member: MemberEpoch
    assignments: Mapping[str, bytes]
    assignor: str = "range"


class FetchOffsets(NamedTuple):
    topic_partitions: tuple[TopicPartition, ...]


class Heartbeat(NamedTuple):
    member: MemberEpoch


class CommitOffsets(NamedTuple):
    member: MemberEpoch
    offsets: Mapping[TopicPartition, int]
    origins: Mapping[TopicPartition, OffsetOrigin] = {}


class LeaveGroup(NamedTuple):
    member: MemberEpoch


class ConsumerHeartbeat(NamedTuple):
    """A ConsumerGroupHeartbeat request (KIP-848). Generation -1 or -2 means that the member leaves."""

    member: MemberEpoch
    topics: tuple[str, ...]
    owned: frozenset[TopicPartition]


class StartReading(NamedTuple):
    """Start fetching partitions from these offsets. A negative offset is EARLIEST or LATEST.

    `epochs` has the leader epochs that were committed with the offsets.
    """

    starts: Mapping[TopicPartition, int]
    epochs: Mapping[TopicPartition, int] = {}


class StopReading(NamedTuple):
    topic_partitions: frozenset[TopicPartition]


class Notify(NamedTuple):
    text: str


class ExplainDelay(NamedTuple):
    """Explain to the user why joining the group is slow, from the coordinator's last error code and message."""

    error: int
    message: str | None


class Fail(NamedTuple):
    """Stop the group member with an error. `unreadable` lists assigned partitions that have no offset to start from."""

    failure: Failure
    unreadable: frozenset[TopicPartition] = frozenset()


Request = (
    FindCoordinator
    | JoinGroup
    | DescribeGroup
    | SyncGroup
    | FetchOffsets
    | Heartbeat
    | CommitOffsets
    | LeaveGroup
    | ConsumerHeartbeat
)
Effect = Request | FetchMetadata | StartReading | StopReading | Notify | ExplainDelay | Fail
