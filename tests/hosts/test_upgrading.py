"""kcli hosts upgrade and its rollback, while clients write."""

import io
import tarfile
from pathlib import Path

import pytest

import kcli
from tests.support import ROOT
from tests.support.apache_kafka import kafka
from tests.support.machines.hosts import Host, Network, network
from tests.support.machines.hosts_status import BROKERS, NAMES, states

pytestmark = pytest.mark.timeout(900)
NEWER = "9.9.0"
KAFKA = f"kafka_2.13-{kafka.VERSION}"
# The scripts of a Kafka download that kcli uses.
SCRIPTS = {"kafka-server-start.sh": "kafka.Kafka", "kafka-storage.sh": "kafka.tools.StorageTool"}


@pytest.fixture(scope="module")
def cluster(hosts: Network) -> Network:
    """The hosts, with a running cluster. The admin machine has a newer kcli in /newer."""
    hosts.admin.sh(
        f"kcli hosts up --yes; mkdir /newer; cp -rL {ROOT}/kcli {ROOT}/server/kcli_server /newer; "
        f"sed -i 's/^__version__ = .*/__version__ = \"{NEWER}\"/' /newer/kcli/__init__.py"
    )
    return hosts


def programs(admin: Host) -> set[str]:
    """Return the kcli versions that are installed on the hosts."""
    return {line.split()[2] for line in admin.sh("kcli hosts run '/var/lib/kafka/kcli --version'").splitlines()}


def test_rolling_upgrade_and_rollback_lose_no_records(cluster: Network) -> None:
    admin, count = cluster.admin, 60_000
    admin.sh(f"kcli topics --bootstrap-server {BROKERS} --create --topic load --partitions 6 --replication-factor 3")
    admin.sh("printf 'retries=2147483647\nenable.idempotence=true\n' > again.properties")
    writer = admin.popen(
        "kcli verifiable-producer --command-config again.properties "
        f"--bootstrap-server {BROKERS} --topic load --max-messages {count} --throughput 1500"
    )
    newer = "PYTHONPATH=/newer kcli hosts upgrade --rolling --yes"
    output = admin.sh(f"{newer} --to {NEWER}")
    assert f"To go back: kcli hosts upgrade --rolling --to {kcli.__version__}-" in output
    assert programs(admin) == {NEWER}
    back = next(line for line in output.splitlines() if line.startswith("To go back: ")).split()[-1]
    admin.sh(f"{newer} --to {back}")
    assert (programs(admin), writer.poll()) == ({kcli.__version__}, None), "the producer should still be writing"
    out, err = writer.communicate()
    assert writer.returncode == 0, err  # it may report retries
    assert "producer_send_error" not in out
    read = admin.sh(f"kcli console-consumer --bootstrap-server {BROKERS} --topic load --from-beginning --until latest")
    assert sorted(map(int, read.split())) == list(range(count))
    admin.sh(f"kcli hosts upgrade --rolling --to {kcli.__version__} --finalize --yes")
    assert "program:" not in admin.sh("cat cluster.yaml")


def test_apache_kafka_runs_from_an_archive_and_from_a_directory(tmp_path: Path) -> None:
    try:
        libs = kafka.libs()
    except kafka.Unavailable as missing:
        pytest.skip(str(missing))
    with tarfile.open(tmp_path / f"{KAFKA}.tgz", "w:gz", compresslevel=1) as archive:
        archive.add(libs, f"{KAFKA}/libs")
        for name, main in SCRIPTS.items():
            line = f'exec java $KAFKA_HEAP_OPTS -cp "$(dirname "$0")/../libs/*" {main} "$@"'
            text = f"#!/bin/sh\n{line}\n".encode()
            script = tarfile.TarInfo(f"{KAFKA}/bin/{name}")
            script.size, script.mode = len(text), 0o755
            archive.addfile(script, io.BytesIO(text))
    (tmp_path / "hosts").mkdir()
    with network(NAMES, tmp_path / "hosts") as hosts:
        admin = hosts.admin
        with open(tmp_path / f"{KAFKA}.tgz", "rb") as file:
            admin.popen(f"cat > {KAFKA}.tgz", stdin=file).communicate(timeout=60)
        admin.sh("kcli hosts init h1 h2 h3 > cluster.yaml")
        kafka_yaml = (
            f"server: kafka\nprogram: {KAFKA}.tgz\nenvironment: {{KAFKA_HEAP_OPTS: -Xmx256m -XX:TieredStopAtLevel=1}}\n"
        )
        admin.sh("cat >> cluster.yaml", kafka_yaml)
        admin.sh("kcli hosts up --yes")
        assert states(admin) == dict.fromkeys(NAMES, "running")
        admin.sh(f"kcli topics --bootstrap-server {BROKERS} --create --topic kept --replication-factor 3")
        admin.sh(f"kcli hosts run 'cp -r /var/lib/kafka/program/{KAFKA} /opt/newer'")
        assert admin.sh("kcli hosts upgrade --rolling --to /opt/newer --dry-run").count("restart node\n") == 3
        output = admin.sh("kcli hosts upgrade --rolling --to /opt/newer --yes")
        assert f"To go back: kcli hosts upgrade --rolling --to {KAFKA}.tgz\n" in output
        running = admin.sh("kcli hosts run 'pgrep -fc /opt/newer/.*[k]afka.Kafka'")
        assert sorted(running.splitlines()) == ["h1  1", "h2  1", "h3  1"]
        assert admin.sh(f"kcli topics --bootstrap-server {BROKERS} --list") == "kept\n"
