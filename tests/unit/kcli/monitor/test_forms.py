"""The kcli commands that the monitor's forms run."""

import json

import pytest

from kcli.doctor.model import WARNING, Finding
from kcli.errors import UsageError
from kcli.monitor.forms import FIX, FORM_NAMES, form_command
from kcli.monitor.forms.command import milliseconds
from kcli.monitor.forms.fixes import fix_command
from kcli.text import shell_commands
from tests.unit.kcli.monitor.form_examples import EXAMPLES, fields_of

CLUSTER_OPTIONS = ("--context", "x")
ELECT = ("leader-election", "--election-type", "preferred", "--all-topic-partitions")
MORE = ("reassign", "balance")
PROMPTS_BY_ITSELF = {"drain", "balance", "set-replicas", "stop-moves", "reset", "undo", "empty-topic", "replay"}


@pytest.mark.parametrize("example", EXAMPLES)
def test_form_becomes_a_command_that_prompts_before_any_change(example: str) -> None:
    fields = fields_of(example)
    command = form_command(fields)
    assert " ".join(command.words) == EXAMPLES[example]
    assert (command.question is None) == (fields["form"] in PROMPTS_BY_ITSELF)


def test_every_form_has_an_example() -> None:
    """The Fix form needs a finding, so its examples are in test_confirmations.py."""
    assert {example.split()[0] for example in EXAMPLES} == {*FORM_NAMES} - {FIX}


@pytest.mark.parametrize(
    "example",
    [
        *("nothing", "drain", "drain 'brokers=3 --yes'", "balance throttle=--yes", "reset group=g"),
        *("reset group=g to=time", "delete-topic topic=.*", "delete-topic topic=a,b", "empty-topic topic=a"),
        *("copy-settings topic=a to=--yes", "undo journal=acls entry=--yes", "delete-group group=\0"),
        *("topic-setting topic=a setting=b value=],c=[d", "topic-setting topic=a setting=b=c,d value=e"),
        *("topic-setting topic=a setting=retention.ms value=soon", "send topic=a value={ valueAs=schema"),
        "add-acl principal=ann may=ALLOW kind=TOPIC name=a",
        *("add-user user=User: mechanism=SCRAM-SHA-256", "add-quota user=User:* setting=request_percentage value=5"),
        *("add-user user=ann mechanism=PLAIN", "feature feature=a level=1 current=1"),
        *(
            "send topic=a partitioner=mine",
            "balance throttle=0",
            "balance throttle=-5",
            "reset group=g to=time time=noonish",
        ),
        *("send topic=a value=1 valueAs=schema valueSchema=a.avsc", "replay topic=a offset=96"),
        *("empty-topic topic=a which=old before=500", "reset group=g to=time time=1798283000"),
    ],
)
def test_incomplete_or_invalid_form_is_rejected(example: str) -> None:
    with pytest.raises(UsageError):
        form_command(fields_of(example))


def test_duration_with_a_capital_m_is_rejected_instead_of_parsed_as_minutes() -> None:
    assert (milliseconds("6m"), milliseconds("7D")) == (360_000, 604_800_000)
    with pytest.raises(UsageError, match="'6M' is not a duration"):
        milliseconds("6M")


def test_secret_config_is_not_shown_or_treated_as_a_file_name() -> None:
    command = form_command(fields_of("broker-setting broker=1 scope=broker setting=ssl.key.password value=@/some/file"))
    assert (command.words[-1], command.secret) == ("ssl.key.password=@./secret.txt", "@/some/file")


def test_send_form_command_pipes_the_record_into_console_producer() -> None:
    command = form_command(fields_of("send topic=a value=AP8= valueAs=base64 headers=h=1 partition=2"))
    assert command.line(CLUSTER_OPTIONS) == (
        """printf '%s\\n' '{"partition":2,"key":null,"value_base64":"AP8=","headers":[{"key":"h","value":"1"}]}' """
        "| kcli console-producer --topic a --input json --context x"
    )


def test_monitor_accepts_a_fix_command_only_if_it_belongs_to_a_fixable_problem() -> None:
    findings = [
        Finding("leaders", WARNING, "", commands=(ELECT,), fixable=True),
        Finding("skew", WARNING, "", commands=(MORE,)),
    ]
    assert fix_command(findings, f"kcli {' '.join(ELECT)} --context x", CLUSTER_OPTIONS).words == ELECT
    for line in (f"kcli {' '.join(MORE)} --context x", "kcli topics --delete --topic orders"):
        with pytest.raises(UsageError):
            fix_command(findings, line, CLUSTER_OPTIONS)


@pytest.mark.parametrize(
    "example",
    [
        *("create-topic topic=a retention=30", "create-topic topic=a retention=604800"),
        *("create-topic topic=a settings=retention.bytes=5", "topic-setting topic=a setting=retention.ms value=30"),
        *("create-token period=7", "renew-token token=t period=86400", "balance throttle=50"),
        "quota user=ann setting=producer_byte_rate value=10",
    ],
)
def test_form_number_with_an_ambiguous_unit_is_rejected(example: str) -> None:
    with pytest.raises(UsageError, match="Add a unit to"):
        form_command(fields_of(example))


