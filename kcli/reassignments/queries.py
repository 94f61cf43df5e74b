"""The cluster queries that the reassignment actions need."""

from collections.abc import Collection, Iterable, Mapping

from kcli.brokers.offered import real_failures
from kcli.client.admin import Admin
from kcli.client.model import ConfigChange, ConfigResource, Topic, TopicPartition
from kcli.client.model.moves import ANY, ReassignmentPlan, ReplicaKey
from kcli.client.model.results import require_all, successes
from kcli.client.model.uncertain_errors import UNCERTAIN
from kcli.client.transport.deadlines import SILENCE_LIMIT_MS
from kcli.errors import AuthenticationUnavailable, BrokerError, Failure, Unreachable, few_of
from kcli.reassignments.model import Replicas
from kcli.reassignments.rules.partition_status import (
    LogDirs,
    future_replica_sizes,
    log_dir_statuses,
    replicas_by_partition,
)
from kcli.topics.lookup import suggest_topic
from kcli.topics.plan.selection import MIN_ISR
from kcli_protocol.errors import ErrorCode

MAX_NAMED = 20  # partitions in a message
# A broker that does not respond must not keep a run from watching the cluster for long.
QUERY_TIMEOUT_MS = 10_000
TRANSIENT_ERRORS = UNCERTAIN | {
    ErrorCode.LEADER_NOT_AVAILABLE,
    ErrorCode.BROKER_NOT_AVAILABLE,
    ErrorCode.REPLICA_NOT_AVAILABLE,
    ErrorCode.THROTTLING_QUOTA_EXCEEDED,
}


def is_transient(failure: Failure) -> bool:
    """Whether a request may succeed if it is repeated. A change that has failed like this may have been made."""
    if isinstance(failure, BrokerError):
        return failure.code in TRANSIENT_ERRORS
    return isinstance(failure, Unreachable | AuthenticationUnavailable)


def describe_topics(admin: Admin, names: Iterable[str]) -> tuple[Topic, ...]:
    """Return the metadata of the topics in `names`. Raises BrokerError if a topic does not exist."""
    names = sorted({*names})
    topics = admin.describe_topics(names) if names else ()
    missing = sorted({*names} - {topic.name for topic in topics})
    if missing:
        suggestion = suggest_topic(admin, missing[0])
        raise BrokerError(
            ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
            f"Topic {missing[0]} not found.",
            suggestion or "To list the topics:",
            command=() if suggestion else ("topics", "--list"),
        )
    return topics


def current_replicas(plan: ReassignmentPlan, topics: Iterable[Topic]) -> dict[TopicPartition, Replicas]:
    """The replicas of the partitions in a plan. Raises BrokerError: a partition does not exist."""
    replicas = replicas_by_partition(topics)
    missing = [
        partition
        for partition in sorted({target.topic_partition for target in plan.targets})
        if partition not in replicas
    ]
    if missing:
        names = few_of([str(partition) for partition in missing], most=MAX_NAMED)
        raise BrokerError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, f"Unable to find partition: {names}")
    return replicas


def describe_log_dirs(admin: Admin, brokers: Iterable[int]) -> LogDirs:
    """The log directories of brokers; None for a broker that cannot be reached, or does not offer them."""
    results = admin.describe_log_dirs({*brokers})
    rejections = {broker: error for broker, error in results.items() if isinstance(error, BrokerError)}
    require_all(real_failures(admin, rejections))
    return dict.fromkeys(results) | successes(results)


def change_configs(
    admin: Admin, changes: Mapping[ConfigResource, list[ConfigChange]], *, ignored: ErrorCode | None = None
) -> None:
    """Send `changes` with IncrementalAlterConfigs, and raise the first error whose code is not `ignored`."""
    if changes:
        for rejected in admin.incremental_alter_configs(changes).values():
            if rejected is not None and rejected.code != ignored:
                raise rejected


def min_in_sync_replicas(admin: Admin, topics: Collection[str]) -> dict[str, int]:
    """min.insync.replicas of those topics whose configs this user may read."""
    resources = [ConfigResource("topic", name) for name in sorted(topics)]
    configs = admin.describe_configs(resources, [MIN_ISR]) if topics else {}
    return {
        resource.name: int(config.value)
        for resource, configs in configs.items()
        if isinstance(configs, tuple)
        for config in configs
        if config.name == MIN_ISR and config.value is not None
    }


def log_dir_moves_in_progress(admin: Admin) -> dict[ReplicaKey, str]:
    """Return the replicas that are moving between log directories, each with its source directory.

    Managed clusters do not describe their log directories, and do not allow moves between them either.
    """
    brokers = [broker.id for broker in admin.describe_cluster().brokers]
    try:
        with admin.within(SILENCE_LIMIT_MS):
            log_dirs = describe_log_dirs(admin, brokers)
    except BrokerError:
        return {}
    statuses = log_dir_statuses(dict.fromkeys(future_replica_sizes(log_dirs), ANY), log_dirs)
    return {status.replica: status.current for status in statuses if status.current is not None}
