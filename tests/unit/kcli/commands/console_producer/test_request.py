"""How the options of the console producer become producer configs, and lines become records."""

import pytest

from kcli.client.connection import Connection
from kcli.commands.console_producer.line_format import read_line_format
from kcli.commands.console_producer.request import producer_configs
from kcli.errors import Failure
from tests.support.running.parsing import parse, parse_request


@pytest.fixture(autouse=True)
def schema_files(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "id.avsc").write_text('"long"')
    (tmp_path / "id.schema").write_text('"long"')
    (tmp_path / "id.json").write_text('{"type": "integer"}')


def line_parser(options):
    return read_line_format(parse_request(f"produce t {options}"), Connection((), {}), 1 << 20).parser


def test_the_defaults_are_those_in_the_help():
    assert producer_configs({}, parse_request("console-producer --topic t").tuning) == {
        "acks": "-1",
        "batch.size": "16384",
        "buffer.memory": "33554432",
        "client.id": "console-producer",
        "compression.type": "none",
        "linger.ms": "1000",
        "max.block.ms": "60000",
        "metadata.max.age.ms": "300000",
        "request.timeout.ms": "1500",
        "retries": "3",
        "retry.backoff.ms": "100",
        "send.buffer.bytes": "-1",
    }


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ("--ignore-partitions", "--ignore-partitions requires --input json"),
        ("--rate 0", "--rate must be greater than 0, not 0"),
        ("--rate -1", "--rate must be greater than 0, not -1"),
        ("--rate 5MB/s", "--rate takes a number of records per second, not '5MB/s'"),
        ("--rate nan", "--rate takes a number of records per second, not 'nan'"),
        ("--throughput 5", "To limit the records per second: --rate N"),
        ("--delimiter ''", "--delimiter may not be empty"),
        (r"--delimiter '\0'", r"--delimiter has no escape \0"),
        ("id.schema", "For one record per line, omit the file name, and begin the line with: cat id.schema |"),
    ],
)
def test_misused_options_are_explained(options, message):
    assert message in parse(f"produce t {options}").err


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ("--key k -K:", "but parse.key=true reads a key from each line"),
        ("--value v --input json", "specify a single value, which is not parsed"),
        ("--schema s --value-schema id.avsc", "but --value-schema specifies a file"),
        ("--schema s --value-format int", "The schema s and --value-format both specify a format"),
        ("--schema id.avsc", "--schema takes a registry subject, but id.avsc is a file"),
        ("--value-schema orders-value", "For a registry subject, use --schema."),
        ("--value-format avro", "Add --schema SUBJECT, or --value-schema FILE."),
        ("--key-format avro", "Add --key-schema SUBJECT or FILE."),
        ("--key-schema missing.avsc", "missing.avsc"),
    ],
)
def test_formats_that_contradict_each_other_or_lack_a_schema_are_rejected(options, message):
    with pytest.raises(Failure) as rejected:
        line_parser(options)
    assert message in "\n".join(rejected.value.lines)


@pytest.mark.parametrize(
    ("options", "line", "key", "value"),
    [
        ("--key-schema id.avsc", b"1\tv", b"\x02", b"v"),
        ("--key-schema id.schema --key-format avro", b"1\tv", b"\x02", b"v"),
        ("--key-schema id.json", b"1\tv", b"1", b"v"),
        ("--key-schema id.avsc --key 1 --null", b"", b"\x02", None),
        ("--value-format hex", b"", None, b""),
    ],
)
def test_a_line_is_encoded_without_a_registry(options, line, key, value):
    record = line_parser(options).parse(line, 1)
    assert (record.key, record.value, record.warnings) == (key, value, ())


def test_an_empty_line_is_no_record_of_a_schema():
    assert line_parser("--value-schema id.avsc").parse(b" ", 1) is None


@pytest.mark.parametrize(("text", "rate"), [("500", 500), ("10k", 10_000), ("1.5M", 1.5e6), ("20/s", 20), ("0.5", 0.5)])
def test_a_rate_is_spelled_like_other_counts(text, rate):
    assert parse_request(f"produce t --rate {text}").tuning.rate == rate


@pytest.mark.parametrize(
    ("options", "configs", "linger_ms"), [("", {}, "0"), ("--timeout 70", {}, "70"), ("", {"linger.ms": "80"}, "80")]
)
def test_a_rate_lowers_only_the_default_linger(options, configs, linger_ms):
    assert producer_configs(configs, parse_request(f"produce t --rate 5 {options}").tuning)["linger.ms"] == linger_ms


@pytest.mark.parametrize(
    ("text", "header", "warns"),
    [
        ("sig:YWJjZA==", ("sig:YWJjZA", b"="), True),
        ("sig=YWJjZA==", ("sig", b"YWJjZA=="), False),
        ("env:prod", ("env", b"prod"), False),
        ("url=http://shop?id=1", ("url", b"http://shop?id=1"), False),
    ],
)
def test_a_header_that_can_be_split_in_two_ways_gets_a_warning(text, header, warns, capsys):
    assert line_parser(f"-H {text}").parse(b"value", 1).headers == (header,)
    assert ("was split at its first '='" in capsys.readouterr().err) == warns
