"""Command lines that users guess, or know from kcat, kcl, kafkactl and rpk.

Each line works, or the error suggests the right line.
"""

import contextlib
import shlex

import pytest

from kcli import cli
from kcli.command_line import conventions, guesses, jopt_simple
from tests.support.running.parsing import parse
from tests.support.running.terminal import TerminalText
from tools.reference import command_contexts

CONTEXTS = dict(command_contexts())
NO_UNIT = "Add one, as in 500ms, 12h or 7d. For no limit, write -1."


@pytest.mark.parametrize(
    ("guess", "line"),
    [
        ("topic ls", "topics --list"),
        ("get topics -o json", "topics --list --output json"),
        ("get topic orders", "topics --describe --topic orders"),
        ("topics orders", "topics --describe --topic orders"),
        ("describe topic orders pays", "topics describe orders pays"),
        ("--context prod topics list", "topics --list --context prod"),
        ("-L -b a:1", "topics --describe --bootstrap-server a:1"),
        (
            "topic create orders -p 3 -r 2 -c segment.ms=1h --retention 7d",
            "topics --create --topic orders --partitions 3 --replication-factor 2 --config segment.ms=1h "
            "--config retention.ms=7d",
        ),
        ("topic rm orders -y", "topics --delete --topic orders --yes"),
        ("config set orders a=1 b=2", "configs --alter --topic orders --add-config a=1,b=2"),
        ("topic alter-config orders --set a=1", "configs --alter --topic orders --add-config a=1"),
        ("topic consume orders -n 2", "consume orders --peek --max-messages 2"),
        (
            "-C -t orders -e --json -o start",
            "console-consumer --topic orders --until latest --output json --offset start "
            "--command-property isolation.level=read_committed",
        ),
        (
            "consume orders --tail 1 -K:",
            "console-consumer --topic orders --last 1 --formatter-property print.key=true "
            "--formatter-property key.separator=:",
        ),
        ("produce orders -k a -H b=c -p1", "console-producer --topic orders --key a --header b=c --partition 1"),
        (
            "produce orders -K=,",
            "console-producer --topic orders --reader-property parse.key=true --reader-property key.separator=,",
        ),
        ("describe group billing", "groups describe --group billing"),
        ("group lag billing -w", "lag --group billing --watch"),
        ("cluster info", "brokers"),
        ("list-topics --filter pay", "topics --list --topic '.*(?:pay).*'"),
        ("topics list --prefix shop.", r"topics --list --topic 'shop\..*'"),
        ("configs get orders retention.ms", "configs describe orders retention.ms"),
        ("configs set orders retention.ms -1", "configs --alter --topic orders --add-config retention.ms=-1"),
        ("configs describe broker 1 --defaults", "configs --describe --broker 1 --all"),
        ("config set orders retention.ms 1d", "configs --alter --topic orders --add-config retention.ms=1d"),
        ("topics alter orders --config a=1", "configs --alter --topic orders --add-config a=1"),
        ("topics describe orders --partitions", "topics --describe --topic orders"),
        ("topic tail orders -n 3", "console-consumer --topic orders --newest 3"),
        ("tail orders -n 3 -f", "console-consumer --topic orders --newest 3 --follow"),
        ("tail orders -n 0 -f", "console-consumer --topic orders --last 0 --follow"),
        ("consume orders --last 2 -f", "console-consumer --topic orders --last 2 --follow"),
        ("search orders 4711 -i", "console-consumer --topic orders --grep 4711 --until latest --ignore-case"),
        ("groups billing", "groups describe --group billing"),
        ("group seek billing start", "groups reset --group billing --to start"),
        ("reset offset orders -g billing --oldest", "groups reset --group billing --topic orders --to earliest"),
        ("reset offset billing --topic orders --oldest --execute", "groups reset billing -t orders --to earliest"),
        ("reset offset billing --topic orders --oldest", "groups reset billing -t orders --to earliest --dry-run"),
        ("topic consume orders --grep delete", "console-consumer --topic orders --grep delete"),
        ("configs set orders cleanup.policy delete", "configs alter orders --add-config cleanup.policy=delete"),
        ("configs set orders a compact,delete", "configs alter orders --add-config a=[compact,delete]"),
        ("groups --describe --group list", "groups describe --group list"),
        (r"consume orders -K'\t'", "consume orders --keys --formatter-property 'key.separator=\t'"),
        (r"produce orders -K '\x1f|'", "produce orders --parse-key --reader-property 'key.separator=\x1f|'"),
        ("topics create orders --retention -1", "topics create orders --config retention.ms=-1"),
        ("topics create orders --retention-ms 7", "topics create orders --config retention.ms=7"),
        ("topics -b a:1", "topics list -b a:1"),
        ("topics --sizes", "topics list --sizes"),
        ("topics --under-replicated", "topics describe --under-replicated-partitions"),
        ("groups --context dev", "groups list --context dev"),
        ("consumer-groups -g billing", "consumer-groups describe billing"),
        ("acls --json", "acls list --json"),
        ("context --json", "context list --json"),
    ],
)
def test_unofficial_spelling_of_a_command_parses_the_same_as_the_official_one(guess, line):
    assert parse(line).command is not None
    assert parse(guess) == parse(line)


