"""Examples of the rules for every change. `tests/campaigns/interrupted_changes` checks them on all commands."""

import copy
import json
import stat
from pathlib import Path

import pytest

from kcli.client.model.groups import CommittedOffset
from kcli.errors import BrokerError, Unreachable
from kcli_protocol.errors import ErrorCode
from tests.support.fake_admin.world import Script, run
from tests.support.running.terminal import SlowUser

WORLD = """broker 1
topic t 1:1:1 1:1:1
log t 0 0 100
set t retention.ms=1000
group app Classic consumer Empty
commit app t 0 80
commit app t 1 0
share jobs Empty
begin jobs t 0 80"""
SET_RETENTION = "configs alter t --add-config retention.ms=7d"
RESET = "consumer-groups reset-offsets app -t t:0 --to-offset 10 --execute"
ACL = "--allow-principal User:ann --operation Read --topic t"
TIMEOUT = BrokerError(ErrorCode.REQUEST_TIMED_OUT)


class Session:
    """A user with an in-memory cluster, which can be disturbed at the next call of an admin method."""

    def __init__(self, home: Path) -> None:
        self.home = home
        self.script = Script(home)
        self.script(WORLD)
        self.world = self.script.world

    def kcli(self, line: str) -> tuple[str, str, int]:
        return run(line.split(), self.world, self.home)

    def history(self) -> list[tuple[str, str, bool]]:
        changes = json.loads(self.kcli("history --json")[0])["changes"]
        return [(change["what"], change["outcome"], change["undone"]) for change in changes]

    def after_next(self, method: str, action) -> None:
        def disturbed(*arguments, **options):
            delattr(self.world, method)
            result = getattr(self.world, method)(*arguments, **options)
            action()
            return result

        setattr(self.world, method, disturbed)

    def time_out_after_work(self, method: str, *, stays_silent: bool = False) -> None:
        def fail():
            if stays_silent:
                self.world.rejections["describe_configs"] = self.world.rejections["list_group_offsets"] = TIMEOUT.code
            raise TIMEOUT

        self.after_next(method, fail)

    def lag(self, method: str) -> None:
        """Freeze this read method's results at the current state, as on a broker that lags behind the controller."""
        setattr(self.world, method, getattr(copy.deepcopy(self.world), method))

    def deny(self, method: str, code: int = ErrorCode.CLUSTER_AUTHORIZATION_FAILED) -> None:
        def reject(*arguments, **options):
            raise BrokerError(code)

        setattr(self.world, method, reject)

    def replace_topic(self) -> None:
        self.world.add("t", self.world.topics["t"].partitions)
        self.world.configs["t"] = {"retention.ms": "604800000"}
        self.world.committed["app"].clear()
        self.world.begins["jobs"].clear()

    @property
    def retention(self) -> str:
        return self.world.configs["t"]["retention.ms"]


@pytest.fixture
def session(tmp_path: Path) -> Session:
    return Session(tmp_path)


@pytest.mark.parametrize(
    "line", [SET_RETENTION, RESET, "share-groups reset-offsets jobs -t t:0 --to-offset 10 --execute"]
)
def test_undo_skips_and_reports_a_topic_that_was_replaced(session, line):
    session.kcli(line)
    session.replace_topic()
    out, err, code = session.kcli("undo")
    assert ("Topic 't' was deleted and recreated" in out + err, code) == (True, 1)
    assert (session.retention, session.world.committed["app"], session.world.begins["jobs"]) == ("604800000", {}, {})
    assert [is_undone for _, _, is_undone in session.history()] == [False]


def test_topic_deletion_skips_a_topic_that_was_recreated_meanwhile(session):
    session.after_next("describe_configs", session.replace_topic)
    out, _, code = session.kcli("topics delete t")
    assert ("was deleted and recreated" in out, code, "t" in session.world.topics) == (True, 1, True)


def test_second_deletion_fails_although_a_lagging_broker_still_reports_the_topic(session):
    session.lag("describe_topics")
    assert [session.kcli("topics delete t")[2], session.kcli("topics delete t")[2]] == [0, 1]
    assert session.history() == [("delete", "done", False)]


def test_deletion_fails_if_the_topic_is_gone_before_the_request(session):
    session.after_next("describe_configs", lambda: session.world.delete_topics(["t"]))
    assert (session.kcli("topics delete t")[2], session.history()) == (1, [])


