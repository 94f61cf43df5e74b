"""The parts of a page describe the same moment, and a figure has the scope of its place."""

import pytest

from kcli.client.connection import Connection
from kcli.errors import Unreachable
from kcli.monitor import text
from kcli.monitor.application import Access, create_application
from kcli.monitor.audit_log import AuditLog
from kcli.monitor.doctor_loop import DoctorLoop
from kcli.monitor.endpoints import Endpoints
from kcli.monitor.monitored_cluster import MonitoredCluster
from kcli.monitor.poll_loop import PollLoop
from kcli.monitor.poller import MAX_PARTITIONS_READ, Poller
from kcli.monitor.rates import SHRINKING, compute_state, lags_in_topic
from kcli.monitor.samples import BEHIND, GROUP, LAG, MIN_BEHIND, Series, take_sample
from tests.support.fake_admin.world import Script
from tests.support.waiting import until
from tests.unit.kcli.monitor.asgi import get
from tests.unit.kcli.monitor.polls import state_after

CLUSTER = """broker 1 2
topic orders 1:12:12 2:21:21
topic refunds 1:12:12
log orders 0 0 100 1700000000000 0
log orders 1 0 5 1600000000000 0
log refunds 0 0 50 1500000000000 0
group g Classic consumer Empty
commit g orders 0 0
commit g orders 1 0
commit g refunds 0 0"""


@pytest.fixture
def script(tmp_path):
    script = Script(tmp_path)
    script(CLUSTER)
    return script


@pytest.fixture
def endpoints(script, tmp_path):
    cluster = MonitoredCluster("x", Connection((("host1", 9092),), {}), (), lambda _: script.world)
    poll_loop = PollLoop(script.world, str(tmp_path), 3600, doctor_loop=DoctorLoop(cluster.take_snapshot))
    poll_loop.run_once()
    return Endpoints(poll_loop, cluster, AuditLog(str(tmp_path)))


def checks(endpoints) -> list[str]:
    return [finding["check"] for finding in endpoints.overview({})["findings"]]


def test_a_topic_has_only_its_own_part_of_the_lag_and_rates_of_a_group(tmp_path):
    later = f"{CLUSTER}\nlog orders 0 0 300 1700000000000 0\ncommit g refunds 0 30"
    state = state_after(tmp_path, CLUSTER, later)
    lags = [*state.groups, *lags_in_topic(state, "orders"), *lags_in_topic(state, "refunds")]
    assert [(lag.lag, lag.rate_in, lag.rate_out) for lag in lags] == [(325, 20, 3), (305, 20, 0), (20, 0, 3)]


def test_a_topic_has_the_trend_only_of_a_group_that_reads_no_other_topic(script, endpoints):
    script("group h Classic consumer Empty\ncommit h refunds 0 0")
    endpoints.poll_loop.history.add(0, {Series(GROUP, name, LAG): 5000 for name in "gh"}, [], None)
    endpoints.poll_loop.run_once()
    rows = endpoints.topic({"name": "refunds"})["groups"]
    assert {row["group"]: row["trend"] for row in rows} == {"g": None, "h": SHRINKING}


def test_a_topic_lists_its_share_groups_too(script, endpoints):
    script("share workers Empty\nbegin workers refunds 0 12 38")
    topic = endpoints.topic({"name": "refunds"})
    assert [(row["group"], row["lag"], row["unreadSince"]) for row in topic["groups"]] == [
        ("g", 50, 1500000000000),
        ("workers", 38, None),
    ]
    assert topic["groupsAreAll"]


def test_the_terminal_marks_a_sampled_lag_and_age(script):
    poller = Poller(script.world, sample_above=0)
    poll = poller.poll()._replace(at_ms=1700000000000 + 86_400_000)
    state = compute_state(None, poll, poller.read_unread_records(poll))
    assert text.groups_table(state.groups, 80)[1].split()[3:5] == ["~155", ">=1d"]


def test_a_topic_outside_the_sample_has_the_ages_of_its_groups(script, endpoints):
    wide = range(MAX_PARTITIONS_READ)
    script(f"topic wide {' '.join('1:12:12' for _ in wide)}\ngroup h Classic consumer Empty\ncommit h refunds 0 20")
    script("\n".join(f"log wide {n} 0 60 1700000000000 0\ncommit h wide {n} 0" for n in wide))
    endpoints.poll_loop.run_once()
    assert [row["lagIsEstimate"] for row in endpoints.groups({})["rows"]] == [True, True]
    assert endpoints.overview({})["totals"]["lagIsEstimate"]
    rows = endpoints.topic({"name": "refunds"})["groups"]
    figures = {row["group"]: (row["lag"], row["lagIsEstimate"], row["unreadSince"]) for row in rows}
    assert figures == {"g": (50, False, 1500000000000), "h": (30, False, 1500000000000)}
    assert all(row["lagSecondsIsAll"] for row in rows)


