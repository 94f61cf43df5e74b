"""Rare outcomes on real brokers: of `copy`, the benchmarks, the monitor, and a network partition in `kcli.testing`."""

import json
import subprocess
import sys
from importlib.util import find_spec
from urllib.request import Request, urlopen

import pytest

from kcli.client.model import TopicPartition
from kcli.client.model.groups import CommittedOffset
from kcli.client.model.results import require
from kcli.testing import Cluster
from tests.support.running.monitor_page import response_text, running_monitor
from tests.support.waiting import until
from tests.support.workloads.clients import consume, create_topic, produce
from tests.support.workloads.clones import admin_of

SHORT_STEPS = "--step-duration 40ms --duration 40ms"


@pytest.fixture
def kcli(calls, broker, tmp_path):
    def call(line: str) -> tuple[str, str, int]:
        result = calls.kcli([*line.split(), "--bootstrap-server", broker.bootstrap], b"", tmp_path)
        return result.stdout.decode(), result.stderr.decode(), result.returncode

    return call


def test_copy_creates_no_target_without_create(broker, kcli) -> None:
    source = create_topic(broker.bootstrap)
    produce(broker.bootstrap, source, [b"value"])
    _, err, code = kcli(f"copy {source} --to-topic missing-target")
    assert (err.splitlines()[0], code) == ("Topic missing-target does not exist", 1)
    assert err.endswith("To create it, add --create.\n")
    assert "missing-target" not in kcli("topics --list")[0]


@pytest.mark.long
def test_a_following_copy_fails_when_its_source_gains_partitions(broker, kcli) -> None:
    source, target = create_topic(broker.bootstrap), create_topic(broker.bootstrap)
    produce(broker.bootstrap, source, [b"first"])
    line = f"copy {source} --to-topic {target} --follow --bootstrap-server {broker.bootstrap}"
    with subprocess.Popen([sys.executable, "-m", "kcli", *line.split()], stderr=subprocess.PIPE, text=True) as copy:
        try:
            until(lambda: consume(broker.bootstrap, target), 60, "the first copy")
            assert kcli(f"topics --alter --topic {source} --partitions 2")[2] == 0
            produce(broker.bootstrap, source, [b"second"], partition=0)
            _, errors = copy.communicate(timeout=60)
        finally:
            copy.kill()
    assert (f"Topic {source} has grown to 2 partitions from 1." in errors, copy.returncode) == (True, 1)


def test_perf_mixed_fails_and_counts_the_records_that_the_broker_rejects(broker, kcli) -> None:
    topic = create_topic(broker.bootstrap, max_message_bytes="500")
    out, err, code = kcli(f"perf mixed --topic {topic} --num-records 3 --record-size 1000 --yes --output json")
    result = json.loads(out)
    assert (result["records"], result["failed"], code) == (0, 3, 1)
    assert "larger than the max message size" in err


@pytest.mark.long
def test_perf_max_cannot_limit_the_end_to_end_latency_with_log_append_time(broker, kcli) -> None:
    topic = create_topic(broker.bootstrap, message_timestamp_type="LogAppendTime")
    _, err, code = kcli(f"perf max --topic {topic} --groups 1 --end-to-end-p99 1s --max-rate 100 --yes")
    assert ("LogAppendTime, so the end-to-end latency is unknown" in err, code) == (True, 1)


@pytest.mark.long
def test_perf_max_saves_its_curve_or_reports_that_matplotlib_is_missing(kcli, tmp_path) -> None:
    """If matplotlib is installed, only the PNG header is checked."""
    _, err, code = kcli(f"perf max --max-rate 100 --p99 10s {SHORT_STEPS} --png curve.png --yes")
    if find_spec("matplotlib"):
        assert (code, (tmp_path / "curve.png").read_bytes()[1:4]) == (0, b"PNG")
    else:
        assert (code, err.splitlines()[0]) == (1, "--png needs the library matplotlib")


@pytest.mark.long
def test_a_node_behind_a_network_partition_is_fenced_until_it_heals(tmp_path) -> None:
    config = {"broker.session.timeout.ms": "2000", "broker.heartbeat.interval.ms": "200"}
    with Cluster(tmp_path, brokers=3, config=config) as cluster:
        topic = create_topic(cluster.bootstrap, replicas=3)
        cluster.move_leader(topic, 0, to=2)
        address = cluster.bootstrap.split(",")[0]

        def in_sync_replicas() -> set[int]:
            with admin_of(address) as admin:
                return {*admin.describe_topics([topic])[0].partitions[0].isr}

        cluster.partition([0, 1], [2])
        until(lambda: in_sync_replicas() == {0, 1}, 60, "the fencing of node 2")
        cluster.heal()
        until(lambda: in_sync_replicas() == {0, 1, 2}, 60, "the return of node 2")


@pytest.mark.long
def test_a_running_monitor_delivers_an_alert_and_its_api_stops_a_reset_at_the_prompt(broker, tmp_path) -> None:
    topic = create_topic(broker.bootstrap)
    produce(broker.bootstrap, topic, [b"a", b"b"])
    received = tmp_path / "received"
    receiver = [sys.executable, "-c", f"import sys; open({str(received)!r}, 'a').write(sys.stdin.read())"]
    rules = {"rules": [{"when": "lag", "above": 1, "group": "behind"}], "lasting": 0, "command": receiver}
    (tmp_path / "alerts.yaml").write_text(json.dumps(rules))
    options = ("--alerts", str(tmp_path / "alerts.yaml"), "--interval", "1", "--allow-changes")
    with admin_of(broker.bootstrap) as admin:
        require(admin.alter_group_offsets({"behind": {TopicPartition(topic, 0): CommittedOffset(0)}})["behind"])
        with running_monitor(tmp_path, *options, "--bootstrap-server", broker.bootstrap) as url:
            home, _, key = url.partition("#key=")

            def post(endpoint: str, **fields: str) -> dict:
                headers = {"x-kcli-key": key, "content-type": "application/json"}
                with urlopen(Request(f"{home}api/{endpoint}", json.dumps(fields).encode(), headers)) as response:
                    return json.load(response)

            until(lambda: received.exists() and received.read_text(), 60, "the alert")
            started = post("run", form="reset", group="behind", to="end")
            until(lambda: json.loads(response_text(url, "running"))["asks"], 60, "the prompt")
            post("stop", id=started["id"])
            until(lambda: json.loads(response_text(url, "running"))["exitCode"] == 1, 60, "the command's end")
        assert admin.list_group_offsets(["behind"])["behind"][topic, 0].offset == 0
    alert = json.loads(received.read_text())
    assert (alert["state"], alert["when"], alert["group"]) == ("begun", "lag", "behind")
