"""The advice for a rejected command line is safe to paste."""

import re
import shlex

import pytest

from kcli.client.connection import properties, target
from kcli.command_line import connecting, hints, kafka_scripts, old_names, rejected_lines
from kcli.errors import ConfigurationError
from kcli.text.wrapping import wrap_notice
from tests.support.running.parsing import parse, parse_given
from tools.reference import command_contexts

PLACEHOLDERS = {"N": "3", "TIME": "latest"}
# These commands change no cluster. `set-rf` shows a preview, and `consume` commits only with a group.
READING = re.compile(
    r"(?!.* (--execute|--yes|--group|-g)\b)"
    r"(consume|lag|get-offsets|groups describe|topics list|reassign (generate|list|set-rf)|.* --dry-run)\b"
)
# The usage rules of these commands have advice of their own.
BROKEN_RULES = (
    "reassign execute",
    "reassign verify",
    "reassign cancel",
    "reassign execute --plan-file a.json",
    "reassign execute a.json --wait",
    "reassign generate --replicas 1",
    "leader-election --all",
    "leader-election unclean",
    "leader-election --election-type preferred --topic orders",
    "leader-election --election-type unclean --topic -dash",
    "topics --alter --topic orders --config retention.ms=1",
    "topics alter orders --replication-factor 2",
    "topics list --topic -dash --unavailable-partitions",
    "consume orders,payments",
    "produce orders lines.txt",
    "groups reset",
    "groups delete",
    "tpics delete orders",
    "kafka-topics.bat --delete --topic orders",
)


def mistakes():
    """Yield a line for each hint. {} is the place for further options."""
    yield from (f"{line} {{}}" for line in (*BROKEN_RULES, *hints.COMMAND_HINTS, *kafka_scripts.UNSUPPORTED))
    yield from (f"brokers --{name} {{}}" for name in old_names.REMOVED)
    for _, context in command_contexts():
        path = context.command_path.removeprefix("kcli ")
        spellings = context.command.spellings
        for word in spellings.hints:
            # `groups export` alone describes a group of that name.
            yield f"{path} {word} billing {{}}" if path == "groups" else f"{path} {word} {{}}"
        yield from (f"{path} {{}} {word}" for word in spellings.missing_values)


def advice(line):
    parsed = parse(line)
    assert parsed.command is None, line
    return parsed.err.partition("\n")[2].rstrip()


def suggested(line):
    """Return the commands for an existing cluster in a line's advice, with their placeholders filled in."""
    # "Use kcli acls to ..." only names a tool, and `kcli cluster` is about local nodes.
    commands = re.findall(r"(?<!Use )kcli (?!cluster |[\w -]*--help)([^|\n]*)", advice(line))
    return [" ".join(PLACEHOLDERS.get(word, word) for word in command.split()) for command in commands]


@pytest.mark.parametrize(("option", "value"), [("bootstrap-server", "other:9092"), ("context", "my other")])
def test_every_command_in_a_hint_only_reads_and_selects_the_typed_cluster(option, value):
    """Since no hint has a command that changes a cluster, none can drop a throttle, a partition or --dry-run."""
    lines = [line.format(f"--{option} {shlex.quote(value)}") for line in mistakes()]
    commands = {command for line in lines for command in suggested(line)}
    assert len(lines) > 200
    assert len(commands) > 10
    for command in commands:
        assert READING.match(command), command
        assert parse_given(command).values(option) == [value], command


def test_the_command_that_a_failed_dry_run_suggests_is_a_dry_run():
    assert suggested("topics alter orders --replication-factor 2 --dry-run -b other:9092") == [
        "reassign set-rf --topic orders 2 --dry-run --bootstrap-server other:9092"
    ]


