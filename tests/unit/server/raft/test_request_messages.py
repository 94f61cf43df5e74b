"""Raft's requests and responses, encoded and decoded in every version."""

from dataclasses import replace
from typing import Any

import pytest

from kcli_protocol import api
from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import METADATA_TOPIC, METADATA_TOPIC_ID, UNASSIGNED_DIR, NodeId, RaftEpoch
from kcli_protocol.messages import api_versions, fetch
from kcli_protocol.records import build, control
from kcli_protocol.records.batch import Record
from kcli_server.raft import request_messages, response_messages, rpc
from kcli_server.raft.rpc import FetchedBatch, Request, Response
from kcli_server.raft.voters import ReplicaKey, Voter
from tests.unit.server.raft.nodes import NONE, at, endpoint, key, peer, voter

EPOCH, CLUSTER = RaftEpoch(7), "8oKgTfwXTvOPGWGdX6gbcQ"
TWO = NodeId(2)
REQUESTS: list[Request] = [
    rpc.VoteRequest(EPOCH, key(2), key(1), at(40, 6), True),
    rpc.BeginEpochRequest(EPOCH, TWO, key(1), (endpoint(2),)),
    rpc.EndEpochRequest(EPOCH, TWO, (key(3), key(1)), (endpoint(2),)),
    rpc.FetchRequest(EPOCH, key(2), 40, RaftEpoch(6), 39, 500),
    rpc.FetchSnapshotRequest(EPOCH, key(2), at(30, 5), 1000),
    rpc.AddVoterRequest(voter(4), 3000, False),
    rpc.RemoveVoterRequest(key(4)),
    rpc.UpdateVoterRequest(EPOCH, replace(voter(2), min_kraft_version=1, max_kraft_version=2)),
]


def round_trip_request(request: Request, version: int | None = None) -> Request:
    api_key = request_messages.api_key_of(request)
    versions = api.served_versions(api_key)
    used = versions[1] if version is None else version
    data = api.encode_request(api_key, used, request_messages.to_message(request, CLUSTER))
    return request_messages.of_message(api.decode_request(api_key, used, data), CLUSTER)


@pytest.mark.parametrize("request_", REQUESTS, ids=lambda request: type(request).__name__)
def test_a_raft_request_round_trips_in_the_newest_version(request_: Request) -> None:
    assert round_trip_request(request_) == request_


def bare(node: int) -> ReplicaKey:
    """Return a replica key as it is in the versions without directory ids."""
    return ReplicaKey(NodeId(node), UNASSIGNED_DIR)


@pytest.mark.parametrize(
    ("request_", "expected"),
    [
        (REQUESTS[0], rpc.VoteRequest(EPOCH, bare(2), bare(-1), at(40, 6), False)),
        (REQUESTS[1], rpc.BeginEpochRequest(EPOCH, TWO, None, ())),
        (REQUESTS[2], rpc.EndEpochRequest(EPOCH, TWO, (bare(3), bare(1)), ())),
        (REQUESTS[4], rpc.FetchSnapshotRequest(EPOCH, bare(2), at(30, 5), 1000)),
        (REQUESTS[5], rpc.AddVoterRequest(voter(4), 3000, True)),
    ],
    ids=lambda request: type(request).__name__,
)
def test_raft_requests_lose_newer_fields_in_version_0(request_: Request, expected: Request) -> None:
    assert round_trip_request(request_, 0) == expected


@pytest.mark.parametrize("version", range(12, 19))
def test_raft_fetch_round_trips_with_topic_name_or_topic_id(version: int) -> None:
    decoded = round_trip_request(REQUESTS[3], version)
    assert isinstance(decoded, rpc.FetchRequest)
    assert (decoded.epoch, decoded.replica.id, decoded.offset, decoded.last_epoch) == (7, 2, 40, 6)
    assert decoded.replica == (key(2) if version >= 17 else bare(2))
    assert decoded.high_watermark == (39 if version >= 18 else rpc.UNKNOWN_HW)


