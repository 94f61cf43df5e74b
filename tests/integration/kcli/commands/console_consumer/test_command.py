"""kcli console-consumer as a process, against a small cluster that may misbehave.

Output that matches Kafka's tool is covered by tests/golden/records/console.record.
"""

import base64
import json
import signal
from collections.abc import Iterable
from pathlib import Path

import jsonschema
import pytest

from kcli.client.model import TopicPartition
from kcli_protocol.errors import ErrorCode
from tests.support.fake_brokers.log_broker import LogCluster
from tests.support.running.consoles import SCHEMAS, SECONDS, Kcli, fill, numbers
from tests.support.waiting import until


@pytest.mark.parametrize(
    ("options", "expected"),
    [
        ("--from-beginning --until latest", range(20)),
        ("--until latest", range(20)),
        ("--partition 0 --offset 99 --until latest", []),
        ("--since latest --until latest", []),
        ("--from-beginning --max-messages 3", range(3)),
        ("--from-beginning --max-messages 0", []),
        ("--partition 0 --offset 17 --max-messages 2", [17, 18]),
        ("--partition 0 --offset earliest --until latest", range(20)),
        ("--offset -3 --until latest", [17, 18, 19]),
        ("--last 3", [17, 18, 19]),
        ("--last 3 --until-offset 10", [7, 8, 9]),
        ("--last 5 --since 1970-01-01T00:00:01.018Z", [18, 19]),
        ("--last 0", []),
        ("-o beginning --max 2", [0, 1]),
        ("--offset -300 --until latest", range(20)),
        ("--offset @1970-01-01T00:00:01.012Z --until latest", [12, 13, 14, 15, 16, 17, 18, 19]),
        ("--offset @1970-01-01T00:00:01.019+00:00 --until latest", [19]),
        ("--offset @1970-01-01T00:00:02Z --until latest", []),
        ("--since 1970-01-01T00:00:01.012Z --until latest", range(12, 20)),
        ("--from-offset 12 --until-offset 15", range(12, 15)),
        ("--from-offset 17 --until-offset 500", range(17, 20)),
        ("--from-offset 17 --max-messages 2", [17, 18]),
        ("--from-offset 500 --until latest", []),
        ("--until-offset 3", range(3)),
        ("--until-offset 0", []),
        ("--partition 0 --offset 5 --until-offset 6", [5]),
        ("--from-beginning --until now", range(20)),
        ("--from-beginning --timeout-ms 300", range(20)),
        ("--from-beginning --until latest --command-property fetch.max.bytes=10", range(20)),
    ],
)
def test_start_and_end_options_select_the_offset_range(kcli: Kcli, options: str, expected: list[int]) -> None:
    fill(kcli.cluster, *numbers(20))
    out, err, code = kcli.consume(options)
    assert [int(line) for line in out.splitlines()] == list(expected)
    assert (err, code) == (f"Processed a total of {len(expected)} messages\n", 0)


FIRST_RECORD = "partition 0  offset 0  1970-01-01T00:00:01.000Z"


def test_numeric_time_in_1970_is_read_as_milliseconds_with_a_warning(kcli: Kcli) -> None:
    fill(kcli.cluster, *numbers(20))
    out, err, code = kcli.consume("--since 1012 --until 1015")
    assert (out.split(), code) == ([b"12", b"13", b"14"], 0)
    until_warning, since_warning, _ = err.splitlines()
    assert since_warning.startswith("Warning: 1012 means 1970-01-01T00:00:01.012Z: ")
    assert (since_warning.split()[-2], until_warning.split()[-2]) == ("--from-offset", "--until-offset")
    assert until_warning.startswith("Warning: 1015 means 1970-01-01T00:00:01.015Z: ")


@pytest.mark.parametrize("options", ["", "--output json"])
def test_until_latest_prints_no_later_records(kcli: Kcli, options: str) -> None:
    fill(kcli.cluster, *numbers(20))
    kcli.cluster.ends[TopicPartition("t", 0)] = 7
    out, _, code = kcli.consume(f"--from-beginning --until latest {options}")
    assert (len(out.splitlines()), code) == (7, 0)


