"""The advice for a rejected command line is safe to paste."""

import re
import shlex

import pytest

from kcli.client.connection import contexts, properties, target
from kcli.command_line import connecting, hints, kafka_scripts, old_names, rejected_lines
from kcli.command_line.conventions import Hint
from kcli.errors import ConfigurationError
from kcli.text.wrapping import wrap_notice
from tests.support.running.parsing import parse, parse_given
from tools.reference import command_contexts

PLACEHOLDERS = {"N": "3", "BROKER": "2", "TIME": "latest", "[TOPIC]": "orders", "e2e-latency": "e2e-latency orders"}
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
)


def mistakes():
    """Yield a line for each hint that has a command. {} is the place for further options."""

    def with_commands(table):
        return [
            word
            for word, hint in table.items()
            if ("{}" in hint.sentence if isinstance(hint, Hint) else re.search(r": kcli (?!cluster)", hint))
        ]

    scripts = {name: hint for name, (_, hint) in kafka_scripts.UNSUPPORTED.items()}
    yield from (f"{line} {{}}" for line in (*BROKEN_RULES, *hints.COMMAND_HINTS, *with_commands(scripts)))
    yield from (f"consume --{name} {{}}" for name in with_commands(old_names.REMOVED))
    for _, context in command_contexts():
        path = context.command_path.removeprefix("kcli ")
        spellings = context.command.spellings
        for word in with_commands(spellings.hints):
            # `groups export` alone describes a group of that name.
            yield f"{path} {word} billing {{}}" if path == "groups" else f"{path} {word} {{}}"
        yield from (f"{path} {{}} {word}" for word in with_commands(spellings.missing_values))


def advice(line):
    parsed = parse(line)
    assert parsed.command is None, line
    return parsed.err.partition("\n")[2].rstrip()


def suggested(line):
    """Return the commands of a line's advice, with their placeholders filled in."""
    commands = re.findall(r"kcli ([^|\n]*)", advice(line))
    return [" ".join(PLACEHOLDERS.get(word, word) for word in command.split()) for command in commands]


@pytest.mark.parametrize(("option", "value"), [("bootstrap-server", "other:9092"), ("context", "my other")])
def test_every_hint_has_commands_that_parse_and_select_the_typed_cluster(option, value):
    lines = [line.format(f"--{option} {shlex.quote(value)}") for line in mistakes()]
    commands = {line: suggested(line) for line in lines}
    assert len(lines) > 100
    assert [line for line in lines if not commands[line]] == []
    for command in {command for line in lines for command in commands[line]}:
        assert parse_given(command).values(option) == [value], command


def test_every_hint_keeps_a_dry_run():
    lines = [line.format("-b other:9092 --dry-run") for line in mistakes()]
    # Not all commands with hints have a dry run themselves.
    commands = {command for line in lines for command in suggested(line) if "other:9092" in command}
    assert len(commands) > 30
    for command in commands:
        assert parse_given(command).has("dry-run") or parse(f"{command} --dry-run").command is None, command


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
        ("--to-context c", "--dry-run --bootstrap-server HOST:PORT"),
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
        ("--contxt c", "--bootstrap-server HOST:PORT"),
    ],
)
def test_a_hint_repeats_the_cluster_options_that_follow_the_mistake(typed, repeated):
    assert advice(f"reassign cancel --all {typed}").endswith(f": kcli reassign stop {repeated}".rstrip())


@pytest.mark.parametrize(
    ("line", "command"),
    [
        ("--context c reassign cancel", "reassign stop --context c"),
        ("-b a:1 -G billing", "consume TOPIC --group GROUP --bootstrap-server a:1"),
        ("topics purge orders -p 0", "delete-records TOPIC --before latest --partition 0"),
        ("purge orders -p 0 -p 1", "delete-records TOPIC --before latest --partition 0,1"),
        ("purge orders --before -7d", "delete-records TOPIC --before -7d"),
        ("purge orders --before-offset=5", "delete-records TOPIC --before-offset 5"),
        ("purge orders --force -y --json", "delete-records TOPIC --before latest"),
        ("purge orders --preview --context c", "delete-records TOPIC --before latest --dry-run --context c"),
        ("groups delete billing -t orders --dryrun", "consumer-groups delete-offsets GROUP -t TOPIC --dry-run"),
        ("reset billing --to earliest", "groups reset GROUP --to earliest"),
        ("reassign pause other.json --context c", "reassign cancel other.json --context c"),
        ("reassign pause --reassignment-json-file other.json", "reassign cancel other.json"),
        ("reassign abort --context=c --topic orders", "reassign cancel plan.json --help"),
        ("search orders --word a", "consume TOPIC --grep TEXT --until latest"),
        ("reset billing -t orders", "groups reset GROUP --to -1h --topic orders"),
        ("preferred-replica-election --path-to-json-file a", "leader-election preferred --path-to-json-file a"),
        ("reassign cancel --topic orders", "reassign stop --help"),
        ("reassign run 'my plan.json'", "reassign execute 'my plan.json'"),
        ("reassign execute --file=small.json", "reassign execute small.json"),
        ("reassign revert 20261222-101500", "reassign rollback 20261222-101500"),
        (
            "topics --alter --topic orders --config a=1 --delete-config b",
            "configs alter orders --add-config a=1 --delete-config b",
        ),
        ("topics alter orders --config a=1 --partitions 6", "topics alter TOPIC --partitions N"),
    ],
)
def test_a_suggested_command_applies_to_what_was_asked_for(line, command):
    assert advice(line).endswith(f": kcli {command}")


