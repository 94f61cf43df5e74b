"""The dialogs that delete a topic or its records."""

import pytest

from kcli.client.admin import connect
from kcli.client.connection import target
from kcli.client.model import NewTopic
from kcli.monitor.audit_log import AuditLog
from kcli.monitor.cluster_queries import ClusterQueries
from kcli.monitor.command_requests import CommandRequests, Editor
from kcli.monitor.doctor_loop import DoctorLoop
from kcli.monitor.monitored_cluster import MonitoredCluster
from kcli.monitor.poll_loop import PollLoop
from tests.support.servers.broker import Broker
from tests.support.waiting import until
from tests.support.workloads.clients import produce


@pytest.fixture(scope="module")
def broker(tmp_path_factory):
    with Broker(tmp_path_factory.mktemp("broker")) as broker:
        yield broker


@pytest.mark.parametrize(
    ("topic", "state", "remains", "message"),
    [
        ("recreated", "failed", True, "It may have been recreated."),
        pytest.param("busy", "done", False, "", marks=pytest.mark.long),
    ],
)
def test_only_the_previewed_topic_is_deleted(broker, tmp_path, topic, state, remains, message):
    cluster = MonitoredCluster("x", target.connection(broker.bootstrap, None), ("-b", broker.bootstrap), connect)
    with cluster.connect() as admin, cluster.connect() as polling_admin:
        admin.create_topics([NewTopic(topic, 1)])
        loop = PollLoop(polling_admin, str(tmp_path), 10, doctor_loop=DoctorLoop(cluster.take_snapshot))
        loop.run_once()
        loop.stop()  # or the command would wait for another poll
        requests = CommandRequests(loop, cluster, ClusterQueries(loop, cluster), AuditLog(str(tmp_path)))
        fields = {"form": "delete-topic", "topic": topic}
        change = requests.start(requests.command(fields), Editor("ann", "127.0.0.1"), fields)
        until(lambda: change.status.question, 60, "the question")
        if topic == "recreated":
            admin.delete_topics([topic])
            admin.create_topics([NewTopic(topic, 1)])
        produce(broker.bootstrap, topic, [b"new"])

        change.answer(yes=True)
        change.thread.join(60)

        assert (change.status.state, bool(admin.describe_topics([topic]))) == (state, remains)
        assert " ".join(change.status.output.split()).endswith(message)


@pytest.mark.long
def test_a_preview_that_finds_no_records_to_delete_runs_no_command(broker, tmp_path):
    cluster = MonitoredCluster("x", target.connection(broker.bootstrap, None), ("-b", broker.bootstrap), connect)
    with cluster.connect() as admin:
        admin.create_topics([NewTopic("recent", 1)])
        produce(broker.bootstrap, "recent", [b"new"] * 10)
        loop = PollLoop(admin, str(tmp_path), 10, doctor_loop=DoctorLoop(cluster.take_snapshot))
        loop.run_once()
        loop.stop()
    requests = CommandRequests(loop, cluster, ClusterQueries(loop, cluster), AuditLog(str(tmp_path)))

    def start(**choice):
        fields = {"form": "empty-topic", "topic": "recent", **choice}
        return requests.start(requests.command(fields), Editor("ann", "127.0.0.1"), fields)

    change = start(which="old", before="-1d")
    change.thread.join(60)
    assert (change.status.state, requests.changes({})["rows"]) == ("unneeded", [])

    change = start(which="all")
    until(lambda: change.status.question, 60, "the question")
    change.answer(yes=True)
    change.thread.join(60)
    assert [row["event"] for row in requests.changes({})["rows"]] == ["done"]
