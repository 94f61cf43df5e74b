"""Where the replicas of a cluster are, how large and how busy they are, and how full the disks."""

from collections.abc import Collection, Iterable, Mapping, Set
from contextlib import suppress

from kcli.access.hidden import has_hidden_topics
from kcli.brokers.offered import require_replicas
from kcli.brokers.plan.features import METADATA_VERSION
from kcli.client.admin import Admin
from kcli.client.model import Broker, Partition, Reassignment, TopicPartition
from kcli.errors import Unreachable
from kcli.reassignments import queries
from kcli.reassignments.model import ClusterLayout, Release, ReplicaLayout
from kcli.reassignments.planner.adoption import before_moves
from kcli.reassignments.rates import WINDOW_MS, write_rates
from kcli.reassignments.rules import broker_health
from kcli.reassignments.rules.controller_rules import release_of
from kcli.reassignments.rules.directories import broker_disks, cordoned_brokers
from kcli.reassignments.rules.partition_status import LogDirs, partitions_of
from kcli.reassignments.rules.rates import WriteRates


def query_layout(
    admin: Admin, *, window_ms: int | None = WINDOW_MS, before: Collection[Reassignment] = ()
) -> ClusterLayout:
    """Read the placement, sizes and write rates of all replicas in the cluster.

    window_ms  the time over which write rates are measured; None: leave them unknown, which saves time
    before     the moves in progress that count as not begun
    """
    cluster = admin.describe_cluster()
    topics = admin.describe_topics()
    require_replicas(topics, "kcli cannot plan a reassignment")
    log_dirs = queries.describe_log_dirs(admin, [broker.id for broker in cluster.brokers])
    # One lost response must not exclude a broker from the plan.
    if silent_brokers := [broker for broker, directories in log_dirs.items() if directories is None]:
        with admin.within(queries.QUERY_TIMEOUT_MS):
            log_dirs = {**log_dirs, **queries.describe_log_dirs(admin, silent_brokers)}
    partitions = partitions_of(topics)
    if before:
        partitions, log_dirs = before_moves(partitions, log_dirs, before)
    leaders = {tp: partition.leader for tp, partition in partitions.items()}
    responsive = {tp: leader for tp, leader in leaders.items() if leader is not None and log_dirs.get(leader)}
    layout = with_confirmed_health(admin, build_layout(cluster.brokers, partitions, log_dirs))
    release = query_release(admin)
    rates = WriteRates() if window_ms is None else write_rates(admin, responsive, window_ms)
    layout = layout._replace(
        rates=rates.by_partition,
        sampled=rates.sampled,
        release=release,
        unregistered=unregistered_brokers(admin, release, layout.dead_brokers),
    )
    leaderless = frozenset(tp for tp, leader in leaders.items() if leader is None)
    topic_ids = {topic.name: topic.id for topic in topics}
    directories = [directory for broker_directories in log_dirs.values() for directory in broker_directories or ()]
    return ClusterLayout(cluster.id, layout, leaderless, topic_ids, has_hidden_topics(admin, directories, topic_ids))


def with_confirmed_health(admin: Admin, layout: ReplicaLayout) -> ReplicaLayout:
    """Do not blame a broker for omitting a replica that was reassigned or deleted between two requests."""
    if not broker_health.brokers_with_unlisted_replicas(layout):
        return layout
    current = partitions_of(admin.describe_topics())
    still_in_sync = {
        partition: tuple(broker for broker in isr if broker in current[partition].isr)
        for partition, isr in layout.isr.items()
        if partition in current
    }
    with_unlisted_replicas = broker_health.brokers_with_unlisted_replicas(layout._replace(isr=still_in_sync))
    return layout._replace(unhealthy=broker_health.unhealthy_brokers(layout, with_unlisted_replicas))


def disputed_partitions(admin: Admin, layout: ReplicaLayout) -> set[TopicPartition]:
    """Return the under-replicated partitions for which another broker lists other replicas than `layout` has.

    Stale metadata may show a reassignment that has ended, and a plan would keep both its old and its new replicas.
    """
    lagging = broker_health.lagging_replicas(layout)
    partitions = {replica.topic_partition for replica in lagging} - layout.moving
    if not partitions:
        return set()
    lagging_brokers = {replica.broker for replica in lagging}
    disputed = set[TopicPartition]()
    # Two brokers are queried, because one of them may be the source of the layout.
    for broker in sorted(layout.brokers, key=lambda broker: (broker in lagging_brokers, broker))[:2]:
        with suppress(Unreachable), admin.within(queries.QUERY_TIMEOUT_MS):
            described = partitions_of(admin.describe_topics_at(broker, sorted({topic for topic, _ in partitions})))
            disputed |= {
                partition
                for partition in partitions & described.keys()
                if {*described[partition].replicas} != {*layout.partitions[partition]}
            }
    return disputed


def query_release(admin: Admin) -> Release:
    """Return the release whose rules the controller follows, judging by the features of the responding broker."""
    for feature in admin.describe_features().features:
        if feature.name == METADATA_VERSION:
            return release_of(finalized_level=feature.level, highest_level=feature.highest)
    return Release.ZOOKEEPER


def unregistered_brokers(admin: Admin, release: Release, dead_brokers: Set[int]) -> frozenset[int]:
    """Return the dead brokers that have no registration; none on older releases, which do not list fenced brokers."""
    if not dead_brokers or release not in (Release.KRAFT_4_3, Release.KRAFT_4_4):
        return frozenset()
    return frozenset(dead_brokers - {broker.id for broker in admin.describe_cluster(fenced=True).brokers})


def build_layout(
    live_brokers: Iterable[Broker], partitions: Mapping[TopicPartition, Partition], log_dirs: LogDirs
) -> ReplicaLayout:
    """Build the cluster's ReplicaLayout from its brokers, partition metadata and log directories.

    Produce rates are left unknown.
    """
    layout = ReplicaLayout(
        {broker.id: broker for broker in live_brokers},
        {tp: partition.replicas for tp, partition in partitions.items()},
        _sizes(log_dirs, {tp: partition.leader for tp, partition in partitions.items()}),
        {tp: partition.isr for tp, partition in partitions.items()},
        cordoned=cordoned_brokers(log_dirs),
    )
    log_dirs = broker_health.after_catching_up(log_dirs, broker_health.lagging_replicas(layout), layout.sizes)
    layout = layout._replace(disks=broker_disks(log_dirs), log_dirs=log_dirs)
    with_unlisted_replicas = broker_health.brokers_with_unlisted_replicas(layout)
    return layout._replace(unhealthy=broker_health.unhealthy_brokers(layout, with_unlisted_replicas))


def _sizes(log_dirs: LogDirs, leaders: Mapping[TopicPartition, int | None]) -> dict[TopicPartition, int]:
    """Return the bytes of each partition: of the leader's replica if it is known, or else of the largest replica."""
    sizes = dict[TopicPartition, tuple[bool, int]]()  # whether it is the leader's, and the size
    for broker, directories in log_dirs.items():
        for directory in directories or ():
            for stored in directory.replicas:
                partition = stored.topic_partition
                if not stored.future:
                    sizes[partition] = max(
                        sizes.get(partition, (False, 0)), (leaders.get(partition) == broker, stored.size)
                    )
    return {partition: size for partition, (_, size) in sizes.items()}