def test_an_unknown_option_of_a_change_gets_no_example_to_paste():
    lines = [
        f"{context.command_path.removeprefix('kcli ')} {action} --xyzzy"
        for _, context in command_contexts()
        for action in ("", *context.command.action_words)
        if not action or context.command.actions[action].changes
    ]
    assert len(lines) > 100
    assert [line for line in lines if "For example" in parse(line).err] == []
    assert "For example: kcli topics list" in advice("topics list --xyzzy")


@pytest.mark.parametrize(
    ("line", "wrong", "right"),
    [
        ("reassign run move.json --throttle 10MB --disallow-replication-factor-change", "run", "execute"),
        ("reassign abort move.json --preserve-throttles", "abort", "cancel"),
        ("reassign pause move.json", "pause", "cancel"),
        ("reassign pause", "pause", "throttle 1MB"),
        ("reassign cancel --dry-run", "cancel", "stop"),
        ("reassign check move.json --preserve-throttles", "check", "verify"),
        ("reassign revert 20261222-101500 --throttle 10MB", "revert", "rollback"),
        ("reassign move orders -p 0 --replicas 1", "move", "generate"),
        ("reassign decommission 2 --throttle 10MB", "decommission", "drain"),
        ("drain 2 --throttle 10MB", "drain", "reassign drain"),
        ("rebalance --leaders-only", "rebalance", "reassign balance"),
        ("purge orders --before -2h --partition 1", "purge", "delete-records"),
        ("topics resize orders --partitions 6 --dry-run", "resize", "alter"),
        ("topics --alter --topic orders --add-config a=1", "topics", "configs"),
        ("topics --list --unavailable-partitions", "list", "describe"),
        ("rm orders --if-exists", "rm", "topics delete"),
        ("rewind billing -t orders:0 --to -1h", "rewind", "groups reset"),
        ("groups delete billing -t orders", "groups delete", "consumer-groups delete-offsets"),
        ("groups reset billing --from-file a.csv --dry-run", "groups reset", "consumer-groups reset-offsets"),
        ("elect preferred --batch-size 5", "elect", "leader-election"),
        ("leader-election --unclean orders -p 0", "--unclean", "unclean"),
        (
            "leader-election --topic a --batch-size 5 --election-type preferred",
            "--election-type preferred",
            "preferred",
        ),
        ("preferred-replica-election --path-to-json-file a", "preferred-replica-election", "leader-election preferred"),
        ("bench orders --num-records 5 --throughput 1", "bench", "perf produce"),
        ("tpics delete orders --dry-run", "tpics", "topics"),
    ],
)
def test_the_advice_names_the_words_that_make_the_line_valid(line, wrong, right):
    line += " --context staging"
    assert f"'{right}'" in advice(line)
    assert suggested(line) == []
    assert parse_given(line.replace(wrong, right, 1)).values("context") == ["staging"]


@pytest.mark.parametrize(
    ("line", "text"),
    [
        ("reassign execute -f move.json --throttle 10MB", "Omit this option, and write the plan after the action."),
        ("reassign abort -f move.json", "Omit this option, and write the plan after the action."),
        (
            "topics trim orders -p 0",
            "Write 'delete-records' instead of 'topics trim', and give a position after --before.",
        ),
        ("reassign abort staging", "Write 'cancel' instead."),
        ("purge a --before -2h --partition 1", "Write 'delete-records' instead, with a position after --before."),
        (
            "topics --alter --topic orders --config a=1 --config b=x,y",
            "Write 'configs' instead of 'topics', and --add-config 'a=1,b=[x,y]' instead of --config.",
        ),
    ],
)
def test_the_advice_offers_no_other_change_than_the_line_asks_for(line, text):
    assert advice(line) == text


@pytest.mark.parametrize("limit", ["staging", "--topic orders"])
def test_a_limited_cancellation_does_not_become_one_of_all_reassignments_by_changing_its_action(limit):
    assert parse(f"reassign stop {limit}").command is None


