"""`manifest apply` and `undo` with concurrent changes, rejected requests, and kills of kcli."""

import copy
import json
import re
import shutil
import sys

import pytest

from kcli.client.model import TopicPartition
from kcli.errors import Failure
from kcli.manifests import execution, journal
from kcli.manifests.plan import undo
from kcli.manifests.plan.access import AccessChange, Use, own_losses, warnings
from kcli.manifests.plan.diff import make_plan
from tests.support.fake_admin.world import World, run
from tests.support.running.terminal import TerminalText
from tests.support.sample_data.manifest_texts import read
from tests.unit.kcli.commands.manifest.conftest import Place

BEFORE = """topic orders 1:1:1 2:2:2
    set orders segment.ms=1000
    topic old 1:1:1
    acl TOPIC orders User:ann READ"""
MANIFEST = """\
manages: {topics: ["*"], users: ["*"]}
topics:
  orders: {replicas: 2, segment.ms: 2s}
  new: {partitions: 2}
acls:
  ann: [read orders*, deny all old]
users:
  ann: {scram-sha-512: "${PASSWORD}"}
quotas:
  ann: {producer: 1MB/s}
"""
APPLY = ("apply", "kafka.yaml", "--prune", "--yes", "--interval", "1", "--throttle", "1MB")
UNDO = ("undo", "--yes", "--interval", "1")
WRITES = (
    "create_topics",
    "alter_partition_reassignments",
    "incremental_alter_configs",
    "create_acls",
    "delete_acls",
    "delete_topics",
)


@pytest.fixture(autouse=True)
def _prepare(place, monkeypatch):
    monkeypatch.setenv("PASSWORD", "sesame")
    monkeypatch.setattr(execution, "READ_BACK_S", 0)
    place.script(BEFORE)
    place.write(MANIFEST)


def before_each_request(world, action):
    """Call `action` with the admin method's name before each request, to simulate concurrent changes."""

    def called(method):
        World._called(world, method)
        action(method)

    world._called = called


def freeze(place, other):
    """Copy the cluster and the journal of `place` to `other`, as a kill of kcli would leave them now."""
    vars(other.world).update(copy.deepcopy({name: v for name, v in vars(place.world).items() if name != "_called"}))
    shutil.copytree(place.home, other.home, dirs_exist_ok=True)


def has_throttles(place):
    return any("throttle" in name for configs in place.world.configs.values() for name in configs)


def when_creating_acls(place, lines):
    """Run script lines when ACLs are created: after topics and their configs, and before anything is deleted."""
    before_each_request(place.world, lambda method: method == "create_acls" and place.script(lines))


def after_the_plan(place, lines):
    def action(method):
        if method == "incremental_alter_configs":  # the last validation
            del place.world._called
            place.script(lines)

    before_each_request(place.world, action)


def test_apply_makes_changes_in_a_safe_order_as_one_journal_entry(place):
    result = place.data(*APPLY)
    assert [change["step"] for change in result["made"]] == [
        "create-topics",
        "add-replicas",
        "topic-settings",
        "set-quotas",
        "deny",
        "grant",
        "set-passwords",
        "revoke",
        "delete-topics",
    ]
    assert [(run["id"], run["outcome"]) for run in place.data("history")["changes"]] == [(result["journal"], "done")]
    assert place.data("diff", "kafka.yaml")["equal"]


def test_diff_and_a_dry_run_change_nothing(place):
    before = place.manifest("export")
    place.world.requests.clear()
    assert place.manifest("diff", "kafka.yaml")[2] == 2
    assert {*place.world.requests}.isdisjoint(WRITES)
    assert place.data(*APPLY, "--dry-run")["outcome"] == "dry-run"
    assert place.manifest("export") == before
    assert place.data("history")["changes"] == []


