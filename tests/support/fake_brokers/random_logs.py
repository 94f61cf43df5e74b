"""Fills a partition with random batches."""

import random

from kcli_protocol.records.batch import Record, header, stamp
from kcli_protocol.records.body import of_batch
from kcli_protocol.records.build import build, rebuild
from kcli_protocol.records.control import EndTxn, batch_of
from tests.support.fake_brokers.partition_log import PartitionLog

COMMIT = batch_of([EndTxn(commit=True, coordinator_epoch=0)], timestamp_ms=0, producer_id=1, producer_epoch=0)


def fill(log: PartitionLog, rng: random.Random, batches: int) -> None:
    """Append batches of 1 to 5 records, with gaps as left by compaction, and with transaction markers in between."""
    for number in range(batches):
        records = [Record(0, 0, None, b"%d-%d" % (number, index)) for index in range(rng.randint(1, 5))]
        data = build(records, base_offset=log.end)
        if rng.random() < 0.4:
            data = rebuild(header(data), [record for record in of_batch(data) if rng.random() < 0.5])
        for encoded in [data, *rng.choice((0, 0, 1, 30)) * [COMMIT]]:
            stamped = bytearray(encoded)
            stamp(stamped, 0, log.end, 0)
            log.batches.append((log.end, bytes(stamped)))
            log.end += header(encoded).last_offset_delta + 1
