"""The group coordinator of one broker: the shards of __consumer_offsets, with a GroupCoordinatorShard each."""

from collections import Counter
from collections.abc import Callable, Mapping
from dataclasses import replace

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import OFFSETS_TOPIC
from kcli_server.broker.coordinators.coordinator_log_reader import CoordinatorLogReader
from kcli_server.broker.coordinators.coordinator_runtime import (
    CoordinatorConfig,
    CoordinatorRuntime,
    CoordinatorShard,
)
from kcli_server.broker.coordinators.legacy_group_migration import LegacyGroupMigration
from kcli_server.broker.environment import BrokerEnvironment
from kcli_server.broker.membership.broker_connections import BrokerConnections
from kcli_server.broker.partitions.partition import Partition
from kcli_server.config import ConfigError, NodeConfig
from kcli_server.groups.consumer.consumer_assignors import ASSIGNORS
from kcli_server.groups.consumer.consumer_group_update import ResolveRegexes
from kcli_server.groups.group_configs import ConsumerConfig, GroupConfig, ShareConfig, StreamsConfig
from kcli_server.groups.group_coordinator_shard import GroupCoordinatorShard
from kcli_server.groups.share.share_group import ASSIGNOR
from kcli_server.groups.streams.sticky_task_assignor import ASSIGNOR as STREAMS_ASSIGNOR
from kcli_server.groups.streams.topology_description import IN_MEMORY_PLUGIN
from kcli_server.metadata.configs_lookup import group_bounds
from kcli_server.metadata.delta import Delta
from kcli_server.metadata.image import Image
from kcli_server.model.configs.definition import ResourceType, parse
from kcli_server.model.configs.effective import BrokerConfig
from kcli_server.model.configs.group import GROUP, within_bounds
from kcli_server.model.features import GROUP_VERSION, SHARE_VERSION, STREAMS_VERSION

MINUTE_MS = 60_000
ASSIGNMENT_INTERVAL = "group.consumer.assignment.interval.ms"
SHARE_ASSIGNMENT_INTERVAL = "group.share.assignment.interval.ms"
STREAMS_ASSIGNMENT_INTERVAL = "group.streams.assignment.interval.ms"
DESCRIPTION_PLUGIN = "group.streams.topology.description.plugin.class"
# An application's consumers start at about the same time. If the first got its assignment at once, the second would
# cause another rebalance, which the first would notice only at its next heartbeat. So the first rebalance is always
# delayed.
MIN_INITIAL_DELAY_MS = 50


def group_configs(config: NodeConfig) -> GroupConfig:
    number = config.number
    policy = config.word("group.consumer.migration.policy").lower()
    for name, assignor in (("group.share.assignors", ASSIGNOR), ("group.streams.assignors", STREAMS_ASSIGNOR)):
        if set(config.words(name)) != {assignor}:
            raise ConfigError(f"{config.path}: {name}: there is one assignor; use {assignor}")
    if config.values[DESCRIPTION_PLUGIN] not in (None, IN_MEMORY_PLUGIN):
        raise ConfigError(f"{config.path}: {DESCRIPTION_PLUGIN}: there is one plugin; use {IN_MEMORY_PLUGIN}")
    return GroupConfig(
        initial_rebalance_delay_ms=max(number("group.initial.rebalance.delay.ms"), MIN_INITIAL_DELAY_MS),
        min_session_timeout_ms=number("group.min.session.timeout.ms"),
        max_session_timeout_ms=number("group.max.session.timeout.ms"),
        max_size=number("group.max.size"),
        metadata_max_bytes=number("offset.metadata.max.bytes"),
        retention_ms=number("offsets.retention.minutes") * MINUTE_MS,
        retention_check_interval_ms=number("offsets.retention.check.interval.ms"),
        consumer=ConsumerConfig(
            max_size=number("group.consumer.max.size"),
            assignors=_assignors(config),
            session_ms=number("group.consumer.session.timeout.ms"),
            heartbeat_ms=number("group.consumer.heartbeat.interval.ms"),
            assignment_ms=number(ASSIGNMENT_INTERVAL),
            upgrades=policy in ("upgrade", "bidirectional"),
            downgrades=policy in ("downgrade", "bidirectional"),
        ),
        share=ShareConfig(
            max_size=number("group.share.max.size"),
            session_ms=number("group.share.session.timeout.ms"),
            heartbeat_ms=number("group.share.heartbeat.interval.ms"),
            assignment_ms=number(SHARE_ASSIGNMENT_INTERVAL),
        ),
        streams=StreamsConfig(
            max_size=number("group.streams.max.size"),
            session_ms=number("group.streams.session.timeout.ms"),
            heartbeat_ms=number("group.streams.heartbeat.interval.ms"),
            assignment_ms=number(STREAMS_ASSIGNMENT_INTERVAL),
            initial_delay_ms=number("group.streams.initial.rebalance.delay.ms"),
            standbys=number("group.streams.num.standby.replicas"),
            rack_tags=config.words("group.streams.rack.aware.assignment.tags"),
            offset_ms=number("group.streams.task.offset.interval.ms"),
            acceptable_lag=number("group.streams.acceptable.recovery.lag"),
            keeps_topologies=config.values[DESCRIPTION_PLUGIN] is not None,
        ),
    )


