"""Every confirmation prompt shows its cluster, and a yes applies only to what the user has seen."""

import re
from pathlib import Path

import pytest

import kcli
from kcli.client.connection.routes import DIRECT
from kcli.client.model.groups import CommittedOffset
from kcli.command_line.cluster_names import cluster_name
from tests.support.fake_admin.world import Script, run
from tests.support.running.terminal import SlowUser

WORLD = """broker 1
topic t 1:1:1
log t 0 0 9
group app Classic consumer Empty
commit app t 0 5
share jobs Empty
begin jobs t 0 4 5"""
ABOUT_THE_TOPIC = [
    "topics --delete --topic t.*",
    "topics --alter --topic t.* --partitions 2",
    "delete-records --topic t --before-offset 3",
    "configs --alter --topic t --add-config retention.ms=1",
    "consumer-groups --reset-offsets --group app --topic t --shift-by 1 --execute",
    "consumer-groups copy app twin",
    "share-groups --reset-offsets --group jobs --topic t --to-latest --execute",
]
ABOUT_THE_GROUP = [
    "consumer-groups --reset-offsets --group app --topic t --shift-by 1 --execute",
    "consumer-groups --delete --all-groups",
]


@pytest.fixture
def world(tmp_path):
    script = Script(tmp_path)
    script(WORLD)
    run(["context", "set", "prod", "--bootstrap-server", "kafka-1:9093"], None, tmp_path)
    run(["context", "use", "prod"], None, tmp_path)
    return script.world


def test_only_the_confirmation_and_protection_modules_prompt_the_user():
    root = Path(kcli.__file__).parent
    reads_user_input = re.compile(
        r"click\.confirm\(|from click import|[ (]input\(\S|stdin\.readline\(\)\.strip|prompts\.read_reply"
    )
    prompting = [
        str(path.relative_to(root)) for path in root.rglob("*.py") if reads_user_input.search(path.read_text())
    ]
    # The guard prompts for the name of a protected context, even if the command itself has no prompt.
    assert sorted(prompting) == ["command_line/confirmation.py", "command_line/protection.py"]


@pytest.mark.parametrize("line", sorted({*ABOUT_THE_TOPIC, *ABOUT_THE_GROUP}))
def test_confirmation_prompt_shows_the_context_and_the_address(line, world, tmp_path, monkeypatch):
    monkeypatch.setattr("sys.stdin", SlowUser("y\n"))
    _, err, code = run(line.split(), world, tmp_path)
    assert " at prod (kafka-1:9093)? [y/N]" in err
    assert code == 0


def test_prompt_in_kafkas_wording_is_preceded_by_the_cluster_name(world, tmp_path, monkeypatch):
    monkeypatch.setattr("sys.stdin", SlowUser("n\n"))
    out, err, _ = run(["acls", "--remove", "--topic", "t"], world, tmp_path)
    assert out.startswith("Are you sure")
    assert (
        err == f"To skip this prompt, add --force.\nAt prod (kafka-1:9093):\n{out}"
    )  # standard output is not a terminal, so the prompt is repeated


def test_prompt_identifies_a_cluster_without_a_context_by_its_first_three_addresses():
    assert cluster_name(("--bootstrap-server", "a:1"), "a:1", DIRECT) == "a:1"
    assert cluster_name((), "a:1,b:1,c:1,d:1,e:1", DIRECT) == "a:1,b:1,c:1 and 2 more"


@pytest.mark.parametrize("line", ABOUT_THE_TOPIC)
def test_topic_recreated_during_the_prompt_is_left_unchanged(line, world, tmp_path, monkeypatch):
    def replace_topic():
        world.add("t", world.topics["t"].partitions)
        world.requests.clear()

    monkeypatch.setattr("sys.stdin", SlowUser("y\n", replace_topic))
    _, err, code = run(line.split(), world, tmp_path)
    assert "Topic 't' was deleted or replaced while the prompt was open\nNothing was changed." in err
    assert code == 1
    assert [call for call in world.requests if not call.startswith(("describe", "list"))] == []


@pytest.mark.parametrize("line", ABOUT_THE_GROUP)
def test_group_that_commits_during_the_prompt_is_left_unchanged(line, world, tmp_path, monkeypatch):
    later = {("t", 0): CommittedOffset(8)}
    monkeypatch.setattr("sys.stdin", SlowUser("y\n", lambda: world.committed["app"].update(later)))
    _, err, code = run(line.split(), world, tmp_path)
    assert re.search("Somebody else has changed the offsets? of group app .*while the prompt was open", err)
    assert (code, world.committed["app"]) == (1, later)


def test_undo_of_a_creation_keeps_a_topic_recreated_during_the_prompt(world, tmp_path, monkeypatch):
    run(["topics", "--create", "--topic", "new"], world, tmp_path)
    monkeypatch.setattr("sys.stdin", SlowUser("y\n", lambda: world.add("new", world.topics["new"].partitions)))
    _, err, code = run(["topics", "undo"], world, tmp_path)
    assert "Topic 'new' was deleted or replaced while the prompt was open" in err
    assert (code, "new" in world.topics) == (1, True)
