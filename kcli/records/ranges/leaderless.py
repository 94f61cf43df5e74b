"""Tracks the partitions that have no leader while the other partitions are being read."""

from collections.abc import Callable, Collection

from kcli.client.consumer.fetcher import Fetcher
from kcli.client.model import TopicPartition
from kcli.client.pipeline.network import Network
from kcli.client.pipeline.topology import leaderless_notice
from kcli.errors import Failure, few_of

CHECK_INTERVAL_MS = 2_000.0


class LeaderlessPartitions:
    """Warns about partitions that have no leader, and whose records therefore cannot be fetched."""

    def __init__(self, network: Network, fetcher: Fetcher, pending: Callable[[], Collection[TopicPartition]]) -> None:
        """`pending` returns the partitions not yet assigned to the fetcher, because their start offsets are unknown."""
        self._network = network
        self._fetcher = fetcher
        self._pending = pending
        self._next_check_ms = network.now_ms() + CHECK_INTERVAL_MS
        self._previous: set[TopicPartition] = set()
        self._reported: set[TopicPartition] = set()

    def current(self) -> list[TopicPartition]:
        """Return the partitions being read that currently have no leader."""
        leader = self._network.topology.leader
        return sorted(
            {*self._fetcher.leaderless(), *(partition for partition in self._pending() if leader(*partition) is None)}
        )

    def raise_if_unread(self) -> None:
        """Raise Failure if a partition was not read to its end for lack of a leader or of a start offset."""
        if partitions := self.current():
            verb = "has no leader: it was" if len(partitions) == 1 else "have no leader: they were"
            command = ("topics", "--describe", "--unavailable-partitions")
            raise Failure(f"{partition_names(partitions)} {verb} not read to the end.", "For details:", command=command)
        if partitions := sorted(self._pending()):
            raise Failure(
                f"{partition_names(partitions)} could not be read: the request for their start offsets timed out."
            )

    def check(self) -> float:
        """Warn about partitions that were leaderless in two consecutive checks. Return the ms until the next check."""
        now_ms = self._network.now_ms()
        if now_ms >= self._next_check_ms:
            self._next_check_ms = now_ms + CHECK_INTERVAL_MS
            current = set(self.current())
            if new := sorted(self._previous & current - self._reported):
                self._network.notice(leaderless_notice(new))
            self._reported = self._reported & current | set(new)
            self._previous = current
        return self._next_check_ms - now_ms


def partition_names(partitions: list[TopicPartition]) -> str:
    return few_of([str(partition) for partition in partitions])
