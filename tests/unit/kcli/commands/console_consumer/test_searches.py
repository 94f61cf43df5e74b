"""What a search counts, and what it says about a group that it has moved."""

import re
from contextlib import suppress

import pytest

from kcli.client.consumer.topic_subscription import TopicSelection
from kcli.client.model import TopicPartition
from kcli.client.pipeline.decoding import FetchedBatch
from kcli.client.producer.partitioner import partition_for_key
from kcli.commands.console_consumer import filtered_group
from kcli.commands.console_consumer.printer import Printer
from kcli.commands.console_consumer.read_range import KEY_PARTITION_WAIT_MS, ReadRange
from kcli.commands.console_consumer.searched_records import Coverage, SearchedRecords
from kcli.commands.console_consumer.skipped_records import SkippedRecords
from kcli.records.plan.console import StartOffset
from kcli.records.plan.record_filter import record_filter
from kcli.records.render.console import Text
from kcli_protocol.records.batch import Record, header
from kcli_protocol.records.build import build
from tests.support.fake_admin.world import Script
from tests.support.fake_brokers.log_broker import LogCluster
from tests.support.fake_brokers.readers import reader
from tests.support.running.consoles import SECONDS, fill
from tests.support.waiting import until

FIRST, SECOND, THIRD = (TopicPartition("orders", number) for number in range(3))


def batch_of(records, base_offset=0, **attributes):
    data = build(records, base_offset=base_offset, **attributes)
    return FetchedBatch(*FIRST, header(data), memoryview(data), base_offset)


@pytest.mark.parametrize(
    ("times_ms", "timestamp_type", "period"),
    [
        ((0, 2000), 0, ", with timestamps from 1970-01-01T00:00:00Z to 1970-01-01T00:00:02Z"),
        ((0, 2000), 1, ", with timestamps from 1970-01-01T00:00:02Z to 1970-01-01T00:00:02Z"),
        ((-1, -1), 0, ""),
    ],
)
def test_the_summary_has_the_period_of_the_searched_records(times_ms, timestamp_type, period):
    searched = SearchedRecords()
    searched.add(batch_of([Record(0, time_ms, None, b"") for time_ms in times_ms], timestamp_type=timestamp_type))
    assert (
        searched.summary(0, Coverage(), is_limited=False)
        == f"Searched 2 records of 1 partition{period}: 0 records match."
    )


@pytest.mark.parametrize(
    ("printed", "hidden"),
    [
        ([], {"the key": 2, "a header": 2}),
        (["key"], {"a header": 2}),
        (["headers"], {"the key": 2}),
        (["key", "headers"], {}),
    ],
)
def test_matches_in_parts_that_are_not_printed_are_counted(printed, hidden):
    records = [Record(0, 5, b"ann", None), Record(0, 5, None, b"ann"), Record(0, 5, None, b"", (("user", b"ann"),))]
    formatter = Text({f"print.{part}": "true" for part in printed})
    printer = Printer(formatter, record_filter(None, None, ["ann"], ()), remaining=10, skip=False)
    printer.print_batch(batch_of(records * 2))
    assert (printer.count, printer.searched.hidden_matches) == (6, hidden)


@pytest.mark.parametrize("steps", range(7))
def test_an_interrupted_search_counts_a_batch_only_with_its_matches(steps):
    steps_left = iter(range(steps))

    class InterruptedPrinter(Printer):
        def iterate(self, items):
            for item in items:
                if next(steps_left, None) is None:
                    raise KeyboardInterrupt
                yield item

    printer = InterruptedPrinter(Text({}), record_filter(texts=["ann"]), remaining=10, skip=False)
    with suppress(KeyboardInterrupt):
        while True:
            printer.print_batch(batch_of([Record(0, 5, None, b"ann")] * 2))
    summary = printer.searched.summary(printer.count, Coverage(), is_limited=False)
    assert summary.startswith(f"Searched {printer.count} records")


