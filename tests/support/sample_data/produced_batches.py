"""Batches as producers may send them, also invalid ones, and topic configs that treat them differently."""

from random import Random
from typing import Any

from kcli_protocol.records import build
from kcli_protocol.records.batch import Record
from kcli_server.log.partition_log import PartitionLog
from tests.support.sample_data.corruption import corrupt
from tests.support.server_parts.logs import records

CONFIGS: dict[str, dict[str, str]] = {
    "defaults": {},
    "short segments": {"segment_ms": "50"},
    "small batches": {"max_message_bytes": "300"},
    "few index entries": {"segment_index_bytes": "48", "index_interval_bytes": "0"},
    "strict times": {"message_timestamp_before_max_ms": "40", "message_timestamp_after_max_ms": "40"},
    "append time": {"message_timestamp_type": "LogAppendTime"},
    "compacted": {"cleanup_policy": "compact"},
    "recompressed": {"compression_type": "gzip"},
}


class Producers:
    """Generates batches that a client may send, some of which a broker must reject."""

    def __init__(self, seed: int, now_ms: int) -> None:
        self._now_ms = now_ms
        self.rng = Random(seed)
        self._sequences = [0, 0, 0]
        self._last = bytes(records(1))

    def next(self) -> bytes:
        """Return the next batch, which is usually valid."""
        rng = self.rng
        odd = ["again", "gap", "old epoch", "new epoch", "transaction", "torn", "flipped", "broken"]
        fate = rng.choice(["good"] * 12 + odd)
        if fate == "again":
            return self._last
        options: dict[str, Any] = {"codec": rng.choice([0, 0, 0, *range(5)])}
        producer = rng.randrange(-1, len(self._sequences))
        count = rng.randint(1, 6)
        if producer >= 0 or fate == "transaction":
            sequence = self._sequences[producer] + (7 if fate == "gap" else 0)
            epoch = {"old epoch": 0, "new epoch": 2}.get(fate, 1)
            options |= {"producer_id": producer, "producer_epoch": epoch, "base_sequence": sequence}
            options["transactional"] = fate == "transaction" and rng.random() < 0.3
            self._sequences[producer] += count if fate == "good" else 0
        time = self._now_ms + rng.randint(-60, 60)
        key = None if rng.random() < 0.1 else b"key"
        batch_records = [Record(0, time + index, key, rng.randbytes(rng.randint(0, 90))) for index in range(count)]
        data = bytearray(build.build(batch_records, **options))
        if fate == "torn":
            del data[rng.randrange(len(data)) :]
        elif fate == "broken":
            data = bytearray(corrupt(bytes(data), more=b"?"))
        elif fate == "flipped":
            data[rng.randrange(len(data))] ^= 1 << rng.randrange(8)
        self._last = bytes(data)
        return self._last


def log_state(log: PartitionLog) -> Any:
    segments = [
        (segment.base, segment.size, segment.max_timestamp, list(segment.offsets.positions)) for segment in log.segments
    ]
    return log.leo, log.epochs.entries, log.producers.snapshot_entries(), segments
