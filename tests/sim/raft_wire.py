"""The clock and the network of simulated raft nodes: messages are lost, repeated and delayed."""

import heapq
from collections.abc import Callable
from dataclasses import dataclass
from random import Random

from kcli_protocol.ids import NodeId
from kcli_server.raft.raft_configs import RaftConfig


@dataclass(frozen=True)
class Weather:
    """The probabilities of faults, and the longest delays."""

    configs: RaftConfig
    lost: float
    repeated: float
    late: float
    latest_ms: int
    crash: float
    down_ms: int
    slow_flush_ms: int
    gap_ms: int


# Kafka's default timeouts: the quorum makes much progress between faults.
GUSTY = Weather(RaftConfig(request_timeout_ms=700), 0.05, 0.05, 0.05, 3000, 0.001, 4000, 1500, 120)
# Timeouts as short as the message latency: constant elections, and responses more than three epochs old.
STORM = Weather(RaftConfig(40, 40, 80, 60, 5, 20), 0.1, 0.15, 0.2, 300, 0.01, 60, 60, 12)


class Wire:
    """A lossy simulated network. `cut` holds the node pairs whose messages are lost; `calm` disables faults."""

    def __init__(self, rng: Random, weather: Weather, ids: list[NodeId]) -> None:
        self.rng, self.weather, self.ids = rng, weather, ids
        self.now_ms = self.count = self.cuts = 0
        self.calm = False
        self.cut: set[tuple[NodeId, NodeId]] = set()
        self.heap: list[tuple[int, int, Callable[[], None]]] = []

    def later(self, delay_ms: int, callback: Callable[[], None]) -> None:
        self.count += 1
        heapq.heappush(self.heap, (self.now_ms + delay_ms, self.count, callback))

    def carry(
        self, source: NodeId, to: NodeId, deliver: Callable[[], None], lost: Callable[[], None] = lambda: None
    ) -> None:
        """Deliver a message after a delay; it may be duplicated or lost."""
        if (source, to) in self.cut or (not self.calm and self.rng.random() < self.weather.lost):
            if self.rng.random() < 0.5:  # sometimes the sender is notified of the loss
                self.later(self.rng.randrange(30), lost)
            return
        delay = 1 + self.rng.randrange(15)
        if not self.calm and self.rng.random() < self.weather.late:
            delay = self.rng.randrange(self.weather.latest_ms)
        self.later(delay, deliver)
        if not self.calm and self.rng.random() < self.weather.repeated:
            self.later(delay + self.rng.randrange(self.weather.latest_ms), deliver)

    def partition(self) -> None:
        """Divide the nodes into two groups that cannot reach each other, sometimes in one direction only."""
        side = {node for node in self.ids if self.rng.random() < 0.5}
        self.cut = {(a, b) for a in side for b in self.ids if b not in side}
        self.cuts += 1
        if self.rng.random() < 0.7:
            self.cut |= {(b, a) for a, b in self.cut}

    def heal(self) -> None:
        """End all faults."""
        self.calm = True
        self.cut.clear()
