"""Random controller decisions from a seed: brokers register and fail, topics and configs change."""

from collections.abc import Callable
from contextlib import suppress
from random import Random
from uuid import UUID

from kcli_protocol.errors import Rejected
from kcli_protocol.ids import BrokerEpoch, NodeId, TopicId
from kcli_protocol.messages import alter_partition, alter_partition_reassignments
from kcli_protocol.messages.allocate_producer_ids import AllocateProducerIdsRequest
from kcli_protocol.messages.broker_heartbeat import BrokerHeartbeatRequest
from kcli_protocol.messages.broker_registration import BrokerRegistrationRequest, Feature, Listener
from kcli_protocol.messages.create_partitions import CreatePartitionsRequest, CreatePartitionsTopic
from kcli_protocol.messages.create_topics import CreatableTopic, CreatableTopicConfig, CreateTopicsRequest
from kcli_protocol.messages.delete_topics import DeleteTopicsRequest, DeleteTopicState
from kcli_protocol.messages.elect_leaders import ElectLeadersRequest
from kcli_protocol.messages.incremental_alter_configs import (
    AlterableConfig,
    AlterConfigsResource,
    IncrementalAlterConfigsRequest,
)
from kcli_protocol.messages.unregister_broker import UnregisterBrokerRequest
from kcli_server.metadata import bootstrap
from kcli_server.metadata.controller import alter_partition as isr
from kcli_server.metadata.controller import (
    brokers,
    configs,
    create_partitions,
    elect_leaders,
    producer_ids,
    reassignments,
    topics,
)
from kcli_server.metadata.controller.controller_result import ControllerResult
from kcli_server.metadata.delta import Delta
from kcli_server.metadata.image import Image
from kcli_server.metadata.metadata_records import ClientQuotaRecord, NoOpRecord, QuotaEntity, Record
from kcli_server.model.configs.definition import ResourceType
from kcli_server.model.features import SUPPORTED

CLUSTER = "8oKgTfwXTvOPGWGdX6gbcQ"
EPOCH = 1