@pytest.mark.parametrize(
    ("lines", "message"),
    [
        ("set orders segment.ms=5000", "topic orders: segment.ms was 1s, and is now 5s"),
        ("topic new 1:1:1", "topic new was created"),
        ("topic old 1:1:1", "topic old was deleted and created again"),
        ("log old 0 0 1", "topic old was empty but may now contain records"),
    ],
)
def test_apply_stops_when_another_client_changed_the_same_resource(place, lines, message):
    after_the_plan(place, lines)
    _, error, code = place.manifest(*APPLY)
    assert code == 1
    assert f"Somebody else has changed the cluster since the plan was made:\n  {message}\n" in error
    assert "old" in place.world.topics
    assert place.manifest(*APPLY)[2] == 0


def test_undo_reverts_only_the_manifests_configs_after_a_concurrent_config_change(place):
    after_the_plan(place, "set orders segment.ms=2000 flush.ms=7")
    assert "topic-settings" in [change["step"] for change in place.data(*APPLY)["made"]]
    assert place.manifest(*UNDO)[2] == 0
    assert place.world.configs["orders"] == {"segment.ms": "1000", "flush.ms": "7"}


def test_apply_warns_if_an_acknowledged_change_is_not_visible_yet(place):
    when_creating_acls(place, "set orders segment.ms=1000")
    _, error, code = place.manifest(*APPLY)
    assert (code, "does not report it yet for topic orders" in error) == (0, True)


def test_no_acl_is_revoked_after_create_acls_was_rejected(place):
    acls = {*place.world.acls}
    place.script("refuse 31 create_acls")
    assert place.data(*APPLY)["outcome"] == "stopped"
    assert (place.world.acls, "old" in place.world.topics) == (acls, True)


@pytest.mark.parametrize("command", [APPLY, UNDO], ids=["apply", "undo"])
@pytest.mark.slow
def test_the_same_command_continues_after_a_kill_at_any_change(place, tmp_path_factory, command):
    """The kills are just before each change, and just after it."""
    original = place.manifest("export")
    if command == UNDO:
        place.manifest(*APPLY)
    moments = list[Place]()

    def remember(method):
        if method in WRITES or place.world.requests[-2] in WRITES:
            moments.append(Place(tmp_path_factory.mktemp("killed")))
            freeze(place, moments[-1])

    before_each_request(place.world, remember)
    assert place.manifest(*command)[2] == 0
    assert len(moments) >= 10
    for killed in moments:
        assert killed.manifest(*command)[2] == 0
        assert not has_throttles(killed)
        if command == APPLY:
            assert killed.manifest("diff", "kafka.yaml")[2] == 0
            assert killed.manifest(*UNDO)[2] == 0
        assert killed.manifest("export") == original
        assert [run["outcome"] for run in killed.data("history")["changes"]] == ["done", "done"]


def test_undo_waits_for_the_moves_of_a_killed_run_and_clears_their_throttles(place, tmp_path_factory):
    killed = Place(tmp_path_factory.mktemp("killed"))
    before_each_request(place.world, lambda _: place.world.moves and not killed.world.topics and freeze(place, killed))
    place.manifest(*APPLY)
    killed.script("steps 1000")
    assert killed.data(*UNDO)["refusals"] == [
        "The replicas of orders are still being reassigned. Wait for that to finish."
    ]
    killed.script("finish\nsteps 2")
    assert killed.manifest(*UNDO)[2] == 0
    assert [len(partition.replicas) for partition in killed.world.topics["orders"].partitions] == [1, 1]
    assert not has_throttles(killed)


GROW = ("apply", "kafka.yaml", "--interval", "1", "--throttle", "1MB")
RATES = ("leader.replication.throttled.rate", "follower.replication.throttled.rate")


class Answer(TerminalText):
    """Says yes at the prompt, after `meanwhile` has happened."""

    def __init__(self, meanwhile):
        super().__init__("y\n")
        self._meanwhile = meanwhile

    def readline(self, *arguments):
        self._meanwhile()
        return super().readline(*arguments)


def killed_while_moving(place, tmp_path_factory, command):
    killed = Place(tmp_path_factory.mktemp("killed"))
    before_each_request(place.world, lambda _: place.world.moves and not killed.world.topics and freeze(place, killed))
    place.manifest(*command, "--yes")
    killed.script("steps never")
    return killed