def test_records_behind_an_open_transaction_are_reported(kcli: Kcli) -> None:
    fill(kcli.cluster, *numbers(20))
    kcli.cluster.stable[TopicPartition("t", 0)] = 7
    out, err, code = kcli.consume("--from-beginning --until latest --isolation-level read_committed")
    assert (len(out.splitlines()), code) == (7, 0)
    assert err.splitlines() == [
        "Open transactions are blocking the records of t-0 from offset 7 on",
        "To see their producers: kcli transactions describe-producers t -p 0 "
        f"--bootstrap-server {kcli.cluster.bootstrap}",
        "Processed a total of 7 messages",
    ]


@pytest.mark.parametrize(
    ("options", "expected"),
    [
        ("--from-beginning --until latest", range(20)),
        ("--offset -5", range(15, 20)),
        ("--offset @1970-01-01T00:00:01.012Z", range(12, 20)),
        ("--from-beginning", range(20)),
    ],
)
def test_a_partition_without_a_leader_is_reported_and_the_others_are_read(
    kcli: Kcli, options: str, expected: Iterable[int]
) -> None:
    kcli.cluster.add_topic("two", 2)
    fill(kcli.cluster, *numbers(20), topic="two", partition=1)
    kcli.cluster.leaders[TopicPartition("two", 0)] = -1
    out, err, code = kcli(f"console-consumer --topic two --timeout-ms 500 {options}")
    assert [int(line) for line in out.splitlines()] == list(expected)
    assert err.splitlines()[0] == "two-0 has no leader: it was not read to the end."
    assert code == 1


def test_a_mistyped_topic_gets_a_suggestion(kcli: Kcli) -> None:
    kcli.cluster.add_topic("orders", 1)
    _, err, code = kcli("console-consumer --topic ordrs --timeout-ms 100")
    assert (err.splitlines()[0], code) == ("Topic ordrs does not exist; waiting for it. Did you mean orders?", 0)
    _, err, code = kcli("console-consumer --topic ordrs --until latest")
    assert (err.splitlines()[:2], code) == (["Topic ordrs does not exist", "Did you mean orders?"], 1)


def test_finding_offsets_does_not_use_up_the_timeout(kcli: Kcli) -> None:
    fill(kcli.cluster, *numbers(3))
    kcli.cluster.leaders[TopicPartition("t", 0)] = -1
    with kcli.running("console-consumer --topic t --offset -2 --timeout-ms 300") as process:
        until(lambda: len(kcli.cluster.nodes[0].requests) > 3, SECONDS, "looks for the leader")
        kcli.cluster.leaders[TopicPartition("t", 0)] = 0
        assert process.communicate(timeout=SECONDS) == (b"1\n2\n", b"Processed a total of 2 messages\n")
        assert process.returncode == 0


def test_reading_waits_for_new_records(kcli: Kcli) -> None:
    fill(kcli.cluster, *numbers(3))
    with kcli.running("console-consumer --topic t --offset -1 --max-messages 2") as process:
        assert process.stdout
        assert process.stdout.readline() == b"2\n"
        with kcli.cluster.lock:
            fill(kcli.cluster, (None, b"new"))
        assert process.communicate(timeout=SECONDS) == (b"new\n", b"Processed a total of 2 messages\n")
        assert process.returncode == 0


@pytest.mark.parametrize(("number", "code"), [(signal.SIGHUP, 129), (signal.SIGINT, 130), (signal.SIGTERM, 143)])
def test_a_signal_stops_reading_and_prints_the_total(kcli: Kcli, number: int, code: int) -> None:
    fill(kcli.cluster, *numbers(3))
    with kcli.running("console-consumer --topic t --from-beginning") as process:
        assert process.stdout
        assert [process.stdout.readline() for _ in range(3)] == [b"0\n", b"1\n", b"2\n"]
        process.send_signal(number)
        assert process.communicate(timeout=SECONDS) == (b"", b"Processed a total of 3 messages\n")
        assert process.returncode == code


