"""The records of the metadata log: one class for each record type of Kafka 4.4. record_format.py encodes them.

The names and defaults of the fields are Kafka's. In a change record, the default means "unchanged": None,
NO_LEADER_CHANGE, or 0 if the values are -1, 0 and 1.

Source: KIP-631 (records), KIP-516 (topic ids), KIP-858 (directories), KIP-966 (eligible leader replicas), KIP-868
(transactions), KIP-1066 (cordoned directories).
"""

from uuid import UUID

from kcli_protocol.ids import NO_LEADER, ZERO_UUID, BrokerEpoch, DirectoryId, LeaderEpoch, NodeId, ProducerId, TopicId
from kcli_protocol.values import value_class

NO_LEADER_CHANGE = NodeId(-2)
NO_ID = NodeId(0)
NO_BROKER_EPOCH = BrokerEpoch(-1)
FIRST_BROKER_EPOCH = BrokerEpoch(0)
NO_LEADER_EPOCH = LeaderEpoch(-1)
FIRST_PRODUCER_ID = ProducerId(0)
NO_TOPIC = TopicId(ZERO_UUID)


@value_class
class EndPoint:
    """One listener of a node. `security_protocol` is 0 PLAINTEXT, 1 SSL, 2 SASL_PLAINTEXT, 3 SASL_SSL."""

    name: str = ""
    host: str = ""
    port: int = 0
    security_protocol: int = 0


@value_class
class FeatureRange:
    """The levels of a feature that a node can run at; both ends inclusive."""

    name: str = ""
    min_supported_version: int = 0
    max_supported_version: int = 0


@value_class
class RegisterBrokerRecord:
    broker_id: NodeId = NO_ID
    is_migrating_zk_broker: bool = False
    incarnation_id: UUID = ZERO_UUID
    broker_epoch: BrokerEpoch = FIRST_BROKER_EPOCH
    end_points: tuple[EndPoint, ...] = ()
    features: tuple[FeatureRange, ...] = ()
    rack: str | None = ""
    fenced: bool = True
    in_controlled_shutdown: bool = False
    log_dirs: tuple[DirectoryId, ...] = ()
    cordoned_log_dirs: tuple[DirectoryId, ...] | None = None


@value_class
class UnregisterBrokerRecord:
    broker_id: NodeId = NO_ID
    broker_epoch: BrokerEpoch = FIRST_BROKER_EPOCH


@value_class
class TopicRecord:
    name: str = ""
    topic_id: TopicId = NO_TOPIC


@value_class
class PartitionRecord:
    partition_id: int = -1
    topic_id: TopicId = NO_TOPIC
    replicas: tuple[NodeId, ...] = ()
    isr: tuple[NodeId, ...] = ()
    removing_replicas: tuple[NodeId, ...] = ()
    adding_replicas: tuple[NodeId, ...] = ()
    leader: NodeId = NO_LEADER
    leader_epoch: LeaderEpoch = NO_LEADER_EPOCH
    partition_epoch: int = -1
    directories: tuple[DirectoryId, ...] = ()
    leader_recovery_state: int = 0
    eligible_leader_replicas: tuple[NodeId, ...] | None = None
    last_known_elr: tuple[NodeId, ...] | None = None


@value_class
class ConfigRecord:
    """Sets one key of one resource; the value None deletes it. `resource_type` is a `model.configs.ResourceType`."""

    resource_type: int = 0
    resource_name: str = ""
    name: str = ""
    value: str | None = ""


@value_class
class PartitionChangeRecord:
    """A change of one partition. It bumps the partition epoch and, if it specifies a leader, the leader epoch."""

    partition_id: int = -1
    topic_id: TopicId = NO_TOPIC
    isr: tuple[NodeId, ...] | None = None
    leader: NodeId = NO_LEADER_CHANGE
    replicas: tuple[NodeId, ...] | None = None
    removing_replicas: tuple[NodeId, ...] | None = None
    adding_replicas: tuple[NodeId, ...] | None = None
    leader_recovery_state: int = -1
    directories: tuple[DirectoryId, ...] | None = None
    eligible_leader_replicas: tuple[NodeId, ...] | None = None
    last_known_elr: tuple[NodeId, ...] | None = None


@value_class
class FenceBrokerRecord:
    id: NodeId = NO_ID
    epoch: BrokerEpoch = FIRST_BROKER_EPOCH


@value_class
class UnfenceBrokerRecord:
    id: NodeId = NO_ID
    epoch: BrokerEpoch = FIRST_BROKER_EPOCH


