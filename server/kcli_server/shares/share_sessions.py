"""Share sessions: the partitions that a member fetches from this broker, so that requests only contain changes.

    session = sessions.open_session("group", "member", partitions)             # epoch 0
    session = sessions.resume_session("group", "member", 1, added, forgotten)
    sessions.close_session("group", "member")                                  # epoch -1, or a lost connection


Source: KIP-932.
"""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import TopicIdPartition

FIRST_EPOCH, FINAL_EPOCH = 0, -1  # in a request: open a session, close it
LAST_EPOCH = (1 << 31) - 1


@dataclass(slots=True, eq=False)
class ShareSession:
    """What a broker remembers between the requests of one member of a share group.

    epoch       expected in the member's next request
    unreported  partitions that the next response must contain, even if there is nothing new
    """

    group_id: str
    member_id: str
    partitions: dict[TopicIdPartition, None] = field(default_factory=dict)  # an ordered set
    epoch: int = 1
    unreported: set[TopicIdPartition] = field(default_factory=set)

    def rotated_partitions(self) -> list[TopicIdPartition]:
        """Return the session's partitions, starting at a different partition in each epoch, so that none starves."""
        partitions = list(self.partitions)
        start = self.epoch % len(partitions) if partitions else 0
        return partitions[start:] + partitions[:start]

    def must_report(self, partition: TopicIdPartition, *, records: bool, error: bool) -> bool:
        """Return whether the ShareFetch response must include this partition.

        It must if the partition has records or an error, and in the next response after an error.
        """
        is_reported = records or error or partition in self.unreported
        if error:
            self.unreported.add(partition)
        else:
            self.unreported.discard(partition)
        return is_reported


class ShareSessionCache:
    """The share sessions of a broker, whose `limit` is group.share.max.share.sessions."""

    def __init__(self, limit: int) -> None:
        self._limit = limit
        self._sessions: dict[tuple[str, str], ShareSession] = {}  # by group id and member id
        self._member_counts: dict[str, int] = {}  # by group id

    def __iter__(self) -> Iterator[ShareSession]:
        return iter(list(self._sessions.values()))

    def require_session(self, group_id: str, member_id: str) -> ShareSession:
        """The share session of a member. Raises Rejected(SHARE_SESSION_NOT_FOUND)."""
        session = self._sessions.get((group_id, member_id))
        if session is None:
            raise Rejected(ErrorCode.SHARE_SESSION_NOT_FOUND)
        return session

    def open_session(self, group_id: str, member_id: str, partitions: Iterable[TopicIdPartition]) -> ShareSession:
        """Open a member's share session, replacing any older one. Raises Rejected(SHARE_SESSION_LIMIT_REACHED)."""
        self.close_session(group_id, member_id)
        if len(self._sessions) >= self._limit:
            raise Rejected(ErrorCode.SHARE_SESSION_LIMIT_REACHED)
        session = self._sessions[group_id, member_id] = ShareSession(group_id, member_id, dict.fromkeys(partitions))
        session.unreported.update(session.partitions)
        self._member_counts[group_id] = self._member_counts.get(group_id, 0) + 1
        return session

    def resume_session(
        self,
        group_id: str,
        member_id: str,
        epoch: int,
        added: Iterable[TopicIdPartition] = (),
        forgotten: Iterable[TopicIdPartition] = (),
    ) -> ShareSession:
        """Apply the changes of the next request.

        Raises Rejected: SHARE_SESSION_NOT_FOUND, INVALID_SHARE_SESSION_EPOCH.
        """
        session = self.require_session(group_id, member_id)
        if session.epoch != epoch:
            raise Rejected(ErrorCode.INVALID_SHARE_SESSION_EPOCH)
        for partition in added:
            if partition not in session.partitions:
                session.partitions[partition] = None
                session.unreported.add(partition)
        for partition in forgotten:
            session.partitions.pop(partition, None)
        session.epoch = 1 if epoch == LAST_EPOCH else epoch + 1
        return session

    def close_session(self, group_id: str, member_id: str) -> ShareSession | None:
        """Remove and return a member's share session, or None if it has no session."""
        session = self._sessions.pop((group_id, member_id), None)
        if session is not None:
            self._member_counts[group_id] -= 1
            if not self._member_counts[group_id]:
                del self._member_counts[group_id]
        return session

    def is_current(self, session: ShareSession) -> bool:
        """Return whether `session` is still open, and has not been replaced by a newer session of its member."""
        return self._sessions.get((session.group_id, session.member_id)) is session

    def has_members(self, group_id: str) -> bool:
        return group_id in self._member_counts
