"""Read which records a change of configs lets the brokers delete: by a shorter retention, or by compaction."""

from collections.abc import Mapping, Sequence

from kcli.changes.effects import plan
from kcli.changes.effects.plan import KEEPS_ALL, NO_DEFAULTS, Configs, Defaults, Losses, RetentionChange, TopicLoss
from kcli.changes.effects.record_counts import count_records
from kcli.changes.optional_reads import Unknown, if_available, may_hide_topics
from kcli.client.admin import Admin
from kcli.client.model import ConfigResource, Setting
from kcli.clock import wall_clock_ms
from kcli.command_line import confirmation, prompts
from kcli.errors import Refused
from kcli_protocol.errors import ErrorCode
from kcli_protocol.special_timestamps import LATEST

ConfigChanges = Mapping[ConfigResource, Configs]


def find_losses(admin: Admin, changes: ConfigChanges) -> dict[ConfigResource, Losses]:
    """The losses for each topic or broker whose new configs decide which records are kept.

    A topic that has a change of its own is left out of the losses of brokers: its own include the new defaults.
    """
    deciding = {
        resource: configs for resource, new in changes.items() if (configs := plan.deciding_configs(resource, new))
    }
    topics = [resource for resource in deciding if resource.kind == "topic"]
    brokers = [resource for resource in deciding if resource.kind == "broker"]
    needs_defaults = brokers or any(None in deciding[topic].values() for topic in topics)
    defaults = _read_defaults(admin, {"", *(broker.name for broker in brokers)}, changes) if needs_defaults else {}
    losses = _of_topics(admin, {topic: deciding[topic] for topic in topics}, defaults.get("", NO_DEFAULTS))
    losses |= _of_brokers(admin, {broker: defaults[broker.name] for broker in brokers}, topics)
    return _with_counts(admin, losses)


def require_same_losses(admin: Admin, changes: ConfigChanges, shown: Mapping[ConfigResource, Losses]) -> None:
    """After a prompt, check that the change loses no more than the user has seen. Raises Setup."""
    if prompts.was_answered():
        for resource, losses in find_losses(admin, changes).items():
            if losses.exceeds(shown.get(resource, Losses())):
                subject = f"topic {resource.name}" if resource.kind == "topic" else "the topics"
                raise confirmation.changed_meanwhile(f"The effect on the records of {subject} may have changed")


def _read_defaults(admin: Admin, entities: set[str], changes: ConfigChanges) -> dict[str, Defaults]:
    """The defaults at each broker. The first broker of the cluster stands in for the entity "", which means all."""
    cluster = if_available(admin, admin.describe_cluster)
    if isinstance(cluster, Unknown) or not cluster.brokers:
        return dict.fromkeys(entities, NO_DEFAULTS)
    brokers = {entity: ConfigResource("broker", entity or str(cluster.brokers[0].id)) for entity in entities}
    configs = _describe(admin, sorted({*brokers.values()}), tuple(plan.BROKER_CONFIGS))
    return {
        entity: NO_DEFAULTS if isinstance(rows, Unknown) else plan.defaults_of(broker.name, rows, changes)
        for entity, broker in brokers.items()
        for rows in [configs[broker]]
    }


def _of_topics(admin: Admin, changes: ConfigChanges, defaults: Defaults) -> dict[ConfigResource, Losses]:
    losses = {}
    for topic, configs in _describe(admin, [*changes], plan.RETENTION).items():
        if not isinstance(configs, Unknown):
            change = plan.change_of_topic(configs, changes[topic], defaults)
        else:
            change = KEEPS_ALL if _is_missing(configs) else plan.change_of_unread_topic(changes[topic])
        losses[topic] = _losses({topic.name: change})
    return losses


def _of_brokers(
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
    is_any_unread = any(isinstance(rows, Unknown) and not _is_missing(rows) for rows in configs.values())
    has_unseen = is_any_unread or may_hide_topics(admin)
    for broker, sides in lowered.items():
        changes = {
            topic.name: plan.change_of_topic(rows, {}, sides)
            for topic, rows in configs.items()
            if not isinstance(rows, Unknown)
        }
        losses[broker] = _losses(changes)._replace(has_unseen_topics=has_unseen)
    return losses


def _losses(changes: Mapping[str, RetentionChange]) -> Losses:
    return Losses({topic: TopicLoss(change) for topic, change in changes.items() if change != KEEPS_ALL})


def _with_counts(admin: Admin, losses: Mapping[ConfigResource, Losses]) -> dict[ConfigResource, Losses]:
    """If several brokers lower the limit of a topic, its records are counted for the lowest one."""
    now_ms = wall_clock_ms()
    cutoffs_ms = dict[str, int]()
    whole_topics = dict[str, int]()
    for topic, loss in (item for part in losses.values() for item in part.topics.items()):
        if (age_ms := loss.change.limits.ms) is not None:
            cutoffs_ms[topic] = max(now_ms - age_ms, cutoffs_ms.get(topic, 0))
        if loss.change.starts_compaction or loss.change.is_unknown:
            whole_topics[topic] = LATEST
    expired = count_records(admin, cutoffs_ms)
    records = count_records(admin, whole_topics)
    return {
        resource: part._replace(
            topics={
                topic: TopicLoss(loss.change, expired.get(topic), records.get(topic))
                for topic, loss in part.topics.items()
            }
        )
        for resource, part in losses.items()
    }


def _describe(
    admin: Admin, resources: Sequence[ConfigResource], names: Sequence[str]
) -> dict[ConfigResource, tuple[Setting, ...] | Unknown]:
    responses = if_available(
        admin, lambda: admin.describe_configs(resources, names, synonyms=True) if resources else {}
    )
    if isinstance(responses, Unknown):
        return dict.fromkeys(resources, responses)
    return {resource: Unknown(rows) if isinstance(rows, Refused) else rows for resource, rows in responses.items()}


def _is_missing(configs: Unknown) -> bool:
    return isinstance(configs.failure, Refused) and configs.failure.code == ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