def test_timed_out_change_succeeds_if_a_read_confirms_it(session):
    session.time_out_after_work("incremental_alter_configs")
    assert session.kcli(SET_RETENTION) == ("Completed updating config for topic t.\n", "", 0)
    assert session.history() == [("alter", "done", False)]


def test_unconfirmed_timeout_keeps_a_journal_entry_with_unknown_outcome(session):
    session.time_out_after_work("incremental_alter_configs", stays_silent=True)
    _, err, code = session.kcli(SET_RETENTION)
    assert ("may or may not have been applied" in err, code, session.history()) == (
        True,
        1,
        [("alter", "unknown", False)],
    )
    assert "(outcome unknown)" in session.kcli("configs history")[0]
    assert (session.kcli("undo")[2], session.retention) == (0, "1000")


def test_undo_restores_the_original_offsets_after_a_timed_out_reset_is_repeated(session):
    session.time_out_after_work("alter_group_offsets", stays_silent=True)
    assert [session.kcli(RESET)[2], session.kcli(RESET)[2]] == [1, 0]
    assert session.history() == [("reset-offsets", "done", False)]
    session.kcli("undo")
    assert session.world.committed["app"]["t", 0].offset == 80


def test_one_undo_restores_the_offsets_after_a_failed_streams_reset_is_repeated(session):
    reset = "streams-application-reset --application-id app --input-topics t"
    session.script("topic app-totals-changelog 1:1:1")
    session.world.rejections["delete_topics"] = ErrorCode.POLICY_VIOLATION
    assert [session.kcli(reset)[2], session.kcli(reset)[2]] == [1, 0]
    assert session.history() == [("reset-offsets", "done", False)]
    assert "the internal topic app-totals-changelog" in session.kcli("undo")[1]
    assert session.world.committed["app"]["t", 0].offset == 80


def test_an_undo_can_be_repeated_until_it_is_done(session):
    session.kcli(SET_RETENTION)
    session.world.rejections["incremental_alter_configs"] = ErrorCode.NETWORK_EXCEPTION
    assert session.kcli("undo")[2] == 1
    assert session.history() == [("undo", "unknown", False), ("alter", "done", False)]
    assert (session.kcli("undo")[2], session.retention) == (0, "1000")
    assert session.history() == [("undo", "done", False), ("alter", "done", True)]


def test_rejected_change_leaves_no_journal_entry(session):
    session.world.rejections["incremental_alter_configs"] = ErrorCode.POLICY_VIOLATION
    assert (session.kcli(SET_RETENTION)[2], session.history()) == (1, [])


def test_partly_rejected_change_journals_the_part_that_was_applied(session):
    session.script("topic wide 1:1:1 1:1:1 1:1:1")
    assert session.kcli("topics --alter --topic t,wide --partitions 3")[2] == 1
    session.script("group busy Classic consumer Stable\nmember busy m-1 t:0\ncommit busy t 0 5")
    assert session.kcli("consumer-groups --delete --group app --group busy")[2] == 1
    assert session.history() == [("delete", "rejected", False), ("alter", "rejected", False)]
    assert "delete of app: t-0 80 -> none, t-1 0 -> none (partly rejected)" in session.kcli("history")[0]


def test_topic_creation_is_journaled_even_if_its_response_is_lost(session):
    def lose_the_cluster():
        session.world.rejections["describe_topics"] = TIMEOUT.code
        raise Unreachable("The broker closed the connection")

    session.after_next("create_topics", lose_the_cluster)
    assert (session.kcli("topics create new")[2], session.history()) == (1, [("create", "unknown", False)])
    _, err, code = session.kcli("undo")
    assert ("so undo does not delete it" in err, code, "new" in session.world.topics) == (True, 1, True)


def test_acknowledged_change_that_is_not_yet_visible_gives_a_warning(session):
    session.after_next("incremental_alter_configs", lambda: session.script("set t retention.ms=5"))
    _, err, code = session.kcli(SET_RETENTION)
    assert ("does not report it yet for retention.ms" in err, code) == (True, 0)


def test_a_config_is_sent_although_a_lagging_broker_reports_its_value(session):
    session.lag("describe_configs")
    session.script("set t retention.ms=5")
    assert (session.kcli("configs alter t --add-config retention.ms=1000")[2], session.retention) == (0, "1000")


