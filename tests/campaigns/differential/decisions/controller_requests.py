"""Generates what four brokers and an operator send to a controller."""

from random import Random
from typing import Any
from uuid import UUID

from kcli_protocol.messages import (
    alter_partition,
    alter_partition_reassignments,
    assign_replicas_to_dirs,
    create_partitions,
    create_topics,
    incremental_alter_configs,
)
from kcli_protocol.messages.broker_heartbeat import BrokerHeartbeatRequest
from kcli_protocol.messages.broker_registration import BrokerRegistrationRequest, Feature, Listener
from kcli_protocol.messages.delete_topics import DeleteTopicsRequest, DeleteTopicState
from kcli_protocol.messages.elect_leaders import ElectLeadersRequest, TopicPartitions
from kcli_protocol.messages.unregister_broker import UnregisterBrokerRequest
from kcli_protocol.messages.update_features import FeatureUpdateKey, UpdateFeaturesRequest
from kcli_server.metadata.controller.reassignments import is_reassigning
from kcli_server.metadata.image import Broker, Image, PartitionEntry
from kcli_server.model.features import ELR_VERSION, SUPPORTED

CLUSTER_ID = "cluster"
BROKER_IDS = (1, 2, 3, 4)
CAUGHT_UP_OFFSET = 1 << 40
TOPIC_RESOURCE, BROKER_RESOURCE = 2, 4
SET, DELETE = 0, 1
UPGRADE, SAFE_DOWNGRADE = 1, 2
# Apache Kafka's reserved directory ids. kcli's constants are among the things that are compared.
UNASSIGNED_IN_KAFKA, LOST_IN_KAFKA = UUID(int=1), UUID(int=2)
CONFIG_VALUES = {"min.insync.replicas": ["1", "2", "3"], "unclean.leader.election.enable": ["true", "false", "false"]}
# Each operation is a method of RequestGenerator, which gets a random running broker or partition, or nothing.
BROKER_WEIGHTS = {"heartbeat": 16, "shut_down": 5, "fence": 5, "fail_directory": 1, "cordon": 1}
PARTITION_WEIGHTS = {
    "change_isr": 24,
    "assign_directory": 6,
    "reassign": 7,
    "cancel": 4,
    "elect": 6,
    "add_partition": 1,
    "delete": 1,
}
CLUSTER_WEIGHTS = {
    "register": 8,
    "unregister": 1,
    "create": 4,
    "configure": 3,
    "switch_elr": 0.3,
    "balance_leaders": 1,
    "elect_uncleanly": 1,
}
WEIGHTS = BROKER_WEIGHTS | PARTITION_WEIGHTS | CLUSTER_WEIGHTS


