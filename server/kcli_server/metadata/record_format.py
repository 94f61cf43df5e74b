"""The encoding of metadata records: the frame version 1, the record's type and version as varints, then its fields.

The schemas are in Kafka's notation. All versions can be read. Records are written in the version that Kafka uses for
the cluster's metadata.version, so that the oldest node that this version allows can read the log.

Source: KIP-631; KIP-746 (versions); KIP-858, KIP-966, KIP-1066 (later versions).
"""

from collections.abc import Callable
from functools import cache
from typing import Any

from kcli_protocol.buffers import Buffer
from kcli_protocol.codec import Decoder, Encoder, Malformed, decoder, encoder
from kcli_protocol.primitives import read_uvarint, uvarint
from kcli_protocol.schema_text import parse
from kcli_server.metadata import metadata_records as records
from kcli_server.model.features import LATEST_METADATA_VERSION, NAMES

FRAME_VERSION = 1

_END_POINTS = (
    "end_points compact []{name compact string, host compact string, port uint16, security_protocol int16, <tags>}"
)
_FEATURES = "features compact []{name compact string, min_supported_version int16, max_supported_version int16, <tags>}"
_NODE = (
    f"incarnation_id uuid, broker_epoch int64, {_END_POINTS}, {_FEATURES}, rack compact nullable string, fenced boolean"
)
_BROKER = f"broker_id int32, {_NODE}"
_BROKER_2 = f"broker_id int32, is_migrating_zk_broker boolean, {_NODE}, in_controlled_shutdown boolean"
_BROKER_CHANGE = "broker_id int32, broker_epoch int64"
_FENCED = "0: fenced int8"
_SHUTDOWN = f"{_FENCED}, 1: in_controlled_shutdown int8"
_DIRS = f"{_SHUTDOWN}, 2: log_dirs compact []uuid"
_PARTITION = (
    "partition_id int32, topic_id uuid, replicas compact []int32, isr compact []int32, "
    "removing_replicas compact []int32, adding_replicas compact []int32, leader int32, leader_epoch int32, "
    "partition_epoch int32"
)
_CHANGE = "partition_id int32, topic_id uuid"
_CHANGES = (
    "0: isr compact []int32, 1: leader int32, 2: replicas compact []int32, 3: removing_replicas compact []int32, "
    "4: adding_replicas compact []int32, 5: leader_recovery_state int8"
)
_ELRS = "eligible_leader_replicas compact []int32, {}: last_known_elr compact []int32"

