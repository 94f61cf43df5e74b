"""Move replicas to other log directories of their brokers."""

from collections.abc import Mapping

from kcli.client.admin import Admin
from kcli.client.model import TopicPartition
from kcli.client.model.moves import ANY, ReplicaKey
from kcli.client.model.results import require_all
from kcli.errors import BrokerError, Failure
from kcli.polling import Polling
from kcli.printing import print_result
from kcli.reassignments import cordons, queries, render
from kcli.reassignments.plans.partition_status import future_replica_sizes, log_dir_statuses
from kcli.reassignments.runs.output import PlainFailure
from kcli_protocol.errors import ErrorCode

RETRY_S = 0.1
# How long moves between log directories may take to start, or to end when they are canceled.
LOG_DIRS_TIMEOUT_MS = 10_000
# A broker that does not respond must not delay a command that stops or slows down the moves of other brokers.
QUERY_TIMEOUT_MS = 5_000


def log_dir_moves_in_progress(admin: Admin) -> dict[ReplicaKey, str]:
    """Return the replicas that are moving between log directories, each with its source directory.

    Managed clusters do not describe their log directories, and do not allow moves between them either.
    """
    brokers = [broker.id for broker in admin.describe_cluster().brokers]
    try:
        with admin.within(QUERY_TIMEOUT_MS):
            log_dirs = queries.describe_log_dirs(admin, brokers)
    except BrokerError:
        return {}
    statuses = log_dir_statuses(dict.fromkeys(future_replica_sizes(log_dirs), ANY), log_dirs)
    return {status.replica: status.current for status in statuses if status.current is not None}


def move_log_dirs(admin: Admin, moves: Mapping[ReplicaKey, str], timeout_ms: int, *, is_shown: bool = True) -> None:
    """Have brokers move replicas to other log directories. Retries for replicas that the broker does not have yet.

    Raises PlainFailure if some moves have not started in time, or Failure if a broker rejects a move.
    """
    pending = dict(moves)
    polling = Polling(timeout_ms / 1000, RETRY_S)
    while True:
        started = {}
        paths: dict[int, dict[TopicPartition, str]] = {}
        for replica, path in pending.items():
            paths.setdefault(replica.broker, {})[replica.topic_partition] = path
        rejections = []
        for broker, results in require_all(admin.alter_replica_log_dirs(paths)).items():
            for (topic, partition), rejected in results.items():
                replica_key = ReplicaKey(topic, partition, broker)
                if rejected is None:
                    started[replica_key] = pending[replica_key]
                elif rejected.code != ErrorCode.REPLICA_NOT_AVAILABLE:
                    rejections.append(Failure(f"Failed to alter dir for {replica_key}", rejected.message))
        print_result(render.log_dir_moves_started(started) if is_shown else "", nl=False, text_only=True)
        if rejections:
            raise rejections[0]
        pending = {replica: path for replica, path in pending.items() if replica not in started}
        if not pending:
            return
        if not polling.pause():
            raise PlainFailure(render.log_dir_moves_timed_out([*pending]))


def cancel_log_dir_moves(
    admin: Admin, present: Mapping[ReplicaKey, str], timeout_ms: int = LOG_DIRS_TIMEOUT_MS, *, is_shown: bool = False
) -> None:
    """Cancel the moves of replicas away from their current directories.

    A broker cancels a move when it gets a request to move the replica to its current directory. It rejects that for a
    cordoned directory, such as one that is being drained, so the cordon is lifted briefly.
    """
    with cordons.without_cordons(admin, {(broker, path) for (_, _, broker), path in present.items()}):
        move_log_dirs(admin, present, timeout_ms, is_shown=is_shown)