@pytest.mark.parametrize(
    ("typed", "repeated"),
    [
        ("", ""),
        ("-b a:1", "--bootstrap-server a:1"),
        ("-b127.0.0.1:1", "--bootstrap-server 127.0.0.1:1"),
        ("-bootstrap-server=a:1", "--bootstrap-server a:1"),
        ("--brokers a:1", "--bootstrap-server a:1"),
        ("--brokers 0,1", ""),
        ("-b ''", "--bootstrap-server ''"),
        ("--context", "--context ''"),
        ("-b a:1 --context c", "--bootstrap-server a:1 --context c"),
        ("--to-context c", ""),
        ("--admin.config /missing", "--command-config /missing"),
        ("--proxy socks5://p:1 --connect-to a:1=b:2", "--proxy socks5://p:1 --connect-to a:1=b:2"),
        ("-X bootstrap.servers=a:1 -X acks=1", "--command-property bootstrap.servers=a:1"),
        ("--producer-props acks=1 bootstrap.servers=a:1", "--command-property bootstrap.servers=a:1"),
        ("-X sasl.password=s3cr3t", "--command-property sasl.password=@/PATH/TO/SECRET"),
        ("--command-config /dev/fd/63", "--command-config FILE"),
        ("--command-config /dev/stdin", "--command-config FILE"),
        ("--command-config /dev/fd/63 -b a:1", "--bootstrap-server a:1"),
        ("--bootstrap-controller a:1", "--bootstrap-server HOST:PORT"),
        ("--zookeeper a:2181", "--bootstrap-server HOST:PORT"),
        ("-b ann:s3cr3t@a", "--bootstrap-server ann:...@a"),
        ("-b ann@corp:s3/cr@3t@a", "--bootstrap-server ann@corp:...@a"),
        ("--proxy ann:s3cr3t@p", "--proxy ann:...@p"),
        ("--proxy socks5://ann@p:1", "--proxy socks5://ann@p:1"),
        ("-X bootstrap.servers=ann:s3cr3t@a", "--command-property bootstrap.servers=ann:...@a"),
        ("--contxt c", "--bootstrap-server HOST:PORT"),
    ],
)
def test_a_hint_repeats_the_cluster_options_that_follow_the_mistake(typed, repeated):
    assert advice(f"topics --empty {typed}").endswith(f": kcli topics list --where records=0 {repeated}".rstrip())


@pytest.mark.parametrize("line", ["--context c reassign verify", "--context c -Q"])
def test_a_hint_repeats_the_cluster_options_that_precede_the_command(line):
    assert advice(line).endswith(" --context c")


def test_a_secret_in_the_place_of_a_properties_file_is_not_shown():
    with pytest.raises(ConfigurationError, match=r"Cannot read sasl.password=\*\*\*:"):
        properties.load("sasl.password=swordfish")


@pytest.mark.parametrize("pair", ["ssl.key.password=s3cr3t", "ssl.key.pem=s3cr3t", "sasl.password:s3cr3t"])
def test_a_command_with_a_masked_secret_fails_before_it_connects(pair):
    (command,) = suggested(f"reassign verify -b a:1 -X {pair}")
    values = parse(command).values
    assert "s3cr3t" not in command
    with pytest.raises(ConfigurationError, match="Cannot read"):
        target.connection("a:1", values["command_config"], values["command_property"])


@pytest.mark.parametrize("separator", [":", " "])
def test_an_unknown_config_is_shown_without_the_secret_in_its_name(separator, capsys):
    connecting.check_configs({f"oauth.refresh.token{separator}s3cr3t": ""}, has_address=True)
    assert f"'oauth.refresh.token{separator}***'" in capsys.readouterr().err
    with pytest.raises(ConfigurationError, match=rf"sasl.password{separator}\*\*\*:"):
        connecting.check_configs({f"sasl.password{separator}1234": ""}, has_address=True)


def test_a_port_is_no_secret():
    assert advice("reassign verify -X bootstrap.servers=secrets:9092").endswith("=secrets:9092")