def test_an_undo_is_sent_although_a_lagging_broker_reports_the_previous_value(session):
    session.lag("describe_configs")
    session.kcli(SET_RETENTION)
    _, err, code = session.kcli("undo")
    assert ("The undo is sent anyway." in err, code, session.retention) == (True, 0, "1000")
    assert session.history() == [("undo", "done", False), ("alter", "done", True)]


def test_config_change_warns_if_the_broker_does_not_yet_report_the_previous_change(session):
    session.lag("describe_configs")
    session.kcli(SET_RETENTION)
    err = session.kcli("configs alter t --add-config retention.ms=60d")[1]
    assert "does not report the result of change" in err
    assert "retention.ms=604800000. It may be lagging" in err


@pytest.mark.parametrize("obstruct", [Session.lag, Session.deny])
def test_acl_that_describe_acls_does_not_show_can_be_removed_and_restored(session, obstruct):
    obstruct(session, "describe_acls")
    session.script("acl TOPIC t User:ann READ")
    acls = {*session.world.acls}
    assert (session.kcli(f"acls --remove --force {ACL}")[2], {*session.world.acls}) == (0, set())
    assert (session.kcli("undo")[2], {*session.world.acls}) == (0, acls)


def test_offset_reset_fails_if_missing_topic_permissions_may_hide_all_group_offsets(session):
    session.world.committed["app"].clear()
    assert session.kcli("groups reset app --to latest")[2] == 0
    session.deny("describe_topics", ErrorCode.TOPIC_AUTHORIZATION_FAILED)
    out, err, code = session.kcli("groups reset app --to latest")
    assert ("This user can see no offsets of app" in out + err, code) == (True, 1)


def test_overwritten_concurrent_change_is_reported_and_restored_by_undo(session):
    session.after_next("describe_configs", lambda: session.script("set t retention.ms=5"))
    _, err, code = session.kcli(SET_RETENTION)
    assert (err, code) == ("Somebody else had just changed retention.ms. This command overwrote that change.\n", 0)
    session.kcli("undo")
    assert session.retention == "5"


def test_shift_by_fails_if_the_offset_changed_since_it_was_read(session):
    session.after_next(
        "list_group_offsets", lambda: session.world.committed.update(app={("t", 0): CommittedOffset(90)})
    )
    code = session.kcli("consumer-groups reset-offsets app -t t:0 --shift-by 1 --execute")[2]
    assert (code, session.world.committed["app"]["t", 0].offset) == (1, 90)


def test_confirmed_undo_fails_if_the_value_changed_during_the_prompt(session, monkeypatch):
    session.kcli(SET_RETENTION)
    monkeypatch.setattr("sys.stdin", SlowUser("y\n", lambda: session.script("set t retention.ms=99")))
    _, err, code = session.kcli("undo")
    assert ("Somebody else has changed retention.ms while the prompt was open" in err, code) == (True, 1)
    assert session.retention == "99"


def test_a_harmless_change_fails_if_the_topic_is_recreated_during_the_prompt_of_a_protected_context(
    session, monkeypatch
):
    session.kcli("context set prod --bootstrap-server kafka-1:9093 --protected")
    monkeypatch.setattr("sys.stdin", SlowUser("prod\n", session.replace_topic))
    _, err, code = session.kcli("configs alter t --add-config max.message.bytes=2000000 --context prod")
    assert ("Topic 't' was deleted or replaced while the prompt was open" in err, code) == (True, 1)


def test_topic_deletion_fails_if_the_topic_is_recreated_during_the_confirmation_prompt(session, monkeypatch):
    session.kcli("context set prod --bootstrap-server kafka-1:9093 --protected")
    monkeypatch.setattr("sys.stdin", SlowUser("y\nprod\n", session.replace_topic))
    _, err, code = session.kcli("topics delete t --context prod")
    assert ("Topic 't' was deleted or replaced while the prompt was open" in err, code) == (True, 1)


def test_confirmed_deletion_fails_if_an_empty_topic_got_records_meanwhile(session, monkeypatch):
    session.script("topic empty 1:1:1")
    monkeypatch.setattr("sys.stdin", SlowUser("y\n", lambda: session.script("log empty 0 0 5")))
    _, err, code = session.kcli("topics delete emp.*")
    assert ("Topic 'empty' is no longer empty" in err, code, "empty" in session.world.topics) == (True, 1, True)


