"""Mistakes of operators, and two operators at once: no data is lost, and no node stays stopped."""

import pytest

from tests.support import ROOT
from tests.support.machines.hosts import Network
from tests.support.machines.hosts_records import RECORDS, count, write
from tests.support.machines.hosts_status import states
from tests.support.waiting import until

pytestmark = pytest.mark.timeout(600)


@pytest.fixture(scope="module")
def cluster(hosts: Network) -> Network:
    """The hosts, with a running cluster that has records."""
    hosts.admin.sh("kcli hosts up --yes")
    hosts.admin.sh("kcli topics --bootstrap-server h1:9092 --create --topic kept --partitions 6")
    write(hosts.admin, "h1:9092", "kept")
    return hosts


def test_concurrent_rolling_restarts_exclude_each_other(cluster: Network) -> None:
    admin = cluster.admin
    first = admin.popen("exec kcli hosts restart --rolling")
    second = admin.popen("exec kcli hosts restart --rolling")
    results = [(*process.communicate(timeout=110), process.returncode) for process in (first, second)]
    assert any(code == 0 for _, _, code in results)
    assert all(code == 0 or "Someone else is changing this cluster: root@admin" in err for _, err, code in results)
    assert set(states(admin).values()) == {"running"}


def test_hosts_up_rejects_an_inventory_that_omits_a_directory_with_data(cluster: Network) -> None:
    admin = cluster.admin
    admin.sh("sed 's/h2: {id: 2,/h2: {id: 2, directories: [\\/disk2\\/kafka],/' cluster.yaml > moved.yaml")
    rejected = admin.run("kcli hosts up --file moved.yaml --yes")
    assert "h2: /var/lib/kafka/data holds 6 partitions of node 2, but is not in the inventory" in rejected.stderr
    admin.sh("kcli hosts stop h2; kcli hosts run --host h2 'mkdir /disk2; mv /var/lib/kafka/data /disk2/kafka'")
    assert " format /" not in admin.sh("cp cluster.yaml first.yaml; mv moved.yaml cluster.yaml; kcli hosts up --yes")
    assert count(admin, "h1:9092", "kept") == RECORDS

    admin.sh("kcli hosts stop --yes")
    admin.sh("sed 's/^directory: [^ ]*/directory: \\/srv\\/kafka/' cluster.yaml > elsewhere.yaml")
    assert "would lose that data" in admin.run("kcli hosts up --file elsewhere.yaml --yes").stderr
    cluster["h2"].sh("mv /disk2/kafka /var/lib/kafka/data")  # where the other tests expect it
    admin.sh("mv first.yaml cluster.yaml; kcli hosts up --yes")


def test_hosts_start_reports_an_occupied_port(cluster: Network) -> None:
    admin, h2 = cluster.admin, cluster["h2"]
    admin.sh("kcli hosts stop h2")
    line = "exec python3 -c 'import socket; s = socket.create_server((\"127.0.0.1\", 9092)); s.listen(); input()'"
    other = h2.popen(line, stdin=-1)
    until(lambda: "LISTEN" in h2.sh("ss -ltn | grep :9092 || true"), 20, "a listener")
    try:
        checked = admin.run("kcli hosts check").stdout
        assert [output_line.split()[:2] for output_line in checked.splitlines() if output_line[0] == "h"] == [
            ["h1", "ok"],
            ["h2", "wrong"],
            ["h3", "ok"],
        ]
        started = admin.run("kcli hosts start --yes")
        assert "h2: " in started.stderr
        assert "Address already in use" in started.stderr
    finally:
        other.communicate("\n")
    assert "h2  runs\n" in admin.sh("kcli hosts start")


def test_hosts_start_reports_a_full_disk(cluster: Network) -> None:
    admin, h2 = cluster.admin, cluster["h2"]
    admin.sh("kcli hosts stop h2")
    h2.sh("mkdir /kept; cp -a /var/lib/kafka/. /kept; mount -t tmpfs -o size=600m tmpfs /var/lib/kafka")
    # Without its metadata log, the node has to write more than fits into the blocks of existing files.
    h2.sh("cp -a /kept/. /var/lib/kafka; rm -r /var/lib/kafka/data/__cluster_metadata-0")
    h2.sh("cat /dev/zero > /var/lib/kafka/zeros || true")
    try:
        started = admin.run("kcli hosts start h2")
        assert "No space left on device" in started.stderr
        assert "\nThe disk that is mounted at /var/lib/kafka is full.\n" in started.stderr
    finally:
        h2.sh("rm /var/lib/kafka/zeros")
    assert admin.sh("kcli hosts start h2") == "h2  runs\n"


def test_an_older_kcli_does_not_downgrade_the_hosts(cluster: Network) -> None:
    admin = cluster.admin
    admin.sh(
        f"mkdir /newer; cp -rL {ROOT}/kcli {ROOT}/server/kcli_server /newer; "
        "sed -i 's/^__version__ = .*/__version__ = \"9.9.0\"/' /newer/kcli/__init__.py; "
        "sed -i 's/^\\(LATEST_METADATA_VERSION\\) = .*/\\1 = LEVELS[\"4.5-IV0\"]/' /newer/kcli_server/model/features.py"
    )
    admin.sh("PYTHONPATH=/newer kcli hosts upgrade --rolling --to 9.9.0 --finalize --yes")
    rejected = admin.run("kcli hosts up --yes")
    assert "h1 runs version 9.9.0, and would be downgraded to " in rejected.stderr
    back = rejected.stderr.split("deliberately: ")[1]
    assert "cannot be downgraded" in admin.run(f"{back.strip()} --yes").stderr
    assert set(states(admin).values()) == {"running"}
