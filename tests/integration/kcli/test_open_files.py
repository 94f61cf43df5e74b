"""Producers and consumers on a topic that has more leaders than the process may open files."""

import pytest

from tests.support.fake_brokers.log_broker import LogCluster
from tests.support.fake_brokers.readers import filled
from tests.support.machines.environments import Surrounding

LEADERS = LIMIT = 24
KEYED_LINES = "".join(f"{key}:x\\n" for key in range(200))


@pytest.fixture
def cluster():
    with LogCluster({"t": LEADERS}, nodes=LEADERS) as cluster:
        filled(cluster, batches=1, records=1)
        yield cluster


def test_the_soft_limit_is_raised(cluster, tmp_path):
    result = Surrounding(tmp_path).run(f"ulimit -Sn {LIMIT}; $KCLI consume t --until latest -b {cluster.bootstrap}")
    assert (result.returncode, result.stdout) == (0, "0\n" * LEADERS)


@pytest.mark.parametrize("command", ["consume t --until latest", "produce t -K:", "perf consume t --num-records 1"])
def test_the_hard_limit_is_one_error(cluster, tmp_path, command):
    script = f"ulimit -n {LIMIT}; printf '{KEYED_LINES}' | $KCLI {command} -b {cluster.bootstrap}"
    result = Surrounding(tmp_path).run(script)
    assert result.returncode == 1
    assert result.stderr.count(f"too many open files (the limit is {LIMIT})") == 1
    assert "Traceback" not in result.stderr
