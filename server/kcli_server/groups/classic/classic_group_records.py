"""The record of a classic group in __consumer_offsets: all that must survive a change of the coordinator.

Source: KIP-345 (static members).
"""

from collections.abc import Sequence

from kcli_protocol.coordinator_schemas import schemas
from kcli_protocol.values import value_class
from kcli_server.groups.offset_records import NO_TIMESTAMP
from kcli_server.model.coordinator_records import RecordType, RecordTypes


@value_class
class GroupMetadataKey:
    group: str


@value_class
class MemberMetadata:
    """A member as it is stored. Its subscription is its metadata for the chosen protocol, and timeouts are in ms."""

    member_id: str
    client_id: str
    client_host: str
    session_timeout: int
    subscription: bytes
    assignment: bytes
    rebalance_timeout: int = -1
    group_instance_id: str | None = None


@value_class
class GroupMetadataValue:
    protocol_type: str
    generation: int
    protocol: str | None
    leader: str | None
    members: Sequence[MemberMetadata]
    current_state_timestamp: int = NO_TIMESTAMP


GROUP_METADATA = RecordType(
    number=2,
    key=GroupMetadataKey,
    value=GroupMetadataValue,
    schema=schemas("GROUPS")[2],
    written=3,
    nested={"members": MemberMetadata},
)
CLASSIC_GROUP_TYPES = RecordTypes(GROUP_METADATA)