def test_a_closed_pipe_is_not_an_error(kcli: Kcli) -> None:
    """The closed pipe is also noticed when there is nothing more to print."""
    fill(kcli.cluster, *numbers(3))
    with kcli.running("console-consumer --topic t --from-beginning") as process:
        assert process.stdout
        assert process.stderr
        assert process.stdout.readline() == b"0\n"
        process.stdout.close()
        assert process.stderr.read() == b"Processed a total of 3 messages\n"
        assert process.wait(SECONDS) == 0


def test_a_pipe_that_closes_during_much_output_is_not_an_error(kcli: Kcli) -> None:
    fill(kcli.cluster, *((None, b"x" * 1000) for _ in range(1000)))
    with kcli.running("console-consumer --topic t --from-beginning --until latest") as process:
        assert process.stdout
        assert process.stderr
        process.stdout.read(10)
        process.stdout.close()
        assert process.stderr.read() == b"Processed a total of 1000 messages\n"
        assert process.wait(SECONDS) == 0


def test_json_matches_its_schema(kcli: Kcli) -> None:
    fill(kcli.cluster, (b"k", b"v"), (b"\xff", None))
    out, _, code = kcli.consume("--from-beginning --until latest --output json")
    validator = jsonschema.Draft202012Validator(json.loads((SCHEMAS / "console-consumer.schema.json").read_text()))
    documents = [json.loads(line) for line in out.splitlines()]
    for document in documents:
        validator.validate(document)
    assert [(document["offset"], document.get("key"), document["value"]) for document in documents] == [
        (0, "k", "v"),
        (1, None, None),
    ]
    assert (documents[1]["key_base64"], code) == ("/w==", 0)


@pytest.mark.parametrize(
    ("options", "values"),
    [
        ("--key a", [b"1", b"3"]),
        ("--key-regex a.*", [b"1", b"2", b"3"]),
        ("--key-regex .*b", [b"2"]),
        ("--key none", []),
    ],
)
def test_records_are_filtered_by_key(kcli: Kcli, options: str, values: list[bytes]) -> None:
    fill(kcli.cluster, (b"a", b"1"), (b"ab", b"2"), (b"a", b"3"), (None, b"4"))
    out, err, _ = kcli.consume(f"--from-beginning --until latest {options}")
    assert out.splitlines() == values
    assert err.splitlines()[0] == f"Processed a total of {len(values)} messages"


def test_max_messages_counts_only_records_that_match_the_key_filter(kcli: Kcli) -> None:
    fill(kcli.cluster, (b"a", b"1"), (b"b", b"2"), (b"a", b"3"), (b"a", b"4"))
    assert kcli.consume("--from-beginning --max-messages 2 --key a")[0] == b"1\n3\n"


def test_deserialization_error_stops_the_consumer_and_is_printed_after_the_total(kcli: Kcli) -> None:
    fill(kcli.cluster, (None, b"1234"), (None, b"1"), (None, b"4321"))
    options = "--from-beginning --until latest --value-deserializer IntegerDeserializer"
    out, err, code = kcli.consume(options)
    assert (out, code) == (b"825373492\n", 1)
    assert err.splitlines() == [
        "Processed a total of 2 messages",
        "Size of data received by IntegerDeserializer is not 4",
        "The record is in t-0 at offset 1. --skip-message-on-error skips it.",
    ]


def test_unprintable_records_can_be_skipped(kcli: Kcli) -> None:
    fill(kcli.cluster, (None, b"1234"), (None, b"1"), (None, b"4321"))
    options = "--from-beginning --until latest --value-deserializer IntegerDeserializer --skip-message-on-error"
    out, err, code = kcli.consume(options)
    assert (out, code) == (b"825373492\n875770417\n", 0)
    assert err.splitlines() == [
        "Skipped the record in t-0 at offset 1: Size of data received by IntegerDeserializer is not 4",
        "Processed a total of 3 messages",
    ]


