"""Adding and removing hosts while the cluster runs, with interruptions."""

from pathlib import Path

import pytest
import yaml

from tests.support.machines.hosts import network
from tests.support.machines.hosts_quorum import voters
from tests.support.machines.hosts_status import states

pytestmark = pytest.mark.timeout(600)
RECORDS = 5_000


def test_hosts_are_added_and_removed_without_losing_records(tmp_path: Path) -> None:
    with network(["h1", "h2", "h3", "h4"], tmp_path) as hosts:
        admin = hosts.admin
        admin.sh("kcli hosts init h1 h2 h3 > cluster.yaml; kcli hosts up --yes")
        admin.sh("kcli topics --bootstrap-server h1:9092 --create --topic kept --partitions 6 --replication-factor 3")
        admin.sh(f"seq {RECORDS} | kcli console-producer --bootstrap-server h1:9092 --topic kept")
        for step in ("ls /var/lib/kafka/nodes.json", "pgrep -f [k]eeper.py"):
            stderr = admin.interrupted(
                "kcli hosts add h4 --yes", lambda step=step: hosts["h4"].run(step).returncode == 0
            )
            assert stderr.endswith("Interrupted.\nTo resume, repeat the command.\n")
        assert "kcli reassign balance" in admin.sh("kcli hosts add h4 --yes")
        assert states(admin) == dict.fromkeys(["h1", "h2", "h3", "h4"], "running")

        full = admin.run("kcli hosts remove h2 --yes")
        assert full.stderr.endswith("h2 holds replicas of 6 partitions.\nFirst: kcli hosts drain h2\n")
        in_progress = "kcli reassign --list --bootstrap-server h1:9092 | grep -q kept-"
        admin.interrupted("kcli hosts drain h2 --yes --throttle 1000", lambda: admin.run(in_progress).returncode == 0)
        admin.sh("kcli hosts drain h2 --yes")
        for step in (  # Ctrl-C after each
            lambda: "controller" in hosts["h4"].sh("grep process.roles /var/lib/kafka/server.properties"),
            lambda: 4 in voters(admin, "h1:9092,h3:9092"),
        ):
            stderr = admin.interrupted("kcli hosts remove h2 --yes", step)
            assert not stderr or stderr.endswith("Interrupted.\nTo resume, repeat the command.\n")
        assert "On its disks remain: /var/lib/kafka" in admin.sh("kcli hosts remove h2 --yes")
        assert states(admin) == dict.fromkeys(["h1", "h3", "h4"], "running")
        assert voters(admin, "h1:9092") == {1, 3, 4}
        assert hosts["h2"].run("pgrep -f [k]cli_server").returncode == 1
        assert "Nothing to change." in admin.sh("kcli hosts up")
        text = admin.sh("cat cluster.yaml")
        assert text.startswith("# A Kafka cluster.")
        assert [*yaml.safe_load(text)["hosts"]] == ["h1", "h3", "h4"]

        admin.sh("kcli reassign set-rf --bootstrap-server h1:9092 --topic kept 2 --execute --yes")
        hosts["h3"].end()
        admin.sh("kcli hosts drain h3 --yes")
        lost = admin.run("kcli hosts remove h3 --yes")
        assert "h3 has left the cluster. If it comes back, see " in lost.stdout
        assert "h1 is still running with its old config or version" in lost.stderr, (
            "with two controllers, both are needed"
        )
        assert voters(admin, "h4:9092") == {1, 4}
        admin.sh("kcli hosts restart --yes")
        assert "Nothing to change." in admin.sh("kcli hosts up")
        read = admin.sh("kcli console-consumer --bootstrap-server h4:9092 --topic kept --from-beginning --until latest")
        assert sorted(map(int, read.split())) == list(range(1, RECORDS + 1))
