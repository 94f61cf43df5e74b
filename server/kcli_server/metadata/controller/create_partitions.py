"""CreatePartitions: the number of partitions of a topic can only grow.

Source: KIP-195; the error messages are Kafka's.
"""

from collections import Counter

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.messages.create_partitions import (
    CreatePartitionsRequest,
    CreatePartitionsResponse,
    CreatePartitionsTopic,
    CreatePartitionsTopicResult,
)
from kcli_server.metadata.controller.controller_result import ChargeQuota, ControllerResult, no_quota
from kcli_server.metadata.controller.new_partitions import assign_partitions, place_partitions
from kcli_server.metadata.controller.replica_placement import RandomBelow
from kcli_server.metadata.image import Image
from kcli_server.metadata.metadata_records import PartitionRecord

MAX_PARTITIONS_PER_REQUEST = 10_000


def add_partitions(
    image: Image, request: CreatePartitionsRequest, random_below: RandomBelow, charge_quota: ChargeQuota = no_quota
) -> ControllerResult[CreatePartitionsResponse]:
    """Add partitions to topics, or only check whether they could be added. Topics succeed or fail independently.

    charge_quota: raises Rejected if the client's quota does not allow so many partitions
    Errors of single topics: INVALID_PARTITIONS, INVALID_REPLICATION_FACTOR, INVALID_REPLICA_ASSIGNMENT,
    INVALID_REQUEST, THROTTLING_QUOTA_EXCEEDED, UNKNOWN_TOPIC_OR_PARTITION.
    Raises Rejected(POLICY_VIOLATION): too many partitions in all.
    """
    existing = (topic for topic in request.topics if topic.name in image.topics)
    added = sum(max(0, topic.count - len(image.topics[topic.name].partitions)) for topic in existing)
    if added > MAX_PARTITIONS_PER_REQUEST:
        raise Rejected(ErrorCode.POLICY_VIOLATION, "Excessively large number of additional partitions per request.")
    records: list[PartitionRecord] = []
    results = []
    name_counts = Counter(topic.name for topic in request.topics)
    for topic in {topic.name: topic for topic in request.topics}.values():
        try:
            if name_counts[topic.name] > 1:
                raise Rejected(ErrorCode.INVALID_REQUEST, "Duplicate topic name.")
            new_records = _new_partition_records(image, topic, random_below)
            charge_quota(len(new_records))
        except Rejected as error:
            results.append(CreatePartitionsTopicResult(topic.name, error.code, error.message))
        else:
            records += new_records
            results.append(CreatePartitionsTopicResult(topic.name))
    response = CreatePartitionsResponse(results=results)
    return ControllerResult(() if request.validate_only else tuple(records), response)


def _new_partition_records(
    image: Image, request: CreatePartitionsTopic, random_below: RandomBelow
) -> tuple[PartitionRecord, ...]:
    """The records of the partitions that are added to a topic. Raises Rejected."""
    topic = image.topics.get(request.name)
    if topic is None:
        raise Rejected(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
    current_count = len(topic.partitions)
    if request.count == current_count:
        raise Rejected(ErrorCode.INVALID_PARTITIONS, f"Topic already has {current_count} partition(s).")
    if request.count < current_count:
        raise Rejected(
            ErrorCode.INVALID_PARTITIONS,
            f"The topic {request.name} currently has {current_count} partition(s); {request.count} would not be an "
            "increase.",
        )
    new_count = request.count - current_count
    if request.assignments is not None and len(request.assignments) != new_count:
        raise Rejected(
            ErrorCode.INVALID_REPLICA_ASSIGNMENT,
            f"Attempted to add {new_count} additional partition(s), but only {len(request.assignments)} assignment(s) "
            "were specified.",
        )
    replication_factor = len(topic.partitions[0].replicas)
    if request.assignments is None:
        return place_partitions(
            image,
            topic.topic_id,
            first_index=current_count,
            count=new_count,
            replication_factor=replication_factor,
            random_below=random_below,
        )
    replica_lists = [assignment.broker_ids for assignment in request.assignments]
    return assign_partitions(image, topic.topic_id, current_count, replica_lists, replication_factor)