@pytest.mark.parametrize("line", ["purge orders", "groups delete billing -t orders", "bench"])
@pytest.mark.parametrize(
    "cluster", ["--broker a:9092", "--cluster stg", "--ctx=stg", "--stg", "--config 'my stg.properties'", "a:9092"]
)
def test_a_wrongly_named_cluster_does_not_become_the_default_cluster(line, cluster):
    assert advice(f"{line} {cluster}").endswith("--bootstrap-server HOST:PORT")


@pytest.mark.parametrize(
    "line", ["reassign pause a:9092", "purge orders -c stg", "topics purge orders --config stg.properties"]
)
def test_every_command_of_a_hint_gets_the_placeholder(line):
    assert {command.split()[-1] for command in suggested(line)} == {"HOST:PORT"}


def test_a_stray_context_name_does_not_become_the_default_cluster(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))
    contexts.save(contexts.Contexts(None, {"stg": {"bootstrap-server": "a:9092"}}))
    assert advice("topics purge orders stg").endswith("--bootstrap-server HOST:PORT")
    assert "HOST:PORT" not in advice("topics purge --topic stg")


def test_a_secret_in_the_place_of_a_properties_file_is_not_shown():
    with pytest.raises(ConfigurationError, match=r"Cannot read sasl.password=\*\*\*:"):
        properties.load("sasl.password=swordfish")


def test_the_word_that_a_hint_is_about_does_not_cause_a_placeholder():
    assert [line for line in mistakes() if "HOST:PORT" in advice(line.format(""))] == []


@pytest.mark.parametrize("pair", ["ssl.key.password=s3cr3t", "ssl.key.pem=s3cr3t", "sasl.password:s3cr3t"])
def test_a_command_with_a_masked_secret_fails_before_it_connects(pair):
    (command,) = suggested(f"reassign cancel -b a:1 -X {pair}")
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


def test_a_record_key_and_a_port_are_no_secrets():
    assert "--key a -b secrets:9092" in advice("consme orders --key a -b secrets:9092")


def test_the_source_of_a_copy_is_not_corrected_to_its_destination():
    assert advice("copy --topic orders --from-context a --to-context b") == "Did you mean --context?"


def test_the_end_of_a_sentence_precedes_its_command():
    assert advice("reassign abort --context c").endswith("\nor for all:\n  kcli reassign stop --context c")


def test_no_declared_option_is_taken_for_a_misspelled_cluster_option():
    names = {name for _, context in command_contexts() for option in context.command.params for name in option.opts}
    assert [name for name in names if "HOST:PORT" in rejected_lines.cluster_options([name, "a"])] == []


def test_commands_with_repeated_options_stand_on_lines_of_their_own():
    assert advice("reassign pause --context c").splitlines() == [
        "To slow the reassignments down:",
        "  kcli reassign throttle 1MB --context c",
        "To cancel them:",
        "  kcli reassign stop --context c",
    ]


@pytest.mark.parametrize(
    "mistake", ["tpics delete orders", "produce orders a.txt", "reassign pause", "reassign cancel -X sasl.password=a"]
)
def test_a_narrow_terminal_does_not_cut_the_cluster_off_a_command(mistake):
    lines = wrap_notice(advice(f"{mistake} --context other"), 30).replace("\\\n", "").splitlines()
    assert {"--context other" in line for line in lines if "kcli" in line} == {True}


@pytest.mark.parametrize(
    "line",
    [
        "confgs alter --user ann --add-config SCRAM-SHA-512=[password=s3cr3t]",
        "delegation-tokns renew --hmac s3cr3t",
        "tpics list --password s3cr3t",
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