@pytest.mark.parametrize("request_", REQUESTS, ids=lambda request: type(request).__name__)
def test_wrong_cluster_id_is_rejected_and_a_missing_one_is_accepted(request_: Request) -> None:
    message = request_messages.to_message(request_, CLUSTER)
    with pytest.raises(Rejected, match="INCONSISTENT_CLUSTER_ID"):
        request_messages.of_message(message, "another")
    message.cluster_id = None
    assert request_messages.of_message(message, "another") == request_


@pytest.mark.parametrize(
    "topics",
    [
        [],
        [fetch.FetchTopic("other", partitions=[fetch.FetchPartition(0)])],
        [fetch.FetchTopic(METADATA_TOPIC, partitions=[])],
        [fetch.FetchTopic("", METADATA_TOPIC_ID, [fetch.FetchPartition(1)])],
        [fetch.FetchTopic(METADATA_TOPIC, partitions=[fetch.FetchPartition(0)])] * 2,
    ],
)
def test_only_the_metadata_partition_is_served(topics: list[fetch.FetchTopic]) -> None:
    with pytest.raises(Rejected, match="INVALID_REQUEST"):
        request_messages.of_message(fetch.FetchRequest(topics=topics), CLUSTER)


def test_a_fetch_of_a_consumer_has_no_replica_id() -> None:
    """The fetch comes from a consumer of the metadata log, such as a command-line tool."""
    topic = fetch.FetchTopic(METADATA_TOPIC, METADATA_TOPIC_ID, [fetch.FetchPartition(0)])
    decoded = request_messages.of_message(fetch.FetchRequest(topics=[topic]), CLUSTER)
    assert isinstance(decoded, rpc.FetchRequest)
    assert (decoded.replica.id, decoded.epoch, decoded.last_epoch) == (-1, -1, -1)


KNOWN = (EPOCH, TWO)
RESPONSES: list[tuple[Request, Response]] = [
    (REQUESTS[0], rpc.VoteResponse(NONE, *KNOWN, True, peer(2))),
    (REQUESTS[0], rpc.VoteResponse(ErrorCode.FENCED_LEADER_EPOCH, EPOCH, None, False)),
    (REQUESTS[1], rpc.BeginEpochResponse(NONE, *KNOWN, peer(2))),
    (REQUESTS[2], rpc.EndEpochResponse(ErrorCode.INVALID_REQUEST, *KNOWN, peer(2))),
    (REQUESTS[3], rpc.FetchResponse(NONE, *KNOWN, 30, diverging=at(20, 3), log_start_offset=4, leader=peer(2))),
    (REQUESTS[3], rpc.FetchResponse(NONE, *KNOWN, 30, snapshot=at(20, 3), log_start_offset=4, leader=peer(2))),
    (REQUESTS[3], rpc.FetchResponse(ErrorCode.NOT_LEADER_OR_FOLLOWER, EPOCH, None)),
    (REQUESTS[4], rpc.FetchSnapshotResponse(NONE, *KNOWN, at(30, 5), 1000, 1004, b"data", peer(2))),
    (REQUESTS[4], rpc.FetchSnapshotResponse(ErrorCode.SNAPSHOT_NOT_FOUND, *KNOWN, at(30, 5), 0, 0, b"", peer(2))),
    (REQUESTS[5], rpc.ChangeVotersResponse(ErrorCode.DUPLICATE_VOTER, "words")),
    (REQUESTS[6], rpc.ChangeVotersResponse(NONE)),
    (REQUESTS[7], rpc.ChangeVotersResponse(ErrorCode.REQUEST_TIMED_OUT)),
]