@pytest.mark.parametrize(
    ("example", "meaning"),
    [
        ("create-topic topic=a retention=30ms", "Records are deleted after 30 ms."),
        ("create-topic topic=a retention=forever", "Records are not deleted because of their age."),
        ("topic-setting topic=a setting=retention.ms value=3600000", "Records are deleted after 1h 0m."),
        ("topic-setting topic=a setting=segment.bytes value=1GB", "segment.bytes will be 1.0 GB."),
        ("renew-token token=t period=90s", "The token is renewed for 1m 30s."),
        ("add-acl principal=* may=DENY kind=TOPIC name=a operations=READ", "Nobody may read the topic a."),
        (
            "add-acl principal=bob may=consume name=a group=g",
            "User:bob may consume in the group g. User:bob may describe and read the topic a.",
        ),
    ],
)
def test_form_explains_the_effect_of_its_values(example: str, meaning: str) -> None:
    assert " ".join(form_command(fields_of(example)).meaning) == meaning


@pytest.mark.parametrize(("partition", "line"), [("2", '{"partition":2,"value":"v"}'), ("", '{"value":"v"}')])
def test_resent_record_goes_to_the_partition_that_its_form_shows(partition: str, line: str) -> None:
    record = '{"topic":"a","partition":3,"offset":1,"value":"v"}'
    assert form_command({"form": "send-again", "topic": "a", "partition": partition, "record": record}).stdin == line


REMOVAL = "remove-acl principal=User:ann may=ALLOW kind=GROUP name=billing operations=READ host=*"


@pytest.mark.parametrize(
    "fields",
    [
        {"name": "billing "},
        {"name": "\tbilling"},
        {"principal": "User:ann "},
        {"host": "* "},
        {"host": ""},
        {"kind": "CLUSTER", "name": "kafka-cluster", "prefixed": "true"},
    ],
)
def test_an_acl_is_not_removed_by_a_command_that_selects_another(fields):
    with pytest.raises(UsageError, match="so kcli acls would remove a different ACL"):
        form_command(fields_of(REMOVAL) | fields)


def test_an_acl_with_a_space_inside_its_name_is_removed():
    assert "old billing" in form_command(fields_of(REMOVAL) | {"name": "old billing"}).words


def test_unedited_parts_of_a_record_keep_their_bytes_and_their_schema_header():
    schema_header = '{"key":"__value_schema_id","value_base64":"AQI="}'
    record = f'{{"key":"","value_base64":"AP8=","value_decoded":{{"id":1}},"headers":[{schema_header}]}}'
    command = form_command(fields_of("send topic=a kept=key,value valueAs=schema") | {"record": record})
    assert command.stdin == f'{{"key":"","value_base64":"AP8=","headers":[{schema_header}]}}'
    assert "--schema" not in command.words


def test_a_header_keeps_control_characters_that_count_as_whitespace():
    command = form_command({"form": "send", "topic": "a", "headers": "a = \0\0\0\x1c \r\nb=\0\0\x0c\1"})
    assert [header["value"] for header in json.loads(command.stdin)["headers"]] == ["\0\0\0\x1c", "\0\0\x0c\1"]


@pytest.mark.parametrize(
    ("example", "changes"),
    [
        ("set-password mechanisms=SCRAM-SHA-512 mechanism=SCRAM-SHA-256", ["add 256", "delete 512"]),
        ("set-password mechanisms=BOTH mechanism=BOTH", ["add 256", "add 512"]),
        ("delete-password mechanisms=BOTH", ["delete 256", "delete 512"]),
    ],
)
def test_a_change_leaves_one_password_and_a_deletion_none(example, changes):
    command = form_command(fields_of(f"{example} user=ann".replace("BOTH", "SCRAM-SHA-256,SCRAM-SHA-512")))
    assert [f"{option[2:-7]} {value[10:13]}" for *_, option, value in command.steps] == changes
    assert command.line(()).count(" && kcli configs ") == 1


@pytest.mark.parametrize(
    ("example", "is_tombstone"),
    [
        ("send key=k valueAs=null", True),
        ("""send kept=key,value 'record={"key":"k","value":null}'""", True),
        ("""send-again 'record={"key":"k","value":null}'""", True),
        ("send key=k valueAs=text", False),
        ("send key=k value=AP8= valueAs=base64", False),
    ],
)
def test_a_record_without_a_value_gets_a_question_about_the_deletion(example, is_tombstone):
    assert ("it deletes its key" in form_command(fields_of(f"{example} topic=a")).question) == is_tombstone


def test_an_edited_text_gets_its_crlf_line_ends_back():
    command = form_command({"form": "send", "topic": "a", "value": "two\nlines", "valueAs": "crlf"})
    assert json.loads(command.stdin)["value"] == "two\r\nlines"


@pytest.mark.parametrize(
    ("words", "name", "topics"),
    [
        (ELECT, "the whole cluster", ()),
        (("transactions", "abort", "--topic", "a.b", "--partition", "0"), "topic a.b", ("a.b",)),
        (("reassign", "set-rf", "--topic", r"a\.b|c", "3"), "topics a.b, c", ("a.b", "c")),
    ],
)
def test_a_fix_has_the_topics_of_its_command_as_its_target(words, name, topics):
    finding = Finding("check", WARNING, "", commands=(words,), fixable=True)
    target = fix_command([finding], shell_commands.line(words, ()), ()).target
    assert (target.name, target.topics) == (name, topics)
