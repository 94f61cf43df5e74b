"""A rolling restart waits like `kcli brokers can-stop --wait`, but continues when waiting cannot help."""

from pathlib import Path

import click
import pytest

from kcli.client.connection import Connection
from kcli.doctor.stopping import wait_for_restart
from kcli.errors import Failure
from tests.support.fake_admin.world import Script


@pytest.fixture
def script(tmp_path: Path) -> Script:
    script = Script(tmp_path)
    script("broker 1 2 3")
    for node in (1, 2, 3):
        script(f"voter {node} 1700000000000")
    return script


def restart_broker_1(script, *, timeout_s=0):
    with click.Context(click.Command("rolling-restart"), obj=script.world.connected):
        wait_for_restart(Connection((("localhost", 9092),), {}), {1}, {1, 2, 3}, timeout_s)


def test_rolling_restart_waits_for_isr_and_warns_about_single_replicas(script, capsys):
    script("topic orders 1:12:1\ntopic logs 1:1:1\nat 1 isr orders 0 1 2")
    restart_broker_1(script, timeout_s=60)
    assert capsys.readouterr().err == (
        "Waiting, because 2 partitions would be offline.\nWarning: without node 1, 1 partition would be offline.\n"
    )


def test_rolling_restart_fails_if_stopping_is_still_unsafe_at_timeout(script):
    script("topic orders 1:12:1")
    with pytest.raises(Failure, match="it is still not safe to stop node 1: 1 partition would be offline"):
        restart_broker_1(script)


def test_rolling_restart_does_not_wait_for_a_replica_on_a_lost_node(script, capsys):
    script("topic orders 1:14:1")
    restart_broker_1(script)
    assert capsys.readouterr().err == "Warning: without node 1, 1 partition would be offline.\n"
