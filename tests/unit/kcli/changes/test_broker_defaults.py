"""Each replica obeys the retention defaults of its own broker, whichever broker describes its topic."""

import json

import pytest

from kcli.changes.effects.plan import RETENTION, Defaults, TopicRetention, change_of_topic
from kcli.copying import inherited_retention, topics
from kcli.errors import BrokerError
from kcli_protocol.errors import ErrorCode
from tests.support.fake_admin.world import Script, run
from tests.support.running.terminal import Keyboard

HOUR = "3600000"
WEEK = "604800000"
# Broker 1 describes the topics, and keeps an hour. The others keep a week. All records are old.
WORLD = f"""broker 1 2 3
default retention.ms={HOUR} retention.bytes=-1 cleanup.policy=delete
properties 1 log.retention.ms={HOUR} log.retention.bytes=-1 log.cleanup.policy=delete
properties 2 log.retention.ms={WEEK} log.retention.bytes=-1 log.cleanup.policy=delete
properties 3 log.retention.ms={WEEK} log.retention.bytes=-1 log.cleanup.policy=delete
topic brief 1:1:1
log brief 0 0 5 1000 1
topic events 2:2:2 2:2:2
log events 0 0 10 1000 1
log events 1 0 20 1000 1
topic mixed 2:21:21
log mixed 0 0 7 1000 1"""
MOVE_WARNING = "Warning: events would inherit a shorter retention on broker 1. Brokers will delete records older than"


@pytest.fixture
def script(tmp_path):
    script = Script(tmp_path)
    script(WORLD)
    return script


@pytest.fixture
def declined(script, tmp_path, monkeypatch):
    """Run a command, and answer no. Return its output on one line, and whether it has asked."""

    def run_line(line):
        Keyboard("n\n", monkeypatch)
        out, err, _ = run(line.split(), script.world, tmp_path)
        return " ".join(f"{out} {err}".split()), "[y/N]" in err

    return run_line


def deny_broker_configs(world):
    describe = world.describe_configs

    def describe_only_topics(resources, *names, **options):
        denied = [resource for resource in resources if resource.kind == "broker"]
        denial = BrokerError(ErrorCode.CLUSTER_AUTHORIZATION_FAILED)
        return describe(resources, *names, **options) | dict.fromkeys(denied, denial)

    world.describe_configs = describe_only_topics


def write_plan(directory, replicas):
    plan = {"version": 1, "partitions": [{"topic": "events", "partition": 0, "replicas": replicas}]}
    (directory / "plan.json").write_text(json.dumps(plan))
    return directory / "plan.json"


@pytest.mark.parametrize("may_describe_brokers", [True, False])
@pytest.mark.parametrize(
    ("line", "loss"),
    [
        ("configs alter events retention.ms=1d", "older than 1d 0h: up to 30 now."),
        ("configs alter mixed retention.ms=1d", "older than 1d 0h: up to 7 now."),
        ("configs alter brief retention.ms=1d", None),
        ("configs alter events retention.ms=30d", None),
        ("configs alter events cleanup.policy=delete", None),
        ("configs alter --broker 2 --add-config log.retention.ms=1d", "older than 1d 0h: up to 37 now."),
        ("configs alter --broker 1 --add-config log.retention.ms=1d", None),
        ("configs alter --broker-defaults --add-config log.retention.ms=1d", "That affects events, mixed."),
    ],
)
def test_a_change_is_compared_on_each_broker_with_a_replica(script, declined, line, loss, may_describe_brokers):
    if not may_describe_brokers:
        deny_broker_configs(script.world)
    output, was_asked = declined(line)
    assert (was_asked, (loss or "") in output) == (loss is not None, True), output


@pytest.mark.parametrize(
    ("topic", "before"), [("brief", "not set (1h 0m)"), ("events", "not set (7d 0h)"), ("mixed", "not set")]
)
def test_a_preview_shows_the_default_that_all_replicas_have(declined, topic, before):
    assert f"retention.ms: {before} -> 86400000" in declined(f"configs alter {topic} retention.ms=1d --dry-run")[0]


def test_a_deleted_override_gives_way_to_the_shortest_default(script, declined):
    script("set mixed retention.ms=86400000\nset events retention.ms=86400000")
    assert "older than 1h 0m: up to 7 now." in declined("configs alter mixed --delete-config retention.ms")[0]
    assert not declined("configs alter events --delete-config retention.ms")[1]


def test_a_broker_with_its_own_value_ignores_the_default_of_all_brokers(script, declined):
    script.world.in_files.discard(("2", "log.retention.ms"))
    assert not declined("configs alter --broker-defaults --add-config log.retention.ms=1d")[1]


def test_a_limit_is_not_called_idle_if_one_broker_deletes(script, declined):
    script("default cleanup.policy=compact\nproperties 1 log.cleanup.policy=compact")
    assert "has no effect on brief" in declined("configs alter brief retention.ms=1d --dry-run")[0]
    assert "has no effect" not in declined("configs alter mixed retention.ms=1d --dry-run")[0]