def test_a_read_error_is_printed_before_the_total(kcli: Kcli) -> None:
    fill(kcli.cluster, *numbers(1))
    kcli.cluster.fetch_error[TopicPartition("t", 0)] = [29]
    out, err, code = kcli.consume("--from-beginning --until latest")
    message = "Not authorized to access topics: [t]\nProcessed a total of 0 messages\n"
    assert (out, err, code) == (b"", message, 1)


def test_topics_that_match_an_expression_are_read(kcli: Kcli) -> None:
    fill(kcli.cluster, (None, b"a"))
    fill(kcli.cluster, (None, b"b"), topic="two", partition=1)
    options = "console-consumer --include t.* --from-beginning --until latest --formatter-property print.partition=true"
    out, _, code = kcli(options)
    assert (sorted(out.splitlines()), code) == ([b"Partition:0\ta", b"Partition:1\tb"], 0)


def test_unused_formatter_properties_are_reported(kcli: Kcli) -> None:
    fill(kcli.cluster, (b"k", b"v"))
    out, err, code = kcli.consume(
        "--from-beginning --until latest --formatter-property print.keys=true --formatter-property print.offset=yes "
        "--formatter-property key.deserializer.encoding=utf-8"
    )
    assert (out, err.splitlines(), code) == (
        b"v\n",
        [
            "The formatter does not recognize the property 'print.keys'. Did you mean print.key?",
            "print.offset=yes means false: only 'true' turns it on",
            "Processed a total of 1 messages",
        ],
        0,
    )


def test_search_summary_reports_the_searched_records_and_matches(kcli: Kcli) -> None:
    fill(kcli.cluster, *numbers(20))
    fill(kcli.cluster, (b"ann", b"Eleven"), (b"bob", b"twelve"))
    searched = "Searched 22 records of 1 partition, with timestamps from 1970-01-01T00:00:01Z to 1970-01-01T00:00:01Z"
    for options, values in (
        ("--grep 1", b"1 10 11 12 13 14 15 16 17 18 19"),
        ("--grep 1 --grep 7", b"17"),
        ("--grep eleven --ignore-case", b"Eleven"),
        ("--key bob", b"twelve"),
        ("--header source=web", b""),
    ):
        out, err, code = kcli.consume(f"--from-beginning --until latest {options}")
        count = len(values.split())
        matches = "1 record matches" if count == 1 else f"{count} records match"
        assert (out.split(), code) == (values.split(), 0)
        assert err.splitlines() == [f"Processed a total of {count} messages", f"{searched}: {matches}."]
    _, err, _ = kcli.consume("--from-beginning --grep 1 --max-messages 2")
    assert err.splitlines()[1] == (
        "Searched 20 records of 1 partition, with timestamps from 1970-01-01T00:00:01Z to 1970-01-01T00:00:01Z: "
        "2 records match. --max-messages ended the search."
    )


def test_enable_systest_events_prints_shutdown_complete(kcli: Kcli) -> None:
    assert kcli.consume("--until latest --enable-systest-events")[0] == b"shutdown_complete\n"


def test_reading_does_not_create_a_topic(kcli: Kcli) -> None:
    kcli.cluster._auto_create = True
    _, err, code = kcli("console-consumer --topic new --timeout-ms 300")
    assert err == "Topic new does not exist; waiting for it\nProcessed a total of 0 messages\n"
    assert (code, "new" in kcli.cluster.ids) == (0, False)


def test_until_latest_does_not_wait_for_a_topic(kcli: Kcli) -> None:
    _, err, code = kcli("console-consumer --topic new --until latest")
    assert (err, code) == ("Topic new does not exist\nProcessed a total of 0 messages\n", 1)


