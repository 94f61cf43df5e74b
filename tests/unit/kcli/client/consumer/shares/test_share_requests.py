"""The requests of a share group member, and how it reads the responses."""

from typing import Any
from uuid import UUID

from kcli.client.consumer.shares import share_requests
from kcli.client.consumer.shares.acquired_records import ACCEPT, GAP, RENEW, Acknowledgement
from kcli.client.consumer.shares.share_configs import ShareConfig
from kcli.client.consumer.shares.share_session import ShareAcknowledge, ShareFetch
from kcli_protocol.messages import share_acknowledge as acknowledging
from kcli_protocol.messages import share_fetch as fetching
from kcli_protocol.messages import share_group_heartbeat as beating

CONFIGS = ShareConfig("g", records=7, max_wait_ms=3, min_bytes=2, max_bytes=99, strict=True, rack="r")
A, B = UUID(int=1), UUID(int=2)
MARKS = {
    (B, 1): (Acknowledgement(4, 6, ACCEPT), Acknowledgement(7, 7, GAP)),
    (A, 0): (Acknowledgement(0, 0, RENEW),),
}


def marked(module: Any, partition: Any) -> list[Any]:
    """Return the acknowledgements of MARKS as partition entries of a request."""
    batch = module.AcknowledgementBatch
    return [partition(0, [batch(0, 0, (RENEW,))]), partition(1, [batch(4, 6, (ACCEPT,)), batch(7, 7, (GAP,))])]


def test_assignment_is_read_from_share_group_heartbeat_response() -> None:
    topics = (beating.TopicPartitions(A, (0, 2)),)
    response = beating.ShareGroupHeartbeatResponse(assignment=beating.Assignment(topics))
    assert share_requests.read_assignment(response) == {(A, 0), (A, 2)}
    assert share_requests.read_assignment(beating.ShareGroupHeartbeatResponse()) is None


def test_share_fetch_request_has_limits_partitions_and_acknowledgements() -> None:
    first, second = marked(fetching, fetching.FetchPartition)
    expected = fetching.ShareFetchRequest(
        group_id="g",
        member_id="me",
        share_session_epoch=5,
        max_wait_ms=3,
        min_bytes=2,
        max_bytes=99,
        max_records=7,
        batch_size=7,
        share_acquire_mode=1,
        topics=[fetching.FetchTopic(A, [first, fetching.FetchPartition(3, [])]), fetching.FetchTopic(B, [second])],
        forgotten_topics_data=[fetching.ForgottenTopic(B, (9,))],
    )
    assert share_requests.fetch_request(CONFIGS, "me", ShareFetch(5, ((A, 3),), ((B, 9),), MARKS)) == expected


def test_share_acknowledge_request_is_built_and_partition_errors_are_read() -> None:
    first, second = marked(acknowledging, acknowledging.AcknowledgePartition)
    expected = acknowledging.ShareAcknowledgeRequest(
        group_id="g",
        member_id="me",
        share_session_epoch=6,
        is_renew_ack=True,
        topics=[acknowledging.AcknowledgeTopic(A, [first]), acknowledging.AcknowledgeTopic(B, [second])],
    )
    assert share_requests.acknowledge_request(CONFIGS, "me", ShareAcknowledge(6, MARKS, renewal=True)) == expected
    partitions = (acknowledging.PartitionData(0), acknowledging.PartitionData(1, 121, "late"))
    response = acknowledging.ShareAcknowledgeResponse(
        responses=(acknowledging.ShareAcknowledgeTopicResponse(A, partitions),)
    )
    assert share_requests.partition_errors(response) == {(A, 1): 121}
