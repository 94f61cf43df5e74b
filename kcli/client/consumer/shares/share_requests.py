"""Requests and responses of share group members that need more than filling in a message.

Source: KIP-932, KIP-1206 (acquire mode), KIP-1222 (renewal).
"""

from collections.abc import Callable, Iterable, Mapping

from kcli.client.consumer.shares.acquired_records import Acknowledgement, TopicIdPartition
from kcli.client.consumer.shares.share_configs import ShareConfig
from kcli.client.consumer.shares.share_session import ShareAcknowledge, ShareFetch
from kcli.client.pipeline.api_versions import group_by_topic, partitions_by_topic
from kcli_protocol.messages import share_acknowledge as acknowledging
from kcli_protocol.messages import share_fetch as fetching
from kcli_protocol.messages.share_acknowledge import ShareAcknowledgeRequest, ShareAcknowledgeResponse
from kcli_protocol.messages.share_fetch import ShareFetchRequest
from kcli_protocol.messages.share_group_heartbeat import ShareGroupHeartbeatResponse

RENEWAL_VERSION = 2  # the version of ShareFetch and ShareAcknowledge that supports renewal


def read_assignment(response: ShareGroupHeartbeatResponse) -> frozenset[TopicIdPartition] | None:
    """The partitions assigned to a member; None if they are unchanged."""
    if response.assignment is None:
        return None
    topics = response.assignment.topic_partitions
    return frozenset((topic.topic_id, partition) for topic in topics for partition in topic.partitions)


def fetch_request(config: ShareConfig, member_id: str, fetch: ShareFetch) -> ShareFetchRequest:
    """Build a ShareFetch request. It never carries renewals, which are sent with ShareAcknowledge."""
    new_partition = fetching.FetchPartition
    new_acknowledgement = fetching.AcknowledgementBatch
    acknowledgements = {
        partition: fetch.acknowledgements.get(partition, ()) for partition in (*fetch.added, *fetch.acknowledgements)
    }
    return ShareFetchRequest(
        config.group,
        member_id,
        fetch.epoch,
        config.max_wait_ms,
        config.min_bytes,
        config.max_bytes,
        max_records=config.records,
        batch_size=config.records,
        share_acquire_mode=int(config.strict),
        topics=[
            fetching.FetchTopic(
                topic,
                [
                    new_partition(index, _encode_acknowledgements(new_acknowledgement, ranges))
                    for index, ranges in partitions.items()
                ],
            )
            for topic, partitions in group_by_topic(acknowledgements.items()).items()
        ],
        forgotten_topics_data=[fetching.ForgottenTopic(*topic) for topic in partitions_by_topic(fetch.removed).items()],
    )


def acknowledge_request(config: ShareConfig, member_id: str, request: ShareAcknowledge) -> ShareAcknowledgeRequest:
    new_partition = acknowledging.AcknowledgePartition
    new_acknowledgement = acknowledging.AcknowledgementBatch
    topics = [
        acknowledging.AcknowledgeTopic(
            topic,
            [
                new_partition(index, _encode_acknowledgements(new_acknowledgement, ranges))
                for index, ranges in partitions.items()
            ],
        )
        for topic, partitions in group_by_topic(request.acknowledgements.items()).items()
    ]
    return ShareAcknowledgeRequest(config.group, member_id, request.epoch, request.renewal, topics)


def _encode_acknowledgements[Batch](
    make: Callable[[int, int, tuple[int]], Batch], acknowledgements: Iterable[Acknowledgement]
) -> list[Batch]:
    """Build acknowledgement batches, each with a single acknowledgement type for its whole offset range."""
    return [make(first, last, (acknowledge_type,)) for first, last, acknowledge_type in acknowledgements]


def partition_errors(response: ShareAcknowledgeResponse) -> Mapping[TopicIdPartition, int]:
    """Return the error codes of the partitions that failed in a ShareAcknowledge response."""
    return {
        (topic.topic_id, partition.partition_index): partition.error_code
        for topic in response.responses
        for partition in topic.partitions
        if partition.error_code
    }
