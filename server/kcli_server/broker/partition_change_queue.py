"""PartitionChangeQueue: the partitions whose new metadata this node has not applied yet.

One metadata change may affect thousands of partitions, each with a log to open or a role to take. They are handled in
turns of the event loop, and between two turns the node serves requests, votes and sends heartbeats. A small change is
done when `start` returns. A queued partition is handled once, by the metadata of that moment, however often it was
added; if it fails, the others still follow.

Urgent partitions come first: partitions that this node leads, because clients, followers and brokers in a controlled
shutdown wait for them, and partitions to be removed, because a log of the same name may be created next.
"""

import asyncio
import logging
from collections.abc import Callable, Iterator
from uuid import UUID

from kcli_protocol.ids import NodeId, TopicId, TopicIdPartition
from kcli_server.metadata.delta import Delta
from kcli_server.metadata.image import Image
from kcli_server.ports import Clock

logger = logging.getLogger(__name__)

PARTITIONS_PER_TURN = 50
TURN_MS = 20


def changed_partitions(
    before: Image, delta: Delta, image: Image, node: NodeId
) -> Iterator[tuple[TopicId, int, bool, bool]]:
    """Yield (topic id, partition index, is_new, is_urgent) for each partition that the metadata delta changes.

    is_new means that `node` had no replica before. A change is urgent if `node` is or was the leader, or has no replica
    now.
    """
    for topic_id, indexes in delta.partitions_changed.items():
        topic_before = before.topic_of(topic_id)
        topic = image.topic_of(topic_id)
        assert topic is not None, "a deleted topic has no changed partitions"
        for index in sorted(indexes):
            before_change = None if topic_before is None else topic_before.partitions.get(index)
            registration = topic.partitions[index]
            is_new = before_change is None or node not in before_change.replicas
            # This node leads the partition, or has led it and has to stop.
            changes_leadership = registration.leader == node or (
                before_change is not None and before_change.leader == node
            )
            yield topic_id, index, is_new, changes_leadership or node not in registration.replicas


class PartitionChangeQueue:
    def __init__(
        self,
        clock: Clock,
        apply: Callable[[UUID, int, bool], None],
        turn_ended: Callable[[], None],
        urgent_done: Callable[[], None],
        all_done: Callable[[], None],
    ) -> None:
        """Create an empty queue.

        apply        handles one partition: topic id, index, and whether this node cannot have had a replica before
        turn_ended   called after each turn, for work that is expensive for one partition and cheap for many
        urgent_done  called when no urgent partition is left, if that took more than one turn
        all_done     called when no partition is left, if that took more than one turn
        """
        self._clock = clock
        self._apply = apply
        self._turn_ended = turn_ended
        self._urgent_done = urgent_done
        self._all_done = all_done
        self._urgent: dict[TopicIdPartition, bool] = {}  # whether the replica is new; oldest first
        self._others: dict[TopicIdPartition, bool] = {}
        self._next_turn: asyncio.Handle | None = None

    def __bool__(self) -> bool:
        return bool(self._urgent or self._others)

    def __contains__(self, partition: TopicIdPartition) -> bool:
        return partition in self._urgent or partition in self._others

    @property
    def has_urgent(self) -> bool:
        return bool(self._urgent)

    def add(self, topic_id: UUID, index: int, *, new: bool, urgent: bool = False) -> None:
        partition = topic_id, index
        new = self._others.pop(partition, new) or new
        if urgent or partition in self._urgent:
            self._urgent[partition] = new or self._urgent.get(partition, False)
        else:
            self._others[partition] = new

    def start(self) -> None:
        """Start applying the queued metadata changes to partitions, unless that is already under way.

        The first group of partitions is processed at once, and the rest in later event loop iterations.
        """
        if self._next_turn is None:
            self._take_turn(first=True)

    def _take_turn(self, *, first: bool = False) -> None:
        self._next_turn = None
        had_urgent = self.has_urgent
        until_ms = self._clock.now_ms() + TURN_MS
        for _ in range(PARTITIONS_PER_TURN):
            queue = self._urgent or self._others
            if not queue or self._clock.now_ms() > until_ms:
                break
            topic_id, index = partition = next(iter(queue))
            new = queue.pop(partition)
            try:
                self._apply(topic_id, index, new)
            except Exception as e:  # a bug must not keep the other partitions from being handled
                message = "the new metadata of partition %d of topic %s cannot be applied"
                logger.error(message, index, topic_id, exc_info=e)
        self._turn_ended()
        if self:
            self._next_turn = asyncio.get_running_loop().call_soon(self._take_turn)
        if first:
            return
        if had_urgent and not self.has_urgent:
            self._urgent_done()
        if not self:
            self._all_done()

    def close(self) -> None:
        self._urgent.clear()
        self._others.clear()
        if self._next_turn is not None:
            self._next_turn.cancel()
            self._next_turn = None
