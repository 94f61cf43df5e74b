"""Three hosts without a cluster, for the tests of a module."""

import tempfile
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.support.machines.hosts import Network, network


@pytest.fixture(scope="module")
def hosts() -> Iterator[Network]:
    """Three hosts without a cluster, and an admin machine with a cluster.yaml that describes them."""
    with tempfile.TemporaryDirectory() as directory, network(["h1", "h2", "h3"], Path(directory)) as machines:
        machines.admin.sh("kcli hosts init h1 h2 h3 > cluster.yaml")
        yield machines