@pytest.mark.parametrize(
    ("options", "words"),
    [
        ("--topic t --include x", "Exactly one of the following arguments is required: [topic], [include]"),
        ("--include x --partition 0", "The topic is required when partition is specified."),
        ("--topic t --offset 3", "The partition is required when offset is specified."),
        ("--topic t --offset abc --partition 0", "The provided offset value 'abc' is incorrect. Valid values are "
         "'earliest', 'latest', or a non-negative long."),
        ("--topic t --offset @tuesday", "tuesday is not a time"),
        ("--topic t --since tuesday", "tuesday is not a time"),
        ("--topic t --since -1h --from-beginning", 'Option "[since]" can\'t be used with option "[from-beginning]"'),
        ("--topic t --group g --since -1h", "Options group and since cannot be specified together."),
        ("--topic t --format %k --output json", 'Option "[format]" can\'t be used with option "[output]"'),
        ("--include [", "--include: '[' is not a regular expression: unterminated character set at position 0"),
        ("--topic t --group g --offset -3", "Options group and offset cannot be specified together."),
        ("--topic t --command-property group.id=g --until now",
         "Options group and until cannot be specified together."),
        (
            "--topic t --group g --command-property group.protocol=share",
            "Invalid value share for configuration group.protocol: String must be one of (case insensitive): "
            "CONSUMER, CLASSIC",
        ),
        (
            "--topic t --group g --command-property partition.assignment.strategy=Sticky",
            "partition.assignment.strategy=Sticky is not supported",
        ),
        (
            "--topic t --group g --command-property session.timeout.ms=3000",
            "Heartbeat must be set lower than the session timeout",
        ),
        ("--topic t --group a --command-property group.id=b", "The group ids provided in different places (directly "
         "using '--group', via '--consumer-property', or via '--consumer.config') do not match. "
         "Detected group ids: 'a', 'b'"),
        ("--topic t --from-beginning --command-property auto.offset.reset=latest",
         "Can't simultaneously specify --from-beginning and 'auto.offset.reset=latest', please remove one option"),
        ("--topic t --isolation-level sometimes", "Invalid value sometimes for configuration isolation.level: "
         "String must be one of: read_committed, read_uncommitted"),
        ("--topic t --property a=b --formatter-property a=b",
         "Options --property and --formatter-property cannot be specified together."),
    ],
)  # fmt: skip
def test_invalid_consumer_options_are_errors(kcli: Kcli, options: str, words: str) -> None:
    out, err, code = kcli(f"console-consumer {options}")
    assert (out, err.splitlines()[0], code) == (b"", words, 1)


def test_deprecated_option_warnings_go_to_stderr_with_json_output(kcli: Kcli) -> None:
    fill(kcli.cluster, *numbers(1))
    out, err, _ = kcli.consume("--from-beginning --max-messages 1 --output json --property print.key=true")
    assert json.loads(out)["value"] == "0"
    assert err.startswith("Option --property is deprecated and will be removed in a future version.")


@pytest.mark.parametrize("command", ["console-producer", "console-consumer"])
def test_reading_without_a_broker_fails(kcli: Kcli, command: str) -> None:
    with LogCluster({}) as gone:
        pass
    kcli.cluster = gone
    out, err, code = kcli(f"{command} --topic t", b"x\n")
    first, advice, *summary = err.splitlines()
    assert summary == (["Produced 0 records to t."] if command == "console-producer" else [])
    assert (out, first, code) == (b"", f"No broker answers at {gone.bootstrap}", 1)
    assert "kcli cluster up" in advice


def test_control_characters_are_escaped_on_a_terminal_but_not_in_a_pipe(kcli: Kcli) -> None:
    fill(kcli.cluster, (None, b"\x1b[2J\xff\tgr\xc3\xbcn\rover"))
    assert kcli.on_terminal("consume t -e") == ([FIRST_RECORD, r"  \x1b[2J\xff" + "\tgrün" + r"\rover"], 0)
    assert kcli("consume t -e")[0] == b"\x1b[2J\xff\tgr\xc3\xbcn\rover\n"


