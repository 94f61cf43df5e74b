"""kcli history and kcli undo, across the journals of several tools."""

import json
import os
import shlex
from pathlib import Path

import pytest

from kcli.changes.undo import DIFFERS
from kcli_protocol.errors import ErrorCode
from tests.support.fake_admin.world import Script, run
from tests.support.project.schemas import validate

SCHEMAS = Path(__file__).parents[4] / "schemas/output"
CLUSTER = """\
broker 1 2 3
topic orders 1:12:12
log orders 0 0 20
group billing Classic consumer Empty
commit billing orders 0 12"""


@pytest.fixture
def kcli(tmp_path):
    """Return a function that runs a command line on an in-memory cluster, and validates and parses --json output."""
    script = Script(tmp_path)
    script(CLUSTER)

    def call(line):
        out, err, code = run(shlex.split(line), script.world, tmp_path)
        if line.endswith("--json"):
            out = json.loads(out)
            validate(out, json.loads((SCHEMAS / f"{line.split()[0]}.schema.json").read_text()))
        return out, err, code

    call.script = script
    return call


def make_changes(kcli):
    for line in (
        "topics create refunds",
        "consumer-groups reset-offsets billing -t orders --to-earliest --execute",
        "configs alter orders --add-config segment.ms=1h",
    ):
        assert kcli(line)[2] == 0


def history(kcli):
    return kcli("history --json")[0]["changes"]


def journal_file(tmp_path, change):
    (path,) = tmp_path.glob(f"*/journal/{change['tool']}/{change['id']}.json")
    return path


def test_changes_within_one_second_get_distinct_ids_and_list_newest_first(kcli):
    assert kcli("history") == ("Nothing was changed from here.\n", "", 0)
    make_changes(kcli)
    changes = history(kcli)
    assert [(change["tool"], change["summary"]) for change in changes] == [
        ("configs", "alter topic orders: segment.ms not set -> 3600000"),
        ("consumer-groups", "reset-offsets of billing: orders-0 12 -> 0"),
        ("topics", "created refunds"),
    ]
    assert len({change["id"] for change in changes}) == 3
    rows = [line.split()[:2] for line in kcli("history --last 1")[0].splitlines()]
    assert rows == [["ID", "TOOL"], [changes[0]["id"], "configs"]]


def test_undo_reverts_the_last_change_once_and_suggests_the_previous_one(kcli):
    make_changes(kcli)
    configs, reset, _ = history(kcli)
    assert kcli("undo --dry-run")[0].endswith("Nothing was changed.\n")
    assert len(history(kcli)) == 3
    undone = kcli("undo --json")[0]
    assert (undone["tool"], undone["id"], undone["result"]["changed"]) == ("configs", configs["id"], True)
    assert "segment.ms" not in kcli("configs describe orders")[0]

    out, err, code = kcli("undo --json")
    assert (out, code) == ({"tool": None, "id": None, "result": None}, 0)
    assert err.splitlines()[-1] == f"To undo that as well: kcli undo {reset['id']}"
    assert kcli(f"undo {reset['id']}")[0].splitlines()[-1] == "billing  orders-0: 0 -> 12"
    assert [change["undone"] for change in history(kcli)] == [False, False, True, True, False]


def test_reassignments_of_a_manifest_are_not_listed_as_separate_changes(kcli, tmp_path):
    kcli.script.world.steps = 1
    (tmp_path / "kafka.yaml").write_text("topics: {orders: {partitions: 1, replicas: 3}}")
    assert kcli("manifest apply kafka.yaml --yes --interval 1ms")[2] == 0
    assert len(kcli("reassign history")[0].splitlines()) == 1
    assert [change["tool"] for change in history(kcli)] == ["manifest"]
    assert kcli("undo --dry-run --json")[0]["tool"] == "manifest"


def test_changes_of_another_cluster_are_listed_and_not_undone(kcli, tmp_path):
    make_changes(kcli)
    newest = history(kcli)[0]
    path = journal_file(tmp_path, newest)
    path.write_text(json.dumps(json.loads(path.read_text()) | {"cluster_id": "other"}))
    assert kcli("history")[0].split()[:4] == ["ID", "CLUSTER", "TOOL", "CHANGE"]
    assert len(kcli("history -b localhost:9092 --json")[0]["changes"]) == 2
    assert kcli("undo --dry-run --json")[0]["tool"] == "consumer-groups"
    _, err, code = kcli(f"undo {newest['id']}")
    assert (f"The change {newest['id']} belongs to cluster other" in err, code) == (True, 1)


def test_undo_does_not_skip_an_entry_that_it_cannot_read(kcli, tmp_path):
    make_changes(kcli)
    journal_file(tmp_path, history(kcli)[0]).write_text("{")
    _, err, code = kcli("undo")
    assert (err.splitlines()[-1].startswith("It may be the most recent change."), code) == (True, 1)
    out, _, code = kcli("history --json")
    assert (len(out["changes"]), code) == (2, 1)


