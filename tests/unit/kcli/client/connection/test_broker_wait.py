import math
import socket

import pytest

from kcli.client.connection.broker_wait import BrokerWait
from kcli.errors import ConfigurationError, Unreachable


class StartingBroker:
    """A fake broker that is reachable from `ready_s` on, with a clock that only sleeping advances."""

    def __init__(self, ready_s: float, cause: Exception | None = None) -> None:
        self.now_s = 0.0
        self._ready_s = ready_s
        self._cause = cause

    def wait(self, timeout_ms: float, **options: bool) -> BrokerWait:
        return BrokerWait(timeout_ms, clock=lambda: self.now_s, sleep=self._sleep, **options)

    def _sleep(self, seconds: float) -> None:
        self.now_s += seconds

    def connect(self, limit_s: float) -> float:
        if self.now_s < self._ready_s:
            raise Unreachable("No broker answers at kafka:9092") from self._cause
        return self.now_s


@pytest.mark.parametrize(
    ("ready_s", "timeout_ms", "notice"),
    [
        (2, 60_000, ""),
        (20, 60_000, "No broker answers at kafka:9092. Waiting for up to 60 s.\n"),
        (900, math.inf, "No broker answers at kafka:9092. Waiting until a broker answers.\n"),
    ],
)
def test_long_wait_for_a_starting_broker_is_announced_once(ready_s, timeout_ms, notice, capsys) -> None:
    broker = StartingBroker(ready_s)
    assert broker.wait(timeout_ms).until_connected(broker.connect) == ready_s
    assert capsys.readouterr() == ("", notice)


def test_broker_wait_timeout_is_spent_only_once_per_command() -> None:
    broker = StartingBroker(math.inf)
    wait = broker.wait(10_100)
    for _ in range(2):
        with pytest.raises(Unreachable) as failure:
            wait.until_connected(broker.connect)
        assert (broker.now_s, failure.value.waited_ms) == (10.1, 10_100)


def test_unresolvable_bootstrap_host_is_retried_only_if_waiting_for_dns_is_enabled() -> None:
    broker = StartingBroker(5, socket.gaierror())
    with pytest.raises(Unreachable):
        broker.wait(60_000).until_connected(broker.connect)
    assert broker.now_s == 0
    assert broker.wait(60_000, for_names=True).until_connected(broker.connect) == 5


def test_wrong_credentials_end_the_wait() -> None:
    def reject(limit_s: float) -> None:
        raise ConfigurationError("Authentication failed")

    broker = StartingBroker(0)
    with pytest.raises(ConfigurationError):
        broker.wait(60_000).until_connected(reject)
    assert broker.now_s == 0
