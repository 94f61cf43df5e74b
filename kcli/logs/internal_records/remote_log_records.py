"""The records of __remote_log_metadata, in which brokers store the segments in tiered storage, as Java prints them.

Source: KIP-405; the classes of org.apache.kafka.server.log.remote in Apache Kafka 4.4.0.
"""

import base64
from typing import Any

from kcli.logs.internal_records import typed_records

_PLACE = "topic_id_partition {name compact string, id uuid, partition int32, <tags>}"
_ID = f"remote_log_segment_id {{{_PLACE}, id uuid, <tags>}}"
_RANGE = "start_offset int64, end_offset int64, broker_id int32, max_timestamp_ms int64, event_timestamp_ms int64"
_REST = (
    "segment_leader_epochs compact []{leader_epoch int32, offset int64, <tags>}, segment_size_in_bytes int32, "
    "custom_metadata compact nullable bytes, remote_log_segment_state int8, <tags 0: txn_index_empty bool>"
)
_TYPES = {
    0: ("RemoteLogSegmentMetadata", (f"{_ID}, {_RANGE}, {_REST}",)),
    1: (
        "RemoteLogSegmentMetadataUpdate",
        (
            f"{_ID}, broker_id int32, event_timestamp_ms int64, custom_metadata compact nullable bytes, "
            "remote_log_segment_state int8, <tags>",
        ),
    ),
    2: (
        "RemotePartitionDeleteMetadata",
        (f"{_PLACE}, broker_id int32, event_timestamp_ms int64, remote_partition_delete_state int8, <tags>",),
    ),
    3: ("RemoteLogSegmentMetadataSnapshot", (f"segment_id uuid, {_RANGE}, {_REST}",)),
}
_STATES = ("COPY_SEGMENT_STARTED", "COPY_SEGMENT_FINISHED", "DELETE_SEGMENT_STARTED", "DELETE_SEGMENT_FINISHED")
_DELETIONS = ("DELETE_PARTITION_MARKED", "DELETE_PARTITION_STARTED", "DELETE_PARTITION_FINISHED")


def record_text(value: bytes) -> str:
    """The text that Java prints for a record. Raises Failure with Kafka's message."""
    record = typed_records.read_typed_record(value, _TYPES)
    data, fields = record.data, dict[str, Any]()
    if "remoteLogSegmentId" in data:
        segment = data["remoteLogSegmentId"]
        partition = _partition_text(segment["topicIdPartition"])
        fields["remoteLogSegmentId"] = f"RemoteLogSegmentId{{topicIdPartition={partition}, id={segment['id']}}}"
    match record.number:
        case 0:
            fields |= _picked(data, "startOffset", "endOffset", "brokerId", "maxTimestampMs", "eventTimestampMs")
            fields |= _rest(data)
        case 1:
            fields |= {"customMetadata": _custom(data), "state": _state(data)}
            fields |= _picked(data, "eventTimestampMs", "brokerId")
        case 2:
            fields |= {"topicPartition": _partition_text(data["topicIdPartition"])}
            fields |= {"state": _name(_DELETIONS, data["remotePartitionDeleteState"])}
            fields |= _picked(data, "eventTimestampMs", "brokerId")
        case 3:
            fields |= _picked(data, "segmentId", "startOffset", "endOffset", "maxTimestampMs") | _rest(data)
    return f"{record.name}{{{', '.join(f'{name}={value}' for name, value in fields.items())}}}"


def _picked(data: dict[str, Any], *names: str) -> dict[str, Any]:
    return {name: data[name] for name in names}


def _rest(data: dict[str, Any]) -> dict[str, Any]:
    epochs = {epoch_start["leaderEpoch"]: epoch_start["offset"] for epoch_start in data["segmentLeaderEpochs"]}
    return {
        "segmentLeaderEpochs": f"{{{', '.join(f'{epoch}={epochs[epoch]}' for epoch in sorted(epochs))}}}",
        "segmentSizeInBytes": data["segmentSizeInBytes"],
        "customMetadata": _custom(data),
        "state": _state(data),
        "txnIdxEmpty": "true" if data.get("txnIndexEmpty") else "false",
    }


def _custom(data: dict[str, Any]) -> str:
    content = data["customMetadata"]
    if content is None:
        return "Optional.empty"
    return f"Optional[CustomMetadata{{{len(base64.b64decode(content))} bytes}}]"


def _state(data: dict[str, Any]) -> str:
    return _name(_STATES, data["remoteLogSegmentState"])


def _name(names: tuple[str, ...], number: int) -> str:
    return names[number] if 0 <= number < len(names) else "null"


def _partition_text(partition: dict[str, Any]) -> str:
    return f"{partition['id']}:{partition['name']}-{partition['partition']}"