def test_undo_rejects_an_id_that_exists_in_the_journals_of_two_tools(kcli, tmp_path):
    make_changes(kcli)
    configs, reset, _ = history(kcli)
    path = journal_file(tmp_path, configs)
    path.rename(path.with_stem(reset["id"]))
    _, err, code = kcli(f"undo {reset['id']}")
    assert (err.splitlines()[1:], code) == (["Write 'configs' or 'consumer-groups' before 'undo'."], 1)


def test_changes_with_per_tool_ids_of_an_earlier_release_keep_their_order(kcli, tmp_path):
    for line in ("topics create a", "topics create b", "configs alter orders --add-config segment.ms=1h"):
        kcli(line)
    for seconds, (change, suffix) in enumerate(zip(reversed(history(kcli)), ("", "-2", ""), strict=True)):
        path = journal_file(tmp_path, change)
        os.utime(path.rename(path.with_stem(f"20260131-120000{suffix}")), (seconds, seconds))
    assert [change["summary"][:9] for change in history(kcli)] == ["alter top", "created b", "created a"]
    assert kcli("undo --dry-run --json")[0]["tool"] == "configs"


def test_change_whose_undo_was_undone_is_not_listed_as_undone(kcli):
    kcli("configs alter orders --add-config segment.ms=1h")
    kcli("undo")
    kcli(f"undo {history(kcli)[0]['id']}")
    assert [change["undone"] for change in history(kcli)] == [False, True, False]
    kcli("undo")
    assert [change["undone"] for change in history(kcli)] == [False, True, False, True]


def test_undo_warns_that_it_overwrites_another_clients_later_config_change(kcli, tmp_path):
    kcli("configs alter orders --add-config segment.ms=1h")
    assert "changed again" not in kcli("undo --dry-run")[1]
    kcli("configs alter orders --add-config segment.ms=2h")
    foreign, own = history(kcli)
    journal_file(tmp_path, foreign).unlink()
    warning = f"segment.ms was changed again after {own['id']}. The undo overwrites that later value."
    assert kcli("undo --dry-run")[1].splitlines()[-1] == warning


def test_a_script_undoes_its_own_changes_newest_first_without_yes(kcli):
    before = kcli("configs describe orders")
    first = kcli("configs alter orders segment.ms=1h --json")[0]["journal"]
    kcli("configs alter orders segment.ms=2h")
    assert (kcli("undo")[2], kcli(f"undo {first}")[2], kcli("configs describe orders")) == (0, 0, before)


def test_json_output_has_the_journal_id_or_null_if_nothing_changed(kcli):
    line = "configs alter orders --add-config segment.ms=1h --json"
    assert kcli(line)[0]["journal"] == history(kcli)[0]["id"]
    assert kcli(line)[0]["journal"] is None


def test_undo_lists_a_secret_that_it_cannot_restore(kcli):
    kcli.script("set 1 super.users=User:ann")
    kcli("configs alter --broker 1 --add-config log.cleaner.threads=2,super.users=User:bob")
    _, err, code = kcli("undo")
    assert err.endswith(f"{DIFFERS}\n  super.users, whose previous value is secret or could not be read\n")
    assert (code, [change["partlyUndone"] for change in history(kcli)]) == (0, [False, True])


def test_undo_does_not_mistake_a_recreated_topic_for_the_deleted_one(kcli):
    kcli("topics create users --partitions 12 --replication-factor 1 --config cleanup.policy=compact")
    kcli("topics --delete --topic users|orders")
    kcli.script("topic users 1:1:1")
    kcli.script.world.configs["users"].clear()
    out, err, code = kcli("undo")
    assert (out, code) == ("Created topic orders, without records.\n", 1)
    assert err.splitlines()[-1] == (
        "  topic users (12 partitions, replication factor 1, cleanup.policy=compact): "
        "another topic has this name (1 partition, replication factor 1)"
    )
    assert kcli("history")[0].splitlines()[2].endswith("(partly undone)")


def test_history_orders_a_resumed_manifest_apply_by_the_time_of_its_last_run(kcli, tmp_path):
    (tmp_path / "kafka.yaml").write_text("topics: {refunds: {partitions: 1}}\nacls: {billing: [read refunds]}")
    kcli.script.world.rejections["create_acls"] = ErrorCode.POLICY_VIOLATION
    assert kcli("manifest apply kafka.yaml --yes")[2] == 1
    kcli("configs alter orders --add-config segment.ms=1h")
    assert kcli("manifest apply kafka.yaml --yes")[2] == 0
    assert [change["tool"] for change in history(kcli)] == ["manifest", "configs"]
    assert kcli("undo --dry-run --json")[0]["tool"] == "manifest"


def test_unreadable_journal_directory_does_not_hide_the_other_journals(kcli, tmp_path):
    make_changes(kcli)
    unlistable = journal_file(tmp_path, history(kcli)[0]).parent.with_name("acls")
    unlistable.touch()
    os.utime(unlistable, (0, 0))
    out, err, code = kcli("history --json")
    assert (len(out["changes"]), f"Cannot read {unlistable}" in err, code) == (3, True, 1)
    assert kcli("undo --json")[0]["tool"] == "configs"
