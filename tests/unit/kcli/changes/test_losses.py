"""A command that permanently deletes records reports their count and consumers, and prompts an interactive user."""

import pytest

from kcli.changes.effects.render import WHOLE_SEGMENTS
from kcli.errors import BrokerError
from kcli_protocol.errors import ErrorCode
from tests.support.fake_admin.world import Script, run
from tests.support.running.terminal import Keyboard

WORLD = """broker 1
now 1700000000000
properties 1 log.retention.hours=168 log.cleanup.policy=delete
topic rides 1:1:1
log rides 0 0 1200 1000 1
set rides retention.ms=-1 cleanup.policy=delete
topic trips 1:1:1
log trips 0 0 30 1000 1
default retention.ms=604800000
topic empty 1:1:1
group billing Classic consumer Empty
commit billing rides 0 5
commit billing trips 0 5"""
SEGMENTS = "\n".join(WHOLE_SEGMENTS)
LOSSES = {
    "topics delete rides": "This permanently deletes 1200 records.",
    "configs alter rides --add-config cleanup.policy=compact": (
        "for each key, and delete records without a key. The total is now 1200 records."
    ),
    "configs alter rides --delete-config retention.ms": "Brokers will delete records older than 7d 0h: up to 1200 now.",
    "configs alter --broker-defaults --add-config log.retention.ms=1h": (
        f"1h 0m: up to 30 now.\n{SEGMENTS}\nThat affects trips."
    ),
}


@pytest.fixture
def world(tmp_path):
    script = Script(tmp_path)
    script(WORLD)
    return script.world


@pytest.mark.parametrize("line", LOSSES)
def test_interactive_user_is_shown_the_record_loss_and_prompted(line, world, tmp_path, monkeypatch):
    Keyboard("n\n", monkeypatch)
    _, err, code = run(line.split(), world, tmp_path)
    assert LOSSES[line] in err
    unread = f"Group billing has not read {1195 if 'rides' in line else 25} of these records."
    assert (unread in err, "[y/N]" in err, code) == (True, True, 1)


@pytest.mark.parametrize("line", ["topics delete rides", "delete-records rides --before latest"])
def test_the_count_of_a_compacted_topic_is_marked_as_a_bound(line, world, tmp_path, monkeypatch):
    Keyboard("n\n", monkeypatch)
    world.configs["rides"]["cleanup.policy"] = "compact,delete"
    _, err, _ = run(line.split(), world, tmp_path)
    assert "Counts include transaction markers, and records that compaction may have removed." in err
    assert "Group billing has not read up to 1195 of these records." in err
    assert ("This permanently deletes up to 1200 records." in err) == line.startswith("topics")


@pytest.mark.parametrize("line", LOSSES)
def test_a_ci_job_on_a_terminal_is_not_prompted(line, world, tmp_path, monkeypatch):
    Keyboard("", monkeypatch)
    monkeypatch.setenv("CI", "true")
    assert run(line.split(), world, tmp_path)[1:] == ("", 0)


@pytest.mark.parametrize("value", ["", "0", "false", "False"])
def test_these_values_of_ci_count_as_unset(value, world, tmp_path, monkeypatch):
    Keyboard("n\n", monkeypatch)
    monkeypatch.setenv("CI", value)
    _, err, code = run(["topics", "delete", "rides"], world, tmp_path)
    assert ("[y/N]" in err, code, "rides" in world.topics) == (True, 1, True)


@pytest.mark.parametrize("line", ["topics delete empty", "configs alter empty --add-config cleanup.policy=compact"])
def test_change_to_an_empty_topic_needs_no_confirmation(line, world, tmp_path, monkeypatch):
    Keyboard("", monkeypatch)
    assert run(line.split(), world, tmp_path)[1:] == ("", 0)


def deny(world, method):
    def reject(*arguments, **options):
        raise BrokerError(ErrorCode.TOPIC_AUTHORIZATION_FAILED)

    setattr(world, method, reject)


@pytest.mark.parametrize(
    ("line", "denied", "warning"),
    [
        ("topics delete empty", "list_offsets", "The number of records in empty is unknown."),
        ("topics delete rides", "list_groups", "Could not determine which groups consume these records."),
        ("topics alter rides --partitions 2", "read_records", "could not be read, and may have keys"),
        ("configs alter rides --add-config retention.ms=1d", "list_offsets", "an unknown number now"),
        ("configs alter rides --add-config retention.ms=1d", "describe_configs", "1200 now"),
        ("configs alter rides --delete-config retention.ms", "describe_configs", "records. The total is now 1200"),
        ("configs alter --broker-defaults --add-config log.retention.ms=1h", "describe_topics", "may lose records"),
        ("configs alter --broker-defaults --add-config log.retention.ms=1h", "describe_configs", "may lose records"),
    ],
)
def test_change_with_an_unknown_record_loss_also_prompts(line, denied, warning, world, tmp_path, monkeypatch):
    deny(world, denied)
    Keyboard("n\n", monkeypatch)
    _, err, code = run(line.split(), world, tmp_path)
    assert warning in err
    assert ("[y/N]" in err, code) == (True, 1)


