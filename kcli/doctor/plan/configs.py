"""The check of dangerous configs: one rule for each, and configs that should be the same on all brokers."""

from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping
from typing import NamedTuple

from kcli.client.model import ConfigEntry
from kcli.doctor.model import CRITICAL, NOTE, WARNING, Finding, Snapshot
from kcli.doctor.plan.naming import alter_topic, names

Values = Mapping[str, str | None]
NO_LIMIT = 1 << 62
OFFSETS_TOPIC = "__consumer_offsets"
UNCLEAN = "unclean.leader.election.enable"
POLICY = "cleanup.policy"
FLUSH = "flush.messages"
MIN_FLUSH_MESSAGES = 1000  # with fewer records between two flushes, each write waits for the disk
DAY_MINUTES = 24 * 60
TOLERANCE = 1.1  # by default a batch may be 12 bytes larger than a fetch


class ConfigRule(NamedTuple):
    """A doctor rule that detects a dangerous topic or broker config.

    is_broken  takes the name and configs of a topic or broker, and returns whether they violate the rule
    message    the finding's text, in which {them} is replaced by the affected topics or brokers
    change     the option and the value of `kcli configs --alter` that correct the config of a topic
    """

    is_broken: Callable[[str, Values], bool]
    severity: str
    message: str
    advice: str | None = None
    change: tuple[str, str] | None = None


def _number(values: Values, name: str, default: int) -> int:
    """Return a config as an integer, or `default` if it is unknown or negative (no limit)."""
    value = int(values.get(name) or -1)
    return default if value < 0 else value


TOPIC_RULES = (
    ConfigRule(
        lambda name, values: name == OFFSETS_TOPIC and "delete" in (values.get(POLICY) or ""),
        CRITICAL,
        "Consumer groups can lose their committed offsets to time-based retention: {them}.",
        change=("--add-config", f"{POLICY}=compact"),
    ),
    ConfigRule(
        lambda _, values: values.get(UNCLEAN) == "true",
        WARNING,
        f"Leader elections can lose data because {UNCLEAN}=true: {{them}}.",
        change=("--add-config", f"{UNCLEAN}=false"),
    ),
    ConfigRule(
        lambda _, values: _number(values, FLUSH, NO_LIMIT) < MIN_FLUSH_MESSAGES,
        NOTE,
        (f"A low {FLUSH} makes producers wait for fsync, although replication already provides durability: {{them}}."),
        change=("--delete-config", FLUSH),
    ),
    ConfigRule(
        lambda _, values: (
            values.get(POLICY) != "compact"
            and _number(values, "retention.bytes", NO_LIMIT) < _number(values, "segment.bytes", 0)
        ),
        NOTE,
        "Partitions can exceed retention.bytes, because at least one segment is always retained: {them}.",
        "Lower segment.bytes as well.",
    ),
)
BROKER_RULES = (
    ConfigRule(
        lambda _, values: _number(values, "offsets.retention.minutes", NO_LIMIT) < DAY_MINUTES,
        WARNING,
        "Consumer groups lose their offsets after less than a day of downtime: {them broker}.",
        "Raise offsets.retention.minutes in server.properties; the default is 7 days.",
    ),
    ConfigRule(
        lambda _, values: (
            _number(values, "message.max.bytes", 0) > TOLERANCE * _number(values, "replica.fetch.max.bytes", NO_LIMIT)
        ),
        NOTE,
        "Large batches are replicated one by one, because message.max.bytes is above replica.fetch.max.bytes: "
        "{them broker}.",
        "Raise replica.fetch.max.bytes in server.properties as well.",
    ),
)
# Configs that should be the same on all brokers: a partition's leader, or a topic's creator, uses its local value.
SHARED_CONFIGS = (
    "auto.create.topics.enable",
    "default.replication.factor",
    "log.retention.bytes",
    "log.retention.ms",
    "message.max.bytes",
    "min.insync.replicas",
    "offsets.retention.minutes",
    UNCLEAN,
)
TOPIC_CONFIGS = (UNCLEAN, POLICY, FLUSH, "retention.ms", "retention.bytes", "segment.bytes")
# Three configs for the same limit, and the ms in each unit. The first one that is set wins.
RETENTION_UNITS = {"log.retention.ms": 1, "log.retention.minutes": 60_000, "log.retention.hours": 3_600_000}
BROKER_CONFIGS = (*SHARED_CONFIGS, *RETENTION_UNITS, "replica.fetch.max.bytes", "auto.leader.rebalance.enable")


