"""Another cluster takes over the address of a monitor's cluster."""

import tempfile

from kcli.client.admin import connect
from kcli.client.connection import target
from kcli.monitor.command_process import CommandProcess
from kcli.monitor.doctor_loop import DoctorLoop
from kcli.monitor.forms.command import FormCommand
from kcli.monitor.forms.targets import Target
from kcli.monitor.monitored_cluster import MonitoredCluster
from kcli.monitor.poll_loop import PollLoop
from tests.support.servers.broker import Broker, kcli
from tests.support.servers.nodes import CLUSTER_ID

OTHER_CLUSTER = "AAAAAAAAAAAAAAAAAAAAAQ"


def test_monitor_blocks_changes_and_resets_when_the_cluster_id_changes(tmp_path):
    with Broker(tmp_path / "broker") as broker:
        assert kcli("topics", "create", "old", "-b", broker.bootstrap).returncode == 0
        options = ("--bootstrap-server", broker.bootstrap)
        cluster = MonitoredCluster("x", target.connection(broker.bootstrap, None), options, connect)
        with cluster.connect() as admin:
            doctor_loop = DoctorLoop(cluster.take_snapshot)
            loop = PollLoop(admin, str(tmp_path), 10, doctor_loop=doctor_loop, cluster=cluster)
            loop.run_once()
            doctor_loop.run_once()
            broker.replace_by_cluster(OTHER_CLUSTER)
            changed = (
                f"Another cluster answers at {broker.bootstrap} now: its id is {OTHER_CLUSTER}, and was {CLUSTER_ID}."
            )

            with tempfile.TemporaryFile() as receipts, tempfile.TemporaryFile() as results:
                command = CommandProcess(
                    FormCommand(("topics", "create", "new"), Target("the cluster")), cluster, receipts, results
                )
                assert command.wait(60) == 1
            assert changed in " ".join(command.screen[0].split())

            loop.run_once()
            assert (loop.status.state, doctor_loop.snapshot) == (None, None)
            assert loop.error.message == f"{changed} The monitor starts over."

            loop.run_once()
            loop.stop()
            loop.run()  # only closes its connections
            poll = loop.current_state().poll
            assert (poll.cluster.id, poll.topics, loop.error) == (OTHER_CLUSTER, (), None)
            assert [change.text for change in loop.history.changes(0)] == [f"{changed} The monitor starts over."]