FORMATS: dict[type, tuple[int, tuple[str, ...]]] = {
    records.RegisterBrokerRecord: (
        0,
        (
            f"{_BROKER}, <tags>",
            f"{_BROKER}, in_controlled_shutdown boolean, <tags>",
            f"{_BROKER_2}, <tags>",
            f"{_BROKER_2}, <tags 0: log_dirs compact []uuid>",
            f"{_BROKER_2}, <tags 0: log_dirs compact []uuid, 1: cordoned_log_dirs compact []uuid>",
        ),
    ),
    records.UnregisterBrokerRecord: (1, ("broker_id int32, broker_epoch int64, <tags>",)),
    records.TopicRecord: (2, ("name compact string, topic_id uuid, <tags>",)),
    records.PartitionRecord: (
        3,
        (
            f"{_PARTITION}, <tags 0: leader_recovery_state int8>",
            f"{_PARTITION}, directories compact []uuid, <tags 0: leader_recovery_state int8>",
            f"{_PARTITION}, directories compact []uuid, <tags 0: leader_recovery_state int8, 1: {_ELRS.format(2)}>",
        ),
    ),
    records.ConfigRecord: (
        4,
        (
            "resource_type int8, resource_name compact string, name compact string, value compact nullable string, "
            "<tags>",
        ),
    ),
    records.PartitionChangeRecord: (
        5,
        (
            f"{_CHANGE}, <tags {_CHANGES}>",
            f"{_CHANGE}, <tags {_CHANGES}, 8: directories compact []uuid>",
            f"{_CHANGE}, <tags {_CHANGES}, 6: {_ELRS.format(7)}, 8: directories compact []uuid>",
        ),
    ),
    records.FenceBrokerRecord: (7, ("id int32, epoch int64, <tags>",)),
    records.UnfenceBrokerRecord: (8, ("id int32, epoch int64, <tags>",)),
    records.RemoveTopicRecord: (9, ("topic_id uuid, <tags>",)),
    records.DelegationTokenRecord: (
        10,
        (
            "owner compact string, requester compact string, renewers compact []compact string, issue_timestamp int64, "
            "max_timestamp int64, expiration_timestamp int64, token_id compact string, <tags>",
        ),
    ),
    records.UserScramCredentialRecord: (
        11,
        (
            "name compact string, mechanism int8, salt compact bytes, stored_key compact bytes, "
            "server_key compact bytes, iterations int32, <tags>",
        ),
    ),
    records.FeatureLevelRecord: (12, ("name compact string, feature_level int16, <tags>",)),
    records.ClientQuotaRecord: (
        14,
        (
            "entity compact []{entity_type compact string, entity_name compact nullable string, <tags>}, "
            "key compact string, value float64, remove boolean, <tags>",
        ),
    ),
    records.ProducerIdsRecord: (15, ("broker_id int32, broker_epoch int64, next_producer_id int64, <tags>",)),
    records.BrokerRegistrationChangeRecord: (
        17,
        (
            f"{_BROKER_CHANGE}, <tags {_FENCED}>",
            f"{_BROKER_CHANGE}, <tags {_SHUTDOWN}>",
            f"{_BROKER_CHANGE}, <tags {_DIRS}>",
            f"{_BROKER_CHANGE}, <tags {_DIRS}, 3: cordoned_log_dirs compact []uuid>",
        ),
    ),
    records.AccessControlEntryRecord: (
        18,
        (
            "id uuid, resource_type int8, resource_name compact string, pattern_type int8, principal compact string, "
            "host compact string, operation int8, permission_type int8, <tags>",
        ),
    ),
    records.RemoveAccessControlEntryRecord: (19, ("id uuid, <tags>",)),
    records.NoOpRecord: (20, ("<tags>",)),
    records.ZkMigrationStateRecord: (21, ("zk_migration_state int8, <tags>",)),
    records.RemoveUserScramCredentialRecord: (22, ("name compact string, mechanism int8, <tags>",)),
    records.BeginTransactionRecord: (23, ("<tags 0: name compact nullable string>",)),
    records.EndTransactionRecord: (24, ("<tags>",)),
    records.AbortTransactionRecord: (25, ("<tags 0: reason compact nullable string>",)),
    records.RemoveDelegationTokenRecord: (26, ("token_id compact string, <tags>",)),
    records.RegisterControllerRecord: (
        27,
        (f"controller_id int32, incarnation_id uuid, zk_migration_ready boolean, {_END_POINTS}, {_FEATURES}, <tags>",),
    ),
    records.ClearElrRecord: (28, ("topic_name compact string, <tags>",)),
    records.UnregisterControllerRecord: (29, ("controller_id int32, <tags>",)),
}
_NESTED: dict[str, Callable[..., Any]] = {
    "end_points": records.EndPoint,
    "features": records.FeatureRange,
    "entity": records.QuotaEntity,
}
_TYPES: dict[int, type] = {type_id: record for record, (type_id, _) in FORMATS.items()}


def version_of(record: records.Record, metadata_version: int) -> int:
    """The version in which Kafka writes this record."""
    match record:
        case records.RegisterBrokerRecord():
            return sum(metadata_version >= level for level in (7, 8, 17, 30))
        case records.PartitionRecord() | records.PartitionChangeRecord():
            return sum(metadata_version >= level for level in (17, 23))
        case records.BrokerRegistrationChangeRecord():
            if record.cordoned_log_dirs is not None:
                return 3
            return 2 if record.log_dirs else 1 if record.in_controlled_shutdown else 0
        case _:
            return 0


def encode(record: records.Record, metadata_version: int) -> bytes:
    return encode_as(record, version_of(record, metadata_version))


def encode_as(record: records.Record, version: int) -> bytes:
    """Encode a metadata record in `version`, omitting the fields that this version lacks."""
    out = bytearray()
    for number in (FRAME_VERSION, FORMATS[type(record)][0], version):
        out += uvarint(number)
    _codec(FORMATS[type(record)][0], version)[0](record, out)
    return bytes(out)


def decode(value: Buffer) -> records.Record:
    return decode_with_version(value)[0]


def decode_with_version(value: Buffer) -> tuple[records.Record, int]:
    """Decode a metadata record, and return it with its version.

    Raises Malformed: another frame version, an unknown type or version, a truncated record, or trailing bytes.
    """
    frame, at = read_uvarint(value, 0)
    if frame != FRAME_VERSION:
        raise Malformed(f"a metadata record has the unknown frame version {frame}")
    type_id, at = read_uvarint(value, at)
    version, at = read_uvarint(value, at)
    record_type = _TYPES.get(type_id)
    if record_type is None or version >= len(FORMATS[record_type][1]):
        raise Malformed(
            f"a metadata record has the unknown type {type_id} or version {version}; it may be of a later release than "
            f"Apache Kafka {NAMES[LATEST_METADATA_VERSION]}"
        )
    record, at = _codec(type_id, version)[1](value, at)
    if at != len(value):
        raise Malformed(f"{len(value) - at} bytes follow a metadata record")
    decoded: records.Record = record
    return decoded, version


@cache
def _codec(type_id: int, version: int) -> tuple[Encoder, Decoder]:
    record_type = _TYPES[type_id]
    struct = parse(record_type.__name__, FORMATS[record_type][1][version], record_type, _NESTED)
    return encoder(struct), decoder(struct)