@pytest.fixture
def growing(place, tmp_path_factory):
    """A cluster on which `apply` was killed while it took the three partitions of t from one replica to three."""
    place.script("broker 1 2 3 4\ntopic t 1:1:1 1:1:1 1:1:1")
    place.write("topics: {t: {replicas: 3}}")
    return killed_while_moving(place, tmp_path_factory, GROW)


def replica_counts(place):
    return [len(partition.replicas) for partition in place.world.topics["t"].partitions]


def move(place, partition, replicas):
    place.world.alter_partition_reassignments({TopicPartition(*partition): replicas})


def finish(place, *indexes):
    for index in indexes:
        place.world.finish(TopicPartition("t", index))


@pytest.mark.parametrize(("before", "at_prompt"), [((), (0,)), ((0,), (1,)), ((), (0, 1, 2))])
def test_a_resumed_run_continues_if_its_moves_end_during_the_prompt(growing, monkeypatch, before, at_prompt):
    finish(growing, *before)
    monkeypatch.setattr(sys, "stdin", Answer(lambda: (finish(growing, *at_prompt), growing.script("steps 8"))))
    assert growing.manifest(*GROW)[2] == 0
    assert (replica_counts(growing), growing.world.moves, has_throttles(growing)) == ([3, 3, 3], {}, False)
    assert growing.manifest(*UNDO)[2] == 0
    assert replica_counts(growing) == [1, 1, 1]


def test_a_resumed_undo_continues_if_a_move_ends_during_the_prompt(place, tmp_path_factory, monkeypatch):
    place.script("topic t 1:12:12 1:12:12")
    place.write("topics: {t: {replicas: 1}}")
    place.manifest(*GROW, "--yes")
    undo = ("undo", *GROW[2:])
    killed = killed_while_moving(place, tmp_path_factory, undo)
    monkeypatch.setattr(sys, "stdin", Answer(lambda: (finish(killed, 0), killed.script("steps 20"))))
    assert killed.manifest(*undo)[2] == 0
    assert (replica_counts(killed), killed.world.moves, has_throttles(killed)) == ([2, 2], {}, False)


@pytest.mark.parametrize(("own", "shown"), [((), "1..2"), ((0,), "1..3")])
def test_a_colleagues_other_replication_factor_is_a_conflict(growing, monkeypatch, own, shown):
    def meanwhile():
        move(growing, ("t", 1), (1, 2))
        finish(growing, *own, 1)

    monkeypatch.setattr(sys, "stdin", Answer(meanwhile))
    _, error, code = growing.manifest(*GROW)
    assert f"topic t: replicas was 1, and is now {shown}\n" in error
    assert (code, replica_counts(growing)[1]) == (1, 2)


@pytest.mark.parametrize(
    ("options", "sentence"),
    [
        ((), "Throttle: none. To limit the copying, run the plan with --throttle 50MB."),
        (("--throttle", "1MB"), "Throttle: 1.0 MB/s for each broker."),
        (("--throttle", "auto"), "Throttle: automatic."),
    ],
)
def test_a_plan_that_copies_replicas_names_its_throttle(place, options, sentence):
    place.script("topic t 1:1:1")
    place.write("topics: {t: {replicas: 2}}")
    assert sentence in place.manifest("apply", "kafka.yaml", "--dry-run", *options)[0].splitlines()
    assert "Throttle" not in place.manifest("diff", "kafka.yaml")[0]


def test_only_the_undo_of_a_lower_replication_factor_names_a_throttle(place):
    place.script("topic t 1:12:12")
    place.write("topics: {t: {replicas: 1}}")
    assert "Throttle" not in place.manifest(*GROW, "--yes")[0]
    assert "Throttle: 1.0 MB/s for each broker." in place.manifest(*UNDO, "--throttle", "1MB")[0].splitlines()


