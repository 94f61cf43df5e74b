"""The formats of the small text files in a log directory: checkpoints, partition.metadata, the clean shutdown file.

These are Kafka's own formats. A checkpoint has a version line, a line with the number of entries, and the entries.
Every parse function raises ValueError for invalid input.
"""

import json
from collections.abc import Iterable
from uuid import UUID

from kcli_protocol.ids import ZERO_UUID, uuid_of, uuid_text

RECOVERY_POINTS = "recovery-point-offset-checkpoint"
HIGH_WATERMARKS = "replication-offset-checkpoint"
LOG_STARTS = "log-start-offset-checkpoint"
CLEANED = "cleaner-offset-checkpoint"
CLEAN_SHUTDOWN = ".kafka_cleanshutdown"
VERSION = "0"
MAX_ENTRIES = 10_000_000

PartitionName = tuple[str, int]


def format_offsets(offsets: Iterable[tuple[str, int, int]]) -> bytes:
    """Format an offset checkpoint from (topic, partition, offset) entries."""
    return _format([f"{topic} {partition} {offset}" for topic, partition, offset in offsets])


def parse_offsets(data: bytes) -> dict[PartitionName, int]:
    offsets = {}
    for entry in _parse(data):
        topic, partition, offset = entry
        offsets[topic, int(partition)] = int(offset)
    return offsets


def format_epochs(epochs: Iterable[tuple[int, int]]) -> bytes:
    """Format a leader epoch checkpoint from (leader epoch, start offset) entries."""
    return _format([f"{epoch} {start}" for epoch, start in epochs])


def parse_epochs(data: bytes) -> list[tuple[int, int]]:
    epochs = []
    for entry in _parse(data):
        epoch, start = entry
        epochs.append((int(epoch), int(start)))
    return epochs


def _format(entries: list[str]) -> bytes:
    return "\n".join([VERSION, str(len(entries)), *entries, ""]).encode()


def _parse(data: bytes) -> Iterable[list[str]]:
    if not data:
        return []  # Apache Kafka leaves such files where it had nothing to write
    lines = data.decode("utf-8").splitlines()
    if len(lines) < 2:
        raise ValueError("a checkpoint has a version line and a line with the number of its rows")
    if lines[0].strip() != VERSION:
        raise ValueError(f"unknown checkpoint version {lines[0][:20]!r}")
    count = int(lines[1])
    entries = [line.split() for line in lines[2:] if line.strip()]
    if count != len(entries) or count > MAX_ENTRIES:
        raise ValueError(f"a checkpoint says {count} rows and has {len(entries)}")
    return entries


def format_partition_metadata(topic_id: UUID) -> bytes:
    return f"version: 0\ntopic_id: {uuid_text(topic_id)}".encode()


def parse_partition_metadata(data: bytes) -> UUID:
    fields = dict(line.split(": ", 1) for line in data.decode("utf-8").splitlines() if line)
    if fields.get("version") != VERSION:
        raise ValueError(f"unknown version {fields.get('version')!r} of partition.metadata")
    topic_id = uuid_of(fields.get("topic_id", "").strip())
    if topic_id == ZERO_UUID:
        raise ValueError("partition.metadata holds the zero topic id")
    return topic_id


def format_clean_shutdown(broker_epoch: int) -> bytes:
    return json.dumps({"version": 0, "brokerEpoch": broker_epoch}, separators=(",", ":")).encode()


def parse_clean_shutdown(data: bytes) -> int:
    """Return the broker epoch in a clean shutdown file; -1 if it has none, since only the file's existence matters."""
    try:
        return int(json.loads(data)["brokerEpoch"])
    except ValueError, KeyError, TypeError:
        return -1