def test_the_source_of_a_copy_is_not_corrected_to_its_destination():
    assert advice("copy --topic orders --from-context a --to-context b") == "Did you mean --context?"


def test_no_declared_option_is_taken_for_a_misspelled_cluster_option():
    names = {name for _, context in command_contexts() for option in context.command.params for name in option.opts}
    assert [name for name in names if "HOST:PORT" in rejected_lines.cluster_options([name, "a"])] == []


@pytest.mark.parametrize("mistake", ["search", "reassign execute", "reassign verify -X sasl.password=a"])
def test_a_narrow_terminal_does_not_cut_the_cluster_off_a_command(mistake):
    lines = wrap_notice(advice(f"{mistake} --context other"), 30).replace("\\\n", "").splitlines()
    assert {"--context other" in line for line in lines if "kcli" in line} == {True}


@pytest.mark.parametrize(
    "line",
    [
        "confgs alter --user ann --add-config SCRAM-SHA-512=[password=s3cr3t]",
        "delegation-tokns renew --hmac s3cr3t",
        "tpics list --password s3cr3t",
        "tpics list -b ann:s3cr3t@host",
        "reassign abort -b ann:s3cr3t@host",
        "tpics list --token=s3cr3t",
        "tpics list --api-key s3cr3t",
        "tpics list -X sasl.password:s3cr3t",
        "tpics list -X ssl.key.pem=s3cr3t",
        "kafka-configs.sh --alter --user ann SCRAM-SHA-512=[password=s3cr3t]",
        "topics --alter --topic orders --config my.password=s3cr3t",
    ],
)
def test_advice_has_neither_a_secret_nor_a_mask_that_would_replace_it(line):
    assert not re.search(r"s3cr3t|\*\*\*", advice(line))


@pytest.mark.parametrize(
    ("line", "text"),
    [
        ("reassign status --wait", "To wait for the reassignments: --watch."),
        ("reassign status --wait --json", "To wait for the reassignments: --watch."),
        ("reassign status --wait -b a:1", "To wait for the reassignments: --watch."),
        ("reassign status --wait --context c", "To wait for the reassignments: --watch."),
        ("lag billing --wait", "waits only for a broker that is still starting"),
        ("leader-election preferred --wait", "--wait 10m"),
    ],
)
def test_the_advice_for_wait_depends_on_what_it_waits_for(line, text):
    assert text in advice(line)


@pytest.mark.parametrize(
    ("line", "text", "corrected"),
    [
        (
            "consume orders -o s@1700000000000 -o e@1700000060000",
            "--until MS",
            "consume orders -o s@1700000000000 --until 1700000060000",
        ),
        ("consume orders -p 0 -p 1", "-p 0,1", "consume orders -p 0,1"),
        ("consume -t orders -t refunds", "separate arguments", "consume orders refunds"),
    ],
)
def test_a_repeated_option_of_consume_gets_a_hint(line, text, corrected):
    assert parse(line).err.startswith("Found multiple arguments for option ")
    assert text in advice(line)
    assert parse(corrected).err == ""


def test_a_hidden_option_is_not_suggested():
    assert "--peek" not in advice("consume orders --peak")


@pytest.mark.parametrize(
    "options",
    [
        "-g billing --peek --max 3",
        "-peek --group billing -n 3",
        "-X group.id=billing --peek",
        "--consumer-property group.id=a --peek",
    ],
)
def test_peek_is_rejected_with_a_group_whose_offsets_it_would_commit(options):
    assert "--unread-by" in advice(f"consume orders {options}")


@pytest.mark.parametrize(
    "options", ["-g billing -n 3", "-X group.id=billing -n 3", "--peek --max 3", "-g billing -n 3 --grep --peek"]
)
def test_a_record_count_still_works_with_a_group(options):
    assert parse(f"consume orders {options}").values["peek"]


def test_peek_is_accepted_for_a_group_that_commits_nothing():
    assert parse("consume orders -g billing -X enable.auto.commit=false --peek --max 3").command is not None
