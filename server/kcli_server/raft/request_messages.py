"""Converts Raft requests to protocol messages, and back.

`to_message` builds the message to send, `of_message` reads a received message, and `api_key_of` returns the API key.
Messages are of the newest version; an older version loses fields, and every field that it may lack has a default that
the core understands. There is one partition: partition 0 of __cluster_metadata.
Source: KIP-595, KIP-630, KIP-853, KIP-996, KIP-1166; the message schemas of Kafka 4.3.
"""

from collections.abc import Sequence
from typing import Any

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import METADATA_TOPIC, METADATA_TOPIC_ID, NO_LEADER, DirectoryId, NodeId, RaftEpoch
from kcli_protocol.messages import (
    add_raft_voter,
    api_versions,
    begin_quorum_epoch,
    end_quorum_epoch,
    fetch,
    fetch_snapshot,
    remove_raft_voter,
    update_raft_voter,
    vote,
)
from kcli_server.model import software_names
from kcli_server.raft import rpc
from kcli_server.raft.rpc import OffsetAndEpoch
from kcli_server.raft.voters import Endpoint, ReplicaKey, Voter

API_KEYS: dict[type[Any], int] = {
    rpc.FetchRequest: 1,
    rpc.SupportRequest: 18,
    rpc.VoteRequest: 52,
    rpc.BeginEpochRequest: 53,
    rpc.EndEpochRequest: 54,
    rpc.FetchSnapshotRequest: 59,
    rpc.AddVoterRequest: 80,
    rpc.RemoveVoterRequest: 81,
    rpc.UpdateVoterRequest: 82,
}
MAX_FETCH_BYTES = 8 << 20  # Kafka's limit for one Fetch response of the metadata log


def api_key_of(request: rpc.Request) -> int:
    return API_KEYS[type(request)]


def to_message(request: rpc.Request, cluster_id: str | None, max_bytes: int = MAX_FETCH_BYTES) -> Any:
    """Convert a Raft request to the protocol message to send. `max_bytes` limits the response to a fetch."""
    match request:
        case rpc.VoteRequest(epoch, candidate, voter, last, pre_vote):
            partition = vote.RequestPartitionData(
                0, epoch, candidate.id, candidate.directory_id, voter.directory_id, last.epoch, last.offset, pre_vote
            )
            return vote.VoteRequest(cluster_id, voter.id, [vote.RequestTopicData(METADATA_TOPIC, [partition])])
        case rpc.BeginEpochRequest():
            return _begin(request, cluster_id)
        case rpc.EndEpochRequest():
            return _end(request, cluster_id)
        case rpc.FetchRequest():
            return _fetch(request, cluster_id, max_bytes)
        case rpc.FetchSnapshotRequest(epoch, replica, snapshot, position):
            piece = fetch_snapshot.RequestPartitionSnapshot(
                0, epoch, fetch_snapshot.SnapshotId(*snapshot), position, replica.directory_id
            )
            topic = fetch_snapshot.RequestTopicSnapshot(METADATA_TOPIC, [piece])
            return fetch_snapshot.FetchSnapshotRequest(cluster_id, replica.id, max_bytes, [topic])
        case rpc.SupportRequest():
            return api_versions.ApiVersionsRequest(software_names.NODES, "1")
        case _:
            return _change(request, cluster_id)


def _begin(request: rpc.BeginEpochRequest, cluster_id: str | None) -> Any:
    voter = request.voter or ReplicaKey(NO_LEADER)
    partition = begin_quorum_epoch.RequestPartitionData(0, voter.directory_id, request.leader_id, request.epoch)
    topic = begin_quorum_epoch.RequestTopicData(METADATA_TOPIC, [partition])
    endpoints = [begin_quorum_epoch.LeaderEndpoint(*endpoint) for endpoint in request.endpoints]
    return begin_quorum_epoch.BeginQuorumEpochRequest(cluster_id, voter.id, [topic], endpoints)


def _end(request: rpc.EndEpochRequest, cluster_id: str | None) -> Any:
    partition = end_quorum_epoch.RequestPartitionData(
        0,
        request.leader_id,
        request.epoch,
        [successor.id for successor in request.successors],
        [end_quorum_epoch.ReplicaInfo(*successor) for successor in request.successors],
    )
    topic = end_quorum_epoch.RequestTopicData(METADATA_TOPIC, [partition])
    endpoints = [end_quorum_epoch.LeaderEndpoint(*endpoint) for endpoint in request.endpoints]
    return end_quorum_epoch.EndQuorumEpochRequest(cluster_id, [topic], endpoints)


def _fetch(request: rpc.FetchRequest, cluster_id: str | None, max_bytes: int) -> Any:
    partition = fetch.FetchPartition(
        0,
        current_leader_epoch=request.epoch,
        fetch_offset=request.offset,
        last_fetched_epoch=request.last_epoch,
        partition_max_bytes=max_bytes,
        replica_directory_id=request.replica.directory_id,
        high_watermark=request.high_watermark,
    )
    return fetch.FetchRequest(
        cluster_id=cluster_id,
        replica_id=request.replica.id,
        replica_state=fetch.ReplicaState(request.replica.id),
        max_wait_ms=request.max_wait_ms,
        max_bytes=max_bytes,
        topics=[fetch.FetchTopic(METADATA_TOPIC, METADATA_TOPIC_ID, [partition])],
    )


