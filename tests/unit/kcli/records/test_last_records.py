"""Reading the last N records of a partition returns N records, despite transaction markers and offset gaps."""

import random

import pytest

from kcli.commands.console_consumer.read_range import ReadRange
from kcli.records.plan import console as plan
from kcli.records.ranges.last_records import LastRecords
from kcli_protocol.records.batch import Record, header
from kcli_protocol.records.body import of_batch
from kcli_protocol.records.build import build
from tests.support.fake_brokers.log_broker import LogCluster
from tests.support.fake_brokers.random_logs import fill
from tests.support.fake_brokers.readers import T0, Reader, reader
from tests.support.running.printers import chunks_of


def printed(consumer: Reader, last: int) -> list[bytes | None]:
    """Return the values that a run with --offset -LAST --until latest would print."""
    read_range = ReadRange(plan.StartOffset(last=last), until_end=True)
    consumer.fetcher.assign(read_range.starts(consumer.fetcher, [T0]))
    values: list[bytes | None] = []
    while read_range.pending or not read_range.is_complete(consumer.fetcher):
        read_range.look_up(consumer.fetcher, consumer.network.now_ms(), consumer.network.notice, repairs=None)
        for chunk in consumer.fetcher.poll_chunks(10)[0]:
            if read_range.limit(chunk):
                values += [record.value for record in chunk.records()]
    return values


@pytest.mark.parametrize("seed", range(12))
def test_reading_the_last_n_records_returns_exactly_n_despite_markers_and_offset_gaps(seed: int) -> None:
    rng = random.Random(seed)
    with LogCluster({"t": 1}) as cluster, reader(cluster) as consumer:
        log = cluster.logs[T0]
        fill(log, rng, batches=rng.randint(0, 12))
        data = [encoded for _, encoded in log.batches if not header(encoded).is_control]
        values = [record.value for encoded in data for record in of_batch(encoded)]
        for last in (1, 2, 4, len(values), len(values) + 3):
            assert printed(consumer, last) == (values[-last:] if last else [])


@pytest.mark.parametrize(("last", "is_printed_at_once"), [(1, True), (2, False)])
def test_the_batch_with_the_only_requested_record_is_not_fetched_again(last: int, is_printed_at_once: bool) -> None:
    records = LastRecords(last)
    start = records.start(T0, 0, 3)
    (chunk,) = chunks_of([build([Record(0, 5, None, b"")] * 3)], start)
    assert (records.take(chunk), T0 not in records.counting) == (is_printed_at_once, is_printed_at_once)