def test_characters_that_reorder_text_are_escaped_on_a_terminal_also_in_json(kcli: Kcli) -> None:
    fill(kcli.cluster, (None, "a\u202eb\x9b".encode()))
    assert kcli.on_terminal("consume t -e") == ([FIRST_RECORD, r"  a\u202eb\x9b"], 0)
    assert kcli.on_terminal("consume t -e --json")[0][0].endswith(r'"value":"a\u202eb\u009b"}')


@pytest.mark.parametrize(
    ("options", "expected"),
    [
        ("t", b"5\n"),
        ("t -o 0", b"5\n"),
        ("t -p 0 -o 12", b"12\n"),
        ("t -p 0 -o 20 -e", b""),
        ("t -X auto.offset.reset=latest --timeout-ms 50", b""),
    ],
)
def test_a_count_starts_at_the_beginning_unless_the_line_has_a_start(kcli: Kcli, options: str, expected: bytes) -> None:
    fill(kcli.cluster, *numbers(20))
    kcli.cluster.log_start[TopicPartition("t", 0)] = 5
    assert kcli(f"consume {options} -n 1")[::2] == (expected, 0)


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ("t -p 0 -o 21", "There is no offset 21: t-0 has the offsets 5 to 19"),
        ("t -p 0 -o 4 -e", "There is no offset 4: t-0 has the offsets 5 to 19"),
        ("t -p 0 -o 21 -X auto.offset.reset=none", "There is no offset 21: t-0 has the offsets 5 to 19"),
        ("t -o 21 -X auto.offset.reset=none", "There is no offset 21: t-0 has the offsets 5 to 19"),
        ("t -p 0 -o 21 -e -X auto.offset.reset=none", "There is no offset 21: t-0 has the offsets 5 to 19"),
        ("t -p 0 -o 4", "There is no offset 4: t-0 has the offsets 5 to 19"),
        ("two -p 0 -o 1", "There is no offset 1: two-0 is empty, and continues at 0"),
        ("t two -o 21", "No partition has the offset 21: the longest, t-0, has the offsets 5 to 19"),
    ],
)
def test_a_count_fails_at_an_offset_that_does_not_exist(kcli: Kcli, options: str, message: str) -> None:
    fill(kcli.cluster, *numbers(20))
    kcli.cluster.log_start[TopicPartition("t", 0)] = 5
    out, err, code = kcli(f"consume {options} -n 1")
    assert (out, err.splitlines()[0], code) == (b"", message, 1)


@pytest.mark.parametrize(
    ("word", "advice"),
    [
        ("a,b", "Write each topic as a separate argument, without --topic."),
        ("a.*", "For all topics that match a regular expression: --include 'a.*'"),
    ],
)
def test_a_list_or_pattern_in_the_place_of_a_topic_is_explained(kcli: Kcli, word: str, advice: str) -> None:
    assert kcli(f"consume {word}") == (b"", f"Invalid topics: [{word}]\n{advice}\n", 1)


def test_an_encoding_in_a_template_gets_advice_about_the_format(kcli: Kcli) -> None:
    fill(kcli.cluster, (None, b"a"))
    out, err, _ = kcli("consume t -e -f %v{hex}%%k{hex}")
    assert (out, err.splitlines()[:-1]) == (
        b"a{hex}%k{hex}",
        [
            "Warning: %v prints the value unchanged, followed by the text {hex}. "
            "To encode it, write %v alone, and add --value-format hex."
        ],
    )


@pytest.mark.parametrize(
    "options", ["-e", "--last 1", "--newest 1", "--from-beginning --grep 0 --max 1", "-o 0 --max 1", "-n 1"]
)
def test_a_range_or_filter_ignores_the_group_of_a_properties_file(kcli: Kcli, tmp_path: Path, options: str) -> None:
    fill(kcli.cluster, *numbers(1))
    properties = tmp_path / "app.properties"
    properties.write_text("group.id=billing\n")
    out, err, code = kcli(f"consume t {options} --command-config {properties}")
    assert err.startswith("Not joining the group billing")
    assert (out, code) == (b"0\n", 0)


