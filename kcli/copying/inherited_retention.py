"""The retention that the topics of a copy inherit. Each replica obeys its own broker, not the one that describes it."""

from collections.abc import Iterable, Mapping, Sequence
from math import inf

from kcli.changes.effects.broker_defaults import BrokerDefaults, replica_configs
from kcli.changes.effects.plan import POLICY, RETENTION, Configs, TopicRetention
from kcli.client.admin import Admin
from kcli.client.model import ConfigEntry, Topic

TopicConfigs = Mapping[str, Sequence[ConfigEntry]]


def of_sources(admin: Admin, topics: Mapping[str, Topic], configs: TopicConfigs) -> TopicConfigs:
    """Return the configs with the highest limits of any replica: the source may keep its records that long."""
    retentions = {name: TopicRetention.of(entries) for name, entries in configs.items()}
    return {
        name: [_highest_limit(entry, replicas.values()) for entry in configs[name]]
        for name, replicas in replica_configs(admin, topics, retentions).items()
    }


def of_targets(
    admin: Admin, topics: Mapping[str, Topic], configs: TopicConfigs
) -> tuple[TopicConfigs, dict[str, list[int]]]:
    """Return the configs with which any replica keeps least, and each topic's brokers whose defaults are unknown."""
    retentions = {name: TopicRetention.of(entries) for name, entries in configs.items()}
    strictest = {}
    unread_brokers = {}
    for name, replicas in replica_configs(admin, topics, retentions).items():
        strictest[name] = [_strictest(entry, replicas.values()) for entry in configs[name]]
        unread_brokers[name] = [broker for broker in replicas if not retentions[name].is_known(replicas[broker])]
    return strictest, unread_brokers


def of_new_topic(admin: Admin, brokers: Sequence[int], configs: Mapping[str, str | None]) -> dict[str, str | None]:
    """Return the `configs` that a controller reports for a new topic, with None for a retention that is not certain."""
    defaults = BrokerDefaults(admin, brokers, {})
    uncertain = {
        name
        for name in configs.keys() & RETENTION
        if any(str(defaults[broker].before.get(name)) != configs[name] for broker in brokers)
    }
    return {**configs, **dict.fromkeys(uncertain)}


def _highest_limit(entry: ConfigEntry, replicas: Iterable[Configs]) -> ConfigEntry:
    if entry.name == POLICY or not (values := _values(entry, replicas)):
        return entry
    return entry._replace(value=max(values, key=_limit))


def _strictest(entry: ConfigEntry, replicas: Iterable[Configs]) -> ConfigEntry:
    if not (values := _values(entry, replicas)):
        return entry
    if entry.name != POLICY:
        return entry._replace(value=min(values, key=_limit))
    policies = dict.fromkeys(policy for value in values for policy in value.split(",") if policy)
    return entry._replace(value=",".join(policies))


def _values(entry: ConfigEntry, replicas: Iterable[Configs]) -> list[str]:
    return [str(replica[entry.name]) for replica in replicas if replica.get(entry.name) is not None]


def _limit(value: str) -> float:
    return int(value) if int(value) >= 0 else inf