class RequestGenerator:
    """An operation returns a request, a tuple for a task of the controller itself, or None if it is not possible now.

    stopped_brokers  the ids of the brokers that have completed a controlled shutdown
    """

    def __init__(self, rng: Random, directory_count: int, *, switches_elr_often: bool) -> None:
        self.stopped_brokers: set[int] = set()
        self._rng = rng
        self._directory_count = directory_count
        self._weights = WEIGHTS | ({"switch_elr": 5} if switches_elr_often else {})
        self._image = Image()

    def next_request(self, image: Image) -> tuple[str, Any, PartitionEntry | None]:
        """Return the name of an operation, its request, and the partition that it is about, if any."""
        self._image = image
        while True:
            (name,) = self._rng.choices([*self._weights], [*self._weights.values()])
            operation = getattr(self, name)
            entry = None
            if name in BROKER_WEIGHTS:
                broker = self._running_broker()
                request = broker and operation(broker)
            elif name in PARTITION_WEIGHTS:
                entry = self._rng.choice([*image.all_partitions()] or [None])
                request = entry and operation(entry)
            else:
                request = operation()
            if request:
                return name, request, entry

    # -- brokers

    def register(self) -> Any:
        broker_id = self._rng.choice(BROKER_IDS)
        previous = self._image.brokers.get(broker_id)
        if previous and not previous.fenced and self._chance(0.9):
            return None
        previous_epoch = previous.epoch if previous and broker_id in self.stopped_brokers else -1
        self.stopped_brokers.discard(broker_id)
        return BrokerRegistrationRequest(
            broker_id,
            CLUSTER_ID,
            incarnation_id=UUID(int=self._rng.getrandbits(128)),
            listeners=[Listener("PLAINTEXT", "broker.invalid", broker_id)],
            features=[Feature(name, *levels) for name, levels in SUPPORTED.items()],
            rack=None,
            log_dirs=[UUID(int=1000 * broker_id + index) for index in range(self._directory_count)],
            previous_broker_epoch=previous_epoch,
        )

    def heartbeat(self, broker: Broker, **fields: Any) -> Any:
        fields.setdefault("want_shut_down", broker.in_controlled_shutdown)
        return BrokerHeartbeatRequest(broker.broker_id, broker.epoch, CAUGHT_UP_OFFSET, **fields)

    def shut_down(self, broker: Broker) -> Any:
        return self.heartbeat(broker, want_shut_down=True)

    def fail_directory(self, broker: Broker) -> Any:
        if not broker.active or len(broker.directories) == 1:
            return None
        return self.heartbeat(broker, offline_log_dirs=[self._rng.choice(broker.directories)])

    def cordon(self, broker: Broker) -> Any:
        directories = [directory for directory in broker.directories if self._chance(0.3)]
        return self.heartbeat(broker, cordoned_log_dirs=directories) if broker.active else None

    def assign_directory(self, entry: PartitionEntry) -> Any:
        broker = self._running_broker()
        if self._directory_count == 1 or not broker:
            return None
        messages = assign_replicas_to_dirs
        topic = messages.RequestTopicData(entry.topic.topic_id, [messages.RequestPartitionData(entry.partition_id)])
        directory_id = LOST_IN_KAFKA if self._chance(0.15) else self._rng.choice(broker.directories)
        directory = messages.RequestDirectoryData(directory_id, [topic])
        return messages.AssignReplicasToDirsRequest(broker.broker_id, broker.epoch, [directory])

    def change_isr(self, entry: PartitionEntry) -> Any:
        """The leader adds or removes a follower, or ends its recovery. A few requests have a stale epoch."""
        topic, index, partition = entry
        epochs = {broker_id: broker.epoch for broker_id, broker in self._image.brokers.items()}
        follower = self._rng.choice(partition.replicas)
        isr = [*partition.isr]
        if follower != partition.leader and not partition.leader_recovery_state:
            isr = [replica for replica in isr if replica != follower] if follower in isr else [*isr, follower]
        if partition.leader not in epochs or (len(isr) < len(partition.isr) and self._chance(0.6)):
            return None
        states = [alter_partition.BrokerState(replica, epochs.get(replica, 1) - self._chance(0.02)) for replica in isr]
        proposal = alter_partition.RequestPartitionData(
            index,
            leader_epoch=partition.leader_epoch - self._chance(0.03),
            new_isr_with_epochs=states,
            partition_epoch=partition.partition_epoch - self._chance(0.03),
        )
        topics = [alter_partition.RequestTopicData(topic.topic_id, [proposal])]
        return alter_partition.AlterPartitionRequest(partition.leader, epochs[partition.leader], topics)

    # -- the controller's own tasks

    def fence(self, broker: Broker) -> Any:
        return None if broker.fenced else ("fence", broker.broker_id)

    def balance_leaders(self) -> Any:
        return ("balance",)

    def elect_uncleanly(self) -> Any:
        return ("unclean",)

    # -- the operator

    def unregister(self) -> Any:
        return UnregisterBrokerRequest(self._rng.choice(BROKER_IDS))

    def create(self) -> Any:
        name = self._rng.choice("tu")
        replicas = self._replicas()
        if self._chance(0.5):
            topic = create_topics.CreatableTopic(name, 2, len(replicas))
        else:
            topic = create_topics.CreatableTopic(name, -1, -1, [create_topics.CreatableReplicaAssignment(0, replicas)])
        return create_topics.CreateTopicsRequest([topic])

    def add_partition(self, entry: PartitionEntry) -> Any:
        assignments = None if self._chance(0.5) else [create_partitions.CreatePartitionsAssignment(self._replicas())]
        topic = create_partitions.CreatePartitionsTopic(entry.topic.name, len(entry.topic.partitions) + 1, assignments)
        return create_partitions.CreatePartitionsRequest([topic])

    def delete(self, entry: PartitionEntry) -> Any:
        return DeleteTopicsRequest([DeleteTopicState(None, entry.topic.topic_id)])

    def reassign(self, entry: PartitionEntry) -> Any:
        if is_reassigning(entry.partition) and self._chance(0.8):
            return None
        return self._reassignment(entry, self._replicas())

    def cancel(self, entry: PartitionEntry) -> Any:
        return self._reassignment(entry, None)

    def elect(self, entry: PartitionEntry) -> Any:
        # The order of a response for all partitions is arbitrary, unless there is only one.
        selects_all = len(self._image.topics) == len(entry.topic.partitions) == 1 and self._chance(0.5)
        partitions = None if selects_all else [TopicPartitions(entry.topic.name, [entry.partition_id])]
        return ElectLeadersRequest(self._rng.randrange(2), partitions)

    def configure(self) -> Any:
        name = self._rng.choice([*CONFIG_VALUES])
        value = self._rng.choice([None, *CONFIG_VALUES[name]])
        resources = [(BROKER_RESOURCE, ""), *((TOPIC_RESOURCE, topic) for topic in self._image.topics)]
        change = incremental_alter_configs.AlterableConfig(name, DELETE if value is None else SET, value)
        resource = incremental_alter_configs.AlterConfigsResource(*self._rng.choice(resources), [change])
        return incremental_alter_configs.IncrementalAlterConfigsRequest([resource])

    def switch_elr(self) -> Any:
        level, upgrade_type = (0, SAFE_DOWNGRADE) if self._image.feature(ELR_VERSION) else (1, UPGRADE)
        return UpdateFeaturesRequest(0, [FeatureUpdateKey(ELR_VERSION, level, upgrade_type=upgrade_type)])

    def _reassignment(self, entry: PartitionEntry, replicas: list[int] | None) -> Any:
        messages = alter_partition_reassignments
        partition = messages.ReassignablePartition(entry.partition_id, replicas)
        return messages.AlterPartitionReassignmentsRequest(
            allow_replication_factor_change=self._chance(0.8),
            topics=[messages.ReassignableTopic(entry.topic.name, [partition])],
        )

    def _running_broker(self) -> Broker | None:
        broker_id = self._rng.choice(BROKER_IDS)
        return None if broker_id in self.stopped_brokers else self._image.brokers.get(broker_id)

    def _replicas(self) -> list[int]:
        return self._rng.sample(BROKER_IDS, self._rng.choice([1, 2, 2, 3, 3, 3, 4]))

    def _chance(self, probability: float) -> bool:
        return self._rng.random() < probability
