"""The effective values of configs: from the topic, or else dynamic, cluster-wide, from the file, or the default.

A topic config that is not set takes its value from its synonyms, which are broker configs with other names: from the
first synonym that is set, or else from the first with a default.
"""

from collections.abc import Iterator, Mapping
from dataclasses import field, fields, replace
from enum import IntEnum

from kcli_protocol.values import value_class
from kcli_server.model.configs.broker import BROKER
from kcli_server.model.configs.definition import ConfigDefinition, Value, parse
from kcli_server.model.configs.topic import INTERNAL_SEGMENT_BYTES, TOPIC
from kcli_server.model.log_configs import LogConfig


class Source(IntEnum):
    """The origin of a config's value. The enum values are the ConfigSource codes in DescribeConfigs."""

    UNKNOWN = 0
    TOPIC = 1
    DYNAMIC_BROKER = 2
    DYNAMIC_DEFAULT_BROKER = 3
    STATIC_BROKER = 4
    DEFAULT = 5
    DYNAMIC_BROKER_LOGGER = 6
    DYNAMIC_CLIENT_METRICS = 7
    DYNAMIC_GROUP = 8


@value_class
class BrokerConfig:
    """The configs of one broker, as text, in three layers.

    static   from its properties file
    cluster  set dynamically for all brokers; takes precedence over `static`
    dynamic  set dynamically for this broker; takes precedence over both
    """

    static: Mapping[str, str] = field(default_factory=dict)
    cluster: Mapping[str, str] = field(default_factory=dict)
    dynamic: Mapping[str, str] = field(default_factory=dict)

    def layers(self, name: str) -> Iterator[tuple[Source, str]]:
        """Yield each source that sets this config, with its string value, in order of precedence."""
        if name in self.dynamic:
            yield Source.DYNAMIC_BROKER, self.dynamic[name]
        if name in self.cluster:
            yield Source.DYNAMIC_DEFAULT_BROKER, self.cluster[name]
        if name in self.static:
            yield Source.STATIC_BROKER, self.static[name]

    def set_value(self, name: str) -> Value:
        """Return the explicitly set value of a broker config, or None if it is not set."""
        text = next((text for _, text in self.layers(name)), None)
        return None if text is None else parse(BROKER[name], text)

    def value(self, name: str) -> Value:
        """Return the effective value of a broker config: the value that is set, or else the default."""
        value = self.set_value(name)
        return default_of(BROKER[name]) if value is None else value


def default_of(config: ConfigDefinition) -> Value:
    """Return a config's default value. The config must not be REQUIRED, which has no default."""
    assert config.default is None or isinstance(config.default, bool | int | float | str | tuple), config.name
    return config.default


def topic_default(name: str, broker: BrokerConfig) -> Value:
    """The value of a topic config that the topic does not set."""
    config = TOPIC[name]
    for synonym, factor in config.synonyms:
        value = broker.set_value(synonym)
        if value is not None:
            return value * factor if factor > 1 and isinstance(value, int) else value
    for synonym, factor in config.synonyms:
        default = BROKER[synonym].default
        if default is not None:
            return default * factor if factor > 1 and isinstance(default, int) else default_of(BROKER[synonym])
    return default_of(config)


_FIELDS = {log_field.name: log_field.name.replace("_", ".") for log_field in fields(LogConfig)}
_TOPIC_FIELDS = {field_: name for field_, name in _FIELDS.items() if name in TOPIC}


def log_defaults(broker: BrokerConfig) -> LogConfig:
    """Return the log configs of a topic without overrides."""
    values = {field_: _log_value(name, topic_default(name, broker)) for field_, name in _TOPIC_FIELDS.items()}
    expiration = broker.value("producer.id.expiration.ms")
    return LogConfig(**values, producer_id_expiration_ms=expiration)  # type: ignore[arg-type]


def overridden(defaults: LogConfig, overrides: Mapping[str, str]) -> LogConfig:
    """Return `defaults` with a topic's config overrides applied, ignoring configs that logs do not use."""
    changes = {
        field_: _log_value(name, parse(TOPIC[name], overrides[name]))
        for field_, name in _TOPIC_FIELDS.items()
        if name in overrides
    }
    if INTERNAL_SEGMENT_BYTES in overrides:
        changes["segment_bytes"] = parse(TOPIC[INTERNAL_SEGMENT_BYTES], overrides[INTERNAL_SEGMENT_BYTES])
    return replace(defaults, **changes) if changes else defaults  # type: ignore[arg-type]


def log_configs(overrides: Mapping[str, str], broker: BrokerConfig) -> LogConfig:
    """The configs of a log. Precedence: topic, dynamic broker, dynamic cluster, properties file, default."""
    return overridden(log_defaults(broker), overrides)


def _log_value(name: str, value: Value) -> object:
    if name in ("retention.ms", "retention.bytes") and isinstance(value, int):
        return max(value, -1)  # any negative number means "no limit"
    return frozenset(value) if isinstance(value, tuple) else value
