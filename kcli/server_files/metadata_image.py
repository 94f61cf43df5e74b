"""Builds the metadata image from files of the metadata log: a snapshot, a segment, or a whole directory.

A corrupt file is read up to the corruption. `troubles` has the errors with file and position, and the image has
everything before them. No locks are taken: a node may be using the same files.

Source: KIP-630 (snapshots), KIP-868 (transactions).
"""

import os
from collections.abc import Iterator
from itertools import zip_longest
from typing import BinaryIO, NamedTuple

from kcli.errors import Failure
from kcli.text.shell_commands import quoted
from kcli_protocol.errors import Rejected
from kcli_protocol.ids import METADATA_TOPIC, NodeId, uuid_text
from kcli_protocol.records import batch, body, control
from kcli_server.log import file_names
from kcli_server.log.os_disk import OsDisk
from kcli_server.metadata.delta import Delta, InconsistentRecord
from kcli_server.metadata.image import Image
from kcli_server.metadata.metadata_records import (
    AbortTransactionRecord,
    BeginTransactionRecord,
    BrokerRegistrationChangeRecord,
    EndTransactionRecord,
    Record,
    RegisterBrokerRecord,
)
from kcli_server.metadata.record_format import decode
from kcli_server.quorum.metadata_snapshots import SnapshotId, Snapshots

DIRECTORY = file_names.directory(METADATA_TOPIC, 0)


class LoadedImage(NamedTuple):
    """A metadata image, and the errors that occurred while reading it.

    `unsaid` has the brokers that have not reported their cordoned log directories, such as brokers before Kafka 4.3.
    """

    image: Image
    troubles: tuple[str, ...]
    unsaid: frozenset[NodeId] = frozenset()


class _Corruption(Exception):
    """The file is corrupt from position `at` on. `torn` means that it ends early, as a file still being written may."""

    def __init__(self, at: int, reason: str, *, torn: bool = False) -> None:
        super().__init__(reason)
        self.at = at
        self.torn = torn


def load_file(path: str) -> LoadedImage:
    """Read one file. Raises Failure: it cannot be read, or has no metadata."""
    reading = _Replayer()
    reading.file(path)
    return reading.found(path)


def load_directory(path: str) -> LoadedImage:
    """Read the newest snapshot and the log after it. Raises Failure if there is no metadata log, or it is empty.

    path  a log directory of a node, or the directory of the metadata log in it
    """
    directory = metadata_directory(path)
    if directory is None:
        raise Failure(
            f"{path} has no {DIRECTORY}", "Specify a node's log directory, or its metadata.log.dir if that is set."
        )
    try:
        snapshots = Snapshots(OsDisk(), directory).ids()
        segments = _segments(directory)
    except OSError as error:
        raise Failure(f"Cannot read {directory}: {error.strerror}") from error
    reading = _Replayer()
    for snapshot in reversed(snapshots):
        if reading.snapshot(os.path.join(directory, snapshot.file_name), snapshot):
            break
        reading = _Replayer(reading.troubles)  # an older snapshot, and more of the log, may give the same image
    for segment, following in zip_longest(segments, segments[1:]):  # a node that has never run may have no segment
        if following is None or _base_offset(following) > reading.next_offset:
            reading.file(os.path.join(directory, segment), live=following is None)
    return reading.found(directory)


def registered_directories(path: str, node_id: int) -> set[str]:
    """The ids of the log directories in a broker's last registration; empty if it never registered.

    path  the log directory with its metadata log
    Raises Failure if the metadata log cannot be read.
    """
    if metadata_directory(path) is None:
        return set()
    broker = load_directory(path).image.brokers.get(NodeId(node_id))
    return set() if broker is None else {uuid_text(directory) for directory in broker.directories}


def metadata_directory(path: str) -> str | None:
    """The directory of the metadata log that `path` is or contains; None if there is none."""
    inner = os.path.join(path, DIRECTORY)
    if os.path.isdir(inner):
        return inner
    return path if os.path.isdir(path) and _segments(path) else None


def last_written(directory: str) -> float:
    """Return the latest modification time of the log segments in a directory; 0 if it has none."""
    return max((os.path.getmtime(os.path.join(directory, name)) for name in _segments(directory)), default=0)


def _segments(directory: str) -> list[str]:
    return sorted(
        name
        for name in os.listdir(directory)
        if name.endswith(file_names.LOG) and name[: -len(file_names.LOG)].isdigit()
    )


def _base_offset(segment: str) -> int:
    return int(segment[: -len(file_names.LOG)])


