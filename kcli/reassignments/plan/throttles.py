"""Replication throttles: the settings of brokers and topics for a reassignment, and those that were left over.

A broker limits the bytes per second that it copies to and from throttled replicas. A topic's settings list these, each
as `partition:broker`: for leaders all replicas from before the reassignment, for followers the new ones.

Source: KIP-73 (replication quotas), KIP-113 (moves between directories).
"""

import re
from collections.abc import Collection, Iterable, Mapping
from typing import NamedTuple

from kcli.client.model import ConfigResource, Reassignment, Setting, SettingChange, TopicPartition
from kcli.client.model.moves import LeftoverThrottles, TargetReplicas
from kcli.errors import Refused

LEADER_RATE, FOLLOWER_RATE = "leader.replication.throttled.rate", "follower.replication.throttled.rate"
DIRECTORY_RATE = "replica.alter.log.dirs.io.max.bytes.per.second"
LEADERS, FOLLOWERS = "leader.replication.throttled.replicas", "follower.replication.throttled.replicas"
RATE_SETTINGS = (LEADER_RATE, FOLLOWER_RATE)
BROKER_SETTINGS = (*RATE_SETTINGS, DIRECTORY_RATE)
TOPIC_SETTINGS = (LEADERS, FOLLOWERS)
DYNAMIC_SOURCES = frozenset({"DYNAMIC_TOPIC_CONFIG", "DYNAMIC_BROKER_CONFIG"})

Changes = dict[ConfigResource, list[SettingChange]]


class ReplicationRoute(NamedTuple):
    """The brokers that a partition is copied from, and those that it is copied to."""

    sources: frozenset[int]
    destinations: frozenset[int]


Routes = Mapping[TopicPartition, ReplicationRoute]


def replication_routes(
    moves: Iterable[Reassignment], targets: Iterable[TargetReplicas], replicas: Mapping[TopicPartition, tuple[int, ...]]
) -> Routes:
    """The routes of all data that moves: for reassignments in progress, and for new targets, which replace them."""
    routes = {}
    for move in moves:
        sources = frozenset(move.replicas) - frozenset(move.adding)
        routes[move.topic, move.partition] = ReplicationRoute(sources, frozenset(move.adding))
    for target in targets:
        sources = routes[target.key].sources if target.key in routes else frozenset(replicas[target.key])
        routes[target.key] = ReplicationRoute(sources, frozenset(target.replicas) - sources)
    return routes


def topic_throttles(routes: Routes) -> Changes:
    """The settings of the topics, by name. Their lists are sorted as text: 10:1 before 2:1."""
    throttled: dict[str, tuple[set[str], set[str]]] = {}
    for (topic, partition), route in routes.items():
        for brokers, replicas in zip(route, throttled.setdefault(topic, (set(), set())), strict=True):
            replicas.update(f"{partition}:{broker}" for broker in brokers)
    return {
        ConfigResource("topic", topic): [
            SettingChange(LEADERS, ",".join(sorted(leaders))),
            SettingChange(FOLLOWERS, ",".join(sorted(followers))),
        ]
        for topic, (leaders, followers) in sorted(throttled.items())
    }


def brokers_on(routes: Routes) -> set[int]:
    return {broker for route in routes.values() for brokers in route for broker in brokers}


def broker_throttles(brokers: Collection[int], bytes_per_s: int, *, log_dirs: bool = False) -> Changes:
    """The settings of brokers that send or receive throttled replicas; with `log_dirs`, also among their disks."""
    changes = [SettingChange(name, str(bytes_per_s)) for name in (BROKER_SETTINGS if log_dirs else RATE_SETTINGS)]
    return {ConfigResource("broker", str(broker)): changes for broker in sorted(brokers)}


def broker_rates(settings: Mapping[ConfigResource, tuple[Setting, ...] | Refused]) -> dict[int, int | None]:
    """The lower of each broker's two rates; None if it has none. A broker that does not reveal them is absent."""
    rates = {}
    for resource, rows in settings.items():
        if isinstance(rows, Refused):
            continue
        values = [row.value for row in rows if row.name in RATE_SETTINGS and row.source in DYNAMIC_SOURCES]
        if None not in values:
            rates[int(resource.name)] = min((int(value) for value in values if value), default=None)
    return rates


def directory_throttles(brokers: Collection[int], bytes_per_s: int) -> Changes:
    """The settings of brokers that move replicas between their log directories."""
    changes = [SettingChange(DIRECTORY_RATE, str(bytes_per_s))]
    return {ConfigResource("broker", str(broker)): changes for broker in sorted(brokers)}


def clear_throttles(brokers: Collection[int], topics: Collection[str]) -> tuple[Changes, Changes]:
    """The changes that remove all throttles of brokers, and of topics."""
    return (
        {ConfigResource("broker", str(broker)): _delete(BROKER_SETTINGS) for broker in sorted(brokers)},
        {ConfigResource("topic", topic): _delete(TOPIC_SETTINGS) for topic in sorted(topics)},
    )


def _delete(names: Iterable[str]) -> list[SettingChange]:
    return [SettingChange(name, None, "delete") for name in names]


def throttled_brokers(settings: Mapping[ConfigResource, tuple[Setting, ...] | Refused]) -> set[int]:
    """The brokers in the lists of throttled replicas of topics."""
    lists = {
        setting.value
        for rows in settings.values()
        if not isinstance(rows, Refused)
        for setting in rows
        if setting.name in TOPIC_SETTINGS and setting.value
    }
    return {int(broker) for text in lists for broker in re.findall(r"\d+:(\d+)", text)}


def find_leftover(settings: Mapping[ConfigResource, tuple[Setting, ...] | Refused]) -> LeftoverThrottles:
    """The brokers and topics with throttles, from their settings. An empty list of replicas is not a throttle."""
    brokers, topics = set(), set()
    for resource, rows in settings.items():
        if isinstance(rows, Refused):
            continue
        names = {row.name for row in rows if row.source in DYNAMIC_SOURCES and row.value not in (None, "")}
        if resource.kind == "broker" and not names.isdisjoint(BROKER_SETTINGS):
            brokers.add(int(resource.name))
        elif resource.kind == "topic" and not names.isdisjoint(TOPIC_SETTINGS):
            topics.add(resource.name)
    return LeftoverThrottles(tuple(sorted(brokers)), tuple(sorted(topics)))
