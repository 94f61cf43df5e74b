"""Values that several Admin calls read from responses: errors, topics, the cluster."""

from collections.abc import Callable, Iterable
from typing import TYPE_CHECKING, Any

from kcli.client.model import Broker, Cluster, Partition, Topic
from kcli.errors import BrokerError
from kcli_protocol.errors import ErrorCode
from kcli_protocol.ids import uuid_text
from kcli_protocol.messages.metadata import MetadataResponse, MetadataResponseTopic

if TYPE_CHECKING:
    from kcli_protocol.messages.describe_cluster import DescribeClusterResponse
    from kcli_protocol.messages.describe_topic_partitions import DescribeTopicPartitionsResponseTopic

UNKNOWN_TOPIC = (ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, ErrorCode.UNKNOWN_TOPIC_ID)


def error_of(result: Any) -> BrokerError | None:
    """Return the error of a response or of one of its entries, or None. Some entries have no error message."""
    if not result.error_code:
        return None
    rejected = BrokerError(result.error_code, getattr(result, "error_message", None))
    if result.error_code == ErrorCode.INVALID_CONFIG:
        from kcli.client.admin import new_configs  # only for a rejection

        rejected.advice = new_configs.advice_on_rejection(rejected.message)
    elif result.error_code == ErrorCode.THROTTLING_QUOTA_EXCEEDED:
        rejected.advice = (
            "The controller_mutation_rate quota is exceeded; dry runs also count against it. Try again later."
        )
    return rejected


def raise_error(response: Any) -> None:
    """Raise the error of a response, if it has one."""
    if error := error_of(response):
        raise error


def cluster(response: MetadataResponse) -> Cluster:
    brokers = sorted(Broker(broker.node_id, broker.host, broker.port, broker.rack) for broker in response.brokers)
    return Cluster(response.cluster_id, response.controller_id if response.controller_id >= 0 else None, tuple(brokers))


def described_cluster(response: DescribeClusterResponse) -> Cluster:
    brokers = sorted(
        Broker(broker.broker_id, broker.host, broker.port, broker.rack, broker.is_fenced) for broker in response.brokers
    )
    return Cluster(response.cluster_id, response.controller_id if response.controller_id >= 0 else None, tuple(brokers))


def topics(entries: Iterable[MetadataResponseTopic]) -> tuple[Topic, ...]:
    """The topics in a Metadata response, by name. Unknown topics are left out; other errors are raised."""
    return _topics(entries, _partitions)


def described_topics(entries: Iterable[DescribeTopicPartitionsResponseTopic]) -> tuple[Topic, ...]:
    """Return the topics in a DescribeTopicPartitions response, including their eligible leader replicas."""
    return _topics(entries, _described_partitions)


def _topics(entries: Iterable[Any], partitions: Callable[[Iterable[Any]], list[Partition]]) -> tuple[Topic, ...]:
    topics = []
    for topic in entries:
        if topic.error_code in UNKNOWN_TOPIC:
            continue
        if topic.error_code == ErrorCode.INVALID_TOPIC_EXCEPTION:
            raise BrokerError(topic.error_code, advice=f"'{topic.name}' is not the name of a topic.")
        raise_error(topic)
        partitions_of_topic = partitions(topic.partitions)
        partitions_of_topic.sort()
        topics.append(Topic(topic.name or "", uuid_text(topic.topic_id), tuple(partitions_of_topic), topic.is_internal))
    topics.sort()
    return tuple(topics)


# Twice as fast as Partition(...), which matters with thousands of partitions and replicas.
make_tuple: Callable[[type, tuple[object, ...]], Any] = tuple.__new__


# fmt: off
def _partitions(entries: Iterable[Any]) -> list[Partition]:
    return [
        make_tuple(Partition, (
            entry.partition_index, entry.leader_id if entry.leader_id >= 0 else None, entry.replica_nodes,
            entry.isr_nodes, None, None, entry.leader_epoch, entry.offline_replicas,
        ))
        for entry in entries
    ]


def _described_partitions(entries: Iterable[Any]) -> list[Partition]:
    return [
        make_tuple(Partition, (
            entry.partition_index, entry.leader_id if entry.leader_id >= 0 else None, entry.replica_nodes,
            entry.isr_nodes, entry.eligible_leader_replicas or (), entry.last_known_elr or (), entry.leader_epoch,
            entry.offline_replicas,
        ))
        for entry in entries
    ]
# fmt: on
