"""Converts Raft responses to protocol messages and back, and locates the batches in fetched records.

`to_message` builds a response, with the data read from the log or a snapshot; `of_message` reads a peer's response.
Source: as for request_messages.
"""

from collections.abc import Callable
from typing import Any

from kcli_protocol.buffers import Buffer
from kcli_protocol.errors import ErrorCode, Rejected, known_error
from kcli_protocol.ids import METADATA_TOPIC, METADATA_TOPIC_ID, NO_LEADER, NodeId, RaftEpoch
from kcli_protocol.messages import (
    add_raft_voter,
    begin_quorum_epoch,
    end_quorum_epoch,
    fetch,
    fetch_snapshot,
    remove_raft_voter,
    update_raft_voter,
    vote,
)
from kcli_protocol.records import batch, body, control
from kcli_server.raft import rpc
from kcli_server.raft.request_messages import metadata_partition
from kcli_server.raft.rpc import FetchedBatch, OffsetAndEpoch
from kcli_server.raft.voters import RaftPeer

KRAFT_VERSION = "kraft.version"


def to_message(request: Any, response: rpc.Response, records: Buffer = b"", size: int = 0) -> Any:
    """Convert a Raft response to the protocol message that responds to the message `request`.

    records   what was read for a FetchResponse with `read_from`, or for a FetchSnapshotResponse
    size      the snapshot's size, for a FetchSnapshotResponse
    """
    match response:
        case rpc.VoteResponse(error, epoch, leader_id, granted, leader):
            partition = vote.ResponsePartitionData(0, error, _id(leader_id), epoch, granted)
            topics = [vote.ResponseTopicData(METADATA_TOPIC, [partition])]
            return vote.VoteResponse(0, topics, _nodes(vote.NodeEndpoint, leader))
        case rpc.BeginEpochResponse(error, epoch, leader_id, leader):
            begin = begin_quorum_epoch.ResponsePartitionData(0, error, _id(leader_id), epoch)
            nodes = _nodes(begin_quorum_epoch.NodeEndpoint, leader)
            return begin_quorum_epoch.BeginQuorumEpochResponse(
                0, [begin_quorum_epoch.ResponseTopicData(METADATA_TOPIC, [begin])], nodes
            )
        case rpc.EndEpochResponse(error, epoch, leader_id, leader):
            end = end_quorum_epoch.ResponsePartitionData(0, error, _id(leader_id), epoch)
            return end_quorum_epoch.EndQuorumEpochResponse(
                0,
                [end_quorum_epoch.ResponseTopicData(METADATA_TOPIC, [end])],
                _nodes(end_quorum_epoch.NodeEndpoint, leader),
            )
        case rpc.FetchResponse():
            return _fetched(response, records)
        case rpc.FetchSnapshotResponse():
            return _snapshot_piece(response, records, size)
        case rpc.ChangeVotersResponse():
            return _changed(request, response)
        case rpc.SupportResponse():
            raise AssertionError("the node answers ApiVersions by itself")


def _fetched(response: rpc.FetchResponse, records: Buffer) -> Any:
    partition = fetch.PartitionData(
        0,
        response.error,
        high_watermark=response.high_watermark,
        last_stable_offset=response.high_watermark,
        log_start_offset=response.log_start_offset,
        current_leader=fetch.LeaderIdAndEpoch(_id(response.leader_id), response.epoch),
        aborted_transactions=None,
        records=records,
    )
    if response.diverging is not None:
        partition.diverging_epoch = fetch.EpochEndOffset(response.diverging.epoch, response.diverging.offset)
    if response.snapshot is not None:
        partition.snapshot_id = fetch.SnapshotId(*response.snapshot)
    topic = fetch.FetchableTopicResponse(METADATA_TOPIC, METADATA_TOPIC_ID, [partition])
    return fetch.FetchResponse(responses=[topic], node_endpoints=_nodes(fetch.NodeEndpoint, response.leader))


def _snapshot_piece(response: rpc.FetchSnapshotResponse, data: Buffer, size: int) -> Any:
    partition = fetch_snapshot.ResponsePartitionSnapshot(
        0,
        response.error,
        fetch_snapshot.SnapshotId(*response.snapshot),
        fetch_snapshot.LeaderIdAndEpoch(_id(response.leader_id), response.epoch),
        size,
        response.position,
        data,
    )
    topics = [fetch_snapshot.ResponseTopicSnapshot(METADATA_TOPIC, [partition])]
    return fetch_snapshot.FetchSnapshotResponse(
        topics=topics, node_endpoints=_nodes(fetch_snapshot.NodeEndpoint, response.leader)
    )


def _changed(request: Any, response: rpc.ChangeVotersResponse) -> Any:
    match request:
        case add_raft_voter.AddRaftVoterRequest():
            return add_raft_voter.AddRaftVoterResponse(0, response.error, response.message)
        case remove_raft_voter.RemoveRaftVoterRequest():
            return remove_raft_voter.RemoveRaftVoterResponse(0, response.error, response.message)
    at = ("", 0) if response.leader is None else (response.leader.host, response.leader.port)
    leader = update_raft_voter.CurrentLeader(_id(response.leader_id), response.epoch, *at)
    return update_raft_voter.UpdateRaftVoterResponse(0, response.error, leader)


