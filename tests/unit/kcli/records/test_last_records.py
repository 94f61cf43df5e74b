"""The last N records of a partition are N records, whatever else has offsets there."""

import random

import pytest

from kcli.commands.console_consumer.read_range import ReadRange
from kcli.records.plan import console as plan
from kcli_protocol.records.batch import Record, header, stamp
from kcli_protocol.records.body import of_batch
from kcli_protocol.records.build import build, rebuild
from kcli_protocol.records.control import EndTxn, batch_of
from tests.support.log_broker import LogCluster
from tests.support.partition_log import PartitionLog
from tests.unit.kcli.client.consumer.test_fetcher import T0, Reader, reader

COMMIT = batch_of([EndTxn(commit=True, coordinator_epoch=0)], timestamp_ms=0, producer_id=1, producer_epoch=0)


def printed(made: Reader, last: int) -> list[bytes | None]:
    """What a run with --offset -LAST --until latest would print."""
    read_range = ReadRange(plan.StartOffset(last=last), until_end=True)
    made.fetcher.assign(read_range.starts(made.fetcher, [T0]))
    found: list[bytes | None] = []
    while read_range.pending or not read_range.is_complete(made.fetcher):
        read_range.look_up(made.fetcher, made.network.now_ms())
        for batch in made.fetcher.poll(10)[0]:
            if read_range.limit(batch):
                found += batch.values()
    return found


def fill(log: PartitionLog, rng: random.Random, batches: int) -> None:
    """Batches of 1 to 5 records, without those that compaction removed, and with transaction markers."""
    for number in range(batches):
        records = [Record(0, 0, None, b"%d-%d" % (number, each)) for each in range(rng.randint(1, 5))]
        data = build(records, base_offset=log.end)
        if rng.random() < 0.4:
            data = rebuild(header(data), [record for record in of_batch(data) if rng.random() < 0.5])
        for each in [data, *rng.choice((0, 0, 1, 30)) * [COMMIT]]:
            stamped = bytearray(each)
            stamp(stamped, 0, log.end, 0)
            log.batches.append((log.end, bytes(stamped)))
            log.end += header(each).last_offset_delta + 1


@pytest.mark.parametrize("seed", range(12))
def test_last_n_finds_exactly_n_records(seed: int) -> None:
    rng = random.Random(seed)
    with LogCluster({"t": 1}) as cluster, reader(cluster) as made:
        log = cluster.logs[T0]
        fill(log, rng, batches=rng.randint(0, 12))
        data = [each for _, each in log.batches if not header(each).is_control]
        values = [record.value for each in data for record in of_batch(each)]
        for last in (1, 2, 4, len(values), len(values) + 3):
            assert printed(made, last) == (values[-last:] if last else [])
