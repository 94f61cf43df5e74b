"""Searches in kcli console-consumer: the read order, and what the final summary reports as not searched."""

import re

import pytest

from kcli.client.model import TopicPartition
from kcli.client.producer.partitioner import partition_for_key
from kcli_protocol.records.batch import Record
from kcli_protocol.records.build import build
from tests.support.fake_brokers.log_broker import OUT_OF_RANGE
from tests.support.running.consoles import SECONDS, fill, numbers

ONLY_NEW = "Searching only new records. To search the existing ones, add --until latest."
SECOND = "with timestamps from 1970-01-01T00:00:01Z to 1970-01-01T00:00:01Z"


def test_key_search_reads_the_partition_that_the_key_hashes_to_before_the_others(kcli):
    kcli.cluster.add_topic("many", 4)
    expected = partition_for_key(b"ann", 4)
    for partition in range(4):
        fill(kcli.cluster, (b"ann", b"%d" % partition), (b"bob", b"x"), topic="many", partition=partition)
    out, err, code = kcli("console-consumer --topic many --from-beginning --until latest --key ann")
    assert (int(out.split()[0]), sorted(out.split()), code) == (expected, [b"0", b"1", b"2", b"3"], 0)
    assert err.splitlines()[1] == (
        f"Searched 8 records of 4 partitions, {SECOND}: 4 records match. "
        f"Searched first, because the default partitioner assigns this key there: many-{expected}."
    )


def test_key_search_continues_if_the_partition_that_the_key_hashes_to_is_empty(kcli):
    fill(kcli.cluster, (b"ann", b"elsewhere"), topic="two", partition=1 - partition_for_key(b"ann", 2))
    for start in ("--from-beginning", "--offset -5", "--since 0"):
        assert kcli(f"console-consumer --topic two {start} --until latest --key ann")[::2] == (b"elsewhere\n", 0)


def test_search_summary_lists_skipped_offline_partitions(kcli):
    leaderless = partition_for_key(b"ann", 2)
    fill(kcli.cluster, (b"ann", b"a"), topic="two", partition=1 - leaderless)
    kcli.cluster.leaders["two", leaderless] = -1
    out, err, code = kcli("console-consumer --topic two --from-beginning --until latest --key ann --timeout-ms 100")
    assert (out, code) == (b"a\n", 1)
    assert err.splitlines()[-1] == (
        f"Searched 1 record of 2 partitions, {SECOND}: 1 record matches. Skipped offline partitions: two-{leaderless}."
    )


def test_search_reports_records_deleted_meanwhile_and_continues(kcli):
    fill(kcli.cluster, *numbers(10))
    fill(kcli.cluster, (None, b"late 1"))

    class Retention(list):
        def pop(self, index):
            kcli.cluster.log_start[TopicPartition("t", 0)] = 10
            return super().pop(index)

    kcli.cluster.fetch_error[TopicPartition("t", 0)] = Retention([OUT_OF_RANGE])
    out, err, code = kcli.consume("--since 0 --until latest --grep 1")
    assert (out, code) == (b"late 1\n", 0)
    assert err.splitlines()[-1] == (
        f"Searched 1 record of 1 partition, {SECOND}: 1 record matches. "
        "Skipped because records were deleted during the search: 10 offsets of t-0."
    )


def test_a_search_from_a_deleted_offset_calls_only_deleted_records_deleted(kcli):
    fill(kcli.cluster, *numbers(10))
    fill(kcli.cluster, (None, b"late 1"))
    kcli.cluster.log_start[TopicPartition("t", 0)] = 10
    search = "--partition 0 --offset 0 --until latest --grep 1"
    advice = "-X auto.offset.reset=earliest"
    out, err, code = kcli.consume(search)
    assert (out, code) == (b"", 0)
    assert err.endswith(f"match. Not searched: 11 offsets of t-0. To search the records that remain, use {advice}.\n")
    out, err, code = kcli.consume(f"{search} {advice}")
    assert (out, code) == (b"late 1\n", 0)
    assert err.endswith("matches. Skipped because records were deleted: 10 offsets of t-0.\n")


