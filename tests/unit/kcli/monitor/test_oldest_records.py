"""The lag in time over several polls: which records the monitor fetches, and what it concludes from them."""

import pytest

from kcli.client.model import TopicPartition
from kcli.errors import BrokerError, Unreachable
from kcli.monitor.alert_rules import BEHIND, AlertRule
from kcli.monitor.late_positions import AgeCheck
from kcli.monitor.poller import Poller
from kcli.monitor.rates import compute_state
from kcli_protocol.errors import ErrorCode
from kcli_protocol.records import batch, build
from tests.support.fake_admin.world import Script, World

NOW_MS = 1_700_010_000_000
MINUTE_AGO, HOUR_AGO = NOW_MS - 60_000, NOW_MS - 3_600_000
GROUP = "group g Classic consumer Stable\nmember g m t:0,1"
# Partition 0 has a few old records, and partition 1 many new ones.
UNEVEN = f"""{GROUP}
log t 0 0 5 {HOUR_AGO}
log t 1 0 500 {MINUTE_AGO}
commit g t 0 1
commit g t 1 1"""


class FetchedWorld(World):
    """A cluster that records its fetches. A fetch at one of the `markers` returns only that transaction marker."""

    def __init__(self):
        super().__init__()
        self.fetches, self.markers, self.fetch_error = [], set(), None

    def read_records(self, places, *, whole=False):
        self.fetches += [(str(partition), offset) for partition, offset in places]
        if isinstance(self.fetch_error, Unreachable):
            raise self.fetch_error
        return {
            place: self.fetch_error or (marker(place[1]) if (str(place[0]), place[1]) in self.markers else data)
            for place, data in super().read_records(places).items()
        }


def marker(offset):
    commit = batch.Record(0, HOUR_AGO, b"\0\0\0\1", bytes(6))
    return bytes(build.build([commit], base_offset=offset, control=True))


