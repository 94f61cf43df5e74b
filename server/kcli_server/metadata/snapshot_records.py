"""The records of an image: the content of a snapshot file, between its header and footer.

Replaying them on an empty image gives an equal image. The order is Kafka's: features, nodes, topics with their
partitions, configs, quotas, producer ids, ACLs, credentials, tokens.

Source: KIP-630, KIP-746.
"""

from collections.abc import Iterator

from kcli_protocol.ids import NodeId, TopicId
from kcli_server.metadata import metadata_records as records
from kcli_server.metadata.image import Broker, Image, Partition
from kcli_server.model.features import CONTROLLER_REGISTRATION_SINCE, METADATA_VERSION

NO_BROKER = NodeId(-1)


def image_records(image: Image) -> Iterator[records.Record]:
    yield from _feature_records(image)
    yield from _node_records(image)
    for topic in image.topics.values():
        yield records.TopicRecord(topic.name, topic.topic_id)
        for index in sorted(topic.partitions):
            yield partition_record(topic.topic_id, index, topic.partitions[index])
    for resource, values in image.configs.items():
        for name, value in values.items():
            yield records.ConfigRecord(resource.type, resource.name, name, value)
    for entity, quotas in image.quotas.items():
        ordered = tuple(sorted(entity, key=lambda part: part.entity_type))
        for key, quota in quotas.items():
            yield records.ClientQuotaRecord(ordered, key, quota)
    if image.next_producer_id is not None:
        yield records.ProducerIdsRecord(NO_BROKER, records.NO_BROKER_EPOCH, image.next_producer_id)
    yield from image.acls.values()
    yield from image.scram.values()
    yield from image.tokens.values()


def _feature_records(image: Image) -> Iterator[records.Record]:
    if METADATA_VERSION in image.features:  # first: it determines how the other records are read
        yield records.FeatureLevelRecord(METADATA_VERSION, image.features[METADATA_VERSION])
    for name, level in sorted(image.features.items()):
        if name != METADATA_VERSION:
            yield records.FeatureLevelRecord(name, level)


def _node_records(image: Image) -> Iterator[records.Record]:
    for broker_id in sorted(image.brokers):
        yield broker_record(image.brokers[broker_id])
    for controller_id in sorted(image.controllers) if image.metadata_version >= CONTROLLER_REGISTRATION_SINCE else ():
        node = image.controllers[controller_id]
        yield records.RegisterControllerRecord(
            node.controller_id, node.incarnation_id, node.zk_migration_ready, node.end_points, node.features
        )


def broker_record(broker: Broker) -> records.RegisterBrokerRecord:
    return records.RegisterBrokerRecord(
        broker.broker_id,
        broker.is_migrating_zk_broker,
        incarnation_id=broker.incarnation_id,
        broker_epoch=broker.epoch,
        end_points=broker.end_points,
        features=broker.features,
        rack=broker.rack,
        fenced=broker.fenced,
        in_controlled_shutdown=broker.in_controlled_shutdown,
        log_dirs=broker.directories,
        cordoned_log_dirs=broker.cordoned_directories,
    )


def partition_record(topic_id: TopicId, index: int, partition: Partition) -> records.PartitionRecord:
    return records.PartitionRecord(
        index,
        topic_id,
        partition.replicas,
        partition.isr,
        partition.removing_replicas,
        partition.adding_replicas,
        partition.leader,
        partition.leader_epoch,
        partition.partition_epoch,
        partition.directories,
        partition.leader_recovery_state,
        partition.elr or None,
        partition.last_known_elr or None,
    )
