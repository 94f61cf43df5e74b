"""Configs as table rows for the monitor's page, each with its meaning, default and source. Does no I/O."""

from collections.abc import Iterable, Mapping

from kcli.client.model import ConfigEntry, ConfigManual
from kcli.monitor.json_output import Row
from kcli.topics.render.configs import COMMON_CONFIGS, source_name

PER_BROKER_CONFIGS = {  # expected to differ between brokers
    *("node.id", "broker.id", "broker.rack", "process.roles", "listeners", "advertised.listeners", "metrics.listener"),
    *("log.dir", "log.dirs", "metadata.log.dir", "schema.registry.listener"),
}
CHANGED_SOURCES = {
    "topic": ("DYNAMIC_TOPIC_CONFIG",),
    "broker": ("DYNAMIC_BROKER_CONFIG", "DYNAMIC_DEFAULT_BROKER_CONFIG"),
}
NO_MANUAL = ConfigManual(None, None)


def configs(kind: str, configs: Iterable[ConfigEntry], manuals: Mapping[str, ConfigManual]) -> list[Row]:
    """Return a row for each config: dynamic overrides first, then commonly used configs, then by name."""
    changed = CHANGED_SOURCES.get(kind, ())

    def rank(config: ConfigEntry) -> tuple[bool, bool, bool, str]:
        return config.source not in changed, config.name not in COMMON_CONFIGS, config.default, config.name

    return [
        _config(config, manuals.get(config.name, NO_MANUAL), config.source in changed)
        for config in sorted(configs, key=rank)
    ]


def _config(config: ConfigEntry, manual: ConfigManual, is_changed: bool) -> Row:
    return {
        "name": config.name,
        "value": config.value,
        "source": source_name(config),
        "changed": is_changed,
        "secret": config.sensitive,
        "readOnly": config.read_only,
        "default": _value_after_reset(config, manual) if is_changed else config.value,
        "about": manual.about,
        "choices": manual.choices,
    }


def _value_after_reset(config: ConfigEntry, manual: ConfigManual) -> str | None:
    """Return the value that a config would inherit if its override were deleted.

    The inherited config may have another unit, such as log.retention.hours for retention.ms, and is converted.
    """
    inherited = next((synonym for synonym in config.synonyms if synonym.source != config.source), None)
    if inherited is None or inherited.value is None:
        return manual.default
    factor = manual.factors.get(inherited.name, 1)
    return str(int(inherited.value) * factor) if inherited.value.isdecimal() else inherited.value


def differing_configs(by_broker: Mapping[int, Iterable[ConfigEntry]]) -> list[Row]:
    """Return the configs that differ between brokers, except per-broker configs such as node.id."""
    values: dict[str, dict[int, str | None]] = {}
    for broker, configs in by_broker.items():
        for config in configs:
            if config.name not in PER_BROKER_CONFIGS and not config.sensitive:
                values.setdefault(config.name, {})[broker] = config.value
    return [
        {"name": name, "values": [{"broker": broker, "value": value} for broker, value in broker_values.items()]}
        for name, broker_values in sorted(values.items())
        if len({*broker_values.values()}) > 1
    ]