def round_trip_response(request: Request, response: Response, records: bytes = b"") -> Response:
    """Return the response after encoding and decoding it in the newest version."""
    api_key = request_messages.api_key_of(request)
    version = api.served_versions(api_key)[1]
    request_message: Any = request_messages.to_message(request, CLUSTER)
    data, size = records, 0
    if isinstance(response, rpc.FetchSnapshotResponse):
        data, size = bytes(response.data), response.size
    message = response_messages.to_message(request_message, response, data, size)
    return response_messages.of_message(
        request, api.decode_response(api_key, version, api.encode_response(api_key, version, message))
    )


@pytest.mark.parametrize(("request_", "response"), RESPONSES, ids=lambda message: type(message).__name__)
def test_a_raft_response_round_trips_in_the_newest_version(request_: Request, response: Response) -> None:
    decoded = round_trip_response(request_, response)
    if isinstance(decoded, rpc.FetchResponse):
        decoded = replace(decoded, records=bytes(decoded.records))
    if isinstance(decoded, rpc.FetchSnapshotResponse):
        decoded = replace(decoded, data=bytes(decoded.data))
    assert decoded == response


def test_fetched_records_are_decoded_to_batches_with_control_records() -> None:
    change = control.LeaderChange(2, (control.VoterId(2),), (control.VoterId(2),))
    data = control.batch_of([change], base_offset=40, leader_epoch=7, timestamp_ms=1)
    data += build.build([Record(0, 1, None, b"v")] * 3, base_offset=41, leader_epoch=7)
    decoded = round_trip_response(REQUESTS[3], rpc.FetchResponse(NONE, *KNOWN, 30, read_from=40, read_to=44), data)
    assert isinstance(decoded, rpc.FetchResponse)
    assert (bytes(decoded.records), decoded.high_watermark) == (data, 30)
    assert decoded.batches == (FetchedBatch(40, 41, EPOCH, ((40, change),)), FetchedBatch(41, 44, EPOCH))


@pytest.mark.parametrize("corruption", [slice(-1, None), slice(70, 71)])
def test_truncated_or_corrupt_batches_give_corrupt_message(corruption: slice) -> None:
    data = bytearray(build.build([Record(0, 1, None, b"v" * 20)] * 3, base_offset=40, leader_epoch=7))
    data[corruption] = b""
    with pytest.raises(Rejected, match="CORRUPT_MESSAGE"):
        response_messages.batches_in(bytes(data))


def test_a_top_level_error_in_a_raft_response_is_raised() -> None:
    message = response_messages.to_message(None, RESPONSES[0][1])
    message.error_code = int(ErrorCode.INCONSISTENT_CLUSTER_ID)
    with pytest.raises(Rejected, match="INCONSISTENT_CLUSTER_ID"):
        response_messages.of_message(REQUESTS[0], message)
    fetched = response_messages.to_message(None, RESPONSES[4][1])
    fetched.error_code = 32_000
    with pytest.raises(Rejected, match="UNKNOWN_SERVER_ERROR"):
        response_messages.of_message(REQUESTS[3], fetched)


def test_kraft_version_support_is_read_from_api_versions_features() -> None:
    request = rpc.SupportRequest(key(4))
    assert isinstance(request_messages.to_message(request, CLUSTER), api_versions.ApiVersionsRequest)
    features = [api_versions.SupportedFeatureKey("kraft.version", 0, 1)]
    decoded = response_messages.of_message(request, api_versions.ApiVersionsResponse(supported_features=features))
    assert decoded == rpc.SupportResponse(NONE, 0, 1)
    assert response_messages.of_message(request, api_versions.ApiVersionsResponse()) == rpc.SupportResponse(NONE, 0, 0)


def test_update_raft_voter_response_includes_the_current_leader() -> None:
    message = response_messages.to_message(
        request_messages.to_message(rpc.UpdateVoterRequest(EPOCH, Voter(key(4))), CLUSTER),
        rpc.ChangeVotersResponse(ErrorCode.NOT_LEADER_OR_FOLLOWER, None, EPOCH, TWO, peer(2)),
    )
    leader = message.current_leader
    assert (leader.leader_id, leader.leader_epoch, leader.host, leader.port) == (2, 7, "host2", 9002)
