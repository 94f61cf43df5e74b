"""Every question names its cluster, and a yes counts only for what the user has seen."""

import re
from pathlib import Path

import pytest

import kcli
from kcli.client.model.groups import CommittedOffset
from kcli.command_line.cluster_names import cluster_name
from tests.support.terminal import SlowUser
from tests.support.world import Script, run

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


def test_only_one_module_asks_questions():
    root = Path(kcli.__file__).parent
    reads_an_answer = re.compile(r"click\.confirm\(|from click import|[ (]input\(\S|stdin\.readline\(\)\.strip")
    askers = [str(path.relative_to(root)) for path in root.rglob("*.py") if reads_an_answer.search(path.read_text())]
    # The guard asks for the name of a protected context, also where a command has no question of its own.
    assert sorted(askers) == ["command_line/confirmation.py", "command_line/protection.py"]


@pytest.mark.parametrize("line", sorted({*ABOUT_THE_TOPIC, *ABOUT_THE_GROUP}))
def test_a_question_names_the_context_and_the_address(line, world, tmp_path, monkeypatch):
    monkeypatch.setattr("sys.stdin", SlowUser("y\n"))
    _, err, code = run(line.split(), world, tmp_path)
    assert " at prod (kafka-1:9093)? [y/N]" in err
    assert code == 0


def test_a_question_in_kafkas_words_follows_the_name_of_the_cluster(world, tmp_path, monkeypatch):
    monkeypatch.setattr("sys.stdin", SlowUser("n\n"))
    out, err, _ = run(["acls", "--remove", "--topic", "t"], world, tmp_path)
    assert out.startswith("Are you sure")
    assert err == f"At prod (kafka-1:9093):\n{out}"  # standard output is no terminal, so the question is repeated


def test_a_cluster_without_a_context_is_named_by_its_first_addresses():
    assert cluster_name(("--bootstrap-server", "a:1"), "a:1") == "a:1"
    assert cluster_name((), "a:1,b:1,c:1,d:1,e:1") == "a:1,b:1,c:1 and 2 more"


@pytest.mark.parametrize("line", ABOUT_THE_TOPIC)
def test_a_topic_that_was_replaced_while_the_question_waited_is_left_alone(line, world, tmp_path, monkeypatch):
    def replace_topic():
        world.add("t", world.topics["t"].partitions)
        world.asked.clear()

    monkeypatch.setattr("sys.stdin", SlowUser("y\n", replace_topic))
    _, err, code = run(line.split(), world, tmp_path)
    assert "Topic 't' was deleted or replaced while the prompt was open\nNothing was changed." in err
    assert code == 1
    assert [call for call in world.asked if not call.startswith(("describe", "list"))] == []


@pytest.mark.parametrize("line", ABOUT_THE_GROUP)
def test_a_group_that_has_read_on_while_the_question_waited_is_left_alone(line, world, tmp_path, monkeypatch):
    later = {("t", 0): CommittedOffset(8)}
    monkeypatch.setattr("sys.stdin", SlowUser("y\n", lambda: world.committed["app"].update(later)))
    _, err, code = run(line.split(), world, tmp_path)
    assert re.search("Somebody else has changed the offsets? of group app .*while the prompt was open", err)
    assert (code, world.committed["app"]) == (1, later)


def test_an_undo_keeps_a_topic_that_has_replaced_the_created_one(world, tmp_path, monkeypatch):
    run(["topics", "--create", "--topic", "new"], world, tmp_path)
    monkeypatch.setattr("sys.stdin", SlowUser("y\n", lambda: world.add("new", world.topics["new"].partitions)))
    _, err, code = run(["topics", "undo"], world, tmp_path)
    assert "Topic 'new' was deleted or replaced while the prompt was open" in err
    assert (code, "new" in world.topics) == (1, True)
