"""Kafka's producer and consumer on our cluster, while the leader is killed, returns, and is killed again."""

import subprocess
from pathlib import Path

from tests.conformance.campaign.checks import Bench
from tests.support.apache_kafka import kafka
from tests.support.servers.cluster import Cluster
from tests.support.waiting import until
from tests.support.workloads.clients import create_topic

TOPIC = "failover"
RECORDS, A_SECOND, RECORD_BYTES = 45_000, 3_000, 100
KILLS_AT = (5_000, 20_000)  # consumed record counts at which the leader is killed
END_S = 180


def failover(bench: Bench) -> str:
    """Check that leader kills lose and duplicate no records, and that neither tool exits with an error."""
    with Cluster(bench.directory / "failover") as cluster:
        create_topic(cluster.bootstrap, TOPIC, partitions=1, replicas=3, min_insync_replicas="2")
        got = bench.directory / "consumed"
        consumer = _tool(
            got,
            "console-consumer",
            *("--topic", TOPIC, "--partition", "0", "--offset", "earliest", "--max-messages", str(RECORDS)),
            *("--bootstrap-server", cluster.bootstrap, "--timeout-ms", str(END_S * 1000)),
        )
        offsets_file = bench.directory / "produced"
        producer = _tool(
            offsets_file,
            "producer-perf-test",
            *("--topic", TOPIC, "--num-records", str(RECORDS), "--throughput", str(A_SECOND)),
            *("--record-size", str(RECORD_BYTES), "--bootstrap-server", cluster.bootstrap),
        )
        try:
            for count in KILLS_AT:
                until(lambda n=count: _size(got) >= n * (RECORD_BYTES + 1), END_S, f"{count} records")  # type: ignore[misc]
                _kill_and_return(cluster)
            codes = [process.wait(END_S) for process in (producer, consumer)]
        finally:
            for process in (producer, consumer):
                process.kill()
    assert codes == [0, 0], f"exit codes {codes}\n{_text(offsets_file)}\n{_text(got.with_suffix('.err'))}"
    assert f"{RECORDS} records sent" in offsets_file.read_text(), _text(offsets_file)
    values = got.read_bytes().splitlines()
    assert len(values) == len(set(values)) == RECORDS, f"{len(values)} records, {len(set(values))} of them different"
    return f"{RECORDS} records, {len(KILLS_AT)} kills of the leader"


def _kill_and_return(cluster: Cluster) -> None:
    def leader() -> int:
        view = cluster.view()
        return 1 + (view.leaders(TOPIC)[0] if view else -1)  # shifted by 1, since `until` retries while the result is 0

    def moved() -> bool:
        return leader() not in (0, victim + 1)

    victim = until(leader, END_S, "a leader") - 1
    cluster.nodes[victim].kill()
    until(moved, END_S, "another leader")
    cluster.nodes[victim].start()


def _tool(out: Path, name: str, *args: str) -> subprocess.Popen[bytes]:
    with out.open("wb") as stdout, out.with_suffix(".err").open("wb") as stderr:
        return subprocess.Popen(kafka.tool_command(name, *args), stdin=subprocess.DEVNULL, stdout=stdout, stderr=stderr)


def _size(path: Path) -> int:
    return path.stat().st_size


def _text(path: Path) -> str:
    return path.read_text(errors="replace")[-1500:]