def _assignors(config: NodeConfig) -> tuple[str, ...]:
    """The configured assignors of consumer groups. Raises ConfigError for an unknown name."""
    names = config.words("group.consumer.assignors")
    unknown = [name for name in names if name not in ASSIGNORS]
    if unknown:
        available = ", ".join(ASSIGNORS)
        raise ConfigError(
            f"{config.path}: group.consumer.assignors: there is no assignor {unknown[0]}; use {available}"
        )
    return names


def consumer_group_configs(
    defaults: ConsumerConfig, broker: BrokerConfig, group_config: Mapping[str, str]
) -> ConsumerConfig:
    """Return a consumer group's effective configs: its group configs, with the broker's values as defaults."""
    assignment_ms = broker.value(ASSIGNMENT_INTERVAL)  # the only one of these configs that is dynamic
    assert isinstance(assignment_ms, int)
    if assignment_ms != defaults.assignment_ms:
        defaults = replace(defaults, assignment_ms=assignment_ms)
    if not group_config:
        return defaults
    return replace(
        defaults,
        session_ms=int(group_config.get("consumer.session.timeout.ms", defaults.session_ms)),
        heartbeat_ms=int(group_config.get("consumer.heartbeat.interval.ms", defaults.heartbeat_ms)),
        assignment_ms=int(group_config.get("consumer.assignment.interval.ms", defaults.assignment_ms)),
    )


def share_group_configs(defaults: ShareConfig, broker: BrokerConfig, group_config: Mapping[str, str]) -> ShareConfig:
    """Return a share group's effective configs: its group configs, with the broker's values as defaults."""
    assignment_ms = broker.value(SHARE_ASSIGNMENT_INTERVAL)
    assert isinstance(assignment_ms, int)
    return replace(
        defaults,
        session_ms=int(group_config.get("share.session.timeout.ms", defaults.session_ms)),
        heartbeat_ms=int(group_config.get("share.heartbeat.interval.ms", defaults.heartbeat_ms)),
        assignment_ms=int(group_config.get("share.assignment.interval.ms", assignment_ms)),
    )


def streams_group_configs(
    defaults: StreamsConfig, broker: BrokerConfig, group_config: Mapping[str, str]
) -> StreamsConfig:
    """Return a streams group's effective configs: its group configs, with the broker's values as defaults."""
    assignment_ms = broker.value(STREAMS_ASSIGNMENT_INTERVAL)  # the only one of these configs that is dynamic
    assert isinstance(assignment_ms, int)
    rack_tags = _list_config(group_config, "streams.rack.aware.assignment.tags")
    return replace(
        defaults,
        session_ms=int(group_config.get("streams.session.timeout.ms", defaults.session_ms)),
        heartbeat_ms=int(group_config.get("streams.heartbeat.interval.ms", defaults.heartbeat_ms)),
        assignment_ms=int(group_config.get("streams.assignment.interval.ms", assignment_ms)),
        initial_delay_ms=int(group_config.get("streams.initial.rebalance.delay.ms", defaults.initial_delay_ms)),
        standbys=int(group_config.get("streams.num.standby.replicas", defaults.standbys)),
        rack_tags=defaults.rack_tags if rack_tags is None else rack_tags,
        offset_ms=int(group_config.get("streams.task.offset.interval.ms", defaults.offset_ms)),
        acceptable_lag=int(group_config.get("streams.acceptable.recovery.lag", defaults.acceptable_lag)),
    )


