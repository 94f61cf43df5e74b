"""Configs for people to read: each with its unit, and with where its value comes from."""

from collections.abc import Iterable

from kcli.client.model import ConfigEntry
from kcli.text.quantities import config_with_unit
from kcli.text.tables import table_lines

SOURCES = {
    "DYNAMIC_TOPIC_CONFIG": "this topic",
    "DYNAMIC_BROKER_CONFIG": "this broker",
    "DYNAMIC_BROKER_LOGGER_CONFIG": "this broker",
    "DYNAMIC_CLIENT_METRICS_CONFIG": "this subscription",
    "DYNAMIC_GROUP_CONFIG": "this group",
    "DYNAMIC_DEFAULT_BROKER_CONFIG": "all brokers",
    "STATIC_BROKER_CONFIG": "server.properties",
    "DEFAULT_CONFIG": "default",
}
# The topic configs that people look up most often.
COMMON_CONFIGS = ("cleanup.policy", "retention.ms", "retention.bytes", "min.insync.replicas", "max.message.bytes")
RETENTION_LIMITS = ("retention.ms", "retention.bytes", "log.retention.ms", "log.retention.bytes")


def source_name(config: ConfigEntry) -> str:
    return SOURCES.get(config.source, "unknown")


def config_table(configs: Iterable[ConfigEntry]) -> list[str]:
    """Format configs as table lines (config, value, source), sorted by name; empty if there are no configs."""
    rows = [(config.name, _value(config), source_name(config)) for config in sorted(configs)]
    return table_lines(("CONFIG", "VALUE", "SOURCE"), rows) if rows else []


def _value(config: ConfigEntry) -> str:
    if config.value is None:
        return "(hidden)" if config.sensitive else "not set"
    if config.value == "-1" and config.name in RETENTION_LIMITS:
        return "-1 (no limit)"
    return config_with_unit(config.name, config.value) or '""'
