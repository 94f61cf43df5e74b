"""The entries of DescribeConfigs: each config of a resource with its value, its source, and its synonyms.

The order of synonyms, and when there are none, is as in Kafka: for a topic config, the synonyms start with the broker
config of the corresponding name; so `retention.ms` has none unless `log.retention.ms` is set.

Source: KIP-133, KIP-226 (synonyms), KIP-569 (types and documentation), KIP-1142 (groups).
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from functools import cache
from typing import NamedTuple

from kcli_server.metadata.image import Image
from kcli_server.model.configs.broker import BROKER, DYNAMIC
from kcli_server.model.configs.broker_extensions import EXTENSIONS
from kcli_server.model.configs.definition import (
    REQUIRED,
    ConfigDefinition,
    Mode,
    ResourceType,
    Table,
    Value,
    parse,
    text_of,
)
from kcli_server.model.configs.dynamic import base_name
from kcli_server.model.configs.effective import BrokerConfig, Source, default_of, topic_default
from kcli_server.model.configs.group import CLIENT_METRICS, GROUP
from kcli_server.model.configs.topic import TOPIC

# Broker configs for the same thing in different units, the one with the highest priority first.
_FAMILIES = (
    ("log.roll.ms", "log.roll.hours"),
    ("log.roll.jitter.ms", "log.roll.jitter.hours"),
    ("log.flush.interval.ms", "log.flush.scheduler.interval.ms"),
    ("log.retention.ms", "log.retention.minutes", "log.retention.hours"),
)
FAMILY: Mapping[str, tuple[str, ...]] = {name: family for family in _FAMILIES for name in family}


class ConfigSynonym(NamedTuple):
    name: str
    value: str | None
    source: Source


class DescribedConfig(NamedTuple):
    """A config as DescribeConfigs reports it.

    value          None for sensitive configs
    type           a `definition.Type`; 0 for an unknown config
    documentation  None for an unknown config
    """

    name: str
    value: str | None
    source: Source
    read_only: bool
    sensitive: bool
    synonyms: tuple[ConfigSynonym, ...]
    type: int
    documentation: str | None


def describe_topic_defaults(broker: BrokerConfig) -> list[DescribedConfig]:
    """Describe all configs of a topic that has no overrides."""
    configs = []
    for config in (config for config in TOPIC.values() if not config.internal):
        synonyms = _broker_synonyms(broker, BROKER[config.synonyms[0][0]]) if config.synonyms else ()
        configs.append(_describe(config, topic_default(config.name, broker), synonyms, read_only=False))
    return configs


def with_overrides(defaults: Sequence[DescribedConfig], overrides: Mapping[str, str]) -> list[DescribedConfig]:
    """Apply a topic's overrides to the described defaults, keeping their order."""
    return [
        _describe_override(TOPIC[config.name], overrides[config.name], config.synonyms)
        if config.name in overrides
        else config
        for config in defaults
    ]


def describe_internal_configs(overrides: Mapping[str, str]) -> list[DescribedConfig]:
    """The internal configs of a topic, which are only described if they are set."""
    return [_describe_override(TOPIC[name], text, ()) for name, text in overrides.items() if TOPIC[name].internal]


def _describe_override(config: ConfigDefinition, text: str, synonyms: tuple[ConfigSynonym, ...]) -> DescribedConfig:
    synonyms = (ConfigSynonym(config.name, text, Source.TOPIC), *synonyms)
    return _describe(config, parse(config, text), synonyms, read_only=False)


def describe_broker(config: BrokerConfig) -> list[DescribedConfig]:
    """All configs of one broker by name, including unknown ones that are set.

    Internal configs, and those that Apache Kafka does not have, are only described if they are set: tools compare the
    brokers of a cluster.
    """
    set_names = {**config.static, **config.cluster, **config.dynamic}
    affected = {relative for name in set_names for relative in FAMILY.get(name, (name,))}
    configs = [
        _describe_broker_config(config, entry) if name in affected else _describe_broker_default(name)
        for name, entry in BROKER.items()
        if not (entry.internal or name in EXTENSIONS) or config.set_value(name) is not None
    ]
    configs += [_describe_other_config(config, name) for name in set_names if name not in BROKER]
    return sorted(configs, key=lambda config: config.name)


def _describe_broker_config(config: BrokerConfig, entry: ConfigDefinition) -> DescribedConfig:
    value = config.set_value(entry.name)
    if value is None and entry.default is not REQUIRED:
        value = default_of(entry)
    return _describe(entry, value, _broker_synonyms(config, entry), read_only=entry.mode is Mode.READ_ONLY)


@cache
def _describe_broker_default(name: str) -> DescribedConfig:
    """Describe an unset broker config. Cached, because most configs are unset and monitors request them repeatedly."""
    return _describe_broker_config(BrokerConfig(), BROKER[name])


