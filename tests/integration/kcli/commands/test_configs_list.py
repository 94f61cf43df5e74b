"""The list of all overrides, quotas and users on a real broker."""

from kcli import list_view
from tests.support.fake_admin.world import run
from tests.support.servers.broker import Broker


def test_a_slow_cluster_loses_no_rows_that_any_broker_has(tmp_path, monkeypatch):
    monkeypatch.setattr(list_view, "PATIENCE_S", 0)
    monkeypatch.setattr(list_view, "CALL_MS", 0)
    with Broker(tmp_path / "broker") as broker:

        def kcli(line):
            out, err, code = run([*line.split(), "-b", broker.bootstrap], None, tmp_path, columns=100)
            assert code == 0, err
            return out

        kcli("configs alter --user ann --add-config producer_byte_rate=1000")
        assert ["user", "ann"] in [line.split()[:2] for line in kcli("configs").splitlines()]
