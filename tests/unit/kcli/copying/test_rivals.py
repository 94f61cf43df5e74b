"""A copy notices the records that the same copy on another machine writes beside its own."""

import pytest

from kcli.client.model import TopicPartition
from kcli.client.pipeline.decoding import FetchedBatch
from kcli.client.pipeline.encoding import Batch, BatchList
from kcli.copying.rivals import RivalCheck
from kcli_protocol.records.batch import NONE, Record, header
from kcli_protocol.records.build import build, restamp_append_time

TARGET = TopicPartition("b", 0)
RECORDS = [Record(number, 1000 + number, None, b"%d" % number) for number in range(10)]


def sent(records: list[Record]) -> list[Batch]:
    batches = BatchList()
    for record in records:
        batches.add_record(record, NONE)
    return batches.close()


def stored(records: list[Record], *, has_append_time: bool = False) -> list[FetchedBatch]:
    """Return the batch of another producer, from offset 50 on."""
    renumbered = [record._replace(offset=offset) for offset, record in enumerate(records, 50)]
    data = build(renumbered, base_offset=50, producer_id=7, producer_epoch=0, base_sequence=0)
    if has_append_time:
        restamp_append_time(data := bytearray(data), 9000)
    return [FetchedBatch(*TARGET, header(data), memoryview(data), 50)]


@pytest.mark.parametrize("has_append_time", [False, True])
def test_only_a_record_with_the_same_timestamp_is_a_copy(has_append_time: bool) -> None:
    later = [record._replace(timestamp=record.timestamp + 1) for record in RECORDS]
    assert RivalCheck().find(TARGET, sent(RECORDS), stored(later, has_append_time=has_append_time)) is None
    assert RivalCheck().find(TARGET, sent(RECORDS), stored(RECORDS, has_append_time=has_append_time)) == 50


def test_a_run_that_began_at_an_earlier_offset_is_noticed() -> None:
    assert RivalCheck().find(TARGET, sent(RECORDS[3:]), stored(RECORDS)) == 59


def test_a_run_that_is_ahead_is_noticed_in_a_later_round() -> None:
    check = RivalCheck()
    assert check.find(TARGET, sent(RECORDS[:5]), stored(RECORDS[5:])) is None
    assert check.find(TARGET, sent(RECORDS[5:]), []) == 50
