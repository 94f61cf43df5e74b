"""The records of __share_group_state: snapshots of the states of share partitions, and updates of them.

Source: KIP-932, KIP-1226 (delivery complete count).
"""

from collections.abc import Sequence
from uuid import UUID

from kcli_protocol.coordinator_schemas import schemas
from kcli_protocol.values import value_class
from kcli_server.model.coordinator_records import RecordType, RecordTypes
from kcli_server.shares.state_batches import StateBatch


@value_class
class PartitionKey:
    """The key of a __share_group_state record: the share group, topic id and partition."""

    group_id: str
    topic_id: UUID
    partition: int


@value_class
class SnapshotKey(PartitionKey):
    pass


@value_class
class SnapshotValue:
    """A snapshot of a share partition's state.

    write_timestamp (ms) is later than create_timestamp if it was rewritten.
    """

    snapshot_epoch: int
    state_epoch: int
    leader_epoch: int
    start_offset: int
    create_timestamp: int
    write_timestamp: int
    state_batches: Sequence[StateBatch]
    delivery_complete_count: int = -1


@value_class
class UpdateKey(PartitionKey):
    pass


@value_class
class UpdateValue:
    snapshot_epoch: int
    leader_epoch: int
    start_offset: int
    state_batches: Sequence[StateBatch]
    delivery_complete_count: int = -1


_SCHEMAS, _NESTED = schemas("SHARE_STATE"), {"state_batches": StateBatch}
TYPES = RecordTypes(
    RecordType(0, SnapshotKey, SnapshotValue, _SCHEMAS[0], nested=_NESTED),
    RecordType(1, UpdateKey, UpdateValue, _SCHEMAS[1], nested=_NESTED),
)
