"""SnapshotGenerator: decides when to write a metadata snapshot, and when to delete old snapshots and records.

A snapshot is due when enough bytes of records were applied since the last snapshot, or when that snapshot is old enough
and something was applied since. At least two snapshots are kept, so that a node that is reading the older snapshot can
finish.

Source: KIP-630.
"""

from collections.abc import Iterator

from kcli_protocol.buffers import Buffer
from kcli_protocol.records.control import Control, KRaftVersion
from kcli_protocol.values import value_class
from kcli_server.metadata import snapshot_records
from kcli_server.metadata.image import Image
from kcli_server.quorum.metadata_snapshots import SnapshotId, Snapshots, pieces
from kcli_server.raft.voters import VoterHistory

KEPT_SNAPSHOTS = 2


@value_class
class SnapshotLimits:
    """When a snapshot is made, and how much of the metadata log is kept.

    bytes_between    metadata.log.max.record.bytes.between.snapshots
    interval_ms      metadata.log.max.snapshot.interval.ms; with 0, age alone never causes a snapshot
    retention_bytes  metadata.max.retention.bytes, or -1 for no limit
    retention_ms     metadata.max.retention.ms, or -1 for no limit
    """

    bytes_between: int
    interval_ms: int
    retention_bytes: int
    retention_ms: int


class SnapshotGenerator:
    def __init__(self, snapshots: Snapshots, limits: SnapshotLimits) -> None:
        self._snapshots, self._limits = snapshots, limits
        self._bytes = 0  # applied since the last snapshot
        self._since_ms: int | None = None  # when the first of those bytes was noticed

    def applied(self, size: int) -> None:
        self._bytes += size

    def take(
        self, image: Image, history: VoterHistory, now_ms: int, timestamp_ms: int
    ) -> tuple[SnapshotId, Iterator[bytes]] | None:
        """If a snapshot is due, return its id and the pieces of its content, for `write`. Otherwise return None."""
        if self._since_ms is None and self._bytes:
            self._since_ms = now_ms
        if not self._due(now_ms) or image.offset < 0:
            return None
        id_ = SnapshotId(image.offset + 1, image.epoch)
        self._bytes, self._since_ms = 0, None
        return id_, pieces(
            snapshot_records.image_records(image),
            _controls(history, id_.end_offset),
            image.metadata_version,
            epoch=id_.epoch,
            last_timestamp_ms=image.timestamp_ms,
            now_ms=timestamp_ms,
        )

    def write(self, id_: SnapshotId, data: bytes) -> None:
        """Store a snapshot, durably; any thread may call it. Raises OSError."""
        self._snapshots.write(id_, data)

    def remove(self, id_: SnapshotId) -> None:
        """Delete the snapshot with this id. Raises OSError."""
        self._snapshots.remove(id_)

    def store(self, id_: SnapshotId, position: int, data: Buffer) -> None:
        """Store a part of a snapshot that is fetched from the leader. Raises OSError."""
        self._snapshots.write_piece(id_, position, data)

    def piece(self, id_: SnapshotId, position: int, max_bytes: int) -> tuple[int, bytes]:
        """Return a snapshot's total size and up to `max_bytes` of its content from `position`. Raises OSError."""
        return self._snapshots.read_piece(id_, position, max_bytes)

    def fetched(self, id_: SnapshotId) -> bytes:
        """Sync and read the snapshot that was downloaded from the quorum leader. Thread-safe. Raises OSError."""
        return self._snapshots.read_unfinished(id_)

    def finish(self, id_: SnapshotId) -> None:
        """Durably make a fetched and loaded snapshot this node's latest snapshot. Raises OSError."""
        self._snapshots.finish(id_)
        self._bytes, self._since_ms = 0, None

    def _due(self, now_ms: int) -> bool:
        limits = self._limits
        if self._bytes >= limits.bytes_between:
            return True
        aged = self._since_ms is not None and now_ms - self._since_ms >= limits.interval_ms
        return aged and limits.interval_ms > 0

    def expire(self, log_bytes: int, timestamp_ms: int) -> int | None:
        """Delete snapshots beyond the size or age retention.

        Return the offset before which the log's records have expired, or None if retention keeps them all.
        """
        ids = [id_ for id_ in self._snapshots.ids() if id_.end_offset > 0]
        total = log_bytes + sum(map(self._snapshots.size, ids))
        start = None
        while len(ids) >= KEPT_SNAPSHOTS and (self._too_big(total) or self._too_old(ids[0], timestamp_ms)):
            if len(ids) == KEPT_SNAPSHOTS:
                return ids[0].end_offset
            oldest = ids.pop(0)
            total -= self._snapshots.size(oldest)
            self._snapshots.remove(oldest)
            start = ids[0].end_offset
        return start

    def _too_big(self, total_bytes: int) -> bool:
        return 0 <= self._limits.retention_bytes < total_bytes

    def _too_old(self, id_: SnapshotId, timestamp_ms: int) -> bool:
        age_ms = timestamp_ms - self._snapshots.modified_ms(id_)
        return 0 <= self._limits.retention_ms < age_ms


def _controls(history: VoterHistory, end_offset: int) -> list[Control]:
    """Return a snapshot's control records for kraft.version and the voters, or none for a static quorum."""
    version, voters = history.at(end_offset)
    if version == 0 or voters is None:
        return []
    return [KRaftVersion(version), voters.record()]
