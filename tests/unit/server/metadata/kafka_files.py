"""Metadata logs and snapshots that Apache Kafka 4.3.1 wrote: `kafka/*.log`, `kafka/*.checkpoint`."""

from collections.abc import Iterator
from pathlib import Path

from kcli_protocol.records import batch, body
from kcli_server.metadata.loader import MetadataLoader, Published
from kcli_server.metadata.metadata_records import Record
from kcli_server.metadata.record_format import decode

FILES = sorted((Path(__file__).parent / "kafka").iterdir())
LOGS = [path for path in FILES if path.suffix == ".log"]
SNAPSHOT = next(path for path in FILES if "0211" in path.name)
BOOTSTRAP = next(path for path in FILES if path.name == "bootstrap.checkpoint")


def values(path: Path) -> Iterator[tuple[batch.Header, list[bytes]]]:
    """Yield each batch's header and its record values; a control batch has no values."""
    data = path.read_bytes()
    for at, header in batch.headers(data):
        batch_values = [] if header.is_control else [bytes(record.value or b"") for record in body.of_batch(data, at)]
        yield header, batch_values


def records(path: Path) -> list[Record]:
    return [decode(value) for _, batch_values in values(path) for value in batch_values]


def load(path: Path, loader: MetadataLoader) -> list[Published]:
    """Load a whole log, batch by batch."""
    published = []
    for header, batch_values in values(path):
        at = header.base_offset if batch_values else header.last_offset
        decoded = [decode(value) for value in batch_values]
        published += loader.load_batch(at, header.partition_leader_epoch, header.max_timestamp, decoded)
    return published