def test_a_skipped_record_counts_once_and_only_after_its_commit():
    first, second = (batch_of([Record(0, 5, None, b"")] * 5, base_offset) for base_offset in (0, 5))
    skipped = SkippedRecords()
    skipped.add(first, next_offset=5, printed_count=1)
    skipped.add(first, next_offset=5, printed_count=1)
    skipped.add(second, next_offset=8, printed_count=1)
    skipped.on_committed({FIRST: 5, SECOND: 1})
    assert skipped.count == 4
    skipped.on_committed({FIRST: 8})
    assert (skipped.count, skipped.committed) == (6, {FIRST: 8, SECOND: 1})


@pytest.fixture
def world(tmp_path):
    script = Script(tmp_path)
    script("broker 1\ntopic orders 1:1:1 1:1:1 1:1:1\ntopic audit 1:1:1")
    script("commit g orders 0 3\ncommit g orders 1 7\ncommit g audit 0 1")
    return script.world


@pytest.mark.parametrize("selection", [TopicSelection(("orders",)), TopicSelection(include=re.compile("ord.*"))])
def test_the_offsets_and_ids_of_the_searched_topics_are_kept_for_an_undo(world, selection):
    start = filtered_group.read(world, "g", selection)
    assert ([*start.offsets], start.topic_ids) == ([FIRST, SECOND], {"orders": world.topics["orders"].id})


def test_without_a_journal_the_summary_lists_all_offsets_that_moved(world):
    skipped = SkippedRecords()
    skipped.add(batch_of([Record(0, 5, None, b"")] * 2, base_offset=3), next_offset=5, printed_count=0)
    skipped.on_committed({FIRST: 5, SECOND: 7, THIRD: 2})
    start = filtered_group.read(world, "g", TopicSelection(("orders",)))
    assert filtered_group.summary(start, skipped, entry=None).splitlines() == [
        "The group g skipped 2 records that did not match. Its offsets moved: orders-0 from 3 to 5, orders-2 to 2.",
        "To go back, see 'kcli groups reset --help'.",
    ]


@pytest.mark.parametrize(("has_leader", "wait_ms"), [(True, 0), (False, KEY_PARTITION_WAIT_MS)])
def test_other_partitions_follow_as_soon_as_that_of_the_key_is_read_or_overdue(has_leader, wait_ms):
    assert partition_for_key(b"ann", 2) == FIRST.partition
    with LogCluster({"orders": 2}) as cluster:
        fill(cluster, (b"ann", b"elsewhere"), topic="orders", partition=1)
        if not has_leader:
            cluster.leaders[FIRST] = -1
        with reader(cluster) as consumer:
            fetcher = consumer.fetcher
            read_range = ReadRange(StartOffset(at_least=0), until_end=True, key=b"ann")
            read_range.starts(fetcher, [FIRST, SECOND])
            read_range.look_up(fetcher, now_ms=0, notice=pytest.fail, repairs=None)

            def poll():
                read_range.look_up(fetcher, now_ms=wait_ms, notice=pytest.fail, repairs=None)
                return fetcher.poll_chunks(10)[0]

            (chunk,) = until(poll, SECONDS, "the other partition")
    assert (chunk.topic_partition, read_range.key_partitions) == (SECOND, {FIRST} if has_leader else set())


def test_a_match_in_a_value_that_is_not_printed_is_not_taken_for_one_in_the_key():
    formatter = Text({"print.key": "true", "print.value": "false"})
    printer = Printer(formatter, record_filter(None, None, ["ann"], ()), remaining=10, skip=False)
    printer.print_batch(batch_of([Record(0, 5, b"k", b"ann")]))
    assert (printer.count, printer.searched.hidden_matches) == (1, {})


def test_reading_from_an_offset_without_an_end_needs_no_lookup():
    assert ReadRange(StartOffset(offset=7), until_end=False).starts(None, [FIRST]) == {FIRST: 7}