def test_the_findings_about_a_broker_end_with_the_poll_that_sees_it_again(script, endpoints):
    script("mute 2")
    endpoints.poll_loop.run_once()
    endpoints.poll_loop.doctor_loop.run_once()
    assert checks(endpoints)
    script.world.mute.clear()
    endpoints.poll_loop.run_once()
    assert checks(endpoints) == []
    assert endpoints.overview({})["health"]["sentence"] == "2 brokers are up. The other checks are still running."


def test_checks_that_began_before_a_broker_returned_are_not_shown(script, endpoints):
    def recover(snapshot):
        script.world.mute.clear()
        endpoints.poll_loop.run_once()

    script("mute 2")
    endpoints.poll_loop.run_once()
    endpoints.poll_loop.doctor_loop.run_once(recover)
    assert checks(endpoints) == []


def test_a_finding_about_a_broker_waits_for_a_poll(script, endpoints):
    poll_loop = endpoints.poll_loop
    poll_loop.start(lambda: None)
    try:
        first_result = until(lambda: poll_loop.poll_count > 1 and poll_loop.doctor_loop.result, 30, "the checks")
        script("mute 2")
        poll_loop.doctor_loop.run_now()
        until(lambda: (result := poll_loop.doctor_loop.result) and result is not first_result, 30, "the next checks")
        assert poll_loop.current_state().poll.alive == (1,)
    finally:
        poll_loop.stop()


def test_the_version_changes_with_each_poll_and_each_run_of_the_checks(endpoints):
    versions = [endpoints.version({})["version"]]
    for step in (endpoints.poll_loop.run_once, endpoints.poll_loop.doctor_loop.run_once):
        assert endpoints.version({})["version"] == versions[-1]
        step()
        versions.append(endpoints.version({})["version"])
    assert len({*versions}) == 3


def test_a_poll_does_not_wait_twice_for_a_missing_controller(script):
    def time_out():
        raise Unreachable("No controller answers")

    script.world.describe_quorum = time_out
    script.world.list_partition_reassignments = pytest.fail
    assert Poller(script.world).poll().moves is None


def test_cordons_are_listed_with_the_command_that_removes_them(script, endpoints):
    script("dirs 1 /a /b\nset 1 cordoned.log.dirs=/b\nset 2 cordoned.log.dirs=*")
    endpoints.poll_loop.run_once()
    assert endpoints.moves({})["cordons"] == [
        {"broker": 1, "directory": "/b", "line": "kcli reassign drain 1:/b --end --execute"},
        {"broker": 2, "directory": None, "line": "kcli reassign drain 2 --end --execute"},
    ]


def test_a_duration_in_a_sentence_has_no_unit_with_zero(endpoints):
    form = {"form": "topic-setting", "topic": "orders", "setting": "retention.ms", "value": "1d"}
    response = get(create_application({"x": endpoints}, Access()), "/api/line", form)
    assert response.data["meaning"] == ["Records are deleted after 1d."]


def test_a_sampled_age_is_charted_as_a_lower_bound(script):
    poller = Poller(script.world, sample_above=0)
    poll = poller.poll()._replace(at_ms=1700000000000 + 86_400_000)
    sampled = take_sample(compute_state(None, poll, poller.read_unread_records(poll)))
    exact = take_sample(compute_state(None, poll, Poller(script.world).read_unread_records(poll)))
    ages = (Series(GROUP, "g", BEHIND), Series(GROUP, "g", MIN_BEHIND))
    assert [*map(sampled.get, ages)] == [None, 86_400]
    assert [*map(exact.get, ages)] == [200_086_400, None]


def test_checks_that_fail_before_their_first_result_have_only_an_error():
    def fail(earlier_snapshots):
        raise Unreachable("No broker answers")

    doctor_loop = DoctorLoop(fail)
    doctor_loop.run_once()
    assert (doctor_loop.result, doctor_loop.error.message) == (None, "No broker answers")
