"""Read which records new configs or new replicas let the brokers delete: by a shorter retention, or by compaction."""

from collections import defaultdict
from collections.abc import Collection, Container, Mapping, Sequence

from kcli.changes.effects import amounts, plan
from kcli.changes.effects.amounts import Ranges
from kcli.changes.effects.broker_defaults import (
    BrokerDefaults,
    ConfigChanges,
    hosting_brokers,
    online_brokers,
    read_topics,
)
from kcli.changes.effects.plan import (
    KEEPS_ALL,
    NO_DEFAULTS,
    Configs,
    Losses,
    MoveLosses,
    RetentionChange,
    TopicLoss,
    TopicRetention,
)
from kcli.changes.effects.record_counts import read_ranges
from kcli.changes.optional_reads import Unknown, if_available, may_hide_topics
from kcli.client.admin import Admin
from kcli.client.model import ConfigResource, TopicPartition
from kcli.clock import wall_clock_ms
from kcli.command_line import confirmation, prompts
from kcli_protocol.special_timestamps import EARLIEST, LATEST

Replicas = Mapping[TopicPartition, Sequence[int]]


def find_losses(admin: Admin, changes: ConfigChanges) -> dict[ConfigResource, Losses]:
    """Return the record losses for each topic or broker whose new configs affect retention or compaction.

    A topic whose own configs change is omitted from the brokers' losses: its losses already reflect the new defaults.
    """
    deciding = {
        resource: configs for resource, new in changes.items() if (configs := plan.deciding_configs(resource, new))
    }
    topics = {resource.name: new for resource, new in deciding.items() if resource.kind == "topic"}
    brokers = [resource for resource in deciding if resource.kind == "broker"]
    losses = _topic_losses(admin, topics, changes) | _broker_losses(admin, brokers, changes, excluded=topics)
    return dict(zip(losses, _with_counts(admin, losses.values()), strict=True))


def require_same_losses(admin: Admin, changes: ConfigChanges, shown: Mapping[ConfigResource, Losses]) -> None:
    """After a prompt, check that the change loses no more than the user has seen. Raises ConfigurationError."""
    if prompts.was_confirmed():
        for resource, losses in find_losses(admin, changes).items():
            if losses.exceeds(shown.get(resource, Losses())):
                subject = f"topic {resource.name}" if resource.kind == "topic" else "the topics"
                raise confirmation.changed_meanwhile(f"The effect on the records of {subject} may have changed")


def _topic_losses(admin: Admin, topics: Mapping[str, Configs], changes: ConfigChanges) -> dict[ConfigResource, Losses]:
    retentions = read_topics(admin, topics)
    readable = _readable(retentions)
    described = if_available(admin, lambda: admin.describe_topics([*readable])) if readable else ()
    placed = {} if isinstance(described, Unknown) else {topic.name: topic for topic in described}
    defaults = BrokerDefaults(admin, online_brokers(placed.values()), changes)
    defaults.complete(readable)
    losses = {}
    for name, new in topics.items():
        if name in readable:
            brokers = defaults.of_topic(placed[name], readable[name]) if name in placed else [NO_DEFAULTS]
            loss = _losses({name: plan.change_of_topic(readable[name], new, brokers)})
            loss = loss._replace(shared_defaults=plan.shared_defaults(brokers))
            if plan.ignores_retention(readable[name], new, brokers):
                loss = loss._replace(compacted_only=(name,))
        else:
            loss = _losses({name: plan.change_of_unread_topic(new)} if name in retentions else {})
        losses[ConfigResource("topic", name)] = loss
    return losses


def _broker_losses(
    admin: Admin, resources: Sequence[ConfigResource], changes: ConfigChanges, *, excluded: Container[str]
) -> dict[ConfigResource, Losses]:
    if not resources:
        return {}
    cluster = if_available(admin, admin.describe_cluster)
    topics = if_available(admin, admin.describe_topics, is_preview=False)  # a large cluster has many pages
    if isinstance(cluster, Unknown) or isinstance(topics, Unknown):
        return dict.fromkeys(resources, Losses(has_unseen_topics=True))
    alive = {broker.id for broker in cluster.brokers}
    hosts = {topic.name: hosting_brokers(topic) or alive for topic in topics if topic.name not in excluded}
    all_brokers = alive.union(*hosts.values())
    affected = {
        resource: {broker for broker in all_brokers if resource.name in ("", str(broker))} for resource in resources
    }
    defaults = BrokerDefaults(admin, alive & set[int]().union(*affected.values()), changes)
    lowered = {broker for brokers in affected.values() for broker in brokers if defaults[broker].may_lose_records}
    losses = dict.fromkeys(resources, Losses())
    if not lowered:
        return losses
    retentions = read_topics(admin, [name for name, brokers in hosts.items() if brokers & lowered])
    readable = _readable(retentions)
    defaults.complete(readable)
    has_unseen = len(readable) < len(retentions) or may_hide_topics(admin)
    for resource, brokers in affected.items():
        if brokers & lowered:
            by_topic = {
                name: plan.change_of_topic(topic, {}, [defaults[broker] for broker in brokers & hosts[name]])
                for name, topic in readable.items()
            }
            losses[resource] = _losses(by_topic)._replace(has_unseen_topics=has_unseen)
    return losses


