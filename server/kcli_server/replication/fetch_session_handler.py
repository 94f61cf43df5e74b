"""The fetcher's side of a fetch session: each request tells the leader only what changed since the last one.

Pure. The fetcher says which partitions it wants and from which offsets; `request` returns the session's part of the
next request, and `on_response` processes the response. A session begins with a full request (epoch 0); a leader that
has no room for a session answers with session id 0, and then every request is a full one. If it is uncertain what the
leader knows, `reset` begins a new session.

A leader looks closely at each partition that a request names for the first time, and answers no other requests
meanwhile. So out of thousands, each request names a part. Without a session, the request names all: no later one could
name the rest.

Source: KIP-227, KIP-516 (topic ids).
"""

from collections.abc import Iterable
from itertools import islice
from typing import NamedTuple
from uuid import UUID

from kcli_protocol.errors import ErrorCode
from kcli_protocol.ids import TopicIdPartition
from kcli_protocol.messages.fetch import FetchPartition, FetchResponse, FetchTopic, ForgottenTopic
from kcli_server.replication.fetch_sessions import FIRST_EPOCH, INT_MAX, NO_SESSION

NEW_A_REQUEST = 200  # a leader takes some 8 ms for them


class SessionRequest(NamedTuple):
    """The session's part of one request."""

    session_id: int
    session_epoch: int
    topics: list[FetchTopic]
    forgotten: list[ForgottenTopic]


class FetchSessionHandler:
    """Topics are named by id: version 13 of Fetch and later."""

    def __init__(self) -> None:
        self.partitions: dict[TopicIdPartition, FetchPartition] = {}
        self._id = NO_SESSION
        self._epoch = FIRST_EPOCH
        self._new: dict[TopicIdPartition, None] = {}  # the leader does not know them yet
        self._changed: dict[TopicIdPartition, None] = {}
        self._forgotten: dict[TopicIdPartition, None] = {}
        self._has_session = True  # whether the leader keeps the session, as far as is known

    def add_partition(self, topic_id: UUID, partition: FetchPartition) -> None:
        """Fetch this partition from the next request on, from its offset there."""
        key = topic_id, partition.partition
        former = self.partitions.get(key)
        # Under load the offset differs, and comparing whole messages is slow.
        if former is not None and former.fetch_offset == partition.fetch_offset and former == partition:
            return
        self.partitions[key] = partition
        if former is None and key not in self._forgotten:
            self._new[key] = None
        elif key not in self._new:
            self._forgotten.pop(key, None)
            self._changed[key] = None

    def forget(self, key: TopicIdPartition) -> None:
        if self.partitions.pop(key, None) is None:
            return
        self._changed.pop(key, None)
        if key in self._new:
            del self._new[key]
        else:
            self._forgotten[key] = None

    def request(self) -> SessionRequest:
        """The next request. It has all changes up to now; a partition that does not change is not named again."""
        if self._epoch == FIRST_EPOCH:
            self._new = dict.fromkeys(self.partitions)
            self._changed = {}
            self._forgotten = {}
        named = list(islice(self._new, NEW_A_REQUEST if self._has_session else None))
        for key in named:
            del self._new[key]
        changed = [*self._changed, *named]
        self._changed = {}
        forgotten = self._forgotten
        self._forgotten = {}
        return SessionRequest(self._id, self._epoch, _topics(self.partitions, changed), _forgotten_topics(forgotten))

    def on_response(self, response: FetchResponse) -> bool:
        """Process a response. Returns False if it has no partitions, because the leader did not know the session."""
        if response.error_code != ErrorCode.NONE:
            self.reset()
            return False
        self._has_session = response.session_id != NO_SESSION
        if not self._has_session:
            self._id = NO_SESSION
            self._epoch = FIRST_EPOCH
        else:
            self._id = response.session_id
            self.next_epoch()
        return True

    def next_epoch(self) -> int:
        """Count a response of this session; return the epoch of the next request."""
        self._epoch = self._epoch + 1 if self._epoch < INT_MAX else FIRST_EPOCH + 1
        return self._epoch

    @property
    def has_changes(self) -> bool:
        """Whether the next request has to name partitions."""
        return bool(self._new or self._changed or self._forgotten)

    def requested(self, key: TopicIdPartition) -> FetchPartition | None:
        """The last request for a partition; None if that has changed since, and its response is stale."""
        return None if key in self._changed or key in self._new else self.partitions.get(key)

    def reset(self) -> None:
        """Begin a new session; the leader drops the one that it may still have, if the request names it."""
        self._epoch = FIRST_EPOCH


def _topics(partitions: dict[TopicIdPartition, FetchPartition], keys: Iterable[TopicIdPartition]) -> list[FetchTopic]:
    topics: dict[UUID, list[FetchPartition]] = {}
    for key in keys:
        topics.setdefault(key[0], []).append(partitions[key])
    return [FetchTopic("", topic_id, rows) for topic_id, rows in topics.items()]


def _forgotten_topics(keys: Iterable[TopicIdPartition]) -> list[ForgottenTopic]:
    topics: dict[UUID, list[int]] = {}
    for topic_id, index in keys:
        topics.setdefault(topic_id, []).append(index)
    return [ForgottenTopic("", topic_id, rows) for topic_id, rows in topics.items()]