class Monitor:
    def __init__(self, tmp_path):
        self.script = Script(tmp_path)
        self.world = self.script.world = FetchedWorld()
        self.script("broker 1 2\ntopic t 1:1:1 1:1:1")
        self._poller = Poller(self.world, sample_above=0)  # as on a large cluster
        self.rules = []

    def behind(self, second, changes=""):
        """Change the cluster, poll it at this time, and return the seconds that each group is behind."""
        for line in changes.splitlines():
            self.script(line)
        self.world.fetches.clear()
        poll = self._poller.poll()._replace(clock_ms=second * 1000, at_ms=NOW_MS)
        state = compute_state(None, poll, self._poller.read_unread_records(poll, self.rules), self._poller.positions)
        return {group.group: group.lag_ms and group.lag_ms // 1000 for group in state.groups}


@pytest.fixture
def monitor(tmp_path):
    return Monitor(tmp_path)


def wide_group(name, count):
    """A group that is at offset 1 in all partitions of a topic of its name, which have two new records each."""
    lines = [f"topic {name}{' 1:1:1' * count}", f"group {name} Classic consumer Stable", f"member {name} m {name}:0"]
    for index in range(count):
        lines += [f"log {name} {index} 0 2 {MINUTE_AGO}", f"commit {name} {name} {index} 1"]
    return "\n".join(lines)


def test_a_stuck_partition_beside_a_busier_one_is_read_after_ten_seconds(monitor):
    assert monitor.behind(100, UNEVEN) == {"g": 60}
    assert monitor.behind(109, "commit g t 1 2") == {"g": 60}
    assert monitor.behind(110, "commit g t 1 3") == {"g": 3600}
    assert monitor.behind(200, "commit g t 1 4") == {"g": 3600}
    assert monitor.world.fetches == [("t-1", 4)]


def test_a_stall_begins_when_a_record_arrives(monitor):
    monitor.behind(0, f"{UNEVEN}\ncommit g t 0 5")
    assert monitor.behind(60, f"log t 0 0 6 {HOUR_AGO}") == {"g": 60}
    assert monitor.behind(70) == {"g": 3600}


def test_a_stall_lasts_until_its_backlog_is_consumed(monitor):
    monitor.behind(0, UNEVEN)
    monitor.behind(10)
    assert monitor.behind(12, "commit g t 0 2") == {"g": 3600}
    assert monitor.behind(14, f"commit g t 0 4\nlog t 0 0 9 {HOUR_AGO}") == {"g": 3600}
    assert monitor.behind(16, "commit g t 0 5") == {"g": 60}
    assert monitor.world.fetches == []


def test_a_stall_below_the_log_start_is_read_at_the_log_start(monitor):
    monitor.behind(0, f"{UNEVEN}\nlog t 0 3 5 {HOUR_AGO}")
    assert monitor.behind(10) == {"g": 3600}
    assert monitor.world.fetches == [("t-0", 3)]


@pytest.mark.parametrize("outage", ["members", "coordinator", "leader"])
def test_a_stall_outlasts_an_outage(monitor, outage):
    monitor.behind(0, UNEVEN)
    monitor.behind(10)
    if outage == "members":
        monitor.world.members.clear()
    monitor.behind(11, {"coordinator": "away g", "leader": "topic t -:1:1 1:1:1"}.get(outage, ""))
    monitor.world.away.clear()
    assert monitor.behind(12, "topic t 1:1:1 1:1:1") == {"g": 3600}


def test_a_deleted_group_leaves_no_stall(monitor):
    monitor.behind(0, UNEVEN)
    monitor.world.groups.clear()
    assert (monitor.behind(10), monitor.world.fetches) == ({}, [])
    assert monitor.behind(20, UNEVEN) == {"g": 60}


def test_an_abandoned_group_is_read_only_in_its_most_lagging_partition(monitor):
    monitor.behind(0, UNEVEN.replace(GROUP, "group g Classic consumer Empty"))
    assert (monitor.behind(60), monitor.world.fetches) == ({"g": 60}, [])


def test_a_group_that_is_abandoned_gets_no_further_stalls(monitor):
    monitor.behind(0, UNEVEN)
    monitor.world.members.clear()
    monitor.behind(1, "commit g t 0 2")
    assert monitor.behind(60) == {"g": 60}


def test_a_topic_that_no_member_is_assigned_has_no_stall(monitor):
    monitor.behind(
        0, f"{UNEVEN}\ncommit g t 0 5\ntopic retired 1:1:1\nlog retired 0 0 5 {HOUR_AGO}\ncommit g retired 0 1"
    )
    assert monitor.behind(60) == {"g": 60}


@pytest.mark.parametrize(("busy_offset", "seconds"), [(1, 60), (499, 3600)])
def test_another_groups_stall_counts_in_a_dropped_topic_only_at_the_largest_lag(monitor, busy_offset, seconds):
    moved = "group moved Classic consumer Stable\nmember moved m busy:0\ncommit moved t 0 1"
    busy = f"topic busy 1:1:1\nlog busy 0 0 500 {MINUTE_AGO}\ncommit moved busy 0 {busy_offset}"
    monitor.behind(0, f"{UNEVEN}\n{moved}\n{busy}")
    assert monitor.behind(10) == {"g": 3600, "moved": seconds}


@pytest.mark.parametrize(
    ("state", "dropped_at", "seconds"), [("Stable", 9, 60), ("Reconciling", 9, 3600), ("Stable", 11, 3600)]
)
def test_a_group_that_settles_on_other_topics_keeps_only_an_existing_stall(monitor, state, dropped_at, seconds):
    monitor.behind(0, UNEVEN)
    monitor.behind(dropped_at - 1)
    monitor.world.members.clear()
    monitor.behind(dropped_at, f"topic other 1:1:1\ngroup g Classic consumer {state}\nmember g m other:0")
    assert monitor.behind(60) == {"g": seconds}


def test_a_single_poll_has_the_lag_of_a_group_whose_dropped_topic_has_no_leader(monitor):
    monitor.behind(0, f"{UNEVEN}\ntopic retired -:1:1\ncommit g retired 0 1")
    (group,) = compute_state(None, Poller(monitor.world).poll(), {}).groups
    assert [row.lag for row in group.partitions] == [None, 4, 499]


def test_a_stall_lasts_while_the_group_stays_late(monitor):
    monitor.behind(0, UNEVEN)
    monitor.behind(10)
    assert monitor.behind(20, f"log t 0 0 9 {HOUR_AGO}\ncommit g t 0 5") == {"g": 3600}
    assert monitor.behind(29, f"log t 0 0 12 {HOUR_AGO}\ncommit g t 0 9") == {"g": 60}


def test_a_wide_stalled_group_hides_no_other_and_the_reads_are_limited(monitor):
    monitor.behind(0, wide_group("wide", 150))
    monitor.behind(1, UNEVEN)
    assert monitor.behind(20) == {"wide": 60, "g": 3600}
    assert len(monitor.world.fetches) == 100
    monitor.behind(60)
    assert monitor.world.fetches == []


def test_positions_at_markers_hide_no_stall_of_their_group(monitor):
    monitor.world.markers = {(f"wide-{index}", 1) for index in range(150)}
    monitor.behind(0, f"{wide_group('wide', 150)}\nmember wide n t:0,1\nlog t 1 0 500 {MINUTE_AGO}\ncommit wide t 1 1")
    monitor.behind(1, f"log t 0 0 5 {HOUR_AGO}\ncommit wide t 0 1")
    assert [monitor.behind(20), monitor.behind(21)] == [{"wide": 60}, {"wide": 3600}]
    monitor.behind(60)
    assert monitor.world.fetches == []


def test_the_search_for_a_record_continues_after_a_marker(monitor):
    monitor.world.markers = {("t-0", 3), ("t-0", 4)}
    assert monitor.behind(0, f"{GROUP}\nlog t 0 0 4 {HOUR_AGO}\ncommit g t 0 3") == {"g": 0}
    assert (monitor.behind(60), monitor.world.fetches) == ({"g": 0}, [])
    assert (monitor.behind(61, f"log t 0 0 9 {HOUR_AGO}"), monitor.world.fetches) == ({"g": None}, [("t-0", 4)])
    assert (monitor.behind(62), monitor.world.fetches) == ({"g": 3600}, [("t-0", 5)])


@pytest.mark.parametrize("code", [ErrorCode.TOPIC_AUTHORIZATION_FAILED, ErrorCode.UNKNOWN_SERVER_ERROR])
def test_a_failed_fetch_is_repeated_every_thirty_seconds(monitor, code):
    monitor.world.fetch_error = BrokerError(code)
    assert monitor.behind(0, f"{GROUP}\nlog t 0 0 5 {HOUR_AGO}\ncommit g t 0 1") == {"g": None}
    for second, fetches in ((29, []), (30, [("t-0", 1)]), (59, [])):
        assert (monitor.behind(second), monitor.world.fetches) == ({"g": None}, fetches)
    monitor.world.fetch_error = None
    assert monitor.behind(60) == {"g": 3600}


def test_a_leader_that_ignores_fetches_fails_no_poll(monitor):
    monitor.world.fetch_error = Unreachable("Broker 1 does not respond")
    assert monitor.behind(0, UNEVEN) == {"g": None}
    assert (monitor.behind(1), monitor.world.fetches) == ({"g": None}, [])


@pytest.mark.parametrize("error", [None, BrokerError(ErrorCode.UNKNOWN_SERVER_ERROR)])
def test_only_a_recreated_topic_is_fetched_again(monitor, error):
    monitor.world.fetch_error = error
    monitor.behind(0, f"{UNEVEN}\n{wide_group('other', 1)}")
    monitor.world.topics["other"] = monitor.world.topics["other"]._replace(id="recreated")
    monitor.behind(1)
    assert monitor.world.fetches == [("other-0", 1)]


def test_with_500_idle_groups_nothing_is_fetched_twice(monitor):
    """A live group commits in the partition of the idle groups, and is stalled between its commits."""
    idle = "\n".join(f"group i{n} Classic consumer Empty\ncommit i{n} t 0 {n * 300}" for n in range(500))
    behind = monitor.behind(0, f"{idle}\n{GROUP}\nlog t 0 0 200000 {HOUR_AGO}\ncommit g t 0 190000")
    assert sorted(monitor.world.fetches) == [("t-0", n * 300) for n in range(100)]
    assert {group for group, seconds in behind.items() if seconds} == {f"i{n}" for n in range(100)}
    fetches = []
    for second, offset in enumerate((190_000, 190_000, 191_000, 191_000, 192_000, 192_000), 1):
        assert monitor.behind(second * 20, f"commit g t 0 {offset}") == behind | {"g": 3600}
        fetches += monitor.world.fetches
    assert fetches == [("t-0", 190_000), ("t-0", 191_000), ("t-0", 192_000)]


@pytest.mark.parametrize(("pattern", "limit_s", "seconds"), [(".*", 600, 3600), ("other", 600, 60), (".*", 7200, 3600)])
def test_a_rule_finds_the_late_partition_of_a_group_without_members(monitor, pattern, limit_s, seconds):
    monitor.rules = [AlertRule(BEHIND, limit_s, group=pattern)]
    assert monitor.behind(0, UNEVEN.replace(GROUP, "group g Classic consumer Empty")) == {"g": seconds}


def test_a_rule_finds_an_old_record_behind_a_newer_one_and_keeps_it_in_sight(monitor):
    monitor.rules = [AlertRule(BEHIND, 600)]
    monitor.script(wide_group("wide", 120).replace(" 0 2 ", " 0 9 "))
    replayed = f"log wide 0 0 4 {MINUTE_AGO} {HOUR_AGO - MINUTE_AGO}"  # each record is 59 minutes older than the last
    assert [monitor.behind(second, replayed)["wide"] for second in range(6)] == [60, 60, 3600, 3600, 3600, 3600]
    assert len(monitor.world.fetches) <= 52
    assert monitor.behind(6, "commit wide wide 0 2") == {"wide": 7140}


def test_implausible_timestamps_do_not_hide_a_late_partition_from_a_rule(monitor):
    monitor.rules = [AlertRule(BEHIND, 600)]
    changes = UNEVEN.replace(GROUP, "group g Classic consumer Empty").replace(f"500 {MINUTE_AGO}", "500 1000")
    monitor.behind(0, changes)
    assert monitor.behind(1) == {"g": 3600}


def test_a_place_is_undecided_only_behind_a_record_that_is_not_late():
    late, at_recent, behind_recent = (TopicPartition("t", number) for number in range(3))
    check = AgeCheck(1000, [(late, 5), (at_recent, 5), (behind_recent, 5)], "g")
    recent_offsets = {(late, 1000): 6, (at_recent, 1000): 5, (behind_recent, 1000): 4}
    assert check.undecided_places(recent_offsets) == [(behind_recent, 5)]


def test_a_rule_about_lag_does_not_look_for_late_partitions(monitor):
    monitor.rules = [AlertRule("lag", 600)]
    assert monitor.behind(0, UNEVEN.replace(GROUP, "group g Classic consumer Empty")) == {"g": 60}


def test_only_a_place_whose_lookup_has_failed_is_of_unknown_lateness():
    late, recent, failed = (TopicPartition("t", number) for number in range(3))
    check = AgeCheck(1000, [(late, 5), (recent, 5), (failed, 5)], "g")
    assert check.late_offsets({(late, 1000): 8, (recent, 1000): 5}) == {(late, 5): 3, (failed, 5): None}


def test_a_group_that_is_late_in_many_partitions_costs_one_fetch(monitor):
    monitor.rules = [AlertRule(BEHIND, 30)]
    assert monitor.behind(0, wide_group("wide", 200).replace(" 0 2 ", " 0 9 ")) == {"wide": 60}
    assert len(monitor.world.fetches) == 1


@pytest.mark.parametrize(("markers", "polls"), [(1, 1), (2, 2)])
def test_late_markers_hide_no_late_record(monitor, markers, polls):
    monitor.rules = [AlertRule(BEHIND, 600)]
    monitor.world.markers = {("z-0", 1), ("z-0", 2)}
    monitor.script(f"topic z 1:1:1\nlog z 0 0 {1 + markers} {HOUR_AGO}")
    monitor.script(f"{UNEVEN}\ncommit g t 0 4\ncommit g z 0 1\nmember g n z:0")
    assert [monitor.behind(second) for second in range(polls)][-1] == {"g": 3600}


def test_a_dropped_topic_hides_no_late_partition(monitor):
    monitor.rules = [AlertRule(BEHIND, 600)]
    retired = f"topic retired 1:1:1\nlog retired 0 0 50 {HOUR_AGO - 1_000_000}\ncommit g retired 0 1"
    assert monitor.behind(0, f"{UNEVEN}\n{retired}") == {"g": 3600}


def test_a_failed_lookup_does_not_fail_the_poll(monitor):
    def unreachable(lookups):
        raise Unreachable("Broker 1 does not respond")

    monitor.rules = [AlertRule(BEHIND, 600)]
    monitor.world.look_up_offsets = unreachable
    assert monitor.behind(0, UNEVEN) == {"g": 60}
