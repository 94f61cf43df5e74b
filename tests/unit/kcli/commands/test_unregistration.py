"""Who must consent before a broker that is in use is unregistered."""

import pytest

from tests.support.fake_admin.world import Script, run
from tests.support.running.terminal import Keyboard


@pytest.fixture
def world(tmp_path):
    script = Script(tmp_path)
    script("broker 1 2\ntopic solo 2:2:2")
    return script.world


@pytest.mark.parametrize(
    ("line", "is_unregistered"),
    [
        ("cluster unregister --id 2", False),
        ("cluster unregister --id 2 --yes", True),
        ("kafka-cluster.sh unregister --id 2 --bootstrap-server host1:9092", True),
    ],
)
def test_a_script_needs_yes_unless_it_calls_kafkas_script(line, is_unregistered, world, tmp_path):
    out, _, code = run(line.split(), world, tmp_path)
    assert (out, code) == (("Broker 2 is no longer registered.\n", 0) if is_unregistered else ("", 1))


@pytest.mark.parametrize(("reply", "code"), [("y\n", 0), ("n\n", 1)])
def test_a_person_sees_the_partitions_that_would_go_offline(reply, code, world, tmp_path, monkeypatch):
    Keyboard(reply, monkeypatch)
    _, err, actual_code = run(["cluster", "unregister", "--id", "2"], world, tmp_path)
    assert "1 partition would go offline, because no other replica is in sync: solo-0." in err
    assert actual_code == code
