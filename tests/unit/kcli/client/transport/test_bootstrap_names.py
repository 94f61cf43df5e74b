"""bootstrap.resolve.timeout.ms: a client waits until the name of a bootstrap server has an address."""

import pytest

from kcli.client.connection import Connection
from kcli.client.transport.bootstrap_names import wait_for_names
from kcli.errors import Unreachable
from tests.support.fake_brokers.hasty import Hasty

CONNECTION = Connection((("kafka-0", 9092), ("kafka-1", 9092)), {})


def test_wait_for_names_returns_when_any_bootstrap_host_resolves() -> None:
    clock, sleep = Hasty().ports
    start_s = clock()
    wait_for_names(CONNECTION, 60_000, lambda host: host == "kafka-1" and clock() - start_s >= 20, clock, sleep)
    assert 20 <= clock() - start_s < 30


def test_bootstrap_resolve_timeout_raises_with_kafkas_message() -> None:
    clock, sleep = Hasty().ports
    with pytest.raises(Unreachable, match="Failed to resolve bootstrap servers after 3000ms"):
        wait_for_names(CONNECTION, 3_000, lambda host: False, clock, sleep)
