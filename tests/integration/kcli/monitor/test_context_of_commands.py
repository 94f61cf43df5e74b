"""The monitor's commands take their defaults from the context that the page shows."""

import tempfile

import pytest

from kcli.client.admin import connect
from kcli.client.connection import contexts, target
from kcli.monitor.command_process import CommandProcess
from kcli.monitor.forms.command import FormCommand
from kcli.monitor.forms.targets import Target
from kcli.monitor.monitored_cluster import MonitoredCluster
from tests.support.servers.broker import Broker


@pytest.mark.long
def test_throttle_of_another_context_with_the_same_address_does_not_apply(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path / "config"))

    def balance(context: str) -> tuple[int | None, str]:
        connection = target.connection(None, None, context=context)
        cluster = MonitoredCluster(context, connection, ("--context", context), connect)
        with tempfile.TemporaryFile() as receipts, tempfile.TemporaryFile() as results:
            command = CommandProcess(
                FormCommand(("reassign", "balance", "--execute"), Target("the cluster")), cluster, receipts, results
            )
            return command.wait(60), command.screen[0]

    with Broker(tmp_path / "broker") as broker:
        address = {"bootstrap-server": broker.bootstrap}
        with contexts.changing() as saved:
            contexts.save(saved._replace(named={"dev": address, "zero": {**address, "throttle": "0"}}))
        status, screen = balance("dev")
        assert status == 0, screen
        assert "The throttle '0' of the context 'zero' is not a rate" in balance("zero")[1]
