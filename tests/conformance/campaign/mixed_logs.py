"""The files of a mixed cluster's nodes, read and compared: replicas byte by byte, metadata record by record."""

import re
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from kcli_protocol.records import batch, body, control
from kcli_server.metadata.record_format import decode_with_version
from tests.conformance.campaign.mixed import Member
from tests.support.apache_kafka import kafka

_DUMPED = re.compile(r'^\| offset: (\d+) .*payload: \{"type":"(\w+)","version":(\d+)', re.MULTILINE)
_WORD = re.compile(r"(?<!^)(?=[A-Z])")
MetadataRecord = tuple[int, str, int]  # offset, type, version


@dataclass(frozen=True)
class FoundLog:
    """A log's batches by base offset, from all its segments. `end` is exclusive."""

    batches: dict[int, bytes]
    start: int
    end: int

    def part(self, low: int, high: int) -> dict[int, bytes]:
        return {base: data for base, data in self.batches.items() if low <= base < high}

    def metadata_records(self) -> list[MetadataRecord]:
        """The metadata records according to our reader."""
        lines = []
        for data in self.batches.values():
            if batch.header(data).is_control:
                continue
            for record in body.of_batch(data, 0):
                value, version = decode_with_version(record.value or b"")
                lines.append((record.offset, _WORD.sub("_", type(value).__name__).upper(), version))
        return lines

    def voter_sets(self) -> list[set[int]]:
        """The voter sets in the log, in their order."""
        voter_sets = []
        for data in self.batches.values():
            if batch.header(data).is_control:
                controls = [control.decode(record.key, record.value) for record in body.of_batch(data, 0)]
                voter_sets += [
                    {voter.voter_id for voter in record.voters}
                    for record in controls
                    if isinstance(record, control.Voters)
                ]
        return voter_sets


def read_log(directory: Path) -> FoundLog:
    """Read every complete batch of the segments in `directory`; a tail that is being written is left out."""
    batches: dict[int, bytes] = {}
    segments = sorted(directory.glob("*.log"))
    start = end = int(segments[0].stem) if segments else 0
    for path in segments:
        data = path.read_bytes()
        for at, head in batch.headers(data):
            batches[head.base_offset] = data[at : at + head.size]
            end = head.next_offset
    return FoundLog(batches, start, end)


def metadata_log(node: Member) -> FoundLog:
    return read_log(node.metadata)


def replicas(nodes: Sequence[Member], topics: Sequence[str]) -> dict[str, list[FoundLog]]:
    """Return the logs of every partition of these topics, one log for each node."""
    names = sorted(path.name for name in topics for path in nodes[0].data.glob(f"{name}-*") if path.is_dir())
    return {name: [read_log(node.data / name) for node in nodes] for name in names}


def differing_replicas(nodes: Sequence[Member], topics: Sequence[str]) -> list[str]:
    """Return the partitions whose replicas differ in their end offset, or in the bytes of their common range."""
    differing = []
    for name, copies in replicas(nodes, topics).items():
        low = max(copy.start for copy in copies)
        ends = {copy.end for copy in copies}
        parts = [copy.part(low, max(ends)) for copy in copies]
        if len(ends) > 1 or any(part != parts[0] for part in parts):
            differing.append(name)
    return differing


def dumped_records(node: Member) -> list[MetadataRecord]:
    """The metadata records according to Kafka's dump tool."""
    dumps = []
    for path in sorted(node.metadata.glob("*.log")):
        result = kafka.tool("dump-log", "--cluster-metadata-decoder", "--files", str(path))
        assert result.returncode == 0, result.stderr.decode()[-600:]
        dumps += [
            (int(offset), kind, int(version)) for offset, kind, version in _DUMPED.findall(result.stdout.decode())
        ]
    return dumps