@value_class
class RemoveTopicRecord:
    topic_id: TopicId = NO_TOPIC


@value_class
class DelegationTokenRecord:
    owner: str = ""
    requester: str = ""
    renewers: tuple[str, ...] = ()
    issue_timestamp: int = 0
    max_timestamp: int = 0
    expiration_timestamp: int = 0
    token_id: str = ""


@value_class
class UserScramCredentialRecord:
    """A user's SCRAM credential. `mechanism` is 1 for SCRAM-SHA-256 and 2 for SCRAM-SHA-512."""

    name: str = ""
    mechanism: int = 0
    salt: bytes = b""
    stored_key: bytes = b""
    server_key: bytes = b""
    iterations: int = 0


@value_class
class FeatureLevelRecord:
    name: str = ""
    feature_level: int = 0


@value_class
class QuotaEntity:
    """What a quota applies to. `entity_type` is user, client-id or ip; without a name, it is that type's default."""

    entity_type: str = ""
    entity_name: str | None = ""


@value_class
class ClientQuotaRecord:
    entity: tuple[QuotaEntity, ...] = ()
    key: str = ""
    value: float = 0.0
    remove: bool = False


@value_class
class ProducerIdsRecord:
    """Allocates the block of producer ids that ends before `next_producer_id` to a broker."""

    broker_id: NodeId = NO_ID
    broker_epoch: BrokerEpoch = NO_BROKER_EPOCH
    next_producer_id: ProducerId = FIRST_PRODUCER_ID


@value_class
class BrokerRegistrationChangeRecord:
    """A change of a broker's registration.

    In `fenced` and `in_controlled_shutdown`, 1 sets the flag, -1 clears it, and 0 leaves it as it is. The directories
    stay as they are if `log_dirs` is empty, and the cordons if `cordoned_log_dirs` is None.
    """

    broker_id: NodeId = NO_ID
    broker_epoch: BrokerEpoch = FIRST_BROKER_EPOCH
    fenced: int = 0
    in_controlled_shutdown: int = 0
    log_dirs: tuple[DirectoryId, ...] = ()
    cordoned_log_dirs: tuple[DirectoryId, ...] | None = None


@value_class
class AccessControlEntryRecord:
    id: UUID = ZERO_UUID
    resource_type: int = 0
    resource_name: str = ""
    pattern_type: int = 0
    principal: str = ""
    host: str = ""
    operation: int = 0
    permission_type: int = 0


@value_class
class RemoveAccessControlEntryRecord:
    id: UUID = ZERO_UUID


@value_class
class NoOpRecord:
    """An empty record that the controller writes when idle, so that offsets keep advancing (KIP-835)."""


@value_class
class ZkMigrationStateRecord:
    zk_migration_state: int = 0


@value_class
class RemoveUserScramCredentialRecord:
    name: str = ""
    mechanism: int = 0


@value_class
class BeginTransactionRecord:
    name: str | None = None


@value_class
class EndTransactionRecord:
    pass


@value_class
class AbortTransactionRecord:
    reason: str | None = None


@value_class
class RemoveDelegationTokenRecord:
    token_id: str = ""


@value_class
class RegisterControllerRecord:
    controller_id: NodeId = NO_ID
    incarnation_id: UUID = ZERO_UUID
    zk_migration_ready: bool = False
    end_points: tuple[EndPoint, ...] = ()
    features: tuple[FeatureRange, ...] = ()


@value_class
class UnregisterControllerRecord:
    controller_id: NodeId = NO_ID


@value_class
class ClearElrRecord:
    """Forget the eligible leader replicas of one topic; the empty name means every topic."""

    topic_name: str = ""


Record = (
    RegisterBrokerRecord
    | UnregisterBrokerRecord
    | TopicRecord
    | PartitionRecord
    | ConfigRecord
    | PartitionChangeRecord
    | FenceBrokerRecord
    | UnfenceBrokerRecord
    | RemoveTopicRecord
    | DelegationTokenRecord
    | UserScramCredentialRecord
    | FeatureLevelRecord
    | ClientQuotaRecord
    | ProducerIdsRecord
    | BrokerRegistrationChangeRecord
    | AccessControlEntryRecord
    | RemoveAccessControlEntryRecord
    | NoOpRecord
    | ZkMigrationStateRecord
    | RemoveUserScramCredentialRecord
    | BeginTransactionRecord
    | EndTransactionRecord
    | AbortTransactionRecord
    | RemoveDelegationTokenRecord
    | RegisterControllerRecord
    | ClearElrRecord
    | UnregisterControllerRecord
)
