"""Tells a slow leader from one that has been replaced, without estimating the link.

Silence proves nothing: a tunnel accepts megabytes at once, long before it delivers them. So metadata is requested from
the other brokers while a leader is silent, and its connection is left only when they report a successor.
"""

import math
from collections import defaultdict
from collections.abc import Collection

from kcli.client.pipeline.network import Network
from kcli.client.pipeline.topology import NO_LEADER
from kcli.client.producer.partition_queue import PartitionQueue

SILENCE_MS = 1_500.0  # after this time without a response, and then at this interval, metadata is requested
CHECK_INTERVAL_MS = 250.0


class LeaderWatch:
    """Renews the delivery timeouts of leaders that make progress, and leaves the silent ones that were replaced.

    next_ms  when `check` has to be called again, if any batch is pending
    """

    def __init__(self, network: Network) -> None:
        self._network = network
        network.silence_ms = SILENCE_MS
        self._acknowledged_ms: dict[int, float] = {}  # by leader
        self._checked_metadata_ms = network.metadata_at
        self._has_new_progress = False  # a batch was acknowledged since the last check
        self.next_ms = 0.0

    def on_acknowledged(self, leader: int) -> None:
        self._acknowledged_ms[leader] = self._network.now_ms()
        self._has_new_progress = True

    def check(self, queues: Collection[PartitionQueue]) -> None:
        """Apply both rules to the queues that have pending batches, if that is due or the metadata is new."""
        network = self._network
        now_ms = network.now_ms()
        has_new_metadata = network.metadata_at != self._checked_metadata_ms
        if now_ms < self.next_ms and not has_new_metadata:
            return
        self.next_ms = now_ms + CHECK_INTERVAL_MS
        self._checked_metadata_ms = network.metadata_at
        silent_nodes = network.silent_nodes()
        if not (silent_nodes or has_new_metadata or self._has_new_progress):
            return
        self._has_new_progress = False
        current_leaders = defaultdict[int, set[int]](set)  # of the partitions that wait for each silent node
        for queue in queues:
            leader = network.topology.leader(queue.topic, queue.partition)
            leader_id = leader.node if leader else NO_LEADER
            queue.progress_ms = max(queue.progress_ms, self._acknowledged_ms.get(leader_id, -math.inf))
            for node in silent_nodes and silent_nodes & queue.awaited_leaders:
                current_leaders[node].add(leader_id)
        for node, leaders in current_leaders.items():
            # Without a successor the batches could only go to the same broker again, which may store them twice.
            if node not in leaders and leaders != {NO_LEADER}:
                network.leave(node)
            elif now_ms >= network.metadata_at + SILENCE_MS:
                network.refresh_metadata()
