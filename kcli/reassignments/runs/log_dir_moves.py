"""Move replicas to other log directories of their brokers."""

from collections.abc import Mapping
from typing import NamedTuple

from kcli.client.admin import Admin
from kcli.client.model import TopicPartition
from kcli.client.model.moves import ReplicaKey
from kcli.client.model.results import successes
from kcli.errors import Failure
from kcli.polling import Polling
from kcli.reassignments import cordons, render
from kcli.reassignments.runs.output import PlainFailure
from kcli_protocol.errors import ErrorCode

RETRY_S = 0.1
# How long moves between log directories may take to start, or to end when they are canceled.
LOG_DIRS_TIMEOUT_MS = 10_000


class LogDirMoves(NamedTuple):
    """The moves between log directories that brokers have accepted, and why the others were not started."""

    started: Mapping[ReplicaKey, str] = {}
    failure: Failure | None = None


def move_log_dirs(admin: Admin, moves: Mapping[ReplicaKey, str], timeout_ms: float) -> LogDirMoves:
    """Have brokers move replicas to other log directories. Retries for replicas that the broker does not have yet."""
    started = dict[ReplicaKey, str]()
    polling = Polling(timeout_ms / 1000, RETRY_S)
    while pending := {replica: path for replica, path in moves.items() if replica not in started}:
        accepted, failure = _request_moves(admin, pending)
        started |= accepted
        if failure is None and len(started) < len(moves) and not polling.pause():
            failure = PlainFailure(render.log_dir_moves_timed_out(moves.keys() - started.keys()))
        if failure is not None:
            return LogDirMoves(started, failure)
    return LogDirMoves(started)


def _request_moves(admin: Admin, moves: Mapping[ReplicaKey, str]) -> LogDirMoves:
    paths: dict[int, dict[TopicPartition, str]] = {}
    for replica, path in moves.items():
        paths.setdefault(replica.broker, {})[replica.topic_partition] = path
    responses = admin.alter_replica_log_dirs(paths)
    failures: list[Failure] = [response for response in responses.values() if isinstance(response, Failure)]
    started = {}
    for broker, results in successes(responses).items():
        for partition, rejection in results.items():
            replica = ReplicaKey(*partition, broker)
            if rejection is None:
                started[replica] = moves[replica]
            elif rejection.code != ErrorCode.REPLICA_NOT_AVAILABLE:
                failures.append(Failure(f"Failed to alter dir for {replica}", rejection.message))
    return LogDirMoves(started, next(iter(failures), None))


def cancel_log_dir_moves(
    admin: Admin, present: Mapping[ReplicaKey, str], timeout_ms: float = LOG_DIRS_TIMEOUT_MS
) -> LogDirMoves:
    """Cancel the moves of replicas away from their current directories.

    A broker cancels a move when it gets a request to move the replica to its current directory. It rejects that for a
    cordoned directory, such as one that is being drained, so the cordon is lifted briefly.
    """
    with cordons.without_cordons(admin, {(broker, path) for (_, _, broker), path in present.items()}):
        return move_log_dirs(admin, present, timeout_ms)