def describe_cluster_defaults(config: BrokerConfig) -> list[DescribedConfig]:
    """The configs that are set for all brokers."""
    configs = []
    for name, text in sorted(config.cluster.items()):
        entry = DYNAMIC.get(name)
        is_secret = entry is None or entry.sensitive
        synonym = ConfigSynonym(name, None if is_secret else text, Source.DYNAMIC_DEFAULT_BROKER)
        if entry is None:
            configs.append(
                DescribedConfig(
                    name=name,
                    value=None,
                    source=synonym.source,
                    read_only=True,
                    sensitive=True,
                    synonyms=(synonym,),
                    type=0,
                    documentation=None,
                )
            )
        else:
            read_only = entry.mode is Mode.READ_ONLY
            configs.append(_describe(entry, parse(entry, text), (synonym,), read_only=read_only))
    return configs


def _describe_other_config(config: BrokerConfig, name: str) -> DescribedConfig:
    """Describe a dynamic-only or per-listener broker config, or an unknown config, which is treated as a secret."""
    base = base_name(name)
    entry = DYNAMIC.get(base)
    is_secret = entry is None or entry.sensitive
    synonyms = _synonyms(config, tuple(dict.fromkeys((name, base))), sensitive=is_secret)
    if entry is None:
        return DescribedConfig(
            name=name,
            value=None,
            source=synonyms[0].source,
            read_only=True,
            sensitive=True,
            synonyms=synonyms,
            type=0,
            documentation=None,
        )
    value = parse(entry, next(text for _, text in config.layers(name)))
    return _describe(replace(entry, name=name), value, synonyms, read_only=name != base)


def _broker_synonyms(config: BrokerConfig, entry: ConfigDefinition) -> tuple[ConfigSynonym, ...]:
    """Return a broker config's synonyms for DescribeConfigs, in order of precedence."""
    synonyms = _synonyms(config, FAMILY.get(entry.name, (entry.name,)), sensitive=entry.sensitive)
    start = next((index for index, synonym in enumerate(synonyms) if synonym.name == entry.name), len(synonyms))
    return synonyms[start:]


def _synonyms(config: BrokerConfig, names: Sequence[str], *, sensitive: bool) -> tuple[ConfigSynonym, ...]:
    """Return all values set under `names`, ordered by config source and then by the order of `names`."""
    synonyms = [
        ConfigSynonym(name, None if sensitive else text, source)
        for layer in (Source.DYNAMIC_BROKER, Source.DYNAMIC_DEFAULT_BROKER, Source.STATIC_BROKER)
        for name in names
        for source, text in config.layers(name)
        if source == layer
    ]
    for name in names:
        default = BROKER[name].default if name in BROKER else None
        if default is not None and default is not REQUIRED:
            synonyms.append(ConfigSynonym(name, text_of(default_of(BROKER[name])), Source.DEFAULT))
    return tuple(synonyms)


def describe_group(image: Image, broker: BrokerConfig, name: str) -> list[DescribedConfig]:
    """All configs of a group, with the defaults from `broker`."""
    return _describe_table(GROUP, image.config(ResourceType.GROUP, name), Source.DYNAMIC_GROUP, broker)


def describe_client_metrics(image: Image, name: str) -> list[DescribedConfig]:
    """All configs of a subscription to client metrics."""
    values = image.config(ResourceType.CLIENT_METRICS, name)
    return _describe_table(CLIENT_METRICS, values, Source.DYNAMIC_CLIENT_METRICS, None)


def describe_logger(name: str, level: str) -> DescribedConfig:
    return DescribedConfig(
        name=name,
        value=level,
        source=Source.DYNAMIC_BROKER_LOGGER,
        read_only=False,
        sensitive=False,
        synonyms=(),
        type=0,
        documentation="",
    )


def _describe_table(
    table: Table, values: Mapping[str, str], source: Source, broker: BrokerConfig | None
) -> list[DescribedConfig]:
    """Describe every config defined in `table` for DescribeConfigs.

    `values` are the overrides, reported with `source`.
    """
    configs = []
    for config in table.values():
        if config.internal and config.name not in values:
            continue
        broker_config = BROKER.get(config.synonyms[0][0]) if config.synonyms else None
        value = default_of(config)
        synonyms: tuple[ConfigSynonym, ...] = ()
        if broker is not None and broker_config is not None:
            synonyms = _broker_synonyms(broker, broker_config)
            value = broker.value(broker_config.name)
        elif broker is not None:
            synonyms = (ConfigSynonym(config.name, text_of(value), Source.DEFAULT),)
        if config.name in values:
            synonyms = (ConfigSynonym(config.name, values[config.name], source), *synonyms)
            value = parse(config, values[config.name])
        configs.append(_describe(config, value, synonyms, read_only=False))
    return configs


def _describe(
    config: ConfigDefinition, value: Value, synonyms: tuple[ConfigSynonym, ...], *, read_only: bool
) -> DescribedConfig:
    return DescribedConfig(
        name=config.name,
        value=None if config.sensitive else text_of(value),
        source=synonyms[0].source if synonyms else Source.DEFAULT,
        read_only=read_only,
        sensitive=config.sensitive,
        synonyms=synonyms,
        type=config.type,
        documentation=config.doc,
    )


def select_configs(configs: Iterable[DescribedConfig], names: Iterable[str] | None) -> list[DescribedConfig]:
    """The configs with the requested names, or all if `names` is None."""
    requested = None if names is None else set(names)
    return [config for config in configs if requested is None or config.name in requested]