@pytest.mark.parametrize("failure", ["mute 2", "broker 2 gone"])
@pytest.mark.parametrize("entity", ["mixed retention.ms=30d", "--broker-defaults --add-config log.retention.ms=30d"])
def test_an_unreadable_broker_may_have_kept_all_records(script, declined, failure, entity, tmp_path, monkeypatch):
    script(f"topic mixed 1:12:1\n{failure}")
    assert declined(f"configs alter {entity}")[1]
    monkeypatch.setenv("CI", "true")
    assert run(f"configs alter {entity}".split(), script.world, tmp_path)[2] == 0


@pytest.mark.parametrize(("policy", "is_unknown"), [("delete", True), ("compact", False)])
def test_an_unknown_limit_matters_only_to_a_topic_that_deletes(policy, is_unknown):
    topic = TopicRetention(frozenset(RETENTION), {"cleanup.policy": "delete", "retention.ms": HOUR}, {})
    change = change_of_topic(topic, {"cleanup.policy": policy, "retention.ms": None}, [Defaults({}, {})])
    assert change.is_unknown == is_unknown


def test_an_unreadable_broker_does_not_matter_to_a_longer_override(script, declined):
    script("set mixed retention.ms=1000\nmute 1")
    assert not declined("configs alter mixed retention.ms=1d")[1]


@pytest.mark.parametrize("may_describe_brokers", [True, False])
@pytest.mark.parametrize("action", ["execute", "apply"])
def test_a_move_to_a_shorter_default_asks(script, declined, tmp_path, action, may_describe_brokers):
    if not may_describe_brokers:
        deny_broker_configs(script.world)
    output, was_asked = declined(f"reassign {action} {write_plan(tmp_path, [1])}")
    assert (was_asked, f"{MOVE_WARNING} 1h 0m: up to 10 now." in output) == (True, True), output


@pytest.mark.parametrize("line", ["generate --topic events --replicas 1", "drain 2 3", "set-rf events 3"])
def test_generate_and_the_planners_warn_of_a_shorter_default(script, declined, line):
    script("topic mixed 1:1:1")
    assert MOVE_WARNING in declined(f"reassign {line}")[0]


@pytest.mark.parametrize(("setup", "replicas"), [("", [3]), (f"set events retention.ms={WEEK}", [1])])
def test_a_move_that_keeps_the_retention_has_no_warning(script, declined, tmp_path, setup, replicas):
    script(setup)
    output, was_asked = declined(f"reassign execute {write_plan(tmp_path, replicas)}")
    assert ("retention" in output, was_asked) == (False, False)


def test_a_move_of_an_empty_partition_warns_without_asking(script, declined, tmp_path):
    script("log events 0 10 10")
    output, was_asked = declined(f"reassign execute {write_plan(tmp_path, [1])}")
    assert (f"{MOVE_WARNING} 1h 0m: 0 now." in output, was_asked) == (True, False)


def test_a_move_to_an_unreadable_broker_has_an_unknown_effect(script, declined, tmp_path):
    script("mute 3")
    output, was_asked = declined(f"reassign execute {write_plan(tmp_path, [3])}")
    assert ("the default retention of broker 3 could not be read" in output, was_asked) == (True, True)


def test_a_dead_broker_is_replaced_without_a_warning(script, declined):
    script("topic mixed 2:21:2\nbroker 1 gone")
    assert "retention" not in declined("reassign generate --topic mixed --replicas 2,3")[0]


def test_a_manifest_counts_the_loss_of_a_new_replica(script, tmp_path):
    (tmp_path / "kafka.yaml").write_text("topics:\n  events: {partitions: 2, replicas: 3}\n")
    output = run(["manifest", "apply", str(tmp_path / "kafka.yaml"), "--dry-run"], script.world, tmp_path)
    assert "brokers delete records that are older than 1h: up to 30 now" in output[0], output


@pytest.mark.parametrize("may_describe_brokers", [True, False])
def test_a_copy_compares_the_longest_retention_of_its_source_with_the_shortest_of_its_target(
    script, may_describe_brokers
):
    if not may_describe_brokers:
        deny_broker_configs(script.world)
    sources = topics.describe_sources(script.world, ["events", "mixed"])
    targets = topics.describe_targets(script.world, ["events", "mixed"])
    assert [sources.config_values(name)["retention.ms"] for name in ("events", "mixed")] == [WEEK, WEEK]
    assert [targets.config_values(name)["retention.ms"] for name in ("events", "mixed")] == [WEEK, HOUR]
    assert targets.unread_brokers == {"events": [], "mixed": []}


def test_a_copy_knows_which_brokers_of_its_target_are_unread(script):
    script("mute 1")
    assert topics.describe_targets(script.world, ["mixed"]).unread_brokers == {"mixed": [1]}


def test_a_new_topic_is_certain_only_of_the_defaults_that_all_brokers_share(script):
    configs = {"retention.ms": WEEK, "retention.bytes": "-1"}
    assert inherited_retention.of_new_topic(script.world, [2, 3], configs) == configs
    assert inherited_retention.of_new_topic(script.world, [1, 2], configs) == configs | {"retention.ms": None}
