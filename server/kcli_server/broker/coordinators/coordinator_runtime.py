"""CoordinatorRuntime: the shards of one coordinator, and the shard that a group or transactional id belongs to.

There is one shard (`coordinator_shard`) for each partition of the coordinator's topic that this broker leads. The
broker reports each change of a partition's role.
"""

import logging
from collections import Counter
from collections.abc import Callable, Iterator
from typing import Any

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.hashing import partition_for
from kcli_protocol.ids import TopicId
from kcli_server.broker.coordinators.coordinator_shard import CoordinatorConfig, CoordinatorShard, ShardState
from kcli_server.broker.coordinators.legacy_group_migration import LegacyGroupMigration
from kcli_server.broker.coordinators.shard_timers import ShardTurns
from kcli_server.broker.partitions.partition import Partition
from kcli_server.metadata.image import Topic
from kcli_server.model.coordination import Core
from kcli_server.ports import Clock

__all__ = ["CoordinatorConfig", "CoordinatorRuntime", "CoordinatorShard", "ShardState"]

logger = logging.getLogger(__name__)

PARTITIONS_ADDED = (
    "%s now has %d partitions. This broker uses %d until it restarts; after that, most groups or transactional ids "
    "map to partitions that do not have their state"
)


class CoordinatorRuntime[C: Core]:
    """Manages a coordinator's shards: one for each partition of its internal topic that this broker leads."""

    def __init__(
        self,
        topic: str,
        make_core: Callable[[int], C],
        clock: Clock,
        config: CoordinatorConfig,
        partitions: int,
        perform: Callable[[CoordinatorShard[C], Any], None] = lambda shard, effect: None,
        migration: LegacyGroupMigration | None = None,
        counts: Counter[str] | None = None,
    ) -> None:
        """Create the manager of a coordinator's shards, one per partition of its internal `topic` led here.

        make_core   creates a partition's core: the state machine that makes the coordinator's decisions
        partitions  how many partitions the topic gets when it is created
        perform     see `CoordinatorShard`
        counts      counters of all cores since the start
        """
        self.topic = topic
        self.counts = Counter() if counts is None else counts
        self._make_core = make_core
        self._clock = clock
        self._config = config
        self._perform = perform
        self._migration = migration
        self._configured_partitions = partitions
        self._partitions = partitions
        self._topic_id: TopicId | None = None
        self._warned = False
        self._shards: dict[int, CoordinatorShard[C]] = {}
        self._turns = ShardTurns()

    def partition_for(self, key: str) -> int:
        return partition_for(key, self._partitions)

    def shard_for(self, key: str) -> CoordinatorShard[C]:
        """Return the coordinator shard that owns `key`, a group id or transactional id, even if still loading.

        Raises Rejected(NOT_COORDINATOR) if this broker does not lead the shard's partition.
        """
        return self.shard_at(self.partition_for(key))

    def shard_at(self, index: int) -> CoordinatorShard[C]:
        """Return the coordinator shard for partition `index` of the internal topic, even if still loading.

        Raises Rejected(NOT_COORDINATOR) if this broker does not lead that partition.
        """
        shard = self._shards.get(index)
        if shard is None:
            raise Rejected(ErrorCode.NOT_COORDINATOR)
        return shard

    def __contains__(self, index: int) -> bool:
        """Return whether this broker has a coordinator shard for partition `index`, even if still loading."""
        return index in self._shards

    def __iter__(self) -> Iterator[CoordinatorShard[C]]:
        """Iterate over this broker's shards in partition order, including shards that are still loading."""
        return iter([self._shards[index] for index in sorted(self._shards)])

    # changes that the broker reports

    def topic_changed(self, topic: Topic | None) -> None:
        """Handle the creation, change or deletion of the coordinator's topic.

        Partitions added while this broker runs are ignored until it restarts, as with Apache Kafka: with another number
        of partitions most keys would belong to other shards, which do not have their state.
        """
        if topic is None:
            self._partitions = self._configured_partitions
            self._topic_id = None
        elif topic.topic_id != self._topic_id:
            self._partitions = len(topic.partitions)
            self._topic_id = topic.topic_id
        elif len(topic.partitions) != self._partitions and not self._warned:
            self._warned = True
            logger.warning(PARTITIONS_ADDED, self.topic, len(topic.partitions), self._partitions)

    def role_changed(self, partition: Partition) -> None:
        """Start or close a partition's shard after the partition's leadership may have changed."""
        shard = self._shards.get(partition.index)
        leads = partition.leader is not None and not partition.log.failed
        if shard is not None and (
            not leads or shard.epoch != partition.leader_epoch or shard.partition is not partition
        ):
            self.remove(partition.index)
            shard = None
        if leads and shard is None:
            migration = self._migration
            migrate = None if migration is None else lambda: migration.of_shard(partition, self._partitions)
            core = self._make_core(partition.index)
            shard = CoordinatorShard(partition, core, self._clock, self._config, self._perform, self._turns, migrate)
            self._shards[partition.index] = shard
            shard.start()

    def remove(self, index: int) -> None:
        shard = self._shards.pop(index, None)
        if shard is not None:
            shard.close()

    def close(self) -> None:
        for index in list(self._shards):
            self.remove(index)