def configs(snapshot: Snapshot) -> Iterator[Finding]:
    for rule in TOPIC_RULES:
        topics = sorted(name for name, values in snapshot.topic_configs.items() if rule.is_broken(name, values))
        if topics:
            commands = _corrections(snapshot, topics, *rule.change) if rule.change else ()
            facts = {"them": names(topics)}
            yield Finding("settings", rule.severity, rule.message, facts, rule.advice, commands, fixable=bool(commands))
    broker_values = {
        broker: {name: config.value for name, config in configs.items()}
        for broker, configs in snapshot.broker_configs.items()
    }
    for rule in BROKER_RULES:
        brokers = sorted(broker for broker, values in broker_values.items() if rule.is_broken(str(broker), values))
        if brokers:
            yield Finding("settings", rule.severity, rule.message, {"them": brokers}, rule.advice)
    yield from _differences(snapshot.broker_configs)
    paths = {directory.path for directories in snapshot.directories.values() for directory in directories}
    if temporary := sorted(path for path in paths if path.startswith("/tmp/")):
        message = "Log directories are under /tmp, which many systems clear at startup: {directories}."
        advice = "Stop the broker, move the files to a permanent location, and update log.dirs."
        yield Finding("settings", WARNING, message, {"directories": temporary}, advice)


def _corrections(snapshot: Snapshot, topics: list[str], option: str, value: str) -> tuple[tuple[str, ...], ...]:
    """Return the commands that correct the topics. A config that a topic has from its brokers cannot be deleted."""
    overriding = {
        topic.topic.name
        for topic in snapshot.topics or ()
        if any(config.name == value and config.source == "DYNAMIC_TOPIC_CONFIG" for config in topic.configs)
    }
    return tuple(
        alter_topic(name, option, value) for name in topics if option != "--delete-config" or name in overriding
    )


def _differences(broker_configs: Mapping[int, Mapping[str, ConfigEntry]]) -> Iterator[Finding]:
    for name in SHARED_CONFIGS:
        brokers_by_value: dict[str, list[int]] = defaultdict(list)
        for broker, configs in sorted(broker_configs.items()):
            value = _retention_ms(configs) if name in RETENTION_UNITS else _value(configs, name)
            if value is not None:
                brokers_by_value[value].append(broker)
        if len(brokers_by_value) > 1:
            message = "{setting} differs between brokers, so its effective value depends on the leader: {values}."
            values = [f"{value} on {', '.join(map(str, brokers))}" for value, brokers in brokers_by_value.items()]
            commands = tuple(
                (
                    "configs",
                    "--alter",
                    "--entity-type",
                    "brokers",
                    "--entity-name",
                    str(broker),
                    "--delete-config",
                    name,
                )
                for broker, configs in sorted(broker_configs.items())
                if name in configs and configs[name].source == "DYNAMIC_BROKER_CONFIG"
            )
            advice = "Set the same value on all brokers in server.properties."
            if commands:
                advice = "Some brokers override it with a dynamic config. To remove the overrides:"
            yield Finding(
                check="settings",
                severity=WARNING,
                message=message,
                facts={"setting": name, "values": values},
                advice=advice,
                commands=commands,
            )


def _value(configs: Mapping[str, ConfigEntry], name: str) -> str | None:
    return configs[name].value if name in configs else None


def _retention_ms(configs: Mapping[str, ConfigEntry]) -> str | None:
    """Return a broker's log retention in ms, from whichever log.retention.* config is set, or None if it is unknown."""
    for name, unit_ms in RETENTION_UNITS.items():
        if (value := _value(configs, name)) is not None:
            return str(int(value) * unit_ms) if int(value) >= 0 else "-1"
    return None
