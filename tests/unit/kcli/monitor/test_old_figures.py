"""A figure that is old or incomplete gets no healthy state, no trend and no point in a chart."""

import pytest

from kcli.client.connection import Connection
from kcli.client.model.nodes import Quorum, QuorumReplica
from kcli.errors import BrokerError, Unreachable
from kcli.monitor import json_output, samples, text
from kcli.monitor.audit_log import AuditLog
from kcli.monitor.changes import find_changes
from kcli.monitor.doctor_loop import DoctorLoop
from kcli.monitor.endpoints import Endpoints
from kcli.monitor.monitored_cluster import MonitoredCluster
from kcli.monitor.poll_loop import PollLoop
from kcli.monitor.samples import Series
from kcli.monitor.terminal import views
from kcli.monitor.text import Window
from kcli_protocol.errors import ErrorCode
from tests.support.fake_admin.world import Script
from tests.unit.kcli.monitor.polls import poll, state_after

CLUSTER = """broker 1 2
topic orders 1:1:1 2:2:2
topic quiet 1:1:1
log orders 0 0 100 1700000000000 1000
log orders 1 0 900 1700000000000 1000
group g Classic consumer Empty
commit g orders 0 95
commit g orders 1 0"""
OFFLINE = CLUSTER.replace("2:2:2", "-:2:2")
LAG = Series("group", "g", "lag")


@pytest.fixture
def script(tmp_path):
    script = Script(tmp_path)
    script(CLUSTER)
    return script


@pytest.fixture
def endpoints(script, tmp_path):
    cluster = MonitoredCluster("x", Connection((("host1", 9092),), {}), (), lambda _: script.world)
    poll_loop = PollLoop(script.world, str(tmp_path), 10, doctor_loop=DoctorLoop(cluster.take_snapshot))
    poll_loop.run_once()
    return Endpoints(poll_loop, cluster, AuditLog(str(tmp_path)))


def test_an_incomplete_lag_has_no_trend_and_no_sample(tmp_path):
    assert samples.take_sample(state_after(tmp_path, CLUSTER, CLUSTER))[LAG] == 905
    state = state_after(tmp_path, CLUSTER, OFFLINE)
    row = json_output.group_row(state.groups[0], {LAG: 905})
    assert (row["lag"], row["lagIsAll"], row["trend"]) == (5, False, None)
    assert LAG not in samples.take_sample(state)


@pytest.mark.parametrize(("before", "after"), [(CLUSTER, OFFLINE), (OFFLINE, CLUSTER)])
def test_a_rate_that_leaves_out_a_partition_has_no_sample(tmp_path, before, after):
    growing = after.replace("orders 0 0 100", "orders 0 0 200")
    sample = samples.take_sample(state_after(tmp_path, before, growing))
    assert [series.name for series in sample if series.measure in ("records in", "bytes in")] == ["quiet"]


def test_a_rate_that_leaves_out_a_partition_is_a_lower_bound(tmp_path):
    state = state_after(tmp_path, CLUSTER, OFFLINE.replace("orders 0 0 100", "orders 0 0 200"))
    rows = [json_output.topic_row(topic, state) for topic in state.poll.topics]
    rows.append(json_output.overview(state, None, ())["totals"])
    assert [(row["recordsInPerSecond"], row["recordsInIsAll"]) for row in rows] == [(10, False), (0, True), (10, False)]


@pytest.mark.parametrize(("cluster", "shown"), [(CLUSTER, "10.0"), (OFFLINE, ">=10.0")], ids=["online", "offline"])
def test_a_terminal_marks_a_rate_that_leaves_out_a_partition(tmp_path, cluster, shown):
    state = state_after(tmp_path, CLUSTER, cluster.replace("orders 0 0 100", "orders 0 0 200"))
    assert text.traffic_lines(state)[0].startswith(f"in          {shown} records/s")
    topic_rows = views.topics(state, ["orders", "quiet"], Window(80, 24))
    assert [row.split()[-1] for row in topic_rows] == ["IN/S", shown, "0.0"]
    assert f" {shown} " in text.groups_table(state.groups, None)[1]