def test_deleting_a_retention_override_prompts_if_default_is_unreadable(world, tmp_path, monkeypatch):
    world.mute.add(1)
    Keyboard("n\n", monkeypatch)
    _, err, code = run(["configs", "alter", "rides", "--delete-config", "retention.ms"], world, tmp_path)
    assert "The retention that will apply could not be read" in err
    assert (code, world.configs["rides"]["retention.ms"]) == (1, "-1")


def test_topic_deletion_warns_of_consumer_groups_that_the_user_cannot_see(world, tmp_path, monkeypatch):
    world.has_denied = True
    Keyboard("n\n", monkeypatch)
    err = run(["topics", "delete", "rides"], world, tmp_path)[1]
    assert "1195 of these records.\nOther groups that this user cannot see may consume these records." in err


def test_confirmed_change_fails_if_default_retention_drops_during_prompt(world, tmp_path, monkeypatch):
    keyboard = Keyboard("y\n", monkeypatch)

    def lower_default_and_agree():
        world.configs["1"]["log.retention.hours"] = "1"
        return "y\n"

    keyboard.readline = lower_default_and_agree
    _, err, code = run(["configs", "alter", "rides", "--delete-config", "retention.ms"], world, tmp_path)
    assert "The effect on the records of topic rides may have changed" in err
    assert (code, world.configs["rides"]["retention.ms"]) == (1, "-1")


def test_undo_dry_run_counts_records_that_the_current_default_retention_would_delete(world, tmp_path):
    run(["configs", "alter", "trips", "--add-config", "retention.ms=-1"], world, tmp_path)
    world.configs["1"]["log.retention.hours"] = "1"
    assert run(["undo", "--dry-run"], world, tmp_path)[0].splitlines()[1:3] == [
        "  retention.ms: -1 -> not set (the default was 7d 0h)",
        "Brokers will delete records older than 1h 0m: up to 30 now.",
    ]


@pytest.mark.parametrize("line", LOSSES)
def test_non_interactive_command_does_not_count_the_records_it_would_delete(line, world, tmp_path):
    assert run(line.split(), world, tmp_path)[2] == 0
    assert "list_offsets" not in world.requests


@pytest.mark.parametrize(
    "line",
    [
        "topics --alter --topic many.* --partitions 2",
        "topics --delete --topic many.*",
        "configs alter --broker-defaults --add-config log.retention.ms=1h",
    ],
)
def test_counting_records_to_be_deleted_takes_as_many_requests_for_20_topics_as_for_2(line, tmp_path, monkeypatch):
    def requests_for(topics):
        home = tmp_path / str(topics)
        home.mkdir()
        script = Script(home)
        script(WORLD)
        for number in range(topics):
            script(f"topic many-{number} 1:1:1\nlog many-{number} 0 0 30 1000 1")
        Keyboard("y\n", monkeypatch)
        assert run(line.split(), script.world, home)[2] == 0
        return script.world.requests

    assert requests_for(2) == requests_for(20)


def test_streams_reset_prompts_and_its_undo_reports_the_deleted_internal_topic(tmp_path, monkeypatch):
    script = Script(tmp_path)
    script(f"{WORLD}\ntopic billing-totals-changelog 1:1:1\nlog billing-totals-changelog 0 0 50")
    world = script.world
    reset = ["streams-application-reset", "--application-id", "billing", "--input-topics", "rides"]
    Keyboard("n\ny\ny\n", monkeypatch)
    _, err, code = run(reset, world, tmp_path)
    assert "This permanently deletes 50 records." in err
    assert (code, world.committed["billing"]["rides", 0].offset) == (1, 5)

    assert run(reset, world, tmp_path)[2] == 0
    assert (world.committed["billing"]["rides", 0].offset, "billing-totals-changelog" in world.topics) == (0, False)

    _, err, code = run(["undo"], world, tmp_path)
    assert err.endswith("the internal topic billing-totals-changelog, which was deleted with its records\n")
    assert (code, world.committed["billing"]["rides", 0].offset) == (0, 5)


@pytest.mark.parametrize("output", ["text", "json"])
def test_several_topics_get_one_prompt_with_any_output_format(output, world, tmp_path, monkeypatch):
    Keyboard("y\n", monkeypatch)
    _, err, code = run(f"configs alter rides trips empty retention.ms=1h --output {output}".split(), world, tmp_path)
    assert (
        f"Brokers will delete records older than 1h 0m: up to 1230 now.\n{SEGMENTS}\nThat affects rides, trips.\n"
        in err
    )
    assert (err.count("[y/N]"), code) == (1, 0)
    assert [world.configs[topic]["retention.ms"] for topic in ("rides", "trips", "empty")] == ["3600000"] * 3
