"""Deleting, resetting and electing change only what is selected, on a cluster that has at least two of everything."""

import copy
import json
import shlex

import pytest

from tests.support.fake_admin.world import Script, run
from tests.support.running.terminal import SlowUser

CLUSTER = """broker 1 2
now 1700000020000
topic orders 1:21:12 2:12:12
topic refunds 2:12:12 1:21:12
topic audit 1:21:12
log orders 0 1 10 1700000000000 1000
log orders 1 2 30 1700000000000 1000
log refunds 0 3 40 1699999990000 1000
log refunds 1 4 12 1699999990000 1000
file offsets.csv a,orders,0,7\\\\nb,refunds,1,9\\\\nc,orders,1,3"""
# The groups share one partition. Group c is never selected.
OFFSETS = ("a orders 0 5", "a orders 1 6", "b orders 1 9", "b refunds 0 7", "b refunds 1 8", "c orders 1 4")
GROUPS = {
    "consumer-groups": ("group {} Classic consumer Empty", "commit {}"),
    "streams-groups": ("streams {0} Empty\npart {0} 0 orders,refunds - -", "commit {}"),
    "share-groups": ("share {} Empty", "begin {} -"),
}
SCENARIOS = (
    "--to-earliest",
    "--to-latest",
    "--to-offset 11",
    "--shift-by 2",
    "--by-duration PT5S",
    "--to-datetime 2023-11-14T22:13:35.000",
)


def cluster(home, tool="consumer-groups"):
    home.mkdir(exist_ok=True)
    group, offset = GROUPS[tool]
    script = Script(home)
    script("\n".join([CLUSTER, *map(group.format, "abc"), *map(offset.format, OFFSETS)]))
    return script


def group_states(world):
    return copy.deepcopy({name: world.committed.get(name) or world.begins.get(name) for name in world.groups})


def leaders(world):
    return {
        f"{name}-{partition.id}": partition.leader
        for name, topic in world.topics.items()
        for partition in topic.partitions
    }


def changed(before, after):
    return {str(key) for key in before.keys() | after.keys() if before.get(key) != after.get(key)}


def succeed(line, world, home):
    out, err, code = run(shlex.split(line), world, home)
    assert code == 0, out + err


def write_partitions(home, *partitions):
    entries = [{"topic": topic, "partition": index, "offset": 6} for topic, index in partitions]
    (home / "partitions.json").write_text(json.dumps({"partitions": entries}))


@pytest.mark.parametrize(
    ("tool", "action"),
    [
        *(("consumer-groups", f"--reset-offsets --execute --all-topics {scenario}") for scenario in SCENARIOS),
        *(("streams-groups", f"--reset-offsets --execute --all-input-topics {scenario}") for scenario in SCENARIOS),
        ("consumer-groups", "--reset-offsets --execute --from-file offsets.csv"),
        *((tool, "--delete") for tool in GROUPS),
    ],
)
def test_changing_groups_together_equals_changing_each(tool, action, tmp_path):
    together, separately = (cluster(tmp_path / name, tool).world for name in ("together", "separately"))
    succeed(f"{tool} {action} --group a --group b", together, tmp_path / "together")
    for group in "ab":
        before = group_states(separately)
        succeed(f"{tool} {action} --group {group}", separately, tmp_path / "separately")
        assert changed(before, group_states(separately)) == {group}
    assert group_states(together) == group_states(separately)


@pytest.mark.parametrize("action", ["--delete-offsets", "--reset-offsets --to-latest --execute"])
@pytest.mark.parametrize(
    ("tool", "selectors", "partitions"),
    [
        ("consumer-groups", "--topic orders:1 --topic refunds:0", {"orders-1", "refunds-0"}),
        ("streams-groups", "--input-topic orders:1 --input-topic refunds:0", {"orders-1", "refunds-0"}),
        ("share-groups", "--topic refunds", {"refunds-0", "refunds-1"}),
    ],
)
def test_only_the_selected_offsets_of_the_selected_group_change(tool, action, selectors, partitions, tmp_path):
    world = cluster(tmp_path, tool).world
    before = group_states(world)
    succeed(f"{tool} {action} --group b {selectors}", world, tmp_path)
    after = group_states(world)
    assert (changed(before, after), changed(before["b"], after["b"])) == ({"b"}, partitions)


