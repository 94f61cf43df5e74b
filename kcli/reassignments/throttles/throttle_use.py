"""Which throttle configs the copies in progress use. A broker has one rate for all its copies."""

from collections.abc import Collection, Iterable, Mapping
from typing import NamedTuple

from kcli.client.model import Partition, Reassignment, TopicPartition
from kcli.client.model.moves import ConfigKey, LeftoverThrottles, ReplicaKey
from kcli.reassignments.rules.copies import Copy
from kcli.reassignments.throttles import throttle_configs
from kcli.reassignments.throttles.throttle_configs import (
    DIRECTORY_RATE,
    LEADER_RATE,
    LEADERS,
    ReplicationRoute,
    ThrottleConfigs,
    key_in_force,
    value_in_force,
)


class ThrottleUse(NamedTuple):
    """The data transfers to throttle.

    These are replication between brokers, and the brokers that move replicas between log directories.
    """

    routes: Mapping[TopicPartition, ReplicationRoute] = {}
    relocating: frozenset[int] = frozenset()

    @property
    def rate_keys(self) -> set[ConfigKey]:
        between_brokers = throttle_configs.rate_keys(throttle_configs.brokers_on(self.routes))
        return between_brokers | throttle_configs.rate_keys(self.relocating, [DIRECTORY_RATE])

    @property
    def config_keys(self) -> set[ConfigKey]:
        return self.rate_keys | throttle_configs.replica_lists(self.routes).keys()


class ThrottlesInUse(NamedTuple):
    """The throttle configs that limit copies in progress.

    of_moves    those of reassignments, and of moves between log directories
    of_refills  those of replicas that are catching up
    of_stopped  those that will limit a broker that is down. A run may override them, but nothing clears them
    """

    of_moves: frozenset[ConfigKey] = frozenset()
    of_refills: frozenset[ConfigKey] = frozenset()
    of_stopped: frozenset[ConfigKey] = frozenset()

    @property
    def keys(self) -> frozenset[ConfigKey]:
        return self.of_moves | self.of_refills

    def values(self, configs: ThrottleConfigs) -> ThrottleConfigs:
        """Return the part of `configs` that limits a copy. A default rate has its own key."""
        keys = {key for key in self.keys | self.of_stopped if value_in_force(key, configs)}
        return {key: configs[key] for key in keys.union(key_in_force(key, configs) for key in keys)}


def throttles_in_use(
    configs: ThrottleConfigs,
    moves: Iterable[Reassignment],
    refills: Iterable[Copy] = (),
    relocating: Iterable[ReplicaKey] = (),
    own: Collection[TopicPartition] = (),
) -> ThrottlesInUse:
    """Return the throttles of all copies, except those of the `own` partitions. A move counts even while it waits.

    relocating  the replicas that are being copied to another log directory
    """
    routes = throttle_configs.replication_routes([move for move in moves if move.topic_partition not in own], (), {})
    refills = [copy for copy in refills if copy.topic_partition not in own]
    relocating_brokers = frozenset(replica.broker for replica in relocating if replica.topic_partition not in own)
    # The move of a topic whose configs cannot be read may be throttled.
    readable = {key.name for key in configs if key.kind == "topic"}
    throttled = {partition: route for partition, route in routes.items() if partition.topic not in readable}
    throttled |= throttle_configs.listed_routes(routes, configs, wildcard=True)
    of_refills = set[ConfigKey]()
    for copy, limiting in throttle_configs.limiting_rates(refills, configs).items():
        if limiting:
            lists = (ConfigKey("topic", copy.topic_partition.topic, name) for name in throttle_configs.TOPIC_CONFIGS)
            of_refills.update(key for key in (*limiting.values(), *lists) if value_in_force(key, configs))
    of_moves = ThrottleUse(throttled, relocating_brokers).config_keys
    return ThrottlesInUse(frozenset(of_moves), frozenset(of_refills))


def throttles_of_stopped(configs: ThrottleConfigs, waiting: Mapping[TopicPartition, Partition]) -> frozenset[ConfigKey]:
    """Return the throttles of the leaders that are listed by name for partitions with a replica that is down."""
    lists = {key.name: throttle_configs.listed_replicas(text) for key, text in configs.items() if key.config == LEADERS}
    keys = set[ConfigKey]()
    for (topic, index), partition in waiting.items():
        for sender in partition.isr:
            rate = ConfigKey("broker", str(sender), LEADER_RATE)
            if f"{index}:{sender}" in lists.get(topic, ()) and configs.get(rate):
                keys |= {rate, ConfigKey("topic", topic, LEADERS)}
    return frozenset(keys)


def rate_of_moves(moves: Iterable[Reassignment], configs: ThrottleConfigs) -> int | None:
    """Return the lowest rate on the brokers of those moves whose new replicas are listed by name."""
    routes = throttle_configs.listed_routes(throttle_configs.replication_routes(moves, (), {}), configs)
    return min((int(value) for key in ThrottleUse(routes).rate_keys if (value := configs.get(key))), default=None)


def places(keys: Collection[ConfigKey]) -> LeftoverThrottles:
    """Return the ids of the brokers and the names of the topics that these config keys belong to."""
    brokers = {int(key.name) for key in keys if key.kind == "broker"}
    return LeftoverThrottles(tuple(sorted(brokers)), tuple(sorted({key.name for key in keys if key.kind == "topic"})))
