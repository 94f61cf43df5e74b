"""kcli hosts over ssh, on hosts in a simulated network."""

import json
import re
from pathlib import Path

import pytest

from tests.support.machines.hosts import Host, Network, network
from tests.support.machines.hosts_status import BROKERS, NAMES, states, status
from tests.support.waiting import until

pytestmark = pytest.mark.timeout(400)


# A systemctl with the actions that kcli uses, for hosts without systemd.
SYSTEMCTL = r"""#!/bin/sh
for unit; do :; done
case "$1" in
start)
    setsid $(sed -n 's/^ExecStart=//p' "/etc/systemd/system/$unit") </dev/null >/run/unit.log 2>&1 &
    echo $! >/run/unit.pid ;;
stop)
    kill "$(cat /run/unit.pid)"
    while kill -0 "$(cat /run/unit.pid)" 2>/dev/null; do sleep 0.05; done ;;
esac
"""


@pytest.fixture(scope="module")
def cluster(hosts: Network) -> Network:
    """The hosts, with a running cluster."""
    hosts.admin.sh("kcli hosts up --yes")
    return hosts


def pids(admin: Host) -> dict[str, object]:
    return status(admin, "pid")


def test_second_hosts_up_changes_nothing(cluster: Network) -> None:
    before = pids(cluster.admin)
    assert cluster.admin.sh("kcli hosts up").startswith("Nothing to change.\nThe cluster is up.\n")
    assert pids(cluster.admin) == before
    output = cluster["h2"].sh("/var/lib/kafka/kcli cluster list-endpoints --bootstrap-server h1:9092")
    assert [line.split()[1:3] for line in output.splitlines()[1:]] == [[name, "9092"] for name in NAMES]


def test_a_host_compiles_its_missing_kernels_or_the_start_says_why_it_cannot(cluster: Network) -> None:
    host = cluster["h2"]
    builds = "/var/lib/kafka/program/*/kcli_protocol/records/compiled/*"
    host.sh(f"rm {builds}/batch_kernel.*.so; cd {builds}; mv batch_kernel.c saved; echo '#error none' > batch_kernel.c")
    result = cluster.admin.run("kcli hosts restart h2 --yes")
    assert (result.returncode, "the broker on h2 has interpreted kernels" in result.stderr) == (0, True)
    assert "interpreted" in host.sh("/var/lib/kafka/kcli --version")
    host.sh(f"cd {builds}; mv saved batch_kernel.c")
    assert "interpreted" not in cluster.admin.run("kcli hosts restart --rolling --yes").stderr
    assert "interpreted" not in host.sh("/var/lib/kafka/kcli --version")


def test_hosts_up_applies_a_manifest(cluster: Network) -> None:
    admin = cluster.admin
    admin.sh("echo 'topics: {filled: {replicas: 3}}' > kafka.yaml")
    assert "\n+ topic filled (replicas 3)\n" in admin.sh("kcli hosts up --yes --manifest kafka.yaml")
    admin.sh(f"kcli manifest diff kafka.yaml --bootstrap-server {BROKERS}")
    admin.sh(f"kcli manifest undo --yes --bootstrap-server {BROKERS}")


def test_hosts_up_applies_a_changed_config_by_restarting_all_nodes(cluster: Network) -> None:
    admin, before = cluster.admin, pids(cluster.admin)
    admin.sh("sed 's/^settings: {}/settings: {num.partitions: 4}/' cluster.yaml > four.yaml")
    plan = admin.sh("kcli hosts up --file four.yaml --dry-run")
    assert plan.count("  num.partitions: not set -> 4\n") == plan.count("restart node\n") == 3
    admin.sh("kcli hosts up --file four.yaml --yes")
    after = pids(admin)
    assert all(after[name] not in (None, before[name]) for name in NAMES)
    admin.sh("kcli hosts up --yes")


def test_dry_runs_of_hosts_stop_start_and_restart_touch_no_node(cluster: Network) -> None:
    admin = cluster.admin
    before = pids(admin)
    for line, changes in {
        "stop h2": "Would stop the nodes of h2.\n",
        "stop --yes": "".join(f"Would stop the nodes of {name}.\n" for name in NAMES),
        "restart h2": "Would restart the nodes of h2.\n",
        "restart --yes": "Would stop all nodes at once, and start them again.\n",
        "start": "",
    }.items():
        assert admin.sh(f"kcli hosts {line} --dry-run") == f"{changes}Nothing was changed.\n"
    assert pids(admin) == before


def test_hosts_stop_rejects_stopping_a_second_of_three_nodes(cluster: Network) -> None:
    admin = cluster.admin
    assert admin.sh("kcli hosts stop h2") == "h2  stopped\n"
    try:
        assert admin.sh("kcli hosts start --dry-run") == "Would start the nodes of h2.\nNothing was changed.\n"
        rejected = admin.run("kcli hosts stop h1")
        assert (rejected.returncode, states(admin)) == (1, {"h1": "running", "h2": "stopped", "h3": "running"})
        rolling = admin.run("kcli hosts restart --rolling")
        assert rolling.stderr == "h2 is not running.\nFirst: kcli hosts start h2\n"
    finally:
        assert admin.sh("kcli hosts start") == "h1  runs\nh2  runs\nh3  runs\n"


