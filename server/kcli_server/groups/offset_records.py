"""The records of committed offsets in __consumer_offsets.

Source: KIP-211 (version 2: offsets expire by the group's state), KIP-320 (leader epochs).
"""

from uuid import UUID

from kcli_protocol.coordinator_schemas import schemas
from kcli_protocol.ids import ZERO_UUID
from kcli_protocol.values import value_class
from kcli_server.model.coordinator_records import RecordType, RecordTypes

NO_TIMESTAMP = -1
# This version of the value has an explicit expiry time, which old clients request.
EXPIRE_TIMESTAMP_VERSION = 1


@value_class
class OffsetCommitKey:
    group: str
    topic: str
    partition: int


@value_class
class OffsetCommitValue:
    """A committed offset, with timestamps in ms. Only very old clients set an expiry time."""

    offset: int
    metadata: str
    commit_timestamp: int
    leader_epoch: int = -1
    expire_timestamp: int = NO_TIMESTAMP
    topic_id: UUID = ZERO_UUID


_SCHEMA = schemas("GROUPS")[1]
OFFSET_COMMIT = RecordType(1, OffsetCommitKey, OffsetCommitValue, _SCHEMA, written=4)
# Offsets are written with the last of the types that share a key class.
OFFSET_TYPES = RecordTypes(RecordType(0, OffsetCommitKey, OffsetCommitValue, _SCHEMA, written=4), OFFSET_COMMIT)
