"""SharePartitionManager: the partitions of this broker that share groups read, and the members' fetch sessions.

When a member's session or connection ends, other members get its records. When no member of a group fetches from this
broker any more, its partitions are closed, because the group's offsets may be reset.
"""

from collections.abc import Awaitable, Callable

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import TopicIdPartition
from kcli_server.broker.coordinators.share_state_client import ShareStateClient
from kcli_server.broker.partitions.partition import Partition
from kcli_server.broker.shares.share_partition_leader import SharePartitionLeader, WriteDeadLetters
from kcli_server.ports import Clock
from kcli_server.request_context import ClientConnection
from kcli_server.shares.record_deliveries import ShareGroupLimits
from kcli_server.shares.share_sessions import ShareSession, ShareSessionCache


class SharePartitionManager:
    def __init__(
        self,
        states: ShareStateClient,
        limits: Callable[[str], ShareGroupLimits],
        first_offset: Callable[[str, Partition], Awaitable[int]],
        write_dead_letters: WriteDeadLetters,
        clock: Clock,
        max_sessions: int,
    ) -> None:
        """Create the manager of this broker's share-partitions and share sessions.

        `limits` returns a share group's configs. `first_offset` returns the offset at which a group starts reading a
        partition.
        """
        self._states = states
        self._limits = limits
        self._first_offset = first_offset
        self._write_dead_letters = write_dead_letters
        self._clock = clock
        self.sessions = ShareSessionCache(max_sessions)
        self._share_partitions: dict[TopicIdPartition, dict[str, SharePartitionLeader]] = {}
        self._clients: dict[int, set[ShareSession]] = {}  # by id

    # partitions

    def get_or_create(self, group_id: str, partition: Partition) -> SharePartitionLeader:
        """Return the group's share-partition, creating it if needed. Its state may still be loading.

        Raises Rejected if this broker does not lead the partition.
        """
        partition.require_leader()
        tp = partition.topic_id, partition.index
        share_partition = self._share_partitions.setdefault(tp, {}).get(group_id)
        if share_partition is not None and (not share_partition.leads or share_partition.partition is not partition):
            share_partition.close(Rejected(ErrorCode.NOT_LEADER_OR_FOLLOWER))
            share_partition = None
        if share_partition is None:
            share_partition = SharePartitionLeader(
                group_id,
                partition,
                states=self._states,
                limits=lambda: self._limits(group_id),
                first_offset=lambda partition: self._first_offset(group_id, partition),
                write_dead_letters=self._write_dead_letters,
                clock=self._clock,
                closed=self._forget,
            )
            self._share_partitions.setdefault(tp, {})[group_id] = share_partition
        share_partition.retiring = False
        return share_partition

    def get(self, group_id: str, partition: TopicIdPartition) -> SharePartitionLeader | None:
        """Return the group's share-partition, or None if the group does not read this partition."""
        return self._share_partitions.get(partition, {}).get(group_id)

    def _forget(self, share_partition: SharePartitionLeader) -> None:
        tp = share_partition.partition.topic_id, share_partition.partition.index
        groups = self._share_partitions.get(tp, {})
        if groups.get(share_partition.group_id) is share_partition:
            del groups[share_partition.group_id]
        if not groups:
            self._share_partitions.pop(tp, None)

    def role_changed(self, partition: Partition, *, removed: bool = False) -> None:
        """Close a partition's share-partitions if its leader epoch changed, or if this broker no longer leads it.

        `removed` means that this node no longer has a replica.
        """
        for share_partition in list(self._share_partitions.get((partition.topic_id, partition.index), {}).values()):
            if removed or not share_partition.leads or partition.log.failed:
                share_partition.close(Rejected(ErrorCode.NOT_LEADER_OR_FOLLOWER))

    # sessions

    def bind_to_client(self, session: ShareSession, client: ClientConnection) -> None:
        """End a session when its client disconnects."""
        key = id(client)
        if key not in self._clients:
            self._clients[key] = set()
            client.on_disconnect.append(lambda: self._client_disconnected(key))
        self._clients[key].add(session)

    def _client_disconnected(self, key: int) -> None:
        for session in self._clients.pop(key):
            if self.sessions.is_current(session):
                self.end_member(session.group_id, session.member_id)

    def end_member(self, group_id: str, member_id: str) -> None:
        """Close a member's share session and release its records. Retire the group's partitions if it was the last."""
        session = self.sessions.close_session(group_id, member_id)
        for partition in () if session is None else session.partitions:
            share_partition = self.get(group_id, partition)
            if share_partition is not None:
                share_partition.release(member_id)
        if not self.sessions.has_members(group_id):
            for groups in list(self._share_partitions.values()):
                share_partition = groups.get(group_id)
                if share_partition is not None:
                    share_partition.retire()

    def close(self) -> None:
        for groups in list(self._share_partitions.values()):
            for share_partition in list(groups.values()):
                share_partition.stop()