def test_a_rolling_restart_loses_no_records(cluster: Network) -> None:
    admin, count = cluster.admin, 30_000
    admin.sh(f"kcli topics --bootstrap-server {BROKERS} --create --topic load --partitions 6 --replication-factor 3")
    admin.sh("printf 'retries=2147483647\\nenable.idempotence=true\\n' > again.properties")  # the tool's default is 0
    writer = admin.popen(
        "kcli verifiable-producer --command-config again.properties "
        f"--bootstrap-server {BROKERS} --topic load --max-messages {count} --throughput 1500"
    )
    restarted = admin.sh("kcli hosts restart --rolling")
    assert sorted(line.split()[0] for line in restarted.splitlines()) == NAMES
    assert writer.poll() is None, "the load has ended before the restart"
    out, err = writer.communicate()
    events = [json.loads(line) for line in out.splitlines()]
    assert {event["message"] for event in events if event["name"] == "producer_send_error"} == set()
    assert (writer.returncode, err) == (0, ""), events[-1]
    read = admin.sh(f"kcli console-consumer --bootstrap-server {BROKERS} --topic load --from-beginning --until latest")
    assert sorted(map(int, read.split())) == list(range(count))


def test_hosts_run_shows_the_output_and_failures_of_all_hosts(cluster: Network) -> None:
    result = cluster.admin.run("kcli hosts run 'hostname; test $(hostname) != box-h2 || { echo no >&2; exit 3; }'")
    assert sorted(result.stdout.splitlines()) == ["h1  box-h1", "h2  box-h2", "h3  box-h3"]
    assert (result.stderr, result.returncode) == ("h2  no\nh2: it ended with 3\n", 1)


def test_hosts_copy_copies_files_and_directories_to_all_hosts(cluster: Network) -> None:
    admin = cluster.admin
    admin.sh("mkdir -p tree/inner; echo one > tree/a; printf 'exit 5' > tree/inner/b; chmod 750 tree/inner/b")
    assert admin.sh("kcli hosts copy tree /opt") == "h1  copied\nh2  copied\nh3  copied\n"
    assert cluster["h3"].run("test $(cat /opt/tree/a) = one && /opt/tree/inner/b").returncode == 5
    admin.sh("kcli hosts copy tree/a /opt/new/folder")
    assert cluster["h1"].sh("cat /opt/new/folder/a") == "one\n"
    rejected = admin.run("kcli hosts copy --host h2 tree /etc/hosts")
    assert (rejected.stderr, rejected.returncode) == ("h2: /etc/hosts is a file, not a directory.\n", 1)


def test_hosts_logs_shows_the_log_of_a_node(cluster: Network) -> None:
    assert "node 2" in cluster.admin.sh("kcli hosts logs h2")


def test_hosts_status_shows_an_unresponsive_host_as_unknown(cluster: Network) -> None:
    """The host's ssh server accepts the connection, and then sends nothing."""
    cluster["h3"].pause()
    try:
        result = cluster.admin.run("kcli hosts status")
        assert re.search(r"^h1 +1\*? +broker,controller +running", result.stdout, re.MULTILINE)
        assert re.search(r"^h3 +3\*? +broker,controller +unknown", result.stdout, re.MULTILINE)
        assert re.search(r"^h3: .*timed out", result.stdout, re.MULTILINE)
        assert result.returncode == 1
    finally:
        cluster["h3"].resume()


def test_after_ctrl_c_in_a_rolling_restart_all_nodes_run(cluster: Network) -> None:
    def servers() -> list[str]:
        return [host.run("pgrep -f 'm [k]cli_server'").stdout for host in cluster.values()]

    admin, before = cluster.admin, servers()
    rolling = admin.popen("exec kcli hosts restart --rolling")
    until(lambda: servers() != before, 60, "the first node's restart")
    admin.interrupt(rolling)
    _, err = rolling.communicate(timeout=60)
    assert err.startswith("Interrupted at ")
    assert rolling.returncode == 130
    until(lambda: set(states(admin).values()) == {"running"}, 60, "all nodes to run")


def test_a_new_controller_port_keeps_the_quorum(tmp_path: Path) -> None:
    """A voter reports its port after the fetch timeout, which here is longer than the next host's restart."""
    with network(NAMES, tmp_path) as hosts:
        admin = hosts.admin
        slow_reports = "s/^settings: {}/settings: {controller.quorum.fetch.timeout.ms: 10000}/"
        admin.sh(f"kcli hosts init h1 h2 h3 | sed '{slow_reports}' > cluster.yaml; kcli hosts up --yes")
        admin.sh("sed -i 's/^controller_port: 9093/controller_port: 9193/' cluster.yaml; kcli hosts up --yes")
        quorum = admin.sh(f"kcli metadata-quorum --bootstrap-server {BROKERS} describe --status")
        assert re.findall(r"CONTROLLER://([\w:-]+)", quorum) == [f"{name}:9193" for name in NAMES]


