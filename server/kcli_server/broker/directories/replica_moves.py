"""ReplicaMoves: moves replicas from one log directory of this broker to another.

A copy in the new directory follows the replica's log. When it has caught up, the new directory is reported to the
controller; once the controller knows, the copy replaces the log at a moment when it has caught up again. If the node
stops in between, the move continues at its next start, because the copy is found there. If the log's directory fails
after the new one was reported, the report is corrected.

num.replica.alter.log.dirs.threads limits how many replicas are copied at a time; one throttle limits them together.
Source: KIP-113, KIP-858.
"""

import asyncio
import logging
from collections.abc import Callable
from uuid import UUID

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import DirectoryId, TopicId, TopicIdPartition
from kcli_server.broker.directories.future_replica import FutureReplica
from kcli_server.broker.partitions.log_flush import wait_until_flushed
from kcli_server.broker.partitions.partition import Partition
from kcli_server.log import file_names
from kcli_server.log.log_dir import LogDir
from kcli_server.log.log_manager import LogManager
from kcli_server.log.partition_log import StorageFailed
from kcli_server.log.sync import PIECE_BYTES
from kcli_server.ports import Clock
from kcli_server.replication.replication_throttle import ReplicationThrottle

logger = logging.getLogger(__name__)

STEP_BYTES = 1 << 20
MAX_PREFERRED = 100_000  # replicas that do not exist yet, for which a user has chosen a directory
UUID_HEX = "0" * 32