@pytest.mark.parametrize(
    ("condition", "applies"),
    [("--grep ANN", True), ("--key ANN", False), ("--key-regex ANN", False), ("--grep ANN --header a=B", False)],
)
def test_a_note_says_where_ignore_case_does_not_apply(kcli, condition, applies):
    fill(kcli.cluster, (b"ann", b"a"))
    out, err, code = kcli.consume(f"--until latest --ignore-case {condition}")
    assert (out, code) == (b"a\n" if applies else b"", 0)
    assert err.count("--ignore-case applies only to --grep.") == (0 if applies else 1)


def test_a_search_that_ends_early_says_so(kcli):
    fill(kcli.cluster, *numbers(3))
    kcli.cluster.ends[TopicPartition("t", 0)] = 9
    _, err, _ = kcli.consume("--from-beginning --until latest --grep x --timeout-ms 200")
    assert err.endswith("0 records match. The search ended early. Not searched to the end: t-0.\n")


def test_since_later_than_until_is_rejected(kcli):
    _, err, code = kcli.consume("--since -1h --until -2h")
    assert (err.splitlines()[0], code) == ("The start -1h is after --until -2h", 1)


@pytest.mark.parametrize("end", ["--until latest", "--until now", "--until latest -p 0", "-e"])
def test_a_search_with_an_end_and_no_start_begins_at_the_beginning(kcli, end):
    fill(kcli.cluster, *numbers(20))
    assert kcli.consume(f"--grep 7 {end}")[::2] == (b"7\n17\n", 0)


def test_the_newest_matches_of_all_partitions_are_printed_in_the_order_of_their_timestamps(kcli):
    fill(kcli.cluster, (b"d7", b"first"), (b"d7", b"third"), topic="two", partition=0, first_ms=1000)
    fill(kcli.cluster, (b"d7", b"oldest"), topic="two", partition=1, first_ms=500)
    fill(kcli.cluster, (b"d7", b"present"), *numbers(300), topic="two", partition=1, first_ms=2000)
    assert kcli("consume two --key d7 --newest 1")[::2] == (b"present\n", 0)
    assert kcli("consume two --key d7 --newest 3")[0] == b"first\nthird\npresent\n"
    assert kcli("consume two --key d7 --newest 9 --until 1970-01-01T00:00:02Z -p 1")[0] == b"oldest\n"
    assert kcli("consume two --newest 2")[0] == b"298\n299\n"


def test_newest_option_reads_only_a_look_ahead_of_a_long_partition(kcli):
    for first_ms in range(1000, 41_000, 1000):
        fill(kcli.cluster, (None, b"x" * 100_000), (None, b"97"), first_ms=first_ms)
    out, err, code = kcli.consume("--grep 97 --newest 1")
    assert (out, code) == (b"97\n", 0)
    assert re.fullmatch(
        r"Searched 1\d records .*: 1 record matches. Older records were not searched.", err.splitlines()[-1]
    )


def test_newest_option_does_not_warn_of_unsearched_records_if_it_read_them_all(kcli):
    fill(kcli.cluster, *numbers(10))
    assert kcli.consume("--grep 3 --newest 1")[1].endswith(": 1 record matches.\n")


def test_search_that_finds_nothing_in_the_last_records_advises_using_newest(kcli):
    fill(kcli.cluster, (b"d7", b"a"), (b"d8", b"b"))
    out, err, code = kcli.consume("--key d7 --last 1")
    assert (out, code) == (b"", 0)
    assert (
        err.splitlines()[-1]
        == "--last only searches the last records of each partition. For the newest matches, use --newest 1."
    )


@pytest.mark.parametrize("start", ["--last 2", "--newest 2", "--last 2 --since 0"])
def test_follow_continues_with_new_records(kcli, start):
    fill(kcli.cluster, *numbers(5))
    with kcli.running(f"consume t {start} --follow --max 3") as process:
        assert [process.stdout.readline(), process.stdout.readline()] == [b"3\n", b"4\n"]
        kcli.produce("", b"new\n")
        assert (process.stdout.read(), process.wait(SECONDS)) == (b"new\n", 0)