def _change(
    request: rpc.AddVoterRequest | rpc.RemoveVoterRequest | rpc.UpdateVoterRequest, cluster_id: str | None
) -> Any:
    voter = request.voter
    if isinstance(request, rpc.RemoveVoterRequest):
        assert isinstance(voter, ReplicaKey)
        return remove_raft_voter.RemoveRaftVoterRequest(cluster_id, *voter)
    assert isinstance(voter, Voter)
    if isinstance(request, rpc.AddVoterRequest):
        listeners = [add_raft_voter.Listener(*endpoint) for endpoint in voter.endpoints]
        return add_raft_voter.AddRaftVoterRequest(
            cluster_id, request.timeout_ms, *voter.key, listeners, request.ack_when_committed
        )
    return update_raft_voter.UpdateRaftVoterRequest(
        cluster_id,
        request.epoch,
        *voter.key,
        [update_raft_voter.Listener(*endpoint) for endpoint in voter.endpoints],
        update_raft_voter.KRaftVersionFeature(voter.min_kraft_version, voter.max_kraft_version),
    )


def of_message(message: Any, cluster_id: str | None) -> rpc.Request:
    """Convert a received protocol message to a Raft request.

    Raises Rejected: INCONSISTENT_CLUSTER_ID, INVALID_REQUEST (not the one metadata partition).
    """
    if message.cluster_id is not None and message.cluster_id != cluster_id:
        text = f'The given id "{message.cluster_id}" doesn\'t match the cluster id "{cluster_id}"'
        raise Rejected(ErrorCode.INCONSISTENT_CLUSTER_ID, text)
    match message:
        case vote.VoteRequest():
            partition = metadata_partition(message.topics)
            return rpc.VoteRequest(
                partition.replica_epoch,
                _key(partition.replica_id, partition.replica_directory_id),
                _key(message.voter_id, partition.voter_directory_id),
                OffsetAndEpoch(partition.last_offset, partition.last_offset_epoch),
                partition.pre_vote,
            )
        case begin_quorum_epoch.BeginQuorumEpochRequest():
            partition = metadata_partition(message.topics)
            voter = None if message.voter_id < 0 else _key(message.voter_id, partition.voter_directory_id)
            return rpc.BeginEpochRequest(
                partition.leader_epoch, partition.leader_id, voter, _endpoints(message.leader_endpoints)
            )
        case end_quorum_epoch.EndQuorumEpochRequest():
            partition = metadata_partition(message.topics)
            named = [
                _key(candidate.candidate_id, candidate.candidate_directory_id)
                for candidate in partition.preferred_candidates
            ]
            successors = tuple(named or [ReplicaKey(NodeId(node)) for node in partition.preferred_successors])
            endpoints = _endpoints(message.leader_endpoints)
            return rpc.EndEpochRequest(partition.leader_epoch, partition.leader_id, successors, endpoints)
        case fetch.FetchRequest():
            partition = metadata_partition(message.topics)
            # Depending on the version, one of the two is -1.
            replica_id = max(message.replica_id, message.replica_state.replica_id)
            return rpc.FetchRequest(
                partition.current_leader_epoch,
                _key(replica_id, partition.replica_directory_id),
                partition.fetch_offset,
                partition.last_fetched_epoch,
                partition.high_watermark,
                message.max_wait_ms,
            )
        case fetch_snapshot.FetchSnapshotRequest():
            partition = metadata_partition(message.topics)
            snapshot = OffsetAndEpoch(partition.snapshot_id.end_offset, partition.snapshot_id.epoch)
            replica = _key(message.replica_id, partition.replica_directory_id)
            return rpc.FetchSnapshotRequest(partition.current_leader_epoch, replica, snapshot, partition.position)
        case _:
            return _change_of(message)


def _change_of(message: Any) -> rpc.Request:
    key = _key(message.voter_id, message.voter_directory_id)
    match message:
        case add_raft_voter.AddRaftVoterRequest():
            voter = Voter(key, _endpoints(message.listeners))
            return rpc.AddVoterRequest(voter, message.timeout_ms, message.ack_when_committed)
        case remove_raft_voter.RemoveRaftVoterRequest():
            return rpc.RemoveVoterRequest(key)
        case update_raft_voter.UpdateRaftVoterRequest():
            support = message.kraft_version_feature
            levels = (support.min_supported_version, support.max_supported_version)
            return rpc.UpdateVoterRequest(
                RaftEpoch(message.current_leader_epoch), Voter(key, _endpoints(message.listeners), *levels)
            )
    raise AssertionError(f"{type(message).__name__} is no message of raft's")


def metadata_partition(topics: Sequence[Any]) -> Any:
    """Return a message's entry for the metadata partition.

    Raises Rejected(INVALID_REQUEST) unless it is the only one.
    """
    if len(topics) == 1 and _is_metadata(topics[0]) and len(topics[0].partitions) == 1:
        partition = topics[0].partitions[0]
        if (
            getattr(partition, "partition_index", getattr(partition, "partition", getattr(partition, "index", None)))
            == 0
        ):
            return partition
    raise Rejected(ErrorCode.INVALID_REQUEST, f"only partition 0 of {METADATA_TOPIC} is served")


def _is_metadata(topic: Any) -> bool:
    """Return whether a topic entry is __cluster_metadata, by id or by any of the schemas' three name fields."""
    by_id = getattr(topic, "topic_id", None) == METADATA_TOPIC_ID
    return by_id or METADATA_TOPIC in (getattr(topic, name, None) for name in ("topic", "topic_name", "name"))


def _key(node: int, directory: Any) -> ReplicaKey:
    return ReplicaKey(NodeId(node), DirectoryId(directory))


def _endpoints(listeners: Sequence[Any]) -> tuple[Endpoint, ...]:
    return tuple(Endpoint(listener.name, listener.host, listener.port) for listener in listeners)