def test_hosts_up_resumes_after_ctrl_c_at_any_step(tmp_path: Path) -> None:
    with network(["h1"], tmp_path) as hosts:
        admin, h1 = hosts.admin, hosts["h1"]
        admin.sh("kcli hosts init h1 > cluster.yaml")
        for step in (
            "ls /var/lib/kafka/program",
            "ls /var/lib/kafka/server.properties",
            "ls /var/lib/kafka/data/meta.properties",
            "pgrep -f [k]eeper.py",
        ):
            stderr = admin.interrupted("kcli hosts up --yes", lambda step=step: h1.run(step).returncode == 0)
            assert not stderr or stderr.endswith("Interrupted.\nTo resume, repeat the command.\n")  # empty: unchanged
        admin.sh("kcli hosts up --yes")
        assert states(admin) == {"h1": "running"}
        h1.sh("/var/lib/kafka/kcli server-stop; rm -r /var/lib/kafka/data; mkdir /var/lib/kafka/data")
        rejected = admin.run("kcli hosts up --yes")
        assert "was formatted, but is now empty: is its disk mounted?" in rejected.stderr


def test_hosts_up_manages_an_imported_cluster_without_formatting(tmp_path: Path) -> None:
    with network(["h1"], tmp_path) as hosts:
        admin = hosts.admin
        admin.sh("kcli hosts init h1 > cluster.yaml; kcli hosts up --yes")
        admin.sh("kcli topics --bootstrap-server h1:9092 --create --topic kept")
        admin.sh("cat > h1.properties", hosts["h1"].sh("cat /var/lib/kafka/server.properties"))
        admin.sh(
            "kcli hosts import h1.properties --cluster-id $(sed -n 's/^cluster_id: //p' cluster.yaml) > own.yaml;"
            "sed -i 's/^directory:.*/directory: \\/srv\\/kafka/' own.yaml; kcli hosts stop --yes"
        )
        plan = admin.sh("kcli hosts up --file own.yaml --yes --dry-run")
        assert "write /srv/kafka/server.properties\n" in plan
        assert "  format " not in plan
        admin.sh("kcli hosts up --file own.yaml --yes")
        assert admin.sh("kcli topics --bootstrap-server h1:9092 --list") == "kept\n"


def test_hosts_up_adds_a_new_inventory_host_under_systemd(tmp_path: Path) -> None:
    with network(["h1", "h2"], tmp_path) as hosts:
        admin = hosts.admin
        for host in hosts.values():
            host.sh(
                "mkdir /run/systemd /run/systemd/system; cat >/usr/bin/systemctl; chmod +x /usr/bin/systemctl",
                SYSTEMCTL,
            )
        admin.sh("kcli hosts init h1 > cluster.yaml; kcli hosts up --yes")
        admin.sh("echo '  h2: {id: 2, rack: b}' >> cluster.yaml")
        joined = admin.run("kcli hosts up --yes")
        assert joined.stderr.startswith("h1 is still running with its old config or version: restarting it would lose")
        assert (states(admin), joined.returncode) == ({"h1": "running", "h2": "running"}, 1)
        assert admin.sh("kcli hosts restart --yes") == "h1  restarted\nh2  restarted\n"
        assert states(admin) == {"h1": "running", "h2": "running"}
        assert "Nothing to change." in admin.sh("kcli hosts up")
        assert admin.sh("kcli hosts stop --yes") == "h1  stopped\nh2  stopped\n"
        assert "node 2" in admin.sh("kcli hosts logs h2")


def test_several_brokers_on_a_host_start_and_stop_together(tmp_path: Path) -> None:
    with network(["h1", "h2"], tmp_path) as hosts:
        admin = hosts.admin
        admin.sh("kcli hosts init --cores 2 h1 h2 > cluster.yaml; echo 'user: kafka' >> cluster.yaml")
        assert "there is no user kafka" in admin.run("kcli hosts check").stdout
        admin.sh("kcli hosts run 'useradd --system kafka'; kcli hosts up --yes")
        assert admin.sh("kcli hosts run --host h2 'ps -o user= -p $(pgrep -f server-[4].properties)'") == "kafka\n"
        admin.sh("kcli topics --bootstrap-server h1:9102 --create --topic apart --partitions 8")
        output = admin.sh("kcli topics --bootstrap-server h1:9102 --describe --topic apart --output json")
        pairs = [{*partition["replicas"]} for partition in json.loads(output)["topics"][0]["partitions"]]
        assert all(len(pair & {1, 2}) == len(pair & {3, 4}) == 1 for pair in pairs), "two replicas share a host"
        hosts["h2"].sh("kill -9 $(pgrep -f 'server-[4].properties')")
        until(lambda: admin.run("kcli hosts status").returncode == 0, 60, "the keeper to start it again")
        assert admin.sh("kcli hosts stop --yes") == "h1  stopped\nh2  stopped\n"
        assert hosts["h1"].run("pgrep -f [k]eeper.py || pgrep -f [k]cli_server").returncode == 1
