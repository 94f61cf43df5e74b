"""Every `undo` behaves alike, and reads the journals of older versions."""

import json
from pathlib import Path

import pytest

from tests.support.fake_admin.world import Script, World, run
from tests.support.running.terminal import TerminalText

WORLD = """\
broker 1
topic t 1:1:1
log t 0 0 9
set t retention.ms=1000
acl TOPIC t User:ann READ
group app Classic consumer Empty
commit app t 0 3
group queue Share share Empty
begin queue t 0 3"""
# For each tool: a command that makes a change, and text that its undo must print.
CHANGES = {
    "acls": ("--add --allow-principal User:bob --operation Write --topic t", "User:bob"),
    "configs": ("--alter --topic t --add-config retention.ms=5000", "retention.ms: 5000 -> 1000"),
    "consumer-groups": ("--reset-offsets --group app --topic t --to-latest --execute", "t-0: 9 -> 3"),
    "share-groups": ("--reset-offsets --group queue --topic t --to-latest --execute", "t"),
    "features": ("disable --feature share.version", "share.version"),
}


@pytest.fixture
def world(tmp_path: Path) -> World:
    script = Script(tmp_path)
    script(WORLD)
    return script.world


def state(world: World) -> object:
    starts = {partition: start and start.offset for partition, start in world.begins["queue"].items()}
    return {*world.acls}, {**world.configs["t"]}, {**world.committed["app"]}, starts, {**world.features}


@pytest.mark.parametrize("tool", CHANGES)
def test_the_last_change_is_undone_once(tool: str, world: World, tmp_path: Path) -> None:
    change, shown = CHANGES[tool]
    before = state(world)
    assert run([tool, *change.split()], world, tmp_path)[2] == 0
    after = state(world)
    assert after != before
    out, err, code = run([tool, "undo"], world, tmp_path)
    assert (shown in out, err, code) == (True, "", 0)
    assert state(world) == before
    out, err, code = run([tool, "undo"], world, tmp_path)
    assert ("undone already" in err, f"kcli {tool} undo" in err, code) == (True, True, 0)
    assert state(world) == before
    out, err, code = run([tool, "history"], world, tmp_path)
    assert (out.count("\n"), err, code) == (2, "", 0)


@pytest.mark.parametrize("tool", CHANGES)
def test_undo_prompts_for_confirmation_on_a_terminal(
    tool: str, world: World, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    change, shown = CHANGES[tool]
    run([tool, *change.split()], world, tmp_path)
    after = state(world)
    monkeypatch.setattr("sys.stdin", TerminalText("n\n"))
    _, err, code = run([tool, "undo"], world, tmp_path)
    assert (shown in err, err.endswith("Nothing was changed.\n"), code) == (True, True, 1)
    assert state(world) == after


ENTRY = {"cluster_id": "world", "when": "2026-01-02T03:04:05Z"}
ACL = {"resourceType": "TOPIC", "resourceName": "t", "patternType": "LITERAL", "host": "*", "permissionType": "ALLOW"}
OFFSET = {"group": "app", "topic": "t", "partition": 0, "leaderEpoch": -1, "metadata": ""}
OLD = {
    "acls": {"what": "remove", "former": [{**ACL, "principal": "User:eve", "operation": "READ"}]},
    "configs": {"what": "alter", "types": ["topics"], "names": ["t"], "former": {"retention.ms": "7"}},
    "consumer-groups": {"what": "reset-offsets", "former": [{**OFFSET, "offset": 7}]},
    "share-groups": {
        "what": "reset-offsets",
        "former": [{"group": "queue", "topic": "t", "partition": 0, "startOffset": 7}],
    },
    "features": {"what": "disable", "former": {"share.version": 0}},
}


@pytest.mark.parametrize("tool", OLD)
def test_journal_entries_from_version_0_2_can_be_undone(tool: str, world: World, tmp_path: Path) -> None:
    directory = tmp_path / "kcli-kafka/journal" / tool
    directory.mkdir(parents=True)
    (directory / "20260102-030405.json").write_text(json.dumps({**ENTRY, **OLD[tool]}))
    before = state(world)
    assert run([tool, "history"], world, tmp_path)[2] == 0
    unchecked = "Without topic ids, kcli cannot check whether topic t was replaced after 20260102-030405.\n"
    assert run([tool, "undo"], world, tmp_path)[1:] == ("" if tool in ("acls", "features") else unchecked, 0)
    assert state(world) != before


RATE, REPLICAS = "leader.replication.throttled.rate", "leader.replication.throttled.replicas"
CLAIM = {"former": None, "previous": None, "borrowed": None}
REFILL_ENTRY_OF_2_0 = {
    **ENTRY,
    "what": "throttle",
    "topic_ids": {"orders": "AAAAAAAAAAAAAAAAAAAAAQ"},
    "undoes": None,
    "types": ["brokers"],
    "names": ["2"],
    "former": {f"broker/1/{RATE}": "7000", f"topic/orders/{REPLICAS}": None},
    "new": {f"broker/1/{RATE}": "50000000", f"topic/orders/{REPLICAS}": "0:1"},
    "refill_throttle": {
        "brokers": [2],
        "claims": [
            CLAIM
            | {
                "kind": "broker",
                "name": "1",
                "config": RATE,
                "value": "50000000",
                "former": "7000",
                "previous": "7000",
            },
            CLAIM | {"kind": "topic", "name": "orders", "config": REPLICAS, "value": "0:1"},
        ],
    },
    "outcome": "done",
}


@pytest.mark.parametrize("line", ["configs undo", "reassign unthrottle --broker 2"])
def test_a_refill_throttle_that_version_2_0_has_recorded_can_be_ended(line: str, tmp_path: Path) -> None:
    script = Script(tmp_path)
    script(f"broker 1 2\ntopic orders 1:12:12\nset 1 {RATE}=50000000\nset orders {REPLICAS}=0:1")
    directory = tmp_path / "kcli-kafka/journal/configs"
    directory.mkdir(parents=True)
    (directory / "20260102-030405.json").write_text(json.dumps(REFILL_ENTRY_OF_2_0))
    assert run(line.split(), script.world, tmp_path)[2] == 0
    assert (script.world.configs["1"], script.world.configs["orders"]) == ({RATE: "7000"}, {})