@pytest.mark.parametrize("tool", ["consumer-groups", "share-groups"])
def test_a_group_that_is_not_in_the_file_is_reported_beside_json(tool, tmp_path):
    script = cluster(tmp_path, tool)
    output = script(
        f"file b.csv b,orders,0,7\nkcli {tool} --reset-offsets --group a --from-file b.csv --execute --json"
    )
    assert output.endswith("! No reset plan for group a found.\nexit 1")


@pytest.mark.parametrize(
    ("selectors", "starts"),
    [
        ("orders --before latest", [10, 30, 3, 4]),
        ("orders refunds --before -5s", [10, 15, 25, 12]),
        ("orders refunds --partition 1 --before-offset 6", [1, 6, 3, 6]),
        ("--offset-json-file partitions.json", [1, 6, 6, 4]),
    ],
)
def test_each_selected_partition_loses_only_its_own_old_records(selectors, starts, tmp_path):
    world = cluster(tmp_path).world
    write_partitions(tmp_path, ("orders", 1), ("refunds", 0))
    succeed(f"delete-records {selectors}", world, tmp_path)
    assert [log.start for log in world.logs.values()] == starts


@pytest.mark.parametrize("action", ["delete", "alter --partitions 5"])
@pytest.mark.parametrize(
    "selectors", ["a.*", "refunds,a.*", "a.*|refunds", "a.*,missing", "refunds a.*", "a.* refunds"]
)
def test_adding_a_name_to_an_expression_never_removes_the_prompt(action, selectors, tmp_path, monkeypatch):
    """The topics are empty, so only the expression is a reason to ask."""
    world = cluster(tmp_path).world
    world.logs.clear()
    before = dict(world.topics)
    monkeypatch.setattr("sys.stdin", SlowUser("n\n"))
    _, err, code = run(["topics", *action.split(), *selectors.split()], world, tmp_path)
    assert ("[y/N]" in err, code, world.topics) == (True, 1, before)


@pytest.mark.parametrize("batches", ["", "--batch-size 1 --batch-pause-ms 0"])
@pytest.mark.parametrize(
    ("selectors", "partitions"),
    [
        ("orders audit", {"orders-0", "orders-1", "audit-0"}),
        ("orders refunds -p 1", {"orders-1", "refunds-1"}),
        ("--path-to-json-file partitions.json", {"orders-1", "refunds-0"}),
    ],
)
def test_a_preferred_election_changes_only_the_selected_leaders(selectors, partitions, batches, tmp_path):
    world = cluster(tmp_path).world
    write_partitions(tmp_path, ("orders", 1), ("refunds", 0))
    before = leaders(world)
    succeed(f"leader-election preferred {selectors} {batches}", world, tmp_path)
    assert changed(before, leaders(world)) == partitions


@pytest.mark.parametrize("batches", ["", "--batch-size 1 --batch-pause-ms 0"])
@pytest.mark.parametrize("selectors", ["--all", "a b", "a b -p 0,1", "--path-to-json-file partitions.json"])
def test_an_unclean_election_changes_only_the_previewed_partitions(selectors, batches, tmp_path, monkeypatch):
    """During the prompt, a-1 loses its leader, and a stale replica of b-1 returns."""
    script = Script(tmp_path)
    script("broker 1 2 3\ntopic a -:51:5 3:31:3\ntopic b -:52:5 -:54:5")
    write_partitions(tmp_path, ("a", 0), ("a", 1), ("b", 0), ("b", 1))

    def change_brokers():
        topic_id = script.world.topics["a"].id
        script("broker 3 gone\nbroker 4\ntopic a -:51:5 -:31:3")
        script.world.topics["a"] = script.world.topics["a"]._replace(id=topic_id)

    monkeypatch.setattr("sys.stdin", SlowUser("y\n", change_brokers))
    script(f"kcli leader-election unclean {selectors} {batches}")
    assert leaders(script.world) == {"a-0": 1, "a-1": None, "b-0": 2, "b-1": None}
