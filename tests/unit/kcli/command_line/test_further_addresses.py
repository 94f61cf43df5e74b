"""The stray words that kcli ignores as Kafka's tools do: further addresses, and the name of the cluster resource."""

import click
import pytest

from kcli.command_line import further_addresses
from kcli.command_line.option_types import ADDRESSES
from tests.support.running.parsing import is_own_syntax, parse
from tools.reference import command_contexts

WARNING = "'{}' is ignored. Separate the addresses with commas, and no spaces.\n"


def assert_ignored(line, words):
    """Check that `words` in the place of the line's `_` change nothing but the warning."""
    with_words, without = line.replace("_", words), line.replace("_", "")
    expected = parse(without)
    assert expected.command, expected.err
    parsed = parse(with_words)
    assert (parsed.command, parsed.values) == (expected.command, expected.values)
    assert (parsed.err.count(WARNING.format(words)), is_own_syntax(with_words)) == (1, is_own_syntax(without))


@pytest.mark.parametrize(
    "line",
    [
        "topics --list --bootstrap-server a:9092 _",
        "topics --list --bootstrap-server=a:9092, _",
        "topics -b a:9092 _",
        "topics create -b a:9092 _ orders --config a=1",
        "topics --bootstrap-server a:9092 _ --create --topic orders --config a=1 b=2",
        "topics consume orders -b a:9092 _",
        "console-producer --broker-list a:9092 _ --topic orders",
        "configs --describe --entity-type brokers --bootstrap-controller a:9093 _",
        "acls --list --bootstrap-server a:9092 _",
        "replica-verification --broker-list a:9092 _",
        "consumer-groups --list --bootstrap-server a:9092 _",
        "consumer-groups --describe --bootstrap-server a:9092 _ --group billing",
        "consumer-groups --describe --bootstrap-server a:9092 _ --all-groups",
        "consumer-groups copy -b a:9092 _ billing audit",
        "groups reset billing --to earliest -b a:9092 _",
        "client-metrics --alter --bootstrap-server a:9092 _ --generate-name --interval 1000",
        "transactions --bootstrap-server a:9092 _ list",
        "copy orders --to-bootstrap-server a:9092 _",
        "cluster up --from-bootstrap-server a:9092 _",
        "context set prod -b a:9092 _",
        "doctor -b a:9092 _",
        "monitor -b a:9092 _",
    ],
)
def test_a_further_address_is_ignored_with_a_warning(line):
    assert_ignored(line, "b:9092")


@pytest.mark.parametrize("words", ["b:443 c:443", "b:1024, c:2181", ",SSL://b:9092,::1:9092", ":9093", ", b:9093"])
def test_further_addresses_may_have_any_spelling(words):
    assert_ignored("topics --list --bootstrap-server a:443 _", words)


@pytest.mark.parametrize(
    "line",
    [
        "lag -b a:9092 web:8080",
        "groups describe billing -b a:9092 web:8080",
        "groups reset -b a:9092 web:8080 --to earliest",
        "consumer-groups -b a:9092 web:8080",
        "consumer-groups --describe --bootstrap-server a:9092 web:8080",
        "consumer-groups copy billing -b a:9092 web:8080",
        "transactions describe -b a:9092 web:8080",
        "schemas list -b a:9092 web:8080",
        "manifest diff kafka.yaml -b a:9092 web:8080",
        "topics list -b a:9092 -- web:8080",
        "topics list -b a:9092 --exclude-internal web:8080",
    ],
)
def test_a_name_may_look_like_an_address(line):
    parsed = parse(line)
    assert ("web:8080" in str(parsed.values), parsed.err) == (True, "")


@pytest.mark.parametrize(
    "line",
    [
        "groups reset billing -b a:9092 orders:1025 --to latest",
        "consumer-groups --reset-offsets --group billing -b a:9092 orders:1025 --to-latest --yes",
        "leader-election preferred -b a:9092 orders:1025",
    ],
)
def test_a_change_in_a_short_form_does_not_drop_what_may_be_its_partition(line):
    parsed = parse(line)
    assert (parsed.command, parsed.err.splitlines()[0]) == (None, "'orders:1025' is not a valid argument here")


@pytest.mark.parametrize(
    ("line", "words"),
    [
        ("groups reset billing -b a:9092 _ --to latest", "a:9093 b:9092 localhost:9093 10.0.0.2:9093 b:9093,c:9094"),
        ("leader-election --bootstrap-server a:9092 _ --election-type preferred --all-topic-partitions", "b:9093"),
        ("topics list -b a:9092 _", "b:9093"),
        ("acls --list --bootstrap-server a:9092 _", "b:9093"),
        ("acls --add --bootstrap-server a:9092 _ --allow-principal User:ann --topic orders", "b:9093"),
        (
            "acls --remove --force --bootstrap-server a:9092 _ --topic orders",
            "b:9092 localhost:9093 ::1:9092 [::1]:9093",
        ),
        ("topics create orders -b a:9092 _", "2001:db8::1:2000"),
        ("context set prod -b a:9092 _", "b:9093"),
    ],
)
def test_another_host_and_port_are_ignored_where_they_cannot_widen_a_change(line, words):
    assert_ignored(line, words)


