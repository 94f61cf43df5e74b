"""The journal finds drains and demotions, however its files are formatted."""

import json
from contextlib import closing
from pathlib import Path

import pytest

from kcli.client.model.moves import ANY, TargetReplicas
from kcli.reassignments import journal, started_moves
from kcli.reassignments.live_entry import LiveEntry
from kcli.reassignments.runs import policy


@pytest.fixture(autouse=True)
def state_directory(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))


def save(action="apply", cluster_id="here", topic="orders", **fields):
    targets = [TargetReplicas(topic, 0, (0,), (ANY,))]
    return journal.save(journal.new_entry(action, cluster_id, targets, targets, {topic: "id"})._replace(**fields))


@pytest.mark.parametrize(
    "style", [{}, {"indent": 2, "sort_keys": True}, {"separators": (",", ":")}, {"separators": (",\r\n", " :\t")}]
)
def test_drains_and_demotions_last_until_their_rollback_in_any_format(style):
    drains = [save(cordons={broker: ("*",)}) for broker in (1, 2)]
    demotions = [save(demoted=(broker,)) for broker in (3, 4, 5)]
    for entry_id in (drains[0], demotions[0]):
        save("rollback", undoes=entry_id)
    save(cluster_id="elsewhere", cordons={6: ("*",)}, demoted=(7,))
    for path in Path(journal.JOURNAL.directory).glob("*.json"):
        path.write_text(json.dumps(json.loads(path.read_text()), **style))
    assert policy.remembered_brokers("here") == {2, 4, 5}
    assert policy.demoted_after(demotions[1], "here") == {5}


@pytest.mark.parametrize("topic", ["cordons", "demoted"])
def test_a_topic_may_have_the_name_of_a_field(topic):
    save(topic=topic)
    entry_id = save(topic=topic, cordons={1: ("*",)}, demoted=(2,))
    for entries in (journal.drains_in_effect("here"), journal.demotions_in_effect("here")):
        assert [entry.id for entry in entries] == [entry_id]


def test_a_corrupt_drain_does_not_hide_the_others():
    corrupt_id, _ = (save(cordons={broker: ("*",)}) for broker in (1, 2))
    path = Path(journal.JOURNAL.directory, f"{corrupt_id}.json")
    path.write_text(path.read_text()[:-1])
    assert policy.remembered_brokers("here") == {2}


def test_a_run_rereads_its_entry_only_after_a_change():
    entry_id = save()
    with closing(LiveEntry(journal.JOURNAL.read(entry_id))) as live:
        assert not live.read_if_changed().stop_requested
        assert live.read_if_changed() is None
        journal.JOURNAL.complete(entry_id, stop_requested=True)
        assert live.read_if_changed().stop_requested


def test_a_killed_run_of_3_1_0_has_its_plan_and_its_started_moves():
    """`apply --batch-size 1` was killed during the first of two moves."""
    directory = Path(journal.JOURNAL.directory)
    directory.parent.mkdir(parents=True, exist_ok=True)
    Path(__file__).with_name("stored_by_3_1_0").copy(directory)
    (entry,) = journal.recent_entries("t5pKxr9SSvCJPB3Mn8JJHg")
    assert [target.topic_partition for target in entry.plan] == [("moved", 0), ("moved", 1)]
    assert started_moves.read(entry.id) == {("moved", 0)}


def test_an_entry_without_a_list_has_no_started_moves():
    assert started_moves.read(save()) == set()