def test_a_first_run_does_not_take_a_colleagues_replica_for_its_own_progress(place, monkeypatch):
    place.script("topic t 1:1:1 2:2:2")
    place.write("topics: {t: {replicas: 2}}")
    monkeypatch.setattr(sys, "stdin", Answer(lambda: (move(place, ("t", 0), (1, 2)), finish(place, 0))))
    _, error, code = place.manifest(*GROW)
    assert ("topic t: replicas was 1, and is now 1..2\n" in error, code) == (True, 1)
    place.manifest(*UNDO)
    assert replica_counts(place) == [2, 1]
    assert (place.manifest(*GROW, "--yes")[2], replica_counts(place)) == (0, [2, 2])


@pytest.mark.parametrize("indexes", [(0,), (0, 1)])
def test_undo_keeps_the_replicas_that_a_colleague_was_adding(place, indexes):
    place.script("topic t 1:1:1 1:1:1\nsteps 60")
    place.write("topics: {t: {replicas: 2, segment.ms: 2s}}")
    for index in indexes:
        move(place, ("t", index), (1, 2))
    _, error, code = place.manifest(*GROW, "--yes")
    assert (code, "so undo will not restore it" in error) == (0, True)
    assert place.manifest(*UNDO)[2] == 0
    assert (replica_counts(place), "segment.ms" in place.world.configs["t"]) == ([2, 2], False)


@pytest.mark.parametrize("ended", [(), (1,), (0, 1, 2)])
def test_undo_keeps_the_replicas_that_a_colleague_adds_while_a_resumed_run_asks(growing, monkeypatch, ended):
    def meanwhile():
        own = growing.world.moves[TopicPartition("t", 1)]
        move(growing, ("t", 1), next(other for other in ((1, 2, 3), (1, 2, 4)) if {*other} != {*own.target}))
        finish(growing, *ended)
        growing.script("steps 8")

    monkeypatch.setattr(sys, "stdin", Answer(meanwhile))
    assert growing.manifest(*GROW)[2] == 0
    assert "different numbers of replicas, 1..3" in growing.data(*UNDO)["notes"][0]
    assert replica_counts(growing) == [3, 3, 3]


def test_a_topic_that_is_deleted_before_its_replicas_change_is_a_conflict(growing, monkeypatch):
    monkeypatch.setattr(sys, "stdin", Answer(lambda: (finish(growing, 0, 1, 2), growing.world.topics.pop("t"))))
    _, error, code = growing.manifest(*GROW)
    assert (code, "topic t was deleted\n" in error) == (1, True)


def test_a_resumed_run_leaves_no_throttle_whenever_its_last_moves_end(growing, tmp_path_factory):
    for polls in range(1, 12):
        resumed = Place(tmp_path_factory.mktemp("resumed"))
        freeze(growing, resumed)
        resumed.world.lasts = polls
        assert (resumed.manifest(*GROW, "--yes")[2], has_throttles(resumed)) == (0, False), polls


def test_a_resumed_run_clears_the_throttles_of_ended_moves_even_if_it_then_fails(place, tmp_path_factory):
    killed = killed_while_moving(place, tmp_path_factory, APPLY)
    killed.script("finish\nrefuse 31 create_acls")
    assert (killed.data(*APPLY)["outcome"], has_throttles(killed)) == ("stopped", False)


def throttles(place):
    configs = {
        owner: {name: values[name] for name in values if "throttle" in name}
        for owner, values in place.world.configs.items()
    }
    return {owner: values for owner, values in configs.items() if values}


def test_a_resumed_run_clears_its_throttles_and_keeps_a_colleagues_and_a_permanent_one(place, tmp_path_factory):
    place.script("broker 1 2 3\ntopic t 1:1:1")
    place.world.configs["3"] = dict.fromkeys(RATES, "777")
    place.write("topics: {t: {replicas: 3}}")
    killed = killed_while_moving(place, tmp_path_factory, GROW)
    finish(killed, 0)
    move(killed, ("old", 0), (1, 2))
    lists = {"leader.replication.throttled.replicas": "0:1", "follower.replication.throttled.replicas": "0:2"}
    killed.world.configs["old"] = dict(lists)
    _, error, code = killed.manifest(*GROW, "--yes")
    assert (code, error.count("kcli reassign unthrottle --leftovers")) == (0, 1)
    shared = dict.fromkeys(RATES, "01000000")
    assert throttles(killed) == {"old": lists, "1": shared, "2": shared, "3": dict.fromkeys(RATES, "777")}