class _Replayer:
    """Replays metadata log segments and snapshots in order to build a metadata image.

    All records go into one Delta, so that the cost per record does not grow with the image.
    """

    def __init__(self, troubles: list[str] | None = None) -> None:
        self.troubles: list[str] = [] if troubles is None else troubles
        self.next_offset = 0  # all earlier records have been replayed
        self._delta = Delta(Image())
        self._before_transaction: Image | None = None  # the image before the open transaction
        self._last = (-1, -1, -1)  # offset, epoch and time of the last replayed record
        self._invalid_records: list[str] = []
        self._unsaid: set[NodeId] = set()

    def found(self, path: str) -> LoadedImage:
        """Return the image of the replayed records, excluding an open transaction.

        Raises Failure if there was no metadata.
        """
        if self._invalid_records:
            more = f" ({len(self._invalid_records) - 1} more records as well)" if self._invalid_records[1:] else ""
            self.troubles.append(f"{self._invalid_records[0]}{more}")
        if self._last[0] < 0:
            raise Failure(self.troubles[0] if self.troubles else f"{path} contains no metadata")
        image = self._delta.image(*self._last) if self._before_transaction is None else self._before_transaction
        return LoadedImage(image, tuple(self.troubles), frozenset(self._unsaid))

    def snapshot(self, path: str, id_: SnapshotId) -> bool:
        """Replay a metadata snapshot file, and set `next_offset` to the snapshot's end offset.

        Returns False if the snapshot is corrupt.
        """
        previous_troubles = len(self.troubles)
        self.file(path)
        self.next_offset = id_.end_offset
        self._last = (id_.end_offset - 1, id_.epoch, self._last[2])
        return len(self.troubles) == previous_troubles

    def file(self, path: str, *, live: bool = False) -> None:
        """Replay the new records of a file. A `live` file may still be being written, so its end may be incomplete.

        Raises Failure: it cannot be read.
        """
        controls: list[control.Control | None] = []
        at = 0
        try:
            with open(path, "rb") as file:
                for at, head, data in _batches(file):
                    if head.is_control:
                        controls += [control.decode(record.key, record.value) for record in body.of_batch(data)]
                    elif head.next_offset > self.next_offset:
                        self._batch(f"{path}: position {at}", head, data)
                    self.next_offset = max(self.next_offset, head.next_offset)
        except IsADirectoryError as error:
            raise Failure(f"{path} is a directory", f"Use: --directory {quoted(path)}") from error
        except OSError as error:
            raise Failure(f"Cannot read {path}: {error.strerror}") from error
        except _Corruption as corruption:
            if not (live and corruption.torn):
                self.troubles.append(f"{path}: position {corruption.at}: {corruption}")
        except Rejected as rejection:
            self.troubles.append(f"{path}: position {at}: {rejection.message}")
        else:
            if any(isinstance(record, control.SnapshotHeader) for record in controls) and not isinstance(
                controls[-1], control.SnapshotFooter
            ):
                self.troubles.append(f"{path}: position {os.path.getsize(path)}: the end of the snapshot is missing")

    def _batch(self, place: str, head: batch.Header, data: bytes) -> None:
        for record in body.of_batch(data):
            if record.offset < self.next_offset:
                continue
            try:
                self._replay(decode(record.value or b""))
            except (Rejected, InconsistentRecord) as error:
                reason = error.message if isinstance(error, Rejected) else error
                self._invalid_records.append(f"{place}: skipped the record at offset {record.offset}: {reason}")
            else:
                self._last = (head.last_offset, head.partition_leader_epoch, head.max_timestamp)

    def _replay(self, record: Record) -> None:
        if isinstance(record, RegisterBrokerRecord | BrokerRegistrationChangeRecord):
            if record.cordoned_log_dirs is not None:
                self._unsaid.discard(record.broker_id)
            elif isinstance(record, RegisterBrokerRecord):
                self._unsaid.add(record.broker_id)
        match record:
            case BeginTransactionRecord():
                self._before_transaction = self._delta.image(*self._last)
                self._delta = Delta(self._before_transaction)
            case EndTransactionRecord():
                self._before_transaction = None
            case AbortTransactionRecord() if self._before_transaction is not None:
                self._delta = Delta(self._before_transaction)
                self._before_transaction = None
            case _:
                self._delta.replay(record)


def _batches(file: BinaryIO) -> Iterator[tuple[int, batch.Header, bytes]]:
    """Yield (position, header, bytes) of each batch, up to the current end of the file. Raises _Corruption."""
    at = 0
    size = os.fstat(file.fileno()).st_size
    while at < size:
        start = file.read(batch.HEADER_SIZE)
        if len(start) < batch.HEADER_SIZE:
            raise _Corruption(
                at, "the file ends within a record batch" if at else "there is no record batch", torn=True
            )
        head = batch.header(start)
        if head.magic != batch.MAGIC or head.batch_length < batch.MIN_BATCH_LENGTH:
            raise _Corruption(at, "there is no record batch")
        if at + head.size > size:
            raise _Corruption(at, "the file ends within a record batch", torn=True)
        data = start + file.read(head.size - batch.HEADER_SIZE)
        try:
            batch.verify(data)
        except Rejected as error:
            raise _Corruption(at, "the record batch is corrupt") from error
        yield at, head, data
        at += head.size
