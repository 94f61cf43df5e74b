"""Changes of the metadata of a stopped cluster. Pure: each function returns the new image.

Partitions are left as after a clean stop: without a leader, and with the replica that is to lead when its broker is
back. The other replicas then fetch what they lack from it, as after any outage.
"""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from uuid import UUID

from kcli.client.model import TopicPartition
from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import NO_LEADER, BrokerEpoch, DirectoryId, LeaderEpoch, NodeId, ProducerId, TopicId
from kcli_protocol.messages.create_topics import CreatableTopic, CreateTopicsRequest
from kcli_server.metadata import bootstrap
from kcli_server.metadata.configs_lookup import StaticConfigs
from kcli_server.metadata.controller import new_partitions, topics
from kcli_server.metadata.delta import apply_records
from kcli_server.metadata.image import RECOVERED, Image
from kcli_server.metadata.metadata_records import FeatureRange, Record, RegisterBrokerRecord
from kcli_server.metadata.snapshot_records import partition_record
from kcli_server.model.features import ELR_VERSION, SUPPORTED

FIRST_BROKER_EPOCH = BrokerEpoch(0)


def first_image(formatted: Sequence[Record], min_insync_replicas: int) -> Image:
    """Return a new cluster's initial metadata image, as its first active controller would write it."""
    return apply_records(Image(), bootstrap.first_records(formatted, str(min_insync_replicas)))


def register_broker(image: Image, broker: NodeId, incarnation: UUID, directories: Sequence[DirectoryId]) -> Image:
    """Return the image with a registration for a broker that has never run.

    The controller would not trust the logs of an unregistered broker.
    """
    features = tuple(FeatureRange(name, *levels) for name, levels in SUPPORTED.items())
    record = RegisterBrokerRecord(
        broker_id=broker,
        is_migrating_zk_broker=False,
        incarnation_id=incarnation,
        broker_epoch=FIRST_BROKER_EPOCH,
        end_points=(),
        features=features,
        rack=None,
        log_dirs=tuple(directories),
    )
    return apply_records(image, [record])


def create_topics(
    image: Image,
    static: StaticConfigs,
    definitions: Mapping[TopicId, CreatableTopic],
    random_below: Callable[[int], int],
    *,
    ignores_case: bool,
) -> Image:
    """Return the metadata image with new topics, validated and placed as the controller would.

    Raises Rejected.
    """
    result = topics.create_topics(
        image=_with_active_brokers(image),
        static=static,
        request=CreateTopicsRequest(list(definitions.values())),
        new_id=iter(definitions).__next__,
        random_below=random_below,
        max_partitions=sum(definition.num_partitions for definition in definitions.values()),
        ignores_case=ignores_case,
    )
    for topic in result.response.topics:
        if topic.error_code:
            raise Rejected(
                ErrorCode(topic.error_code), f"Topic {topic.name} cannot be created here: {topic.error_message}"
            )
    return apply_records(image, result.records)


def add_partitions(image: Image, name: str, count: int, random_below: Callable[[int], int]) -> Image:
    """Give a topic `count` partitions in all. Raises Rejected."""
    topic = image.topics[name]
    present, replication_factor = len(topic.partitions), len(topic.partitions[0].replicas)
    records = new_partitions.place_partitions(
        image=_with_active_brokers(image),
        topic_id=topic.topic_id,
        first_index=present,
        count=count - present,
        replication_factor=replication_factor,
        random_below=random_below,
    )
    return apply_records(image, records)


def choose_leaders(image: Image, leaders: Mapping[TopicPartition, tuple[NodeId, int]]) -> Image:
    """Return the metadata image with one replica as each partition's only candidate for leader.

    The leader epochs are increased.

    leaders  for each partition, the chosen broker and the minimum new leader epoch
    """
    has_elr, records = image.feature(ELR_VERSION) > 0, []
    for (name, index), (broker, min_epoch) in leaders.items():
        topic = image.topics[name]
        partition = topic.partitions[index]
        stopped = replace(
            partition,
            leader=NO_LEADER,
            isr=() if has_elr else (broker,),
            elr=(broker,) if has_elr else (),
            last_known_elr=(broker,) if has_elr else (),
            leader_epoch=LeaderEpoch(max(partition.leader_epoch + 1, min_epoch)),
            partition_epoch=partition.partition_epoch + 1,
            leader_recovery_state=RECOVERED,
        )
        records.append(partition_record(topic.topic_id, index, stopped))
    return apply_records(image, records)


def skip_producer_ids(image: Image, first_id: int) -> Image:
    """Return the image with the next producer id raised to at least `first_id`."""
    return replace(image, next_producer_id=ProducerId(max(image.next_producer_id or 0, first_id)))


def _with_active_brokers(image: Image) -> Image:
    """Return the image with all brokers unfenced, because replica placement only uses active brokers."""
    brokers = {
        node: replace(broker, fenced=False, in_controlled_shutdown=False) for node, broker in image.brokers.items()
    }
    return replace(image, brokers=brokers)