@pytest.mark.parametrize("permanent", ["*", "1:3"])
def test_permanent_throttles_survive_a_colleague_who_executes_and_applies_the_moves(place, tmp_path_factory, permanent):
    place.script("topic t 1:1:1 1:13:13")
    place.world.configs["t"] = {"follower.replication.throttled.replicas": permanent}
    place.world.configs["1"] = dict.fromkeys(RATES, "7770000")
    before = throttles(place)
    place.write("topics: {t: {replicas: 2}}")
    killed = killed_while_moving(place, tmp_path_factory, GROW)
    (target,) = (list(each.target) for each in killed.world.moves.values())
    home = tmp_path_factory.mktemp("colleague")
    plan = {"version": 1, "partitions": [{"topic": "t", "partition": 0, "replicas": target}]}
    (home / "plan.json").write_text(json.dumps(plan))
    assert run(["reassign", "execute", "plan.json", "--throttle", "5MB", "--additional"], killed.world, home)[2] == 0
    killed.script("steps 20")
    assert run(["reassign", "apply", "plan.json", "--yes", "--interval", "1"], killed.world, home)[2] == 0
    assert (killed.manifest(*GROW, "--yes")[2], throttles(killed)) == (0, before)


def test_a_resumed_run_clears_its_throttles_while_a_colleague_moves_the_same_topic(place, tmp_path_factory):
    place.script("topic t 1:1:1 1:1:1")
    place.write("topics: {t: {replicas: 2}}")
    killed = killed_while_moving(place, tmp_path_factory, GROW)
    finish(killed, 0, 1)
    first, second = killed.world.topics["t"].partitions
    move(killed, ("t", 0), second.replicas)
    assert first.replicas != second.replicas
    assert killed.manifest(*GROW, "--yes")[2] == 0
    assert {item[:3] for items in throttles(killed)["t"].values() for item in items.split(",")} == {"00:"}


def test_undo_keeps_later_changes_and_topics_with_records(place):
    place.manifest(*APPLY)
    entry = place.data("history")["changes"][0]["id"]
    place.script("set orders segment.ms=9000\nlog new 0 0 42")
    assert place.data(*UNDO)["notes"] == [
        "Cannot be restored: topic orders: segment.ms has since been changed again and remains 9s.",
        "Cannot be restored: topic old: its records and committed offsets are lost; it is recreated empty.",
        f"Stays: topic new. 'undo {entry} --prune' deletes it; that deletes 42 records.",
    ]
    assert [change["name"] for change in place.data(*UNDO, entry, "--prune")["made"]] == ["new"]


def test_undo_ignores_the_order_of_cleanup_policies_in_an_old_journal_entry(place):
    place.write("topics: {orders: {cleanup.policy: 'delete,compact'}}")
    place.manifest("apply", "kafka.yaml", "--yes")
    (entry,) = place.home.glob("kcli-kafka/journal/manifest/*.json")
    entry.write_text(entry.read_text().replace("compact,delete", "delete,compact"))
    place.manifest(*UNDO)
    assert "cleanup.policy" not in place.world.configs["orders"]


def test_undo_leaves_another_topic_of_the_same_name_alone(place):
    place.manifest(*APPLY)
    place.script("topic new 1:1:1\ntopic orders 1:12:12")
    assert {"new", "orders"}.isdisjoint(change["name"] for change in place.data(*UNDO, "--prune")["made"])


