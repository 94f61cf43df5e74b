"""The fetcher's side of a fetch session: each request sends the leader only what changed since the last request.

Pure. The fetcher specifies which partitions it wants and from which offsets; `request` returns the session's part of
the next request, and `on_response` processes the response. A session begins with a full request (epoch 0); a leader
that has no room for a session responds with session id 0, and then every request is full. If it is uncertain what the
leader knows, `reset` begins a new session.

A leader spends time on each partition that is new to a session, and handles no other requests meanwhile. So thousands
of partitions are added over several requests. Without a session, a request lists all partitions, because no later
request could add the rest.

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

NEW_PER_REQUEST = 200  # a leader takes about 8 ms for this many new partitions


class SessionRequest(NamedTuple):
    """The fetch session fields of one Fetch request: session id and epoch, changed topics, and forgotten topics."""

    session_id: int
    session_epoch: int
    topics: list[FetchTopic]
    forgotten: list[ForgottenTopic]


class FetchSessionHandler:
    """Tracks the fetcher's side of one fetch session. Topics are identified by id, as in Fetch version 13 and later."""

    def __init__(self) -> None:
        self.partitions: dict[TopicIdPartition, FetchPartition] = {}
        self._id = NO_SESSION
        self._epoch = FIRST_EPOCH
        self._new: dict[TopicIdPartition, None] = {}  # partitions that the leader does not know yet
        self._changed: dict[TopicIdPartition, None] = {}
        self._forgotten: dict[TopicIdPartition, None] = {}
        self._has_session = True  # whether the leader keeps the session, as far as is known

    def add_partition(self, topic_id: UUID, partition: FetchPartition) -> None:
        """Add or update a partition, which is fetched from its `fetch_offset` starting with the next request."""
        tp = topic_id, partition.partition
        previous = self.partitions.get(tp)
        # Under load the offset differs, and comparing whole messages is slow.
        if previous is not None and previous.fetch_offset == partition.fetch_offset and previous == partition:
            return
        self.partitions[tp] = partition
        if previous is None and tp not in self._forgotten:
            self._new[tp] = None
        elif tp not in self._new:
            self._forgotten.pop(tp, None)
            self._changed[tp] = None

    def forget(self, partition: TopicIdPartition) -> None:
        if self.partitions.pop(partition, None) is None:
            return
        self._changed.pop(partition, None)
        if partition in self._new:
            del self._new[partition]
        else:
            self._forgotten[partition] = None

    def request(self) -> SessionRequest:
        """Build the session's part of the next Fetch request, with the changes so far.

        Unchanged partitions are omitted.
        """
        if self._epoch == FIRST_EPOCH:
            self._new = dict.fromkeys(self.partitions)
            self._changed = {}
            self._forgotten = {}
        added = list(islice(self._new, NEW_PER_REQUEST if self._has_session else None))
        for partition in added:
            del self._new[partition]
        changed = [*self._changed, *added]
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
        """Whether the next request must list added, changed or forgotten partitions."""
        return bool(self._new or self._changed or self._forgotten)

    def requested(self, partition: TopicIdPartition) -> FetchPartition | None:
        """Return the fetch offset and other parameters last sent to the leader for `partition`.

        Return None if they have changed since, which makes the response stale.
        """
        return None if partition in self._changed or partition in self._new else self.partitions.get(partition)

    def reset(self) -> None:
        """Begin a new session with the next request. The leader drops the old session if that request has its id."""
        self._epoch = FIRST_EPOCH


def _topics(partitions: dict[TopicIdPartition, FetchPartition], keys: Iterable[TopicIdPartition]) -> list[FetchTopic]:
    topics: dict[UUID, list[FetchPartition]] = {}
    for tp in keys:
        topics.setdefault(tp[0], []).append(partitions[tp])
    return [FetchTopic("", topic_id, topic_partitions) for topic_id, topic_partitions in topics.items()]


def _forgotten_topics(partitions: Iterable[TopicIdPartition]) -> list[ForgottenTopic]:
    topics: dict[UUID, list[int]] = {}
    for topic_id, index in partitions:
        topics.setdefault(topic_id, []).append(index)
    return [ForgottenTopic("", topic_id, indexes) for topic_id, indexes in topics.items()]