def of_message(request: rpc.Request, message: Any) -> rpc.Response:
    """Convert a peer's protocol message to a Raft response. Raises Rejected on a top-level error or unreadable data.

    The shell then reports the request as RequestFailed.
    """
    if message.error_code != ErrorCode.NONE and hasattr(message, "topics"):
        raise Rejected(known_error(message.error_code))
    match request:
        case rpc.VoteRequest():
            partition = metadata_partition(message.topics)
            status = _quorum_status(message, partition.leader_id, partition.leader_epoch)
            return rpc.VoteResponse(
                known_error(partition.error_code), status[0], status[1], partition.vote_granted, status[2]
            )
        case rpc.BeginEpochRequest():
            partition = metadata_partition(message.topics)
            return rpc.BeginEpochResponse(
                known_error(partition.error_code), *_quorum_status(message, partition.leader_id, partition.leader_epoch)
            )
        case rpc.EndEpochRequest():
            partition = metadata_partition(message.topics)
            return rpc.EndEpochResponse(
                known_error(partition.error_code), *_quorum_status(message, partition.leader_id, partition.leader_epoch)
            )
        case rpc.FetchRequest():
            return _fetch_response_of(message)
        case rpc.FetchSnapshotRequest():
            return _snapshot_piece_of(message)
        case rpc.SupportRequest():
            levels = [(f.min_version, f.max_version) for f in message.supported_features if f.name == KRAFT_VERSION]
            return rpc.SupportResponse(known_error(message.error_code), *(levels[0] if levels else (0, 0)))
        case _:
            return rpc.ChangeVotersResponse(known_error(message.error_code), getattr(message, "error_message", None))


def _fetch_response_of(message: Any) -> rpc.FetchResponse:
    if message.error_code != ErrorCode.NONE:
        raise Rejected(known_error(message.error_code))
    partition = metadata_partition(message.responses)
    epoch, leader_id, leader = _quorum_status(
        message, partition.current_leader.leader_id, partition.current_leader.leader_epoch
    )
    diverging = snapshot = None
    if partition.diverging_epoch.epoch >= 0:
        diverging = OffsetAndEpoch(partition.diverging_epoch.end_offset, partition.diverging_epoch.epoch)
    if partition.snapshot_id.epoch >= 0:
        snapshot = OffsetAndEpoch(partition.snapshot_id.end_offset, partition.snapshot_id.epoch)
    data: Buffer = memoryview(partition.records or b"")
    batches = batches_in(data) if diverging is None and snapshot is None else ()
    return rpc.FetchResponse(
        known_error(partition.error_code),
        epoch,
        leader_id,
        high_watermark=partition.high_watermark,
        diverging=diverging,
        snapshot=snapshot,
        batches=batches,
        records=data,
        log_start_offset=partition.log_start_offset,
        leader=leader,
    )


def _snapshot_piece_of(message: Any) -> rpc.FetchSnapshotResponse:
    partition = metadata_partition(message.topics)
    epoch, leader_id, leader = _quorum_status(
        message, partition.current_leader.leader_id, partition.current_leader.leader_epoch
    )
    snapshot = OffsetAndEpoch(partition.snapshot_id.end_offset, partition.snapshot_id.epoch)
    error, data = known_error(partition.error_code), partition.unaligned_records
    return rpc.FetchSnapshotResponse(
        error, epoch, leader_id, snapshot, partition.position, partition.size, data, leader
    )


def batches_in(data: Buffer) -> tuple[FetchedBatch, ...]:
    """The positions of the batches in `data`, checked, with their control records.

    Raises Rejected(CORRUPT_MESSAGE): a CRC that does not match, or bytes that are no whole batch.
    """
    batches, end = [], 0
    for at, head in batch.headers(data):
        batch.verify(data, at)
        controls: tuple[tuple[int, control.Control], ...] = ()
        if head.is_control:
            records = [(record.offset, control.decode(record.key, record.value)) for record in body.of_batch(data, at)]
            controls = tuple((offset, record) for offset, record in records if record is not None)
        batches.append(
            FetchedBatch(head.base_offset, head.next_offset, RaftEpoch(head.partition_leader_epoch), controls)
        )
        end = at + head.size
    if end != len(data):
        raise Rejected(ErrorCode.CORRUPT_MESSAGE, f"{len(data) - end} bytes behind the last whole batch")
    return tuple(batches)


def _id(leader_id: NodeId | None) -> int:
    return NO_LEADER if leader_id is None else leader_id


def _nodes[T](make: Callable[[int, str, int], T], leader: RaftPeer | None) -> list[T]:
    return [] if leader is None else [make(*leader)]


def _quorum_status(message: Any, leader_id: int, epoch: int) -> tuple[RaftEpoch, NodeId | None, RaftPeer | None]:
    """What a response says about the quorum: epoch, leader, and the leader's address."""
    leader = None if leader_id < 0 else NodeId(leader_id)
    peers = [RaftPeer(NodeId(n.node_id), n.host, n.port) for n in message.node_endpoints if n.node_id == leader_id]
    return RaftEpoch(epoch), leader, peers[0] if peers and leader is not None else None