def test_passwords_are_set_only_if_missing_or_on_request_and_never_shown(place, monkeypatch):
    outputs = [*place.manifest(*APPLY, "--output", "json")[:2], place.manifest("export")[0]]
    monkeypatch.delenv("PASSWORD")
    assert place.data(*APPLY)["changes"] == []
    assert place.data(*APPLY, "--set-passwords")["refusals"] == [
        "kafka.yaml, line 8: users.ann.scram-sha-512: the variable PASSWORD is not set"
    ]
    place.write("sesame\n", "secret")
    place.write(MANIFEST.replace("${PASSWORD}", "@./secret"))
    assert [change["step"] for change in place.data(*APPLY, "--set-passwords")["made"]] == ["set-passwords"]
    outputs += [path.read_text() for path in place.home.glob("kcli-kafka/journal/*/*.json")]
    assert "sesame" not in "".join(outputs)
    assert "its previous SCRAM-SHA-512 password" in place.data(*UNDO)["notes"][0]


@pytest.mark.parametrize(("answers", "is_applied"), [("n\n", False), ("y\n\n", False), ("y\ny\n", True)])
def test_deleting_topics_with_records_needs_a_second_confirmation(place, monkeypatch, answers, is_applied):
    place.script("log old 0 100 5330")
    monkeypatch.setattr(sys, "stdin", TerminalText(answers))
    _, error, _ = place.manifest("apply", "kafka.yaml", "--prune", "--interval", "1")
    assert ("new" in place.world.topics, "old" not in place.world.topics) == (is_applied, is_applied)
    assert ("This deletes 1 topic and 5230 records:\n  topic old: " in error) == answers.startswith("y")


def test_deleting_only_empty_topics_needs_one_confirmation(place, monkeypatch):
    monkeypatch.setattr(sys, "stdin", TerminalText("y\n"))
    _, error, code = place.manifest("apply", "kafka.yaml", "--prune", "--interval", "1")
    assert (code, "old" in place.world.topics) == (0, False)
    assert re.findall(r"\[(\d)/9\]", error) == [*"123456789"]


def test_two_runs_do_not_change_one_cluster_at_once(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    with journal.only_run("a"), journal.only_run("b"), pytest.raises(Failure, match="Another"), journal.only_run("a"):
        pass


@pytest.mark.parametrize(
    ("before", "after", "expected"),
    [
        ("{ann: [read orders, group g]}", "{ann: [group g]}", ["ann, can no longer read topic orders"]),
        ("{ann: [read orders, group g]}", "{ann: [read ord*, group *]}", []),
        ("{ann: [read orders, group other]}", "{ann: []}", []),
        ("{ann: [all *, group g]}", "{ann: [all *, group g, deny read orders from 10.0.0.8]}", []),
        (
            "{ann: [all *, group g]}",
            "{ann: [all *, group g, deny group g from 10.0.0.7]}",
            ["ann, can no longer read group g"],
        ),
        ("{'*': [read orders], ann: [group g]}", "{ann: [group g]}", ["ann, can no longer read topic orders"]),
    ],
)
def test_plan_warns_about_consumer_groups_that_would_lose_access(before, after, expected):
    state = read(f"acls: {before}").resources
    plan = make_plan(read(f"manages: {{users: ['*']}}\nacls: {after}"), state, prune=True)
    member = Use("READ", "GROUP", "g", "group g", frozenset({"10.0.0.7"}))
    uses = [member, member._replace(kind="TOPIC", name="orders", group="g")]
    lines = warnings(AccessChange(state, plan.changes), uses, may_allow_without_acl=False)
    assert [*lines] == [f"group g, if authenticated as {text}." for text in expected]


def test_a_plan_warns_before_it_locks_out_its_own_user():
    plan = make_plan(read("manages: {users: [ci]}"), read("acls: {ci: [alter cluster]}").resources, prune=True)
    assert len([*own_losses("User:ci", plan.changes)]) == 1
    assert [*own_losses("User:ann", plan.changes)] == []


def test_a_value_that_a_resumed_run_changes_again_is_undone_to_its_first_value():
    def changes(old, new):
        state = read(f"topics: {{t: {{retention.ms: {old}}}}}").resources
        return make_plan(read(f"topics: {{t: {{retention.ms: {new}}}}}"), state, prune=False).changes

    record = undo.with_changes(undo.with_changes({}, changes(1000, 2000)), changes(2000, 3000))
    assert [*record.values()] == [{"retention.ms": ("1000", "3000")}]