def test_delete_records_keeps_records_produced_during_the_prompt(session, monkeypatch):
    (session.home / "all.json").write_text('{"partitions": [{"topic": "t", "partition": 0, "offset": -1}]}')
    monkeypatch.setattr("sys.stdin", SlowUser("y\n", lambda: session.script("log t 0 0 130")))
    out, err, _ = session.kcli("delete-records --offset-json-file all.json")
    assert ("Group app has not read" in err and "Group jobs has not read" in err, "low_watermark: 100" in out) == (
        True,
        True,
    )


def test_undo_warns_that_a_group_has_consumed_more_since(session):
    session.kcli(RESET)
    session.script("commit app t 0 40")
    assert "offset of group app in t-0 was changed again after" in session.kcli("undo --dry-run")[1]


@pytest.mark.parametrize("method", ["describe_topics", "describe_configs"])
@pytest.mark.parametrize("code", [ErrorCode.TOPIC_AUTHORIZATION_FAILED, ErrorCode.UNSUPPORTED_VERSION])
def test_config_change_succeeds_even_if_the_user_may_not_read_the_current_state(session, method, code):
    session.deny(method, code)
    assert (session.kcli(SET_RETENTION)[2], session.retention) == (0, "604800000")


@pytest.mark.parametrize(
    "config",
    ["my.plugin.token=Sesame", "my.plugin.api.key=Sesame", "sasl.oauthbearer.jwks.endpoint.url=https://a:Sesame@b"],
)
def test_the_journal_has_no_secrets_and_only_its_owner_reads_it(session, config):
    assert session.kcli(f"configs alter --broker 1 --add-config {config}")[2] == 0
    (path,) = session.home.glob("*/journal/configs/*.json")
    assert "Sesame" not in path.read_text() + session.kcli("history")[0]
    assert stat.S_IMODE(path.stat().st_mode) == 0o600


def test_the_history_hides_a_secret_that_an_earlier_release_has_recorded(session):
    values = {"former": {"my.token": None}, "new": {"my.token": "Sesame"}}
    entry = {"cluster_id": "world", "when": "", "what": "alter", "types": ["brokers"], "names": ["1"], **values}
    directory = session.home / "kcli-kafka/journal/configs"
    directory.mkdir(parents=True)
    (directory / "20260102-030405.json").write_text(json.dumps(entry))
    assert "my.token not set -> (hidden)" in session.kcli("history")[0]
    assert "Sesame" not in session.kcli("configs history --json")[0]


def test_history_last_and_undo_do_not_read_older_journal_entries(session):
    directory = session.home / "kcli-kafka/journal/configs"
    directory.mkdir(parents=True)
    (directory / "20260102-030405.json").write_text("This would be reported as corrupt.")
    for line in (RESET, SET_RETENTION, "undo"):
        session.kcli(line)
    assert session.kcli("history --last 3")[1:] == ("", 0)
    assert session.kcli("history")[2] == 1


def test_history_on_a_terminal_shows_the_last_ten_changes_of_its_cluster(session):
    for days in range(1, 13):
        session.kcli(f"configs alter t --add-config retention.ms={days}d")
    out, err, _ = run(["history"], session.world, session.home, columns=120)
    assert (out.splitlines()[0], out.count("configs"), "--all" in err) == ("At localhost:9092:", 10, True)
    assert run(["history", "--all"], session.world, session.home, columns=120)[0].count("configs") == 12


def test_history_on_a_terminal_says_if_it_could_not_identify_the_cluster(session):
    session.kcli("configs alter t --add-config retention.ms=1d")
    assert run(["history"], session.world, session.home, columns=120)[1] == ""
    session.world.rejections["describe_cluster"] = TIMEOUT.code
    assert session.kcli("history")[1:] == ("", 0), "a pipe gets the changes of all clusters in any case"
    out, err, code = run(["history", "--last", "1"], session.world, session.home, columns=120)
    assert (out.count("configs"), code) == (1, 0)
    assert err == "The current cluster could not be identified, so these changes may be those of other clusters.\n"


def test_a_manifest_does_not_record_a_config_that_brokers_hide(session):
    (session.home / "kafka.yaml").write_text("brokers: {1: {listener.name.web.token: Sesame}}")
    # The first call only validates.
    method = "incremental_alter_configs"
    session.after_next(method, lambda: session.time_out_after_work(method, stays_silent=True))
    session.kcli("manifest apply kafka.yaml --yes")
    (path,) = session.home.glob("*/journal/manifest/*.json")
    assert json.loads(path.read_text())["changes"] == [["brokers", "1", "listener.name.web.token", None, "(hidden)"]]
    assert "Sesame" not in path.read_text()


