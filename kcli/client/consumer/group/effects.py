"""The effects of a group member: requests to its coordinator, and what to do with its partitions."""

from collections.abc import Mapping
from typing import NamedTuple

from kcli.client.consumer.group.group_requests import MemberEpoch
from kcli.client.model import TopicPartition
from kcli.errors import Failure


class FindCoordinator(NamedTuple):
    """Request the coordinator; answered by `on_coordinator` or `on_no_response`."""


class JoinGroup(NamedTuple):
    """Join the group. `owned` has the partitions that the member has, or had, since `generation`."""

    member_id: str
    topics: tuple[str, ...]
    owned: frozenset[TopicPartition] = frozenset()
    generation: int = -1


class FetchMetadata(NamedTuple):
    """Refresh the metadata of these topics; answered by `on_partition_counts`."""

    topics: frozenset[str]


class SyncGroup(NamedTuple):
    member: MemberEpoch
    assignments: Mapping[str, bytes]
    assignor: str = "range"


class FetchOffsets(NamedTuple):
    keys: tuple[TopicPartition, ...]


class Heartbeat(NamedTuple):
    member: MemberEpoch


class CommitOffsets(NamedTuple):
    member: MemberEpoch
    offsets: Mapping[TopicPartition, int]


class LeaveGroup(NamedTuple):
    member: MemberEpoch


class ConsumerHeartbeat(NamedTuple):
    """The heartbeat of the consumer protocol; generation -1 or -2: the member leaves."""

    member: MemberEpoch
    topics: tuple[str, ...]
    owned: frozenset[TopicPartition]


class StartReading(NamedTuple):
    """Read from these offsets; negative ones are EARLIEST or LATEST."""

    starts: Mapping[TopicPartition, int]


class StopReading(NamedTuple):
    keys: frozenset[TopicPartition]


class Notify(NamedTuple):
    text: str


class ExplainDelay(NamedTuple):
    """The group has not started for a while: explain it by the coordinator's last error and message."""

    error: int
    message: str | None


class Fail(NamedTuple):
    """End with a failure. The `unreadable` partitions were assigned, and have no offset at which to start."""

    failure: Failure
    unreadable: frozenset[TopicPartition] = frozenset()


Request = (
    FindCoordinator | JoinGroup | SyncGroup | FetchOffsets | Heartbeat | CommitOffsets | LeaveGroup | ConsumerHeartbeat
)
Effect = Request | FetchMetadata | StartReading | StopReading | Notify | ExplainDelay | Fail