def find_move_losses(
    admin: Admin, present: Replicas, targets: Replicas, alive: Collection[int], changes: ConfigChanges
) -> MoveLosses:
    """Return what partitions lose on the brokers that get a replica, or take over from a removed preferred leader.

    alive    the brokers that can be asked
    changes  the configs that are changed along with the replicas
    """
    sources = dict[TopicPartition, set[int]]()
    receivers = dict[TopicPartition, set[int]]()
    for partition, target in targets.items():
        replicas = present[partition]
        if {*target} != {*replicas} and (live_replicas := {*replicas}.intersection(alive)):
            sources[partition] = live_replicas
            receivers[partition] = {*target}.difference(replicas) | {*target[:1]}.difference(replicas[:1])
    brokers = set[int]().union(*sources.values(), *receivers.values())
    defaults = BrokerDefaults(admin, brokers.intersection(alive), changes)
    values = [defaults[broker].after for broker in brokers]
    if all(value == values[0] and len(value) == len(plan.RETENTION) for value in values):
        return MoveLosses()
    retentions = read_topics(admin, {partition.topic for partition in sources})
    defaults.complete(_readable(retentions))

    by_topic = defaultdict[str, set[RetentionChange]](set)
    at_risk = set[TopicPartition]()
    stricter = set[int]()
    unread = set[int]()
    for partition in sources:
        if (topic := retentions.get(partition.topic)) is None:
            continue
        if isinstance(topic, Unknown):
            topic = plan.INHERITS_ALL
        topic = topic.with_configs(changes.get(ConfigResource("topic", partition.topic), {}))
        configs = {
            broker: topic.on_broker(defaults[broker].after) for broker in sources[partition] | receivers[partition]
        }
        unknown = {broker for broker, replica in configs.items() if not topic.is_known(replica)}
        before = [configs[broker] for broker in sources[partition] - unknown]
        for broker in receivers[partition]:
            if broker in unknown or not before:
                change = RetentionChange(is_unknown=True)
                unread |= unknown
            elif (change := plan.change_of_move(before, configs[broker])) != KEEPS_ALL:
                stricter.add(broker)
            else:
                continue
            by_topic[partition.topic].add(change)
            at_risk.add(partition)
    losses = _losses({name: plan.strictest(topic_changes) for name, topic_changes in by_topic.items()})
    return MoveLosses(_with_counts(admin, [losses], at_risk)[0], frozenset(stricter), frozenset(unread))


def _readable(retentions: Mapping[str, TopicRetention | Unknown]) -> dict[str, TopicRetention]:
    return {name: topic for name, topic in retentions.items() if not isinstance(topic, Unknown)}


def _losses(changes: Mapping[str, RetentionChange]) -> Losses:
    return Losses({topic: TopicLoss(change) for topic, change in changes.items() if change != KEEPS_ALL})


def _with_counts(
    admin: Admin, losses: Collection[Losses], partitions: Container[TopicPartition] | None = None
) -> list[Losses]:
    """Add record counts to the losses. If several brokers lower a topic's retention, the lowest limit is used.

    partitions  the only ones that are counted; None: all
    """

    def read(times_ms: Mapping[str, int]) -> dict[str, Ranges]:
        return {
            topic: ranges and [part for part in ranges if partitions is None or part.partition in partitions]
            for topic, ranges in read_ranges(admin, times_ms).items()
        }

    now_ms = wall_clock_ms()
    cutoffs_ms = dict[str, int]()
    whole_topics = dict[str, int]()
    for topic, loss in (item for part in losses for item in part.topics.items()):
        if (age_ms := loss.change.limits.ms) is not None:
            cutoffs_ms[topic] = max(now_ms - age_ms, cutoffs_ms.get(topic, 0), 0)
        elif loss.change.limits.bytes is not None:
            cutoffs_ms.setdefault(topic, EARLIEST)
        if loss.change.starts_compaction or loss.change.is_unknown:
            whole_topics[topic] = LATEST
    expired = read(cutoffs_ms)
    records = read(whole_topics)
    return [
        part._replace(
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
        for part in losses
    ]