def _list_config(group_config: Mapping[str, str], name: str) -> tuple[str, ...] | None:
    """Return the value of a list-typed group config, or None if the group does not set it."""
    value = parse(GROUP[name], group_config[name]) if name in group_config else None
    assert value is None or isinstance(value, tuple)
    return value


def make_group_runtime(
    environment: BrokerEnvironment,
    configs: GroupConfig,
    broker_configs: Callable[[], BrokerConfig],
    find: Callable[[str, int], Partition],
    connections: BrokerConnections,
    resolve: Callable[[CoordinatorShard[GroupCoordinatorShard], ResolveRegexes], None],
) -> CoordinatorRuntime[GroupCoordinatorShard]:
    """Create the group coordinator's runtime.

    find, connections  see `CoordinatorLogReader`
    resolve            finds the topics that regular expressions match
    """
    config, clock, image = environment.config, environment.clock, environment.image
    coordinator_configs = CoordinatorConfig(
        config.number("offsets.load.buffer.size"),
        config.number("offsets.commit.timeout.ms"),
        config.number("offsets.topic.compression.codec"),
    )
    load_bytes = coordinator_configs.load_bytes
    counts: Counter[str] = Counter()
    bounds = group_bounds(config.configs)

    def group_config(group_id: str) -> Mapping[str, str]:
        return within_bounds(image().config(ResourceType.GROUP, group_id), bounds)

    def make_shard(index: int) -> GroupCoordinatorShard:
        return GroupCoordinatorShard(
            config=configs,
            topics=lambda: image().topics,
            consumer_configs_of=lambda group_id: consumer_group_configs(
                configs.consumer, broker_configs(), group_config(group_id)
            ),
            share_configs_of=lambda group_id: share_group_configs(
                configs.share, broker_configs(), group_config(group_id)
            ),
            streams_configs_of=lambda group_id: streams_group_configs(
                configs.streams, broker_configs(), group_config(group_id)
            ),
            counts=counts,
        )

    reader = CoordinatorLogReader(
        node_id=environment.node_id,
        topic=OFFSETS_TOPIC,
        find=find,
        image=image,
        connections=connections,
        clock=clock,
        load_bytes=load_bytes,
    )
    return CoordinatorRuntime(
        topic=OFFSETS_TOPIC,
        make_core=make_shard,
        clock=clock,
        config=coordinator_configs,
        partitions=config.number("offsets.topic.num.partitions"),
        perform=resolve,
        migration=LegacyGroupMigration(reader, clock, load_bytes),
        counts=counts,
    )


def apply_topic_changes(
    shards: CoordinatorRuntime[GroupCoordinatorShard], before: Image, delta: Delta, image: Image
) -> None:
    """Delete the offsets of deleted topics, and rebalance groups whose topics have new partitions."""
    deleted = {topic.name: topic.topic_id for topic in map(before.topic_of, delta.topics_deleted) if topic is not None}
    changed = set(deleted)
    for topic_id in delta.partitions_changed:
        previous_topic, topic = before.topic_of(topic_id), image.topic_of(topic_id)
        if topic is not None and (previous_topic is None or len(previous_topic.partitions) != len(topic.partitions)):
            changed.add(topic.name)
    for shard in shards if changed else ():
        if deleted:
            shard.decide_unawaited(lambda core, now: core.on_topics_deleted(deleted, now))
        shard.decide_unawaited(lambda core, now: core.on_topics_changed(changed, now))


def check_share_protocol(image: Image) -> None:
    """Check that share groups are enabled in the cluster. Raises Rejected(UNSUPPORTED_VERSION)."""
    if not image.feature(SHARE_VERSION):
        raise Rejected(ErrorCode.UNSUPPORTED_VERSION)


def check_consumer_protocol(config: NodeConfig, image: Image) -> None:
    """Check that the protocol of KIP-848 is enabled in the cluster and on this broker.

    Raises Rejected(UNSUPPORTED_VERSION).
    """
    if not image.feature(GROUP_VERSION) or "consumer" not in config.words("group.coordinator.rebalance.protocols"):
        raise Rejected(ErrorCode.UNSUPPORTED_VERSION)


def check_streams_protocol(config: NodeConfig, image: Image) -> None:
    """Check that streams groups are enabled in the cluster and on this broker. Raises Rejected(UNSUPPORTED_VERSION)."""
    if not image.feature(STREAMS_VERSION) or "streams" not in config.words("group.coordinator.rebalance.protocols"):
        raise Rejected(ErrorCode.UNSUPPORTED_VERSION)
