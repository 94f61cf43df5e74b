"""Configs as table rows for the monitor's page, each with its meaning, default and source. Does no I/O."""

from collections.abc import Iterable, Mapping

from kcli.client.model import Setting, SettingManual
from kcli.monitor.json_output import Row
from kcli.topics.render.configs import COMMON_CONFIGS, source_name

PER_BROKER_SETTINGS = {  # expected to differ between brokers
    *("node.id", "broker.id", "broker.rack", "process.roles", "listeners", "advertised.listeners", "metrics.listener"),
    *("log.dir", "log.dirs", "metadata.log.dir", "schema.registry.listener"),
}
CHANGED_SOURCES = {
    "topic": ("DYNAMIC_TOPIC_CONFIG",),
    "broker": ("DYNAMIC_BROKER_CONFIG", "DYNAMIC_DEFAULT_BROKER_CONFIG"),
}
NO_MANUAL = SettingManual(None, None)


def settings(kind: str, configs: Iterable[Setting], manuals: Mapping[str, SettingManual]) -> list[Row]:
    """Return a row for each config: dynamic overrides first, then commonly used configs, then by name."""
    changed = CHANGED_SOURCES.get(kind, ())

    def rank(setting: Setting) -> tuple[bool, bool, bool, str]:
        return setting.source not in changed, setting.name not in COMMON_CONFIGS, setting.default, setting.name

    return [
        _setting(config, manuals.get(config.name, NO_MANUAL), config.source in changed)
        for config in sorted(configs, key=rank)
    ]


def _setting(setting: Setting, manual: SettingManual, is_changed: bool) -> Row:
    return {
        "name": setting.name,
        "value": setting.value,
        "source": source_name(setting),
        "changed": is_changed,
        "secret": setting.sensitive,
        "readOnly": setting.read_only,
        "default": _value_after_reset(setting, manual) if is_changed else setting.value,
        "about": manual.about,
        "choices": manual.choices,
    }


def _value_after_reset(setting: Setting, manual: SettingManual) -> str | None:
    """Return the value that a config would inherit if its override were deleted.

    The inherited config may have another unit, such as log.retention.hours for retention.ms, and is converted.
    """
    inherited = next((synonym for synonym in setting.synonyms if synonym.source != setting.source), None)
    if inherited is None or inherited.value is None:
        return manual.default
    factor = manual.factors.get(inherited.name, 1)
    return str(int(inherited.value) * factor) if inherited.value.isdecimal() else inherited.value


def differing_settings(by_broker: Mapping[int, Iterable[Setting]]) -> list[Row]:
    """Return the configs that differ between brokers, except per-broker configs such as node.id."""
    values: dict[str, dict[int, str | None]] = {}
    for broker, configs in by_broker.items():
        for setting in configs:
            if setting.name not in PER_BROKER_SETTINGS and not setting.sensitive:
                values.setdefault(setting.name, {})[broker] = setting.value
    return [
        {"name": name, "values": [{"broker": broker, "value": value} for broker, value in broker_values.items()]}
        for name, broker_values in sorted(values.items())
        if len({*broker_values.values()}) > 1
    ]