@pytest.mark.parametrize(
    ("option", "piped"),
    [("-v", b"CreateTime:1000\tPartition:0\tOffset:0\tNO_HEADERS\tann\thello\n"), ("", b"hello\n")],
)
def test_only_a_terminal_gets_the_record_view(kcli: Kcli, option: str, piped: bytes) -> None:
    fill(kcli.cluster, (b"ann", b"hello"))
    lines, _ = kcli.on_terminal(f"consume t -e {option}")
    assert lines[:2] == ["partition 0  offset 0  1970-01-01T00:00:01.000Z  key ann", "  hello"]
    assert kcli(f"consume t -e {option}")[0] == piped


def test_kafkas_syntax_prints_only_values_on_a_terminal(kcli: Kcli) -> None:
    fill(kcli.cluster, (b"ann", b"hello"))
    assert kcli.on_terminal("console-consumer --topic t --from-beginning --max-messages 1")[0][0] == "hello"


def test_format_is_json_or_a_template(kcli: Kcli) -> None:
    fill(kcli.cluster, (b"ann", b"hello"))
    assert kcli("consume t -e --format json") == kcli("consume t -e --json")
    assert kcli("consume t -e --format %d")[0] == b"1970-01-01T00:00:01.000Z"
    for word in ("yaml", "--from-beginning"):
        out, err, code = kcli(f"consume t -e -f {word}")
        assert (out, err.startswith(f"--format {word} has no placeholder"), code) == (b"", True, 1)


def test_several_topics_are_read_together(kcli: Kcli) -> None:
    fill(kcli.cluster, (None, b"a"), (None, b"b"))
    fill(kcli.cluster, (None, b"c"), topic="two", first_ms=2000)
    assert sorted(kcli("consume t two t -e")[0].split()) == [b"a", b"b", b"c"]
    assert kcli("consume two t --newest 2")[0] == b"b\nc\n"
    _, err, code = kcli("consume t missing -e")
    assert (err.splitlines()[0], code) == ("Topic missing does not exist", 1)


def test_offsets_topic_gets_advice_about_its_formatter(kcli: Kcli) -> None:
    kcli.cluster.add_topic("__consumer_offsets", 1)
    fill(kcli.cluster, (b"k", b"\0\0\0\0\1v"), topic="__consumer_offsets")
    lines, _ = kcli.on_terminal("consume __consumer_offsets -e")
    assert lines[1:] == [
        r"  \x00\x00\x00\x00\x01v",
        "To decode the records of __consumer_offsets: --formatter OffsetsMessageFormatter",
    ]


@pytest.mark.parametrize(
    ("options", "expected"),
    [
        ("-p 0 -o 40 -e", b""),
        ("-o 40 -e", b""),
        ("-p 0 -o 40 -e -X auto.offset.reset=earliest", b""),
        ("-p 0 -o 0 -e -X auto.offset.reset=earliest", b"5\n6\n"),
        ("-p 0 -o 0 -e -X auto.offset.reset=latest", b""),
        ("-p 0 -o 40 -X auto.offset.reset=earliest", b"5\n6\n"),
        ("-o 40 -X auto.offset.reset=earliest", b"5\n6\n"),
    ],
)
def test_a_page_at_a_missing_offset_follows_its_end_or_a_typed_reset(kcli: Kcli, options: str, expected: bytes) -> None:
    fill(kcli.cluster, *numbers(20))
    kcli.cluster.log_start[TopicPartition("t", 0)] = 5
    assert kcli(f"consume t {options} -n 2")[::2] == (expected, 0)