def test_consume_on_a_terminal_omits_the_total_and_wraps_messages(kcli):
    fill(kcli.cluster, *numbers(3))
    assert kcli.on_terminal("consume t --last 1 --property print.offset=true") == (["Offset:2\t2"], 0)
    assert kcli.on_terminal("consume t --grep 1 --until latest")[0] == [
        "partition 0  offset 1  1970-01-01T00:00:01.001Z",
        "  1",
        "Searched 3 records of 1 partition, with timestamps from 1970-01-01T00:00:01Z to",
        "1970-01-01T00:00:01Z: 1 record matches.",
    ]
    assert kcli.on_terminal("console-consumer --topic t --last 1")[0] == ["2", "Processed a total of 1 messages"]


def test_on_a_terminal_a_consumer_without_a_start_says_that_it_waits(kcli):
    lines, _ = kcli.on_terminal("consume t", until_shown=b"Waiting")
    assert lines == ["Waiting for new records. For older ones: --from-beginning, or --last 5.", "No records were read."]


def test_newest_skips_uncommitted_records_unless_they_are_requested(kcli):
    fill(kcli.cluster, (b"ann", b"committed"), (b"ann", b"open"))
    kcli.cluster.stable[TopicPartition("t", 0)] = 1
    out, err, code = kcli.consume("--key ann --newest 1")
    assert (out, code) == (b"committed\n", 0)
    assert "Open transactions are blocking the records of t-0 from offset 1 on" in err
    assert kcli.consume("--key ann --newest 1 --isolation-level read_uncommitted")[0] == b"open\n"


@pytest.mark.parametrize(
    ("options", "warns"),
    [
        ("--last 5", True),
        ("--until latest --key ann", True),
        ("--until latest --key bob", False),
        ("--last 5 --isolation-level read_uncommitted", False),
        ("--from-beginning --max-messages 2", False),
    ],
)
def test_consumer_warns_if_it_prints_transactional_records_that_may_be_aborted(kcli, options, warns):
    fill(kcli.cluster, (b"bob", b"plain"))
    record = Record(0, 1000, b"ann", b"aborted")
    transaction = build([record], transactional=True, producer_id=7, producer_epoch=0, base_sequence=0)
    kcli.cluster.logs["t", 0].append(transaction)
    _, err, code = kcli.consume(options)
    assert ("may be aborted or still open" in err, code) == (warns, 0)


@pytest.mark.parametrize("options", ["--key a", "--grep a", "--key-regex a", "--header a=b", "--key a -p 0 -n 1"])
def test_a_search_without_a_start_says_once_that_it_reads_only_new_records(kcli, options):
    fill(kcli.cluster, (b"a", b"old"), topic="two")
    out, err, code = kcli(f"consume two {options} --timeout-ms 100")
    assert (out, err.splitlines().count(ONLY_NEW), code) == (b"", 1, 0)
    assert ("For the key's latest value: --newest 1" in err) == options.startswith("--key a")


@pytest.mark.parametrize(
    "start", ["--until latest", "-n 1", "--follow", "-o latest", "--since latest", "-X auto.offset.reset=earliest"]
)
def test_a_search_whose_start_was_chosen_has_no_note_about_new_records(kcli, start):
    _, err, code = kcli(f"consume t --key a {start} --timeout-ms 100")
    assert ("new records" in err, code) == (False, 0)


def test_a_pipe_without_a_filter_has_no_note_about_new_records(kcli):
    _, err, code = kcli("consume t --timeout-ms 100")
    assert ("new records" in err, code) == (False, 0)


def test_a_key_search_for_one_record_prefers_the_partition_of_the_key(kcli):
    expected = partition_for_key(b"ann", 8)
    kcli.cluster.add_topic("many", 8)
    for partition in range(8):
        fill(kcli.cluster, (b"ann", b"%d" % partition), topic="many", partition=partition)
    assert kcli("consume many --until latest --key ann --key-format text --max 1")[::2] == (b"%d\n" % expected, 0)


@pytest.mark.parametrize("end", ["--max-messages 2", "--timeout-ms 100"])
def test_following_the_newest_records_of_a_partition_ends_at_a_limit(kcli, end):
    fill(kcli.cluster, *numbers(5), topic="two", partition=1)
    fill(kcli.cluster, (None, b"newer"), topic="two", partition=0, first_ms=2000)
    assert kcli(f"consume two -p 1 --newest 2 --follow {end}")[::2] == (b"3\n4\n", 0)