@pytest.mark.parametrize(
    ("line", "values"),
    [
        ("topics consume --describe", {"action": "describe", "topic": ("consume",)}),
        ("topics ls --sizes describe", {"action": "describe", "topic": ("ls",)}),
        ("consumer-groups --validate-regex a", {"action": "validate-regex"}),
        ("topics ls describe", {"action": "describe", "topic": ("ls",)}),
        ("consume orders --last 2 -f k=%k", {"format": "k=%k", "follow": False}),
        ("configs describe topic", {"topic": ("topic",)}),
        ("lag list", {"group": ("list",)}),
        ("consume orders -o 5 -p 0 --format json", {"offset": "5", "format": "json", "output": "text"}),
    ],
)
def test_accepting_unofficial_spellings_does_not_alter_valid_command_lines(line, values):
    assert values.items() <= parse(line).values.items()


@pytest.mark.parametrize(
    ("guess", "advice"),
    [
        (
            "topics rename a b",
            "Write 'copy' instead of 'topics rename', and put --create --to-topic before the new name.",
        ),
        (
            "topics purge orders",
            "Write 'delete-records' instead of 'topics purge', and give a position after --before.",
        ),
        ("find 4711", "To search: kcli consume TOPIC --grep TEXT --until latest"),
        ("consume orders --latest", "For the latest records: --newest N"),
        (
            "produce orders -l lines.txt",
            "For one record per line, pipe the file into the command. For the whole file as one record: --file FILE",
        ),
        (
            "produce orders hello world",
            "'orders' is the value of --topic, which takes only one. To send a record: --value 'hello world'",
        ),
        ("topics delete --filter orders", "Try 'kcli topics delete --help'."),
        ("topics delete orders -y=false", "Try 'kcli topics delete --help'."),
        ("topics -p 3", "Try 'kcli topics --help'."),
        ("topics --bootstrap-server a:1", "Try 'kcli topics --help'."),
        ("topics create orders --retention 7", NO_UNIT),
        ("topics alter orders --retention 604800", NO_UNIT),
        ("configs alter orders --retention 7", NO_UNIT),
        (
            "groups reset billing orders --to earliest",
            "'billing' is the value of --group, which takes only one. For a topic: --topic orders",
        ),
        ("reassign execute a.json --no-throttle", "To move replicas without a throttle: --throttle none"),
        ("perf produce orders", "Add --num-records N, or --duration 60s."),
        ("reassign run plan.json", "Write 'execute' instead."),
        ("perf produce orders --linger-ms 5", "linger.ms is a client config: --command-property linger.ms=VALUE"),
        (
            "produce orders --partitioner roundrobin",
            "partitioner is a client config: --command-property partitioner=VALUE. For round robin, "
            "set partitioner.class=org.apache.kafka.clients.producer.RoundRobinPartitioner instead.",
        ),
        (
            "reassign execute a.json --wait",
            "Omit this option. To wait, use 'reassign apply PLAN' instead, or 'verify --wait' afterwards.",
        ),
        ("consumer-lag", "See kcli lag --help: Show consumer lag."),
        ("leader election preferred", "Did you mean 'leader-election'?"),
        ("disk-usage", "See kcli log-dirs --help: Show log directories and their disk usage."),
        ("kafka-topics.sh --create --topic orders --rf 3", "Try 'kcli topics --help'."),
    ],
)
def test_unsupported_spelling_of_a_command_is_rejected_with_the_correct_spelling(guess, advice):
    parsed = parse(guess)
    assert (parsed.command, parsed.err.splitlines()[-1]) == (None, advice)


@pytest.mark.parametrize(
    ("guess", "advice"),
    [
        ("reassign list -w", "For example: kcli reassign list --watch"),
        ("reassign stop --all", "Try 'kcli reassign stop --help'."),
    ],
)
def test_unknown_option_without_a_specific_hint_shows_an_example_only_if_that_changes_nothing(guess, advice):
    assert parse(guess).err.splitlines()[1] == advice


def test_unofficial_spellings_map_to_real_commands_and_options_and_shadow_none():
    for name, context in CONTEXTS.items():
        if guessed := context.command.spellings.guessed:
            options = jopt_simple.options_by_spelling(context)
            meant = {word.partition("=")[0] for words in guessed.values() for word in words.split()}
            taken = {*guessed, *context.command.spellings.hints} & options.keys()
            assert (meant - options.keys(), taken) == (set(), set()), name
    assert not guesses.COMMANDS.keys() & {*cli.COMMANDS, *conventions.ALIASES}
    lines = [*guesses.COMMANDS.values(), *(line for phrases in guesses.PHRASES.values() for line in phrases.values())]
    lines = [line for line in lines if line not in ("{}", "configs unset")]
    assert [line for line in lines if parse(f"{line} --help").command is None] == []


@pytest.mark.parametrize(
    ("line", "message"),
    [
        ("consume orders --colour", "kcli consume has no option --colour"),
        ("cluster up --colour", "kcli cluster up has no option --colour"),
        ("topics erase orders", "kcli topics has no action 'erase'"),
        ("cluster erase", "kcli cluster has no command 'erase'"),
        ("topics --list --colour", "colour is not a recognized option"),
    ],
)
def test_usage_errors_on_a_terminal_use_kcli_wording_unless_kafka_syntax_was_used(line, message):
    with contextlib.redirect_stderr(TerminalText()) as err:
        assert cli.run(shlex.split(line)) == 1
    assert err.getvalue().splitlines()[0] == message


def test_json_flag_of_kcat_names_the_fields_that_differ() -> None:
    parsed = parse("consume orders -J")
    assert parsed._replace(err="") == parse("consume orders --json")
    assert "where kcat has payload and ts" in parsed.err
