"""The errors that report a state, and the state that a rule with `for_real` causes before it sends them."""

from collections.abc import Mapping
from enum import Enum
from typing import NamedTuple


class StateChange(Enum):
    """What a fault rule changes in the cluster so that its injected error is genuine, such as really moving a leader.

    Each value describes the outcome when only the error is injected.
    """

    REMOVE_MEMBER = "the member stays in its group"
    REBALANCE = "no rebalance begins"
    FENCE_PRODUCER = "the producer keeps its epoch, and its transaction stays open"
    MOVE_COORDINATOR = "the coordinator stays where it is"
    MOVE_LEADER = "the leader stays where it is"
    APPEND = "the batch is not appended, and the log stays as it is"


class TrueError(NamedTuple):
    """How to really cause an injected error: the change to make in the cluster, and the APIs that then return it."""

    change: StateChange
    requests: tuple[str, ...]


_OF_CLASSIC_MEMBERS = "JoinGroup", "SyncGroup", "Heartbeat", "OffsetCommit"
_OF_MEMBERS = (
    *_OF_CLASSIC_MEMBERS,
    *("TxnOffsetCommit", "ConsumerGroupHeartbeat", "ShareGroupHeartbeat", "StreamsGroupHeartbeat"),
)
_TO_GROUP_COORDINATOR = (
    *_OF_MEMBERS,
    *("LeaveGroup", "OffsetFetch", "OffsetDelete", "DeleteGroups", "DescribeGroups", "ConsumerGroupDescribe"),
    *("ShareGroupDescribe", "StreamsGroupDescribe"),
)
_OF_TRANSACTIONS = "InitProducerId", "AddPartitionsToTxn", "AddOffsetsToTxn", "EndTxn"
TO_TRANSACTION_COORDINATOR = (*_OF_TRANSACTIONS, "DescribeTransactions")
_TO_LEADER = (
    *("Produce", "Fetch", "ListOffsets", "OffsetForLeaderEpoch", "DeleteRecords", "DescribeProducers"),
    *("ShareFetch", "ShareAcknowledge"),
)
_FENCED = TrueError(StateChange.FENCE_PRODUCER, (*_OF_TRANSACTIONS, "Produce", "TxnOffsetCommit"))
_MOVED_LEADER = TrueError(StateChange.MOVE_LEADER, _TO_LEADER)

TRUE_ERRORS: Mapping[str, TrueError] = {
    "UNKNOWN_MEMBER_ID": TrueError(StateChange.REMOVE_MEMBER, _OF_MEMBERS),
    "REBALANCE_IN_PROGRESS": TrueError(StateChange.REBALANCE, _OF_CLASSIC_MEMBERS),
    "PRODUCER_FENCED": _FENCED,
    "INVALID_PRODUCER_EPOCH": _FENCED,
    "NOT_COORDINATOR": TrueError(StateChange.MOVE_COORDINATOR, (*_TO_GROUP_COORDINATOR, *TO_TRANSACTION_COORDINATOR)),
    "NOT_LEADER_OR_FOLLOWER": _MOVED_LEADER,
    "FENCED_LEADER_EPOCH": _MOVED_LEADER,
    "NOT_ENOUGH_REPLICAS_AFTER_APPEND": TrueError(StateChange.APPEND, ("Produce",)),
}
