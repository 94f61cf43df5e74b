"""Replacing a lost host with the commands that docs/guides/hosts.md describes."""

from pathlib import Path

import pytest

from tests.support.machines.hosts import Host, network
from tests.support.machines.hosts_quorum import voters
from tests.support.machines.hosts_records import RECORDS, count, write
from tests.support.machines.hosts_status import states, status
from tests.support.waiting import until

pytestmark = pytest.mark.timeout(600)


def wipe(host: Host) -> None:
    """Turn a host into a new machine with the same name: kill its node and delete its files."""
    host.sh("kill -9 $(pgrep -f [k]eeper.py); kill -9 $(pgrep -f [k]cli_server); rm -r /var/lib/kafka /root/.local")


def wait_for_two_live_brokers(admin: Host, bootstrap: str) -> None:
    alive = f"kcli cluster list-endpoints --bootstrap-server {bootstrap} | grep -c unfenced"
    until(lambda: admin.run(alive).stdout == "2\n", 60, "the cluster to know that the third broker is dead")


def test_a_lost_controller_is_replaced_by_a_new_host(tmp_path: Path) -> None:
    with network(["h1", "h2", "h3", "h4"], tmp_path) as hosts:
        admin, remaining = hosts.admin, "h1:9092,h2:9092"
        admin.sh("kcli hosts init h1 h2 h3 > cluster.yaml; kcli hosts up --yes")
        admin.sh(
            f"kcli topics --bootstrap-server {remaining} --create --topic orders --partitions 6 --replication-factor 3"
        )
        admin.sh(f"kcli topics --bootstrap-server {remaining} --create --topic single --replica-assignment 1,2,3")
        write(admin, remaining, "orders")
        write(admin, remaining, "single")
        hosts["h3"].end()

        assert "h3 does not answer, and is left out" in admin.sh("kcli hosts add h4 --yes")
        drained = admin.run("kcli hosts drain h3 --yes")
        assert "single-2 cannot move: it has no leader to copy from." in drained.stderr
        rejected = admin.run("kcli hosts remove h3 --yes")
        assert rejected.stderr == (
            "h3 is unreachable, and no other host has all records of single-2.\nBring it back or, if it is "
            "permanently lost, add --accept-data-loss.\n"
        )
        assert "single-2 are lost: these" in admin.sh("kcli hosts remove h3 --accept-data-loss --yes")

        assert states(admin) == dict.fromkeys(["h1", "h2", "h4"], "running")
        assert voters(admin, "h1:9092") == {1, 2, 4}
        assert "Nothing to change." in admin.sh("kcli hosts up")
        assert count(admin, remaining, "orders") == RECORDS
        before = count(admin, remaining, "single")
        write(admin, remaining, "single")
        assert count(admin, remaining, "single") == before + RECORDS


@pytest.mark.parametrize("quorum", ["dynamic", "static"])
def test_lost_controller_is_replaced_by_a_new_machine_with_the_same_name(tmp_path: Path, quorum: str) -> None:
    """Older versions created clusters with a static quorum."""
    with network(["h1", "h2", "h3"], tmp_path) as hosts:
        admin = hosts.admin
        admin.sh(
            f"kcli hosts init h1 h2 h3 | sed 's/^quorum: .*/quorum: {quorum}/' > cluster.yaml; kcli hosts up --yes"
        )
        lost = next(name for name, active in status(admin, "activeController").items() if active)
        first, second = (f"{name}:9092" for name in hosts if name != lost)
        admin.sh(
            f"kcli topics --bootstrap-server {first} --create --topic orders --partitions 6 --replication-factor 3"
        )
        write(admin, first, "orders")
        wipe(hosts[lost])
        if quorum == "static":  # the next active controller has no information about the lost one
            wait_for_two_live_brokers(admin, first)
            admin.sh(f"kcli reassign set-rf --bootstrap-server {first} --topic orders 2 --execute --yes")
            admin.sh(f"kcli hosts drain {lost} --yes")
            rejected = admin.run(f"kcli hosts remove {lost} --yes")
            assert "all controllers must be running the first time" in rejected.stderr

        assert "format /var/lib/kafka/data" in admin.sh("kcli hosts up --yes")
        assert states(admin) == dict.fromkeys(["h1", "h2", "h3"], "running")
        assert "Nothing to change." in admin.sh("kcli hosts up")
        hosts[first.split(":")[0]].end()  # there is a majority only if the new machine votes
        remaining = f"{second},{lost}:9092"
        wait_for_two_live_brokers(admin, remaining)
        admin.sh(f"kcli topics --bootstrap-server {remaining} --create --topic more")
        assert count(admin, remaining, "orders") == RECORDS
