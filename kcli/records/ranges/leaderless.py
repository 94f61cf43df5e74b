"""Partitions without a leader, while the others are read."""

from collections.abc import Callable, Collection

from kcli.client.consumer.fetcher import Fetcher
from kcli.client.model import TopicPartition
from kcli.client.pipeline.network import Network
from kcli.client.pipeline.topology import leaderless_notice
from kcli.errors import Failure, few_of

CHECK_INTERVAL_MS = 2_000.0


class LeaderlessPartitions:
    """Warns of partitions that have no leader: their records do not come."""

    def __init__(self, network: Network, fetcher: Fetcher, pending: Callable[[], Collection[TopicPartition]]) -> None:
        """`pending` returns the partitions that the fetcher does not have yet, for lack of their start offsets."""
        self._network = network
        self._fetcher = fetcher
        self._pending = pending
        self._next_check_ms = network.now_ms() + CHECK_INTERVAL_MS
        self._previous: set[TopicPartition] = set()
        self._reported: set[TopicPartition] = set()

    def current(self) -> list[TopicPartition]:
        """The partitions that have no leader now."""
        leader = self._network.topology.leader
        return sorted({*self._fetcher.leaderless(), *(key for key in self._pending() if leader(*key) is None)})

    def raise_if_unread(self) -> None:
        """Call this when the run is about to end. Raises Failure: partitions could not be read to their ends."""
        if keys := self.current():
            verb = "has no leader: it was" if len(keys) == 1 else "have no leader: they were"
            command = ("topics", "--describe", "--unavailable-partitions")
            raise Failure(f"{partition_names(keys)} {verb} not read to the end.", "For details:", command=command)
        if keys := sorted(self._pending()):
            raise Failure(f"{partition_names(keys)} could not be read: the request for their start offsets timed out.")

    def check(self) -> float:
        """Warn of partitions without a leader in two checks; return when to check again, in ms."""
        now_ms = self._network.now_ms()
        if now_ms >= self._next_check_ms:
            self._next_check_ms = now_ms + CHECK_INTERVAL_MS
            current = set(self.current())
            if new := sorted(self._previous & current - self._reported):
                self._network.notice(leaderless_notice(new))
            self._reported = self._reported & current | set(new)
            self._previous = current
        return self._next_check_ms - now_ms


def partition_names(keys: list[TopicPartition]) -> str:
    return few_of([str(key) for key in keys])
