"""Values that several Admin calls read from responses: errors, topics, the cluster."""

from collections.abc import Callable, Iterable
from typing import TYPE_CHECKING, Any

from kcli.client.model import Broker, Cluster, Partition, Topic
from kcli.errors import Refused
from kcli_protocol.errors import ErrorCode
from kcli_protocol.ids import uuid_text
from kcli_protocol.messages.metadata import MetadataResponse, MetadataResponseTopic

if TYPE_CHECKING:
    from kcli_protocol.messages.describe_cluster import DescribeClusterResponse
    from kcli_protocol.messages.describe_topic_partitions import DescribeTopicPartitionsResponseTopic

UNKNOWN_TOPIC = (ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, ErrorCode.UNKNOWN_TOPIC_ID)


def error_of(row: Any) -> Refused | None:
    """The error of a response or of a row in it, if it has one. Some rows have no message."""
    if not row.error_code:
        return None
    refused = Refused(row.error_code, getattr(row, "error_message", None))
    if row.error_code == ErrorCode.INVALID_CONFIG:
        from kcli.client.admin import new_settings  # only for a refusal

        refused.advice = new_settings.advice_on_refusal(refused.message)
    elif row.error_code == ErrorCode.THROTTLING_QUOTA_EXCEEDED:
        refused.advice = (
            "The controller_mutation_rate quota is exceeded; dry runs also count against it. Try again later."
        )
    return refused


def raise_error(response: Any) -> None:
    """Raise the error of a response, if it has one."""
    if error := error_of(response):
        raise error


def cluster(response: MetadataResponse) -> Cluster:
    brokers = sorted(Broker(row.node_id, row.host, row.port, row.rack) for row in response.brokers)
    return Cluster(response.cluster_id, response.controller_id if response.controller_id >= 0 else None, tuple(brokers))


def described_cluster(response: "DescribeClusterResponse") -> Cluster:
    brokers = sorted(Broker(row.broker_id, row.host, row.port, row.rack, row.is_fenced) for row in response.brokers)
    return Cluster(response.cluster_id, response.controller_id if response.controller_id >= 0 else None, tuple(brokers))


def topics(rows: Iterable[MetadataResponseTopic]) -> tuple[Topic, ...]:
    """The topics in a Metadata response, by name. Unknown topics are left out; other errors are raised."""
    return _topics(rows, _partitions)


def described_topics(rows: "Iterable[DescribeTopicPartitionsResponseTopic]") -> tuple[Topic, ...]:
    """As `topics`, for DescribeTopicPartitions, which also returns eligible leader replicas."""
    return _topics(rows, _described_partitions)


def _topics(rows: Iterable[Any], partitions: Callable[[Iterable[Any]], list[Partition]]) -> tuple[Topic, ...]:
    topics = []
    for row in rows:
        if row.error_code in UNKNOWN_TOPIC:
            continue
        if row.error_code == ErrorCode.INVALID_TOPIC_EXCEPTION:
            raise Refused(row.error_code, advice=f"'{row.name}' is not the name of a topic.")
        raise_error(row)
        partitions_of_topic = partitions(row.partitions)
        partitions_of_topic.sort()
        topics.append(Topic(row.name or "", uuid_text(row.topic_id), tuple(partitions_of_topic), row.is_internal))
    topics.sort()
    return tuple(topics)


# Twice as fast as Partition(...), which counts with thousands of partitions and replicas.
make_tuple: Callable[[type, tuple[object, ...]], Any] = tuple.__new__


# fmt: off
def _partitions(rows: Iterable[Any]) -> list[Partition]:
    return [
        make_tuple(Partition, (
            row.partition_index, row.leader_id if row.leader_id >= 0 else None, row.replica_nodes, row.isr_nodes,
            None, None, row.leader_epoch, row.offline_replicas,
        ))
        for row in rows
    ]


def _described_partitions(rows: Iterable[Any]) -> list[Partition]:
    return [
        make_tuple(Partition, (
            row.partition_index, row.leader_id if row.leader_id >= 0 else None, row.replica_nodes, row.isr_nodes,
            row.eligible_leader_replicas or (), row.last_known_elr or (), row.leader_epoch, row.offline_replicas,
        ))
        for row in rows
    ]
# fmt: on
