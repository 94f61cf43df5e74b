"""Which records a change of configs lets brokers delete: by a shorter retention, or by compaction."""

from collections.abc import Mapping
from typing import NamedTuple

from kcli.changes.optional_reads import Unknown, if_allowed
from kcli.client.admin import Admin
from kcli.client.model import ConfigResource, Setting
from kcli.clock import wall_clock_ms
from kcli.commands.configs import plan, render
from kcli.commands.configs.resources import Configs, Values
from kcli.errors import Refused
from kcli.topics import usage
from kcli.topics.plan import internal_topics, retention
from kcli.topics.plan.retention import BROKER_CONFIGS, RETENTION, Retention
from kcli_protocol.special_timestamps import LATEST


class Losses(NamedTuple):
    """What a change of configs would do to records.

    topics       those that may lose records at once
    is_explicit  whether the user has typed the lower limit for this topic, rather than caused it in another way
    """

    lines: tuple[str, ...] = ()
    topics: tuple[str, ...] = ()
    is_explicit: bool = False


def find_losses(configs: Configs, former: Values, new: Values) -> Losses:
    """The losses of a change, right after `configs` were read."""
    changed = {name: value for name, value in new.items() if name in former and value != former[name]}
    if configs.kind == "topics" and not changed.keys().isdisjoint(RETENTION):
        return _losses_of_topic(configs, changed)
    if configs.kind == "brokers" and not changed.keys().isdisjoint(BROKER_CONFIGS):
        return _losses_by_brokers(configs, changed)
    return Losses()


def _losses_of_topic(configs: Configs, changed: Values) -> Losses:
    topic = configs.resource.name
    before = {setting.name: setting.value for setting in configs.settings}
    recorded = configs.edit({}, changed).defaults
    typed = before | {name: recorded.get(name) if value is None else value for name, value in changed.items()}
    deleted = [name for name in RETENTION if name in changed and typed[name] is None]
    inherited = _inherited(configs.admin) if deleted else {}
    lines, topics = _effects(configs.admin, {topic: (before, typed | {name: inherited.get(name) for name in deleted})})
    warnings = internal_topics.warnings([topic])
    if warnings and (topics or internal_topics.ends_compaction(changed)):
        return Losses((*lines, *warnings), (topic,), is_explicit=True)
    return Losses(lines, topics, is_explicit=retention.shorter_limits(before, typed) != (None, None))


def _inherited(admin: Admin) -> Retention:
    """What applies to a topic without configs of its own; empty if the user may not know."""

    def read() -> Retention:
        broker = ConfigResource("broker", str(admin.describe_cluster().brokers[0].id))
        settings = admin.describe_configs([broker], tuple(BROKER_CONFIGS))[broker]
        return {} if isinstance(settings, Refused) else retention.of_broker({row.name: row.value for row in settings})

    inherited = if_allowed(read)
    return {} if isinstance(inherited, Unknown) else inherited


def _losses_by_brokers(configs: Configs, changed: Values) -> Losses:
    """Topics take from the brokers what they do not set themselves."""
    admin = configs.admin
    source = plan.source(configs.kind, configs.resource.name)

    def read() -> dict[str, tuple[Retention, Retention]]:
        broker = ConfigResource("broker", configs.resource.name or str(admin.describe_cluster().brokers[0].id))
        topics = [ConfigResource("topic", topic.name) for topic in admin.list_topics()]
        answers = admin.describe_configs([broker, *topics], (*RETENTION, *BROKER_CONFIGS), synonyms=True)
        known = {resource: rows for resource, rows in answers.items() if not isinstance(rows, Refused)}
        if broker not in known:
            return {}
        inherited = retention.of_broker(plan.values_after(known.pop(broker), source, changed))
        return {topic.name: _before_and_after(rows, inherited) for topic, rows in known.items()}

    changes = if_allowed(read)
    return Losses() if isinstance(changes, Unknown) else Losses(*_effects(admin, changes))


def _before_and_after(settings: tuple[Setting, ...], inherited: Retention) -> tuple[Retention, Retention]:
    before = {setting.name: setting.value for setting in settings}
    own = {setting.name: setting.value for setting in settings if setting.source == plan.OWN_SOURCES["topics"]}
    return before, {**before, **inherited, **own}


def _effects(
    admin: Admin, changes: Mapping[str, tuple[Retention, Retention]]
) -> tuple[tuple[str, ...], tuple[str, ...]]:
    """The sentences about topics with these configs before and after, and those that may lose records at once."""
    shorter = {topic: retention.shorter_limits(*sides) for topic, sides in changes.items()}
    oldest_ms = {topic: wall_clock_ms() - limits.ms for topic, limits in shorter.items() if limits.ms is not None}
    expired = usage.count_records(admin, oldest_ms) if oldest_ms else {}
    compacted = [topic for topic, sides in changes.items() if retention.starts_compaction(*sides)]
    counts = usage.count_records(admin, dict.fromkeys(compacted, LATEST)) if compacted else {}
    compacted = [topic for topic in compacted if counts.get(topic) != 0]
    lines = [
        line
        for limits in dict.fromkeys(shorter.values())
        for line in render.losses(limits, _total([topic for topic in shorter if shorter[topic] == limits], expired))
    ]
    lines += [render.compaction_loss(_total(compacted, counts))] if compacted else []
    topics = [
        topic
        for topic, limits in shorter.items()
        if limits.bytes is not None or (topic in oldest_ms and expired.get(topic) != 0) or topic in compacted
    ]
    return tuple(lines), tuple(topics)


def _total(topics: list[str], counts: Mapping[str, int]) -> int | None:
    return sum(counts[topic] for topic in topics) if counts.keys() >= {*topics} else None
