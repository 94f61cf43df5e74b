"""Fixtures of the console tools' tests."""

from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.support.fake_brokers.log_broker import LogCluster
from tests.support.running.calls import Calls
from tests.support.running.consoles import Kcli


@pytest.fixture
def cluster() -> Iterator[LogCluster]:
    with LogCluster({"t": 1, "two": 2}, nodes=2) as running:
        yield running


@pytest.fixture
def kcli(calls: Calls, cluster: LogCluster, tmp_path: Path) -> Kcli:
    return Kcli(calls, cluster, tmp_path)
