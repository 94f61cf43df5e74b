"""Compares the bytes of a partition's replicas in the directories of stopped nodes."""

import struct
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path

from kcli_protocol.records.batch import headers
from kcli_server.log.checkpoint_formats import parse_epochs
from kcli_server.log.file_names import EPOCHS

HEAD = struct.Struct(">qiibIhi")  # base offset, length, leader epoch, magic, CRC, attributes, last offset delta
BEFORE_LENGTH = 12


@dataclass(frozen=True)
class Replica:
    """A replica's log on disk from offset `start` to `end` (exclusive): batches by base offset, and leader epochs."""

    start: int
    end: int
    batches: dict[int, bytes]
    epochs: tuple[tuple[int, int], ...]


def load(directory: Path) -> Replica:
    """Read a partition's directory. An incomplete batch at its end is ignored."""
    batches: dict[int, bytes] = {}
    start = end = 0
    for number, segment in enumerate(sorted(directory.glob("*.log"))):
        if number == 0:
            start = end = int(segment.stem)
        for base, last, data in _batches(segment.read_bytes()):
            batches[base], end = data, last + 1
    path = directory / EPOCHS
    return Replica(start, end, batches, tuple(parse_epochs(path.read_bytes())) if path.exists() else ())


def _batches(data: bytes) -> Iterator[tuple[int, int, bytes]]:
    """Yield (base offset, last offset, bytes) for each complete batch."""
    at = 0
    while at + HEAD.size <= len(data):
        base, length, _, _, _, _, delta = HEAD.unpack_from(data, at)
        size = BEFORE_LENGTH + length
        if length <= 0 or at + size > len(data):
            return
        yield base, base + delta, data[at : at + size]
        at += size


def differences(directories: Sequence[Path]) -> list[str]:
    """List the differences between the replicas in these directories, from the highest log start offset on."""
    missing = [f"{directory} is missing" for directory in directories if not directory.exists()]
    if missing:
        return missing
    replicas = [load(directory) for directory in directories]
    ends = [replica.end for replica in replicas]
    if len(set(ends)) > 1:
        return [f"{directories[0].name} ends at {ends}"]
    start, end = max(replica.start for replica in replicas), ends[0]
    differences = []
    for base in sorted({base for replica in replicas for base in replica.batches if base >= start}):
        if len({replica.batches.get(base) for replica in replicas}) > 1:
            differences.append(f"{directories[0].name}: the batches at offset {base} differ")
            break
    epochs = {tuple(entry for entry in replica.epochs if start < entry[1] < end) for replica in replicas}
    if len(epochs) > 1:
        differences.append(f"{directories[0].name}: the leader epochs differ: {sorted(epochs)}")
    return differences


def forks(directories: Sequence[Path]) -> list[str]:
    """Report the first offset at which the metadata logs of a quorum have different batches, if any."""
    logs = [load(directory).batches for directory in directories if directory.exists()]
    for base in sorted({base for log in logs for base in log}):
        copies = [log[base] for log in logs if base in log]
        if len(set(copies)) > 1:
            return [f"{directories[0].name}: the batches at offset {base} differ"]
    return []


def producer_epochs(directory: Path, offsets: Sequence[int]) -> set[int]:
    """Return the producer epochs of the batches that have these offsets."""
    stored = [header for segment in directory.glob("*.log") for _, header in headers(segment.read_bytes())]
    return {
        header.producer_epoch
        for header in stored
        if any(header.base_offset <= offset < header.next_offset for offset in offsets)
    }