@pytest.mark.parametrize(
    "word", ["orders:1", "0:2000", "orders:1023", "b:9092,orders", "metric.reporters=b:9092", "b:65536"]
)
def test_a_word_that_is_not_clearly_an_address_keeps_its_meaning(word):
    parsed = parse(f"topics create -b a:9092 {word} payments")
    assert (word in str(parsed.values), parsed.err) == (True, "")


@pytest.mark.parametrize(
    "line",
    [
        "acls --remove --force --topic orders --bootstrap-server a:9092 User:12345",
        "acls --remove --force --topic orders --bootstrap-server a:9092 Role:12345",
        "acls remove --force -t orders -b a:9092 Role:12345",
        "acls --add --topic orders --allow-principal User:ann --bootstrap-server a:9092 2001:db8::1:2000",
        "acls --remove --force --topic orders --bootstrap-server a:9092 ann:secret@b:9092",
        "acls --remove --force --bootstrap-server a:9092 --topic orders b:9092",
        "acls --remove --force --topic orders kafka-cluster",
        "acls --remove --force kafka-cluster --cluster",
    ],
)
def test_other_stray_words_are_rejected(line):
    parsed = parse(line)
    assert (parsed.command, "is not a valid argument here" in parsed.err, "secret" in parsed.err) == (None, True, False)


def test_the_name_of_the_cluster_resource_may_follow_its_flag():
    line = "acls --add --allow-principal User:ann --cluster {} --operation Create"
    assert parse(line.format("kafka-cluster")) == parse(line.format(""))
    assert parse(line.format("prod")).err == "'prod' is not a valid argument here\n--cluster takes no value.\n"


def test_the_tables_and_the_type_fit_the_commands():
    params = [param for _, context in command_contexts() for param in context.command.params]
    spellings = {spelled for param in params for spelled in param.opts}
    assert (
        further_addresses.UNLIKE_ADDRESSES | {f"--{flag}" for flag in further_addresses.INSTEAD_OF_NAMES} <= spellings
    )
    options = [param for param in params if isinstance(param, click.Option) and "bootstrap" in "".join(param.opts)]
    assert {option.type for option in options} == {ADDRESSES}


@pytest.mark.parametrize(
    "line",
    [
        "topics --list --bootstrap-server a:9092 kafka2",
        "topics --bootstrap-server=a:9092 kafka2 --list",
        "topics --list --bootstrap-server a:9092, kafka2",
        "topics --list --output json --bootstrap-server a:9092 kafka2",
        "topics --list -b a:9092 kafka2 --json",
    ],
)
def test_a_stray_word_after_the_address_does_not_empty_a_list(line):
    parsed = parse(line)
    assert not parsed.command
    assert "'kafka2' is not a valid argument here" in parsed.err
    assert "Separate the addresses with commas" in parsed.err
    assert "If it is a topic, write --topic kafka2." in parsed.err


@pytest.mark.parametrize(
    "line",
    [
        "consumer-groups --delete --all-groups",
        "consumer-groups --reset-offsets --group billing --all-topics --to-earliest --execute",
        "configs --alter --entity-type topics --entity-name orders --add-config retention.ms=1",
        "topics --delete --topic orders",
    ],
)
def test_a_stray_word_after_the_address_adds_no_name_to_a_change_that_kafka_accepts(line):
    assert parse(f"{line} --bootstrap-server a:9092").command
    assert not parse(f"{line} --bootstrap-server a:9092 kafka2").command


@pytest.mark.parametrize("tool", ["consumer-groups", "share-groups", "client-metrics", "reassign-partitions"])
def test_a_list_that_takes_no_name_advises_none_for_a_stray_word(tool):
    assert "and no spaces.\nOr omit it." in parse(f"{tool} --list --bootstrap-server a:9092 kafka2").err


def test_a_config_after_the_address_of_a_list_is_not_taken_for_a_topic():
    error = parse("topics --list --bootstrap-server a:9092 security.protocol=SSL").err
    assert ("is not a valid argument here" in error, "--topic" in error) == (True, False)


def test_an_empty_word_after_the_address_of_a_list_is_taken_for_an_unset_variable():
    assert "Is a shell variable unset?" in parse("topics --list --bootstrap-server a:9092 ''").err


@pytest.mark.parametrize(
    "line",
    [
        "topics --list orders --bootstrap-server a:9092",
        "topics list --bootstrap-server a:9092 orders",
    ],
)
def test_a_name_still_selects_from_a_list(line):
    assert parse(line).values == parse("topics --list --bootstrap-server a:9092 --topic orders").values
