"""Read which records a change of configs lets the brokers delete: by a shorter retention, or by compaction."""

from collections.abc import Mapping, Sequence

from kcli.changes.effects import amounts, plan
from kcli.changes.effects.plan import KEEPS_ALL, NO_DEFAULTS, Configs, Defaults, Losses, RetentionChange, TopicLoss
from kcli.changes.effects.record_counts import read_ranges
from kcli.changes.optional_reads import Unknown, if_available, may_hide_topics
from kcli.client.admin import Admin
from kcli.client.model import ConfigEntry, ConfigResource
from kcli.clock import wall_clock_ms
from kcli.command_line import confirmation, prompts
from kcli.errors import BrokerError
from kcli_protocol.errors import ErrorCode
from kcli_protocol.special_timestamps import EARLIEST, LATEST

ConfigChanges = Mapping[ConfigResource, Configs]


def find_losses(admin: Admin, changes: ConfigChanges) -> dict[ConfigResource, Losses]:
    """Return the record losses for each topic or broker whose new configs affect retention or compaction.

    A topic whose own configs change is omitted from the brokers' losses: its losses already reflect the new defaults.
    """
    deciding = {
        resource: configs for resource, new in changes.items() if (configs := plan.deciding_configs(resource, new))
    }
    topics = [resource for resource in deciding if resource.kind == "topic"]
    brokers = [resource for resource in deciding if resource.kind == "broker"]
    needs_defaults = brokers or any(None in deciding[topic].values() for topic in topics)
    defaults = _read_defaults(admin, {"", *(broker.name for broker in brokers)}, changes) if needs_defaults else {}
    losses = _topic_losses(admin, {topic: deciding[topic] for topic in topics}, defaults.get("", NO_DEFAULTS))
    losses |= _broker_losses(admin, {broker: defaults[broker.name] for broker in brokers}, topics)
    return _with_counts(admin, losses)


def require_same_losses(admin: Admin, changes: ConfigChanges, shown: Mapping[ConfigResource, Losses]) -> None:
    """After a prompt, check that the change loses no more than the user has seen. Raises ConfigurationError."""
    if prompts.was_confirmed():
        for resource, losses in find_losses(admin, changes).items():
            if losses.exceeds(shown.get(resource, Losses())):
                subject = f"topic {resource.name}" if resource.kind == "topic" else "the topics"
                raise confirmation.changed_meanwhile(f"The effect on the records of {subject} may have changed")


def _read_defaults(admin: Admin, entities: set[str], changes: ConfigChanges) -> dict[str, Defaults]:
    """Return the default retention configs of each broker in `entities`, before and after `changes`.

    The entity "" means the cluster-wide default, for which the cluster's first broker is read.
    """
    cluster = if_available(admin, admin.describe_cluster)
    if isinstance(cluster, Unknown) or not cluster.brokers:
        return dict.fromkeys(entities, NO_DEFAULTS)
    brokers = {entity: ConfigResource("broker", entity or str(cluster.brokers[0].id)) for entity in entities}
    configs = _describe(admin, sorted({*brokers.values()}), tuple(plan.BROKER_CONFIGS))
    return {
        entity: NO_DEFAULTS if isinstance(entries, Unknown) else plan.defaults_of(broker.name, entries, changes)
        for entity, broker in brokers.items()
        for entries in [configs[broker]]
    }


def _topic_losses(admin: Admin, changes: ConfigChanges, defaults: Defaults) -> dict[ConfigResource, Losses]:
    losses = {}
    for topic, configs in _describe(admin, [*changes], plan.RETENTION).items():
        if not isinstance(configs, Unknown):
            change = plan.change_of_topic(configs, changes[topic], defaults)
        else:
            change = KEEPS_ALL if _is_missing(configs) else plan.change_of_unread_topic(changes[topic])
        is_ignored = not isinstance(configs, Unknown) and plan.ignores_retention(configs, changes[topic])
        losses[topic] = _losses({topic.name: change})._replace(compacted_only=(topic.name,) if is_ignored else ())
    return losses


def _broker_losses(
    admin: Admin, defaults: Mapping[ConfigResource, Defaults], excluded: Sequence[ConfigResource]
) -> dict[ConfigResource, Losses]:
    losses = {broker: Losses(has_unseen_topics=not sides.before) for broker, sides in defaults.items()}
    lowered = {broker: sides for broker, sides in defaults.items() if sides.before and sides.may_lose_records}
    if not lowered:
        return losses
    listed = if_available(admin, admin.list_topics)
    if isinstance(listed, Unknown):
        return losses | dict.fromkeys(lowered, Losses(has_unseen_topics=True))
    topics = sorted({ConfigResource("topic", topic.name) for topic in listed} - {*excluded})
    configs = _describe(admin, topics, plan.RETENTION)
    is_any_unread = any(isinstance(entries, Unknown) and not _is_missing(entries) for entries in configs.values())
    has_unseen = is_any_unread or may_hide_topics(admin)
    for broker, sides in lowered.items():
        changes = {
            topic.name: plan.change_of_topic(entries, {}, sides)
            for topic, entries in configs.items()
            if not isinstance(entries, Unknown)
        }
        losses[broker] = _losses(changes)._replace(has_unseen_topics=has_unseen)
    return losses


def _losses(changes: Mapping[str, RetentionChange]) -> Losses:
    return Losses({topic: TopicLoss(change) for topic, change in changes.items() if change != KEEPS_ALL})


def _with_counts(admin: Admin, losses: Mapping[ConfigResource, Losses]) -> dict[ConfigResource, Losses]:
    """Add record counts to the losses. If several brokers lower a topic's retention, the lowest limit is used."""
    now_ms = wall_clock_ms()
    cutoffs_ms = dict[str, int]()
    whole_topics = dict[str, int]()
    for topic, loss in (item for part in losses.values() for item in part.topics.items()):
        if (age_ms := loss.change.limits.ms) is not None:
            cutoffs_ms[topic] = max(now_ms - age_ms, cutoffs_ms.get(topic, 0), 0)
        elif loss.change.limits.bytes is not None:
            cutoffs_ms.setdefault(topic, EARLIEST)
        if loss.change.starts_compaction or loss.change.is_unknown:
            whole_topics[topic] = LATEST
    expired = read_ranges(admin, cutoffs_ms)
    records = read_ranges(admin, whole_topics)
    return {
        resource: part._replace(
            topics={
                topic: TopicLoss(
                    loss.change,
                    amounts.count(expired.get(topic)),
                    amounts.count(records.get(topic)),
                    records.get(topic, expired.get(topic)),
                )
                for topic, loss in part.topics.items()
            }
        )
        for resource, part in losses.items()
    }


def _describe(
    admin: Admin, resources: Sequence[ConfigResource], names: Sequence[str]
) -> dict[ConfigResource, tuple[ConfigEntry, ...] | Unknown]:
    responses = if_available(
        admin, lambda: admin.describe_configs(resources, names, synonyms=True) if resources else {}
    )
    if isinstance(responses, Unknown):
        return dict.fromkeys(resources, responses)
    return {
        resource: Unknown(entries) if isinstance(entries, BrokerError) else entries
        for resource, entries in responses.items()
    }


def _is_missing(configs: Unknown) -> bool:
    return isinstance(configs.failure, BrokerError) and configs.failure.code == ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