def test_an_unconfirmed_undo_stays_unknown_if_its_repetition_is_rejected(session):
    session.kcli(RESET)
    session.deny("alter_group_offsets", TIMEOUT.code)
    session.kcli("undo")
    rejection = BrokerError(ErrorCode.TOPIC_AUTHORIZATION_FAILED)
    session.world.alter_group_offsets = lambda offsets: {"app": dict.fromkeys(offsets["app"], rejection)}
    assert session.kcli("undo")[2] == 1
    assert [outcome for action, outcome, _ in session.history() if action == "undo"] == ["unknown"]


def test_confirmed_undo_fails_if_the_value_cannot_be_read_again(session, monkeypatch):
    session.kcli(RESET)
    monkeypatch.setattr("sys.stdin", SlowUser("y\n", lambda: session.deny("list_group_offsets")))
    _, err, code = session.kcli("undo")
    assert ("Somebody else may have changed" in err, code, session.world.committed["app"]["t", 0].offset) == (
        True,
        1,
        10,
    )


def test_undo_warns_of_all_values_that_were_changed_again(session):
    session.kcli(f"{SET_RETENTION},segment.ms=1d")
    session.script("set t retention.ms=5 segment.ms=5")
    assert "were changed again after ENTRY. The undo overwrites those later values." in session.script("kcli undo")


def test_undo_overwrites_a_later_value_only_with_yes(session):
    original = session.retention
    session.kcli(SET_RETENTION)
    session.script("set t retention.ms=5")
    _, err, code = session.kcli("undo")
    assert (err.endswith("Nothing was changed. To confirm, add --yes.\n"), code, session.retention) == (True, 1, "5")
    assert (session.kcli("undo --yes")[2], session.retention) == (0, original)


def test_undo_moves_a_group_that_has_consumed_since_only_after_a_confirmation(session, monkeypatch):
    original = session.world.committed["app"]["t", 0].offset
    session.kcli(RESET)
    session.script("commit app t 0 41")
    assert (session.kcli("undo")[2], session.world.committed["app"]["t", 0].offset) == (1, 41)
    monkeypatch.setattr("sys.stdin", SlowUser("y\n"))
    assert (session.kcli("undo")[2], session.world.committed["app"]["t", 0].offset) == (0, original)


def test_undo_does_not_delete_a_topic_that_a_lagging_broker_does_not_report(session):
    session.lag("describe_topics")
    session.kcli("topics create new")
    _, err, code = session.kcli("undo")
    assert ("Topic new exists, but the broker does not report it" in err, code, "new" in session.world.topics) == (
        True,
        1,
        True,
    )


def test_undo_of_a_deletion_says_that_the_configs_were_unreadable(session):
    session.deny("describe_configs", ErrorCode.TOPIC_AUTHORIZATION_FAILED)
    session.kcli("topics delete t")
    assert "create t: 2 partitions, replication factor 1, its configs are unknown" in session.kcli("undo --dry-run")[0]
    assert session.kcli("undo")[1].endswith("the configs of topic t, which are unknown\n")


def test_a_change_without_effect_says_why_it_has_no_entry(session):
    _, err, code = session.kcli("configs alter t --add-config retention.ms=1000")
    assert ("This command has no entry in the history" in err, code, session.history()) == (True, 0, [])


def test_a_lagging_broker_is_read_again_after_growing_pauses(session):
    session.lag("describe_configs")
    pauses_s = []
    session.world.pause = pauses_s.append
    session.kcli(SET_RETENTION)
    assert pauses_s == [0, 0.005, 0.01, 0.02, 0.04, 0.08, 0.16, 0.32, 0.64, 1, 1]


def test_an_undo_that_skips_a_replaced_topic_is_partial(session):
    session.script("topic u 1:1:1\nlog u 0 0 100\ncommit app u 0 50")
    session.kcli(f"{RESET} -t u")
    session.world.add("t", session.world.topics["t"].partitions)
    session.kcli("undo")
    assert (session.world.committed["app"]["u", 0].offset, "partly undone" in session.kcli("history")[0]) == (50, True)