class ReplicaMoves:
    def __init__(
        self,
        logs: LogManager,
        throttle: ReplicationThrottle,
        clock: Clock,
        max_moves: int,
        claim_changed: Callable[[Partition], None],
        moved: Callable[[Partition], None],
    ) -> None:
        """Set up the tracking of replica moves.

        claim_changed  reports a new `claimed_directory` to the controller, and calls `claim_confirmed` once it knows
        moved          called when a partition has a new log
        """
        self._logs = logs
        self._throttle = throttle
        self._clock = clock
        self._claim_changed = claim_changed
        self._claims: dict[TopicIdPartition, tuple[DirectoryId, asyncio.Future[None]]] = {}
        self._moved = moved
        self._running = asyncio.Semaphore(max_moves)
        self._tasks: dict[TopicIdPartition, asyncio.Task[None]] = {}
        self._preferred: dict[tuple[str, int], str] = {}

    # Requests of users

    def set_preferred_directory(self, topic: str, index: int, path: str) -> None:
        """Choose the log directory of a replica that does not exist yet. Raises Rejected like `move`."""
        self._check_directory(topic, index, path)
        if len(self._preferred) >= MAX_PREFERRED:
            del self._preferred[next(iter(self._preferred))]
        self._preferred[topic, index] = path

    def take_preferred_directory(self, topic: str, index: int) -> DirectoryId | None:
        """Return and forget the log directory that a user chose for a new replica. Return None if unset or cordoned."""
        path = self._preferred.pop((topic, index), None)
        if path in self._logs.cordoned:
            return None
        return next((log_dir.directory_id for log_dir in self._logs.dirs if log_dir.path == path), None)

    def move(self, partition: Partition, path: str) -> None:
        """Move a replica to this directory. If it is there already, cancel its move to another one.

        Raises Rejected: INVALID_TOPIC_EXCEPTION (the name of the copy's directory would be too long),
        KAFKA_STORAGE_ERROR (any directory is offline: the replica may have another log in there), LOG_DIR_NOT_FOUND,
        INVALID_REPLICA_ASSIGNMENT (the directory is cordoned).
        """
        directory = self._check_directory(partition.topic, partition.index, path)
        if partition.log.failed:
            raise Rejected(ErrorCode.KAFKA_STORAGE_ERROR)
        future_logs = self._logs.future_logs
        tp = (partition.topic, partition.index)
        copy = future_logs.get(*tp)
        if copy is not None:
            if self._logs.dir_of(copy) is directory:
                return
            self.drop(partition)
            future_logs.discard(*tp)
            self._claim_changed(partition)
        if self._logs.dir_of(partition.log) is directory:
            return
        if any(log_dir.offline is not None for log_dir in self._logs.dirs):
            raise Rejected(ErrorCode.KAFKA_STORAGE_ERROR)
        future_logs.create(*tp, TopicId(partition.topic_id), partition.log.configs, directory)
        self.resume(partition)

    def _check_directory(self, topic: str, index: int, path: str) -> LogDir:
        if len(f"{topic}-{index}.{UUID_HEX}{file_names.DIRECTORY_FUTURE}") > file_names.MAX_DIRECTORY_NAME:
            raise Rejected(ErrorCode.INVALID_TOPIC_EXCEPTION)
        directory = next((log_dir for log_dir in self._logs.dirs if log_dir.path == path), None)
        if directory is None:
            raise Rejected(ErrorCode.LOG_DIR_NOT_FOUND)
        if directory.offline is not None:
            raise Rejected(ErrorCode.KAFKA_STORAGE_ERROR)
        if path in self._logs.cordoned:
            raise Rejected(ErrorCode.INVALID_REPLICA_ASSIGNMENT, f"Log directory {path} is cordoned")
        return directory

    # Moves

    def resume(self, partition: Partition) -> None:
        """Resume moving a replica to another log directory, if a future log exists for it."""
        log = self._logs.future_logs.get(partition.topic, partition.index)
        if log is not None:
            tp = partition.topic_id, partition.index
            future = FutureReplica(partition, log, self._clock)
            self._tasks[tp] = task = asyncio.get_running_loop().create_task(self._run(future))
            task.add_done_callback(lambda done: self._on_move_done(tp, done))

    def drop(self, partition: Partition) -> None:
        """Stop moving a replica to another log directory, without deleting its future log."""
        tp = partition.topic_id, partition.index
        self._claims.pop(tp, None)
        task = self._tasks.pop(tp, None)
        if task is not None:
            task.cancel()

    def close(self) -> None:
        for task in self._tasks.values():
            task.cancel()
        self._tasks.clear()

    def _on_move_done(self, tp: TopicIdPartition, task: asyncio.Task[None]) -> None:
        if self._tasks.get(tp) is task:
            del self._tasks[tp]
        if not task.cancelled() and (error := task.exception()) is not None:
            logger.error("moving partition %d of topic %s failed", tp[1], tp[0], exc_info=error)

    async def _run(self, future: FutureReplica) -> None:
        partition = future.partition
        source = self._logs.dir_of(partition.log)
        target = self._logs.dir_of(future.log)
        async with self._running:
            logger.info("moving %s from %s to %s", partition, source.path, target.path)
            try:
                await self._copy(future, target)
                logger.info("moved %s to %s", partition, target.path)
            except Rejected as e:
                logger.error("%s stays in %s: it cannot be copied: %s", partition, source.path, e)
            if self._claims.pop((partition.topic_id, partition.index), None):
                self._claim_changed(partition)

    # Reporting new directories to the controller

    @property
    def has_claims(self) -> bool:
        """Whether any moving replica has reported its target directory to the controller, but is not there yet."""
        return bool(self._claims)

    def claimed_directory(self, topic_id: UUID, index: int) -> DirectoryId | None:
        """Return a moving replica's target directory to report to the controller, or None if there is none yet."""
        claim = self._claims.get((topic_id, index))
        return None if claim is None else claim[0]

    def claim_confirmed(self, topic_id: UUID, index: int) -> None:
        """Let a replica's move finish, because the controller now knows its target directory."""
        claim = self._claims.get((topic_id, index))
        if claim is not None and not claim[1].done():
            claim[1].set_result(None)

    async def _claim(self, partition: Partition, directory: LogDir) -> None:
        """Report a moving replica's target log directory to the controller, and wait for the confirmation."""
        assert directory.directory_id is not None
        confirmed: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        self._claims[partition.topic_id, partition.index] = directory.directory_id, confirmed
        self._claim_changed(partition)
        await confirmed

    async def _copy(self, future: FutureReplica, target: LogDir) -> None:
        """Copy a replica's log to the target directory, then replace the log with the copy. Raises Rejected."""
        partition = future.partition
        confirmed = False
        while True:
            if partition.log.failed or future.log.failed:
                raise StorageFailed("a directory failed")
            max_bytes = self._throttle.allowance(self._clock.now_ms())
            if not max_bytes and future.lag:
                await asyncio.sleep(self._throttle.wait_ms(self._clock.now_ms()) / 1000)
                continue
            size = future.step(min(max_bytes or 1, STEP_BYTES))
            self._throttle.record_bytes(size, self._clock.now_ms())
            if future.unsynced >= PIECE_BYTES:  # do not copy faster than the disk writes
                future.unsynced = 0
                await wait_until_flushed(future.log)
                continue  # the log has grown meanwhile
            if future.caught_up and confirmed:  # no await before the swap: nothing may be appended in between
                future.log.configs = partition.log.configs
                self._swap(partition)
                return
            if future.caught_up:
                await wait_until_flushed(future.log)  # so that the swap has little to sync
                await wait_until_flushed(partition.log)
                await self._claim(partition, target)
                confirmed = True
            elif future.lag:
                await asyncio.sleep(0)

    def _swap(self, partition: Partition) -> None:
        try:
            self._logs.future_logs.replace_original(partition.topic, partition.index)
        finally:
            log = self._logs.get(partition.topic, partition.index)
            assert log is not None
            if log is not partition.log:
                partition.replace_log(log)
                self._moved(partition)