class RandomController:
    """A controller that makes random decisions.

    `image` is its latest metadata, and `batches` has (base offset, records).
    """

    def __init__(self, seed: int, *, elr: bool = True) -> None:
        self.rng = Random(seed)
        self.static_configs: dict[str, str] = {}
        self.image = Image()
        self.batches: list[tuple[int, tuple[Record, ...]]] = []
        self.deltas: list[Delta] = []
        levels = {} if elr else {"eligible.leader.replicas.version": 0}
        self.append(bootstrap.first_records(bootstrap.bootstrap_records(levels=levels), "1"))

    def append(self, records: tuple[Record, ...]) -> None:
        if not records:
            return
        delta, base = Delta(self.image), self.image.offset + 1
        for record in records:
            delta.replay(record)
        self.image = delta.image(base + len(records) - 1, EPOCH, self.image.timestamp_ms + 1)
        self.batches.append((base, records))
        self.deltas.append(delta)

    def step(self) -> None:
        """Make a random decision. It may also be a rejection, which changes nothing."""
        with suppress(Rejected, IndexError):  # IndexError: there is no topic or broker to choose yet
            self.append(self.rng.choice(STEPS)(self).records)

    def random_uuid(self) -> UUID:
        return UUID(int=self.rng.getrandbits(128) | 1 << 100)

    def register_broker(
        self, broker: int | None = None, *, rack: str | None = None, dirs: int = 1
    ) -> ControllerResult[object]:
        broker_id = self.rng.randrange(5) if broker is None else broker
        known = self.image.brokers.get(NodeId(broker_id))
        previous = known.epoch if known is not None and self.rng.random() < 0.5 else -1
        request = BrokerRegistrationRequest(
            broker_id,
            CLUSTER,
            self.random_uuid(),
            [Listener("PLAINTEXT", "localhost", 9092 + broker_id, 0)],
            [Feature(name, *levels) for name, levels in SUPPORTED.items()],
            self.rng.choice([None, "a", "b"]) if broker is None else rack,
            log_dirs=known.directories
            if known and self.rng.random() < 0.9
            else [self.random_uuid() for _ in range(dirs)],
            previous_broker_epoch=previous,
        )
        return brokers.register_broker(
            self.image,
            self.static_configs,
            request,
            cluster_id=CLUSTER,
            new_epoch=BrokerEpoch(self.image.offset + 1),
            session_alive=False,
        )

    def add_brokers(self, *ids: int, rack: str | None = None, dirs: int = 1) -> None:
        """Register brokers and unfence them."""
        for broker in ids:
            self.append(self.register_broker(broker, rack=rack, dirs=dirs).records)
            self.append(brokers.unfence_broker(self.image, self.static_configs, NodeId(broker)).records)

    def random_broker(self) -> NodeId:
        return NodeId(self.rng.choice([*self.image.brokers, 0]))

    def broker_heartbeat(self) -> ControllerResult[object]:
        broker = self.image.brokers.get(self.random_broker())
        epoch = -1 if broker is None else broker.epoch
        request = BrokerHeartbeatRequest(
            0 if broker is None else broker.broker_id,
            epoch,
            current_metadata_offset=self.image.offset,
            want_fence=self.rng.random() < 0.2,
            want_shut_down=self.rng.random() < 0.2,
            offline_log_dirs=broker.directories[:1] if broker is not None and self.rng.random() < 0.1 else (),
            cordoned_log_dirs=self.rng.choice([None, (), () if broker is None else broker.directories[:1]]),
        )
        return brokers.broker_heartbeat(self.image, self.static_configs, request)

    def random_topic(self) -> str:
        return self.rng.choice([*self.image.topics, "absent"])

    def create_topic(self) -> ControllerResult[object]:
        new_topic = CreatableTopic(
            self.rng.choice("abcdefgh") + self.rng.choice(["", ".x", "_x", "-x"]),
            self.rng.choice([-1, 1, 3]),
            self.rng.choice([-1, 1, 2, 3]),
            configs=[CreatableTopicConfig("min.insync.replicas", self.rng.choice("123"))][: self.rng.randrange(2)],
        )
        return topics.create_topics(
            self.image, self.static_configs, CreateTopicsRequest([new_topic]), self.random_topic_id, self.rng.randrange
        )

    def random_topic_id(self) -> TopicId:
        return TopicId(self.random_uuid())

    def delete_topic(self) -> ControllerResult[object]:
        return topics.delete_topics(self.image, DeleteTopicsRequest(topics=[DeleteTopicState(self.random_topic())]))

    def add_partitions(self) -> ControllerResult[object]:
        topic = CreatePartitionsTopic(self.random_topic(), self.rng.randrange(1, 6), None)
        return create_partitions.add_partitions(self.image, CreatePartitionsRequest([topic]), self.rng.randrange)

    def elect_leaders(self) -> ControllerResult[object]:
        return elect_leaders.elect_leaders(
            self.image, self.static_configs, ElectLeadersRequest(self.rng.randrange(2), None)
        )

    def reassign_partition(self) -> ControllerResult[object]:
        """Reassign a partition to random brokers, or cancel its reassignment."""
        topic = self.rng.choice([*self.image.topics.values()])
        index = self.rng.choice([*topic.partitions])
        brokers = sorted(self.image.brokers)
        replicas = (
            self.rng.sample(brokers, self.rng.randint(1, len(brokers))) if self.rng.random() < 0.7 and brokers else None
        )
        partition = alter_partition_reassignments.ReassignablePartition(index, replicas)
        request = alter_partition_reassignments.AlterPartitionReassignmentsRequest(
            topics=[alter_partition_reassignments.ReassignableTopic(topic.name, [partition])]
        )
        return reassignments.alter_reassignments(self.image, self.static_configs, request)

    def change_isr(self) -> ControllerResult[object]:
        """Propose a random ISR as the leader of a partition."""
        with_leader = [entry for entry in self.image.all_partitions() if entry[2].leader >= 0]
        topic, index, partition = self.rng.choice(with_leader)
        members = [node for node in partition.replicas if self.rng.random() < 0.7 and node != partition.leader]
        partition_data = alter_partition.RequestPartitionData(
            index,
            partition.leader_epoch,
            [partition.leader, *members],
            partition_epoch=partition.partition_epoch,
        )
        request = alter_partition.AlterPartitionRequest(
            partition.leader,
            self.image.brokers[partition.leader].epoch,
            [alter_partition.RequestTopicData(topic.topic_id, [partition_data])],
        )
        return isr.alter_isr(self.image, self.static_configs, request)

    def alter_config(self) -> ControllerResult[object]:
        kind, name, key, value = self.rng.choice(
            [
                (ResourceType.TOPIC, self.random_topic(), "retention.ms", self.rng.choice(["1", "-1"])),
                (ResourceType.TOPIC, self.random_topic(), "min.insync.replicas", self.rng.choice("12")),
                (ResourceType.TOPIC, self.random_topic(), "unclean.leader.election.enable", "true"),
                (ResourceType.BROKER, "", "min.insync.replicas", self.rng.choice("12")),
                (ResourceType.BROKER, str(self.random_broker()), "log.cleaner.threads", "2"),
                (ResourceType.GROUP, "g", "consumer.heartbeat.interval.ms", "6000"),
                (ResourceType.CLIENT_METRICS, "m", "interval.ms", "1000"),
            ]
        )
        config = AlterableConfig(key, self.rng.choice([0, 0, 1]), value)
        request = IncrementalAlterConfigsRequest([AlterConfigsResource(kind, name, [config])])
        return configs.alter_configs_incrementally(self.image, self.static_configs, request)

    def allocate_producer_ids(self) -> ControllerResult[object]:
        broker = self.random_broker()
        epoch = self.image.brokers[broker].epoch if broker in self.image.brokers else -1
        return producer_ids.allocate_producer_ids(self.image, AllocateProducerIdsRequest(broker, epoch))

    def fence_broker(self) -> ControllerResult[object]:
        return brokers.fence_broker(self.image, self.static_configs, self.random_broker())

    def unfence_broker(self) -> ControllerResult[object]:
        return brokers.unfence_broker(self.image, self.static_configs, self.random_broker())

    def unregister_broker(self) -> ControllerResult[object]:
        """Unregister a broker rarely; otherwise there would never be many brokers."""
        if self.rng.random() < 0.8:
            return ControllerResult((NoOpRecord(),), None)
        return brokers.unregister_broker(self.image, self.static_configs, UnregisterBrokerRequest(self.random_broker()))

    def alter_quota(self) -> ControllerResult[object]:
        entity = (QuotaEntity("user", self.rng.choice(["ann", None])),)
        return ControllerResult((ClientQuotaRecord(entity, "producer_byte_rate", 10.0, self.rng.random() < 0.3),), None)


STEPS: tuple[Callable[[RandomController], ControllerResult[object]], ...] = (
    RandomController.register_broker,
    RandomController.broker_heartbeat,
    RandomController.broker_heartbeat,
    RandomController.create_topic,
    RandomController.create_topic,
    RandomController.delete_topic,
    RandomController.add_partitions,
    RandomController.elect_leaders,
    RandomController.reassign_partition,
    RandomController.reassign_partition,
    RandomController.change_isr,
    RandomController.change_isr,
    RandomController.change_isr,
    RandomController.alter_config,
    RandomController.allocate_producer_ids,
    RandomController.fence_broker,
    RandomController.unfence_broker,
    RandomController.unfence_broker,
    RandomController.unregister_broker,
    RandomController.alter_quota,
)