def test_no_state_is_known_while_the_cluster_does_not_answer(script, endpoints):
    script("refuse 31 describe_cluster")
    endpoints.poll_loop.run_once()
    overview = endpoints.overview({})
    assert [(broker["alive"], broker["leads"]) for broker in overview["brokers"]] == [(None, None)] * 2
    assert (overview["totals"]["partitionsOutOfSync"], overview["quorum"]) == (None, None)
    assert overview["outage"] == "The cluster does not answer, so its state is unknown."
    assert [group["trend"] for group in overview["worst"]] == [None]
    assert [row["partitionsOutOfSync"] for row in endpoints.topics({})["rows"]] == [None, None]


def test_an_outage_is_one_event_and_so_is_its_end(script, endpoints):
    for _ in range(2):
        script("refuse 31 describe_cluster")
        endpoints.poll_loop.run_once()
    endpoints.poll_loop.run_once()
    events = [change["text"] for change in endpoints.overview({})["changes"]]
    assert sorted(events) == ["The cluster answers again", "The cluster does not answer"]


def test_a_lost_quorum_is_an_event_and_so_is_its_return(tmp_path):
    healthy = poll(tmp_path, CLUSTER)
    lost = healthy._replace(quorum=None, quorum_unavailable=True)
    assert [
        [change.text for change in find_changes(*polls)] for polls in ((healthy, lost), (lost, lost), (lost, healthy))
    ] == [
        ["The quorum is lost: no active controller responds"],
        [],
        ["The quorum has an active controller again"],
    ]


def test_a_broker_that_lists_its_disks_but_not_its_groups_is_up(tmp_path):
    healthy = poll(tmp_path, CLUSTER)
    failed = dict.fromkeys((1, 2), BrokerError(ErrorCode.NETWORK_EXCEPTION))
    assert healthy._replace(failed=failed, disks={1: ()}).alive == (1,)


@pytest.mark.parametrize("error", [Unreachable("No broker answers"), BrokerError(ErrorCode.REQUEST_TIMED_OUT)])
@pytest.mark.parametrize("call", ["list_groups", "describe_groups", "list_group_offsets"])
def test_brokers_are_up_although_no_coordinator_responds(script, endpoints, call, error):
    def time_out(*_):
        raise error

    setattr(script.world, call, time_out)
    endpoints.poll_loop.run_once()
    overview = endpoints.overview({})
    assert ([broker["alive"] for broker in overview["brokers"]], overview["totals"]["lag"]) == ([True, True], None)


def test_a_group_has_missed_the_records_that_were_deleted_since_the_last_poll(script, endpoints):
    script("log orders 1 500 900 1700000000000 1000")
    endpoints.poll_loop.run_once()
    details = endpoints.group({"name": "g"})
    assert endpoints.groups({})["rows"][0]["lag"] == 405
    assert (details["lag"], [notice[:30] for notice in details["notices"]]) == (405, ["Group g has missed 500 records"])


def test_a_group_keeps_the_polled_age_if_its_records_cannot_be_read_again(script, endpoints):
    script(f"topic wide{' 1:1:1' * 100}")
    for index in range(100):
        script(f"log wide {index} 0 2 1700000000000\ncommit g wide {index} 1")
    endpoints.poll_loop.run_once()
    polled_age = endpoints.poll_loop.current_state().groups[0].lag_ms
    script.world.read_records = lambda places, **_: dict.fromkeys(places, BrokerError(ErrorCode.KAFKA_STORAGE_ERROR))
    assert endpoints.group({"name": "g"})["lagSeconds"] == polled_age / 1000


def test_the_overview_lists_the_largest_lag_first_and_not_the_oldest(script, endpoints):
    script("log quiet 0 0 3 1600000000000 1000\ngroup old Classic consumer Empty\ncommit old quiet 0 0")
    endpoints.poll_loop.run_once()
    assert [group["group"] for group in endpoints.overview({})["worst"]] == ["g", "old"]
    assert endpoints.groups({"find": "old "})["total"] == 1


def test_a_node_that_has_not_fetched_for_some_seconds_is_late():
    def node(node_id, caught_up_ms):
        return QuorumReplica(**dict.fromkeys(QuorumReplica._fields, caught_up_ms) | {"id": node_id})

    now_ms = 1_700_000_000_000
    nodes = {
        "voters": (node(1, now_ms), node(2, now_ms - 1_000), node(3, now_ms - 5_000)),
        "observers": (node(4, now_ms), node(5, now_ms - 5_000)),
    }
    quorum = Quorum(**dict.fromkeys(Quorum._fields, 1) | nodes)
    assert [row["late"] for row in json_output.quorum(quorum)["nodes"]] == [False, False, True, False, True]