@pytest.mark.parametrize(
    ("options", "is_warned"),
    [
        ("--value-format base64", True),
        ("--value-format base64 --formatter-property null.literal=-", False),
        ("--value-format base64 --json", False),
        ("--value-format hex", False),
    ],
)
def test_bytes_that_read_null_in_base64_get_a_warning(kcli: Kcli, options: str, is_warned: bool) -> None:
    """The producer would store that line as a tombstone."""
    fill(kcli.cluster, (None, base64.b64decode("null")))
    _, err, code = kcli(f"consume t -e {options}")
    assert ("reads 'null' in base64" in err, code) == (is_warned, 0)


@pytest.mark.parametrize(
    ("options", "has_note"),
    [("t -o 0 -n 1", True), ("t -o 0 --max 1 -e", True), ("t -o 5 -n 1", False), ("t --from-offset 0 -n 1", False)],
)
def test_a_deleted_start_offset_is_noted(kcli: Kcli, options: str, has_note: bool) -> None:
    fill(kcli.cluster, *numbers(20))
    kcli.cluster.log_start[TopicPartition("t", 0)] = 5
    note = "Offset 0 has been deleted. Reading starts at offset 5 of t-0.\n" * has_note
    assert kcli(f"consume {options}") == (b"5\n", f"{note}Processed a total of 1 messages\n", 0)


@pytest.mark.parametrize(("offset", "has_note"), [(0, True), (5, False)])
def test_a_deleted_start_offset_is_noted_before_all_leaders_respond(kcli: Kcli, offset: int, has_note: bool) -> None:
    fill(kcli.cluster, *numbers(20), topic="two")
    kcli.cluster.log_start[TopicPartition("two", 0)] = 5
    kcli.cluster.leaders[TopicPartition("two", 1)] = -1
    out, err, code = kcli(f"consume two -o {offset} -n 1")
    assert (out, "Reading starts at offset 5 of two-0." in err, code) == (b"5\n", has_note, 0)


@pytest.mark.parametrize(
    ("options", "code"),
    [
        ("--until latest", 1),
        ("--until-offset 7", 1),
        ("--last 8", 1),
        ("--from-beginning", 0),
        ("--since 0", 0),
    ],
)
def test_a_timeout_fails_a_range_that_has_unread_records(kcli: Kcli, options: str, code: int) -> None:
    fill(kcli.cluster, *numbers(9))
    kcli.cluster.fetch_error[TopicPartition("t", 0)] = [ErrorCode.KAFKA_STORAGE_ERROR] * 100
    _, err, exit_code = kcli(f"consume t {options} --timeout-ms 200")
    assert ("The timeout expired before the end of t-0 was read.\n" in err, exit_code) == (bool(code), code)


@pytest.mark.parametrize(
    ("line", "advice"),
    [
        ("consume t -f %x", "For hex, use %s with --value-format hex."),
        ("consume t -o e@1000", "To stop at a time: --until TIME"),
        ("consume -G g -o beginning t", "To start a new group at the first record, use --from-beginning."),
        ("-G g t", "Begin with 'consume', and write --group instead of -G."),
        ("-Q -t t:0:-1", "To look up offsets: kcli get-offsets TOPIC --time TIME"),
    ],
)
def test_a_form_of_kcat_leads_to_that_of_kcli(kcli: Kcli, line: str, advice: str) -> None:
    _, err, code = kcli(line)
    assert (err.splitlines()[1].startswith(advice), code) == (True, 1)


def test_an_offset_beyond_all_partitions_waits_at_their_ends_despite_auto_offset_reset(kcli: Kcli) -> None:
    fill(kcli.cluster, *numbers(3))
    assert kcli("consume t -o 99 --timeout-ms 300 -X auto.offset.reset=earliest")[::2] == (b"", 0)


def test_a_missing_offset_is_explained_with_the_longer_of_two_partitions(kcli: Kcli) -> None:
    fill(kcli.cluster, *numbers(3), topic="two", partition=1)
    _, err, code = kcli("consume two -o 99 -n 1")
    assert (err.splitlines()[0], code) == (
        "No partition has the offset 99: the longest, two-1, has the offsets 0 to 2",
        1,
    )
