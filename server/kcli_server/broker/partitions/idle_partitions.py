"""Skips idle partitions in a fetch session's fetches until something changes in those partitions.

A consumer or a follower may fetch thousands of partitions in one session, and most of them are idle. Whatever could
change the result of a read calls `Partition.wake_idle`: the session reads the partition again, and its waiting fetches
wait for it, too. What changes on the client's side, such as its offset or its ACLs, wakes it in the session.
"""

from kcli_protocol.ids import NodeId
from kcli_server.broker.partitions.partition import Partition
from kcli_server.replication.fetch_sessions import FetchSession, SessionPartition


class IdleReader:
    """A marker that makes one fetch session skip an idle partition.

    `replica` is the follower's id; None for a consumer.
    """

    __slots__ = ("_leader", "_partition", "_replica", "_session", "_tracked")

    def __init__(
        self, partition: Partition, session: FetchSession, tracked: SessionPartition, replica: NodeId | None
    ) -> None:
        self._partition = partition
        self._leader = partition.leader
        self._session = session
        self._tracked = tracked
        self._replica = replica

    def end(self) -> None:
        """Mark the partition as no longer idle, so that the session's fetches read it again."""
        if self._replica is None:
            del self._partition.idle_readers[self._tracked]
        else:
            del self._partition.idle_readers[self._replica]
            assert self._leader is not None
            self._leader.end_rest(self._replica)
        self._session.wake(self._tracked)
        for poll in self._session.polls:
            poll.watch_also(self._partition)


def mark_idle_for_consumer(partition: Partition, session: FetchSession, tracked: SessionPartition) -> None:
    """Skip a partition in a session's fetches, because its consumer has all records that it may read."""
    idle_reader = IdleReader(partition, session, tracked, None)
    partition.idle_readers[tracked] = idle_reader
    session.rest(tracked, idle_reader)


def mark_idle_for_follower(
    partition: Partition, session: FetchSession, tracked: SessionPartition, replica: NodeId
) -> bool:
    """Try to skip a partition in a session's fetches after its follower got nothing new. Return whether that worked."""
    in_previous_session = partition.idle_readers.get(replica)
    if in_previous_session is not None:
        in_previous_session.end()
    if partition.leader is None or not partition.leader.start_rest(replica, session):
        return False
    idle_reader = IdleReader(partition, session, tracked, replica)
    partition.idle_readers[replica] = idle_reader
    session.rest(tracked, idle_reader)
    return True
