"""Metadata snapshots: the `.checkpoint` files in the directory of the metadata log.

A snapshot contains an image as records, between a header and a footer, which are control records. Its name says where
the log continues: `<end offset>-<epoch>.checkpoint`, the offset exclusive. It is written under a temporary name first,
so a file with the final name is complete.

The first snapshot, at offset 0, is written by `format`: it has the features and users of a new cluster, which the first
controller writes to the log, and the first voters of a dynamic quorum. Before Kafka 4.4, `format` wrote features and
users to `bootstrap.checkpoint`, in the directory above.

Source: KIP-630, KIP-853, KIP-1170.
"""

import re
from collections.abc import Generator, Iterable, Iterator, Sequence
from itertools import islice
from typing import Any, NamedTuple

from kcli_protocol.buffers import Buffer
from kcli_protocol.errors import Rejected
from kcli_protocol.records import batch, body, build, control
from kcli_server.background.steps import run_to_end
from kcli_server.log import file_names
from kcli_server.log.sync import sync_all
from kcli_server.metadata.metadata_records import Record
from kcli_server.metadata.record_format import decode, encode
from kcli_server.ports import Disk

RECORDS_PER_BATCH = 500  # other work can run between two batches
BOOTSTRAP = "bootstrap.checkpoint"
PART = ".part"  # of a snapshot that is being fetched; Kafka uses the same suffix, and also removes such files

_NAME = re.compile(r"(\d{20})-(\d{10})\.checkpoint")


class SnapshotId(NamedTuple):
    """Identifies a snapshot: the log continues at `end_offset`, and the last covered record has `epoch`."""

    end_offset: int
    epoch: int

    @property
    def file_name(self) -> str:
        return f"{self.end_offset:020}-{self.epoch:010}.checkpoint"


FIRST = SnapshotId(0, 0)


class Snapshot(NamedTuple):
    """The content of a snapshot file.

    `controls` are the control records between header and footer, with the voters and the kraft.version.
    """

    last_timestamp_ms: int
    records: tuple[Record, ...]
    controls: tuple[control.Control, ...]


class CorruptSnapshot(Exception):
    """A snapshot cannot be used. The message has the file name and the reason."""


class Snapshots:
    """The snapshots in one metadata log's directory."""

    def __init__(self, disk: Disk, directory: str) -> None:
        self._disk, self._directory = disk, directory

    def ids(self) -> list[SnapshotId]:
        """Return the ids of all complete snapshots, oldest first."""
        names = (_NAME.fullmatch(name) for name in self._disk.list(self._directory))
        return sorted(SnapshotId(int(name[1]), int(name[2])) for name in names if name)

    def size(self, id_: SnapshotId) -> int:
        return self._disk.size(self._path(id_))

    def modified_ms(self, id_: SnapshotId) -> int:
        return self._disk.modified_ms(self._path(id_))

    def read(self, id_: SnapshotId) -> Snapshot:
        """Read the snapshot with this id from its file. Raises CorruptSnapshot."""
        return read(self._disk, self._path(id_))

    def write(self, id_: SnapshotId, data: bytes) -> None:
        """Write a whole snapshot, durably; any thread may call it."""
        self._disk.replace(self._path(id_), data)

    def read_piece(self, id_: SnapshotId, position: int, max_bytes: int) -> tuple[int, bytes]:
        """Return a snapshot file's size, and up to `max_bytes` from `position` (no bytes if that is past the end)."""
        file = self._disk.open(self._path(id_))
        try:
            size = file.size()
            return size, file.pread(min(max_bytes, size - position), position) if position < size else b""
        finally:
            file.close()

    def write_piece(self, id_: SnapshotId, position: int, data: Buffer) -> None:
        """Write a chunk of a snapshot that is being fetched, without a sync. Position 0 restarts the file."""
        path = self._path(id_) + PART
        file = self._disk.open(path, create=True)
        try:
            if position == 0:
                file.truncate(0)
            file.pwritev([data], position)
        finally:
            file.close()

    def read_unfinished(self, id_: SnapshotId) -> bytes:
        """Sync and read a snapshot that was downloaded from the leader but is not installed yet. Thread-safe."""
        path = self._path(id_) + PART
        sync_all(self._disk, [path], [])
        return self._disk.read(path)

    def clear_unfinished(self) -> None:
        """Remove the incomplete snapshots that an earlier process was fetching or writing."""
        for name in self._disk.list(self._directory):
            if name.endswith((f".checkpoint{PART}", f".checkpoint{file_names.NEW}")):
                self._disk.remove(f"{self._directory}/{name}")

    def finish(self, id_: SnapshotId) -> None:
        """Rename a completely fetched and synced snapshot file to its final name, and sync the directory."""
        path = self._path(id_)
        self._disk.rename(path + PART, path)
        self._disk.sync_dir(self._directory)

    def remove(self, id_: SnapshotId) -> None:
        self._disk.remove(self._path(id_))

    def _path(self, id_: SnapshotId) -> str:
        return f"{self._directory}/{id_.file_name}"


def file_bytes(records: Iterable[Record], *arguments: Any, **options: Any) -> bytes:
    """Return the content of a snapshot file. The arguments are the same as for `pieces`."""
    return b"".join(pieces(records, *arguments, **options))


def pieces(
    records: Iterable[Record],
    controls: Sequence[control.Control],
    metadata_version: int,
    *,
    epoch: int,
    last_timestamp_ms: int,
    now_ms: int,
) -> Iterator[bytes]:
    """Yield the encoded batches of a metadata snapshot file: header and control records, records, footer."""
    head = [control.SnapshotHeader(last_timestamp_ms), *controls]
    yield control.batch_of(head, leader_epoch=epoch, timestamp_ms=now_ms)
    offset, remaining = len(head), iter(records)
    while batch_records := [
        batch.Record(0, now_ms, None, encode(record, metadata_version))
        for record in islice(remaining, RECORDS_PER_BATCH)
    ]:
        yield build.build(batch_records, base_offset=offset, leader_epoch=epoch)
        offset += len(batch_records)
    yield control.batch_of([control.SnapshotFooter()], base_offset=offset, leader_epoch=epoch, timestamp_ms=now_ms)


def read(disk: Disk, path: str) -> Snapshot:
    """Read a snapshot file. Raises CorruptSnapshot if it is not a complete snapshot, or FileNotFoundError."""
    return run_to_end(reading(disk.read(path), path))


def reading(data: bytes, name: str) -> Generator[None, None, Snapshot]:
    """Parse a snapshot file's content, yielding after each batch, and return the Snapshot.

    Raises CorruptSnapshot, whose message contains `name`.
    """
    records: list[Record] = []
    controls: list[control.Control] = []
    at = 0
    try:
        while at < len(data):
            head = batch.verify(data, at)
            file_records = body.of_batch(data, at)
            if head.is_control:
                controls += filter(None, (control.decode(record.key, record.value) for record in file_records))
            else:
                records += [decode(record.value or b"") for record in file_records]
            at += head.size
            yield
    except Rejected as e:
        raise CorruptSnapshot(f"{name}: {e.message}") from e
    if not controls or not isinstance(controls[0], control.SnapshotHeader):
        raise CorruptSnapshot(f"{name}: no snapshot header at its start")
    if not isinstance(controls[-1], control.SnapshotFooter):
        raise CorruptSnapshot(f"{name}: no snapshot footer at its end")
    return Snapshot(controls[0].last_contained_log_timestamp, tuple(records), tuple(controls[1:-1]))
