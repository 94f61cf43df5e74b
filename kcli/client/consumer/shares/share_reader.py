"""Reads as a member of a share group: returns acquired records, and sends their acknowledgements.

An application gets records with `poll`, acknowledges each with `acknowledge`, and calls `keep_membership` while it is
blocked. That renews the acquisition locks of its records once, and again whenever it has made progress. `close` sends
the remaining acknowledgements and releases all other records. Nothing is prefetched: brokers drop records that are
released too often.
"""

import os
from base64 import urlsafe_b64encode
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from kcli.client.consumer.shares import share_requests
from kcli.client.consumer.shares.acquired_records import GAP, Acknowledgement, AcquiredRecords, TopicIdPartition
from kcli.client.consumer.shares.share_configs import ShareConfig
from kcli.client.consumer.shares.share_member import Effect, Fail, FindCoordinator, Notify, ShareHeartbeat, ShareMember
from kcli.client.consumer.shares.share_session import ShareAcknowledge, ShareFetch, ShareSession
from kcli.client.model import TopicPartition
from kcli.client.pipeline.broker_connection import BrokerConnection
from kcli.client.pipeline.decoding import FetchedBatch, split_batches
from kcli.client.pipeline.network import Network
from kcli.client.pipeline.topology import STALE_METADATA
from kcli.errors import BrokerError, Failure, error_message, unsupported_groups
from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages.find_coordinator import FindCoordinatorRequest, FindCoordinatorResponse
from kcli_protocol.messages.share_acknowledge import ShareAcknowledgeResponse
from kcli_protocol.messages.share_fetch import PartitionData, ShareFetchResponse
from kcli_protocol.messages.share_group_heartbeat import ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse

CLOSE_MS = 10_000.0  # how long the last acknowledgements and leaving the group may take
METADATA_RETRY_MS = 1_000.0  # how often the metadata of a missing topic is requested
ID_BYTES = 16  # of a member id
NO_RESPONSE = -1  # instead of an error code: there was no response
# The leader does not know the share session, or is at its session limit: the next fetch starts a new session.
NO_SESSION = frozenset(
    {ErrorCode.SHARE_SESSION_NOT_FOUND, ErrorCode.INVALID_SHARE_SESSION_EPOCH, ErrorCode.SHARE_SESSION_LIMIT_REACHED}
)


class DeliveredRecord(NamedTuple):
    """A delivered record; `delivery_count` is 1 for the first delivery."""

    offset: int
    timestamp: int
    key: bytes | None
    value: bytes | None
    headers: tuple[tuple[str, bytes | None], ...]
    delivery_count: int


class DeliveredRecords(NamedTuple):
    """Delivered records of one partition."""

    topic_partition: TopicPartition
    append_time: bool
    records: Sequence[DeliveredRecord]


# Called with the acknowledgements that the broker has responded to, and their error code.
OnAcknowledged = Callable[[TopicPartition, Sequence[Acknowledgement], int], None]


class ShareReader:
    """A share group consumer of one topic. `network` must be started."""

    def __init__(
        self,
        network: Network,
        config: ShareConfig,
        topic: str,
        on_acknowledged: OnAcknowledged = lambda partition, acknowledgements, error: None,
        random_bytes: Callable[[int], bytes] = os.urandom,
    ) -> None:
        self._network = network
        self._config = config
        self._topic = topic
        self._on_acknowledged = on_acknowledged
        self._id = urlsafe_b64encode(random_bytes(ID_BYTES)).decode().rstrip("=")
        self._member = ShareMember(config.group, config.backoff_ms)
        self._sessions: dict[int, ShareSession] = {}
        self._connections: dict[int, BrokerConnection] = {}  # the connections of the sessions
        # The session that has the acquired records of a partition.
        self._sessions_by_partition: dict[TopicIdPartition, ShareSession] = {}
        self._delivered: list[DeliveredRecords] = []
        self._failure: Failure | None = None
        self._refreshed_ms = network.now_ms()
        self._missing_reported = False
        self._has_progress = False  # whether the application has worked on a record since requests were last sent
        network.keep_metadata_of({topic})

    @property
    def has_partitions(self) -> bool:
        """Whether the group has assigned partitions to this member."""
        return bool(self._member.target)

    def served_ms(self) -> dict[TopicPartition, float]:
        """Return when a broker last served each assigned partition, or sent a part of a response; 0 if none has."""
        view = self._network.topology.topics.get(self._topic)
        if view is None or view.error:
            return {}
        by_node = {node: session.served_ms for node, session in self._sessions.items()}
        by_node |= {node: source.received_ms for node, source in self._connections.items() if source.arrived_bytes}
        return {
            TopicPartition(self._topic, index): by_node.get(view.leaders[index].node, 0)
            for topic_id, index in self._member.target
            if topic_id == view.topic.id and index in view.leaders
        }

    def poll(self, timeout_ms: float) -> list[DeliveredRecords]:
        """Wait up to `timeout_ms` for records. Raises Failure."""
        if not self._delivered:
            self._send_due_requests(wants_records=True)
            self._network.poll(max(0.0, min(timeout_ms, self._wait_ms)))
            self._send_due_requests(wants_records=not self._delivered)
        self._raise_failure()
        records = self._delivered
        self._delivered = []
        return records

    def acknowledge(self, tp: TopicPartition, first: int, last: int, acknowledge_type: int) -> None:
        """Acknowledge the records from `first` to `last`. Records that are no longer acquired are ignored."""
        self._has_progress = True
        view = self._network.topology.topics.get(tp.topic)
        partition = (view.topic.id, tp.partition) if view else None
        if partition in self._sessions_by_partition:
            self._sessions_by_partition[partition].records_of(partition).acknowledge(first, last, acknowledge_type)

    def with_heartbeats[Item](
        self, items: Iterable[Item], prepare: Callable[[], None] = lambda: None
    ) -> Iterator[Item]:
        """Yield the items of a long loop, and between them call `prepare` and `keep_membership`. Raises Failure."""

        def poll() -> None:
            self._has_progress = True
            prepare()
            self.keep_membership()

        return self._network.with_polls(items, poll)

    def keep_membership(self) -> None:
        """Stay in the group, and keep the acquired records; to be called several times a second. Raises Failure."""
        self._send_due_requests(wants_records=False)
        self._network.poll(0)
        self._raise_failure()

    def flush_acknowledgements(self, timeout_ms: float) -> bool:
        """Send all acknowledgements, and wait for the responses; returns whether all have arrived. Raises Failure."""
        deadline_ms = self._network.now_ms() + timeout_ms
        while True:
            self._send_due_requests(wants_records=False)
            self._raise_failure()
            remaining_ms = deadline_ms - self._network.now_ms()
            if not any(session.request_pending for session in self._sessions.values()):
                return True
            if remaining_ms <= 0:
                return False
            self._network.poll(min(remaining_ms, self._wait_ms))

    def close(self) -> None:
        """Send the acknowledgements, release all other records, and leave the group. Raises Failure after CLOSE_MS."""
        network = self._network
        member = self._member
        deadline_ms = network.now_ms() + CLOSE_MS
        self._delivered = []
        while any(session.request_pending or not session.closed for session in self._sessions.values()):
            for node, session in self._sessions.items():
                connection = self._connection(node, session)
                if not session.request_pending and connection is None:
                    session.reset()
                if (request := session.final_request()) and connection:
                    self._send(connection, session, request)
            if not self._wait_for_responses(deadline_ms):
                raise Failure(
                    f"Could not leave the group {self._config.group}: a broker does not respond",
                    "The last records may be delivered again.",
                )
        self._run(member.leave(network.now_ms()))
        while not member.has_left and self._wait_for_responses(deadline_ms):
            self._run(member.on_time(network.now_ms()))

    def _wait_for_responses(self, deadline_ms: float) -> bool:
        """Poll for responses once. Returns False if the deadline has passed."""
        now_ms = self._network.now_ms()
        if now_ms >= deadline_ms:
            return False
        self._network.poll(
            min(deadline_ms - now_ms, 100.0) if self._network.in_flight or self._network.has_unsent_data else 0
        )
        return True

    # --- steps

    @property
    def _wait_ms(self) -> float:
        """The time until the next heartbeat, renewal or retry is due."""
        now_ms = self._network.now_ms()
        times_ms = [self._member.next_ms]
        times_ms += [time_ms for session in self._sessions.values() for time_ms in (session.renew_ms, session.pause_ms)]
        return max(1.0, min([METADATA_RETRY_MS, *(next_ms - now_ms for next_ms in times_ms if next_ms > now_ms)]))

    def _raise_failure(self) -> None:
        if self._failure:
            failure = self._failure
            self._failure = None
            raise failure

    def _send_due_requests(self, *, wants_records: bool) -> None:
        now_ms = self._network.now_ms()
        self._check_topic(now_ms)
        self._run(self._member.on_time(now_ms))
        self._assign_sessions()
        if self._has_progress:
            self._has_progress = False
            for session in self._sessions.values():
                session.on_progress()
        for node, session in list(self._sessions.items()):
            connection = self._connection(node, session)
            if connection is None:
                continue
            renewal_is_supported = connection.version(ApiKey.SHARE_ACKNOWLEDGE) >= share_requests.RENEWAL_VERSION
            if request := session.next_request(
                now_ms, wants_records=wants_records, renewal_is_supported=renewal_is_supported
            ):
                self._send(connection, session, request)
        self._network.flush()

    def _check_topic(self, now_ms: float) -> None:
        """Refresh the metadata of a missing topic. Stores a Failure if the topic cannot be read."""
        view = self._network.topology.topics.get(self._topic)
        if view is None or view.leaders:
            return
        if view.error in (ErrorCode.INVALID_TOPIC_EXCEPTION, ErrorCode.TOPIC_AUTHORIZATION_FAILED):
            is_invalid = view.error == ErrorCode.INVALID_TOPIC_EXCEPTION
            message = "Invalid topics" if is_invalid else "Not authorized to access topics"
            self._failure = Failure(f"{message}: [{self._topic}]")
        if now_ms >= self._refreshed_ms + METADATA_RETRY_MS:
            self._refreshed_ms = now_ms
            self._network.refresh_metadata()
            if not self._missing_reported:
                self._missing_reported = True
                self._network.notice(f"There is no topic {self._topic} yet; waiting for it")

    def _assign_sessions(self) -> None:
        """Assign each of the member's partitions to the share session with its leader."""
        names = {view.topic.id: name for name, view in self._network.topology.topics.items()}
        partitions_by_node: dict[int, set[TopicIdPartition]] = {}
        for partition in self._member.target:
            leader = self._network.topology.leader(names[partition[0]], partition[1]) if partition[0] in names else None
            if leader is None:
                self._network.refresh_metadata()
            else:
                partitions_by_node.setdefault(leader.node, set()).add(partition)
        for node in partitions_by_node.keys() - self._sessions.keys():
            self._sessions[node] = ShareSession()
        for node, session in self._sessions.items():
            session.wanted = frozenset(partitions_by_node.get(node, ()))

    def _connection(self, node: int, session: ShareSession) -> BrokerConnection | None:
        """Return the connection to broker `node`, or None. Reset the share session if its connection was lost."""
        connection = self._network.connection_to(node)
        if connection is not self._connections.get(node):
            if node in self._connections and session.reset():
                self._network.notice(f"The last records may be delivered again: {explain_error(NO_RESPONSE)}")
            self._connections.pop(node, None)
            if connection:
                self._connections[node] = connection
        return connection

    def _send(
        self, connection: BrokerConnection, session: ShareSession, request: ShareFetch | ShareAcknowledge
    ) -> None:
        def on_response(response: ShareFetchResponse | ShareAcknowledgeResponse | None) -> None:
            if response is None:
                self._on_session_response(session, NO_RESPONSE)
                self._report_acknowledged(request.acknowledgements, {}, NO_RESPONSE)
            elif isinstance(response, ShareFetchResponse):
                self._on_fetch_response(session, request, response)
            elif isinstance(request, ShareAcknowledge):
                self._on_acknowledge_response(session, request, response)

        deadline_ms = self._network.now_ms() + self._network.configs.request_timeout_ms
        if isinstance(request, ShareFetch):
            connection.request(
                ApiKey.SHARE_FETCH,
                share_requests.fetch_request(self._config, self._id, request),
                deadline_ms,
                on_response,
            )
        else:
            connection.request(
                ApiKey.SHARE_ACKNOWLEDGE,
                share_requests.acknowledge_request(self._config, self._id, request),
                deadline_ms,
                on_response,
            )

    # --- responses

    def _on_session_response(self, session: ShareSession, error: int) -> bool:
        """Pass a response's error code to the share session, and return whether the session continues."""
        had_records = session.has_unacknowledged
        continues = session.on_response(error)
        if had_records and not continues:
            self._network.notice(f"The last records may be delivered again: {explain_error(error)}")
        return continues

    def _on_acknowledge_response(
        self, session: ShareSession, request: ShareAcknowledge, response: ShareAcknowledgeResponse
    ) -> None:
        self._on_session_response(session, response.error_code)
        if not request.automatic:
            self._report_acknowledged(
                request.acknowledgements, share_requests.partition_errors(response), response.error_code
            )

    def _on_fetch_response(
        self, session: ShareSession, request: ShareFetch | ShareAcknowledge, response: ShareFetchResponse
    ) -> None:
        continues = self._on_session_response(session, response.error_code)
        partitions = {
            (topic.topic_id, data.partition_index): data for topic in response.responses for data in topic.partitions
        }
        self._report_acknowledged(
            request.acknowledgements,
            {partition: data.acknowledge_error_code for partition, data in partitions.items()},
            response.error_code,
        )
        if not continues:
            session.pause_ms = self._network.now_ms() + self._config.backoff_ms
            if response.error_code not in NO_SESSION | STALE_METADATA:
                self._failure = BrokerError(response.error_code, response.error_message)
            return
        now_ms = self._network.now_ms()
        if not any(data.error_code for data in partitions.values()):
            session.served_ms = now_ms
        names = {view.topic.id: name for name, view in self._network.topology.topics.items()}
        for partition, data in partitions.items():
            if data.error_code in STALE_METADATA:
                self._network.refresh_metadata()
                session.pause_ms = now_ms + self._config.backoff_ms
            elif data.error_code:
                self._failure = BrokerError(data.error_code, data.error_message)
            elif data.acquired_records and partition[0] in names:
                session.acquired(now_ms, response.acquisition_lock_timeout_ms)
                self._sessions_by_partition[partition] = session
                self._add_records(
                    session.records_of(partition), TopicPartition(names[partition[0]], partition[1]), data
                )

    def _add_records(self, acquired: AcquiredRecords, partition: TopicPartition, partition_data: PartitionData) -> None:
        """Add acquired records of a partition. Offsets without a record are acknowledged as gaps at once."""
        delivery_counts = dict[int, int]()
        for acquired_range in partition_data.acquired_records:
            acquired.acquire(acquired_range.first_offset, acquired_range.last_offset)
            delivery_counts |= dict.fromkeys(
                range(acquired_range.first_offset, acquired_range.last_offset + 1), acquired_range.delivery_count
            )
        for head, data in split_batches(memoryview(partition_data.records), str(partition)):  # type: ignore[arg-type]  # lists of buffers are only sent
            if head.is_control:
                continue
            fetched_batch = FetchedBatch(*partition, head, data, head.base_offset)
            if self._config.check_crcs:
                fetched_batch.verify()
            all_records = fetched_batch.records()
            records = [
                DeliveredRecord(*record, delivery_counts.pop(record.offset))
                for record in all_records
                if record.offset in delivery_counts
            ]
            if records:
                self._delivered.append(DeliveredRecords(partition, head.has_append_time, records))
        for offset in delivery_counts:
            acquired.acknowledge(offset, offset, GAP)

    def _report_acknowledged(
        self,
        acknowledgements: Mapping[TopicIdPartition, Sequence[Acknowledgement]],
        errors: Mapping[TopicIdPartition, int],
        session_error: int,
    ) -> None:
        names = {view.topic.id: name for name, view in self._network.topology.topics.items()}
        for partition, partition_acknowledgements in acknowledgements.items():
            if partition[0] in names:
                acknowledged = [
                    acknowledgement for acknowledgement in partition_acknowledgements if acknowledgement.kind != GAP
                ]
                if acknowledged:
                    self._on_acknowledged(
                        TopicPartition(names[partition[0]], partition[1]),
                        acknowledged,
                        session_error or errors.get(partition, 0),
                    )

    # --- the member

    def _run(self, effects: Sequence[Effect]) -> None:
        for effect in effects:
            match effect:
                case Notify(text):
                    self._network.notice(text)
                case Fail(failure):
                    self._failure = failure
                case FindCoordinator():
                    request = FindCoordinatorRequest(self._config.group)
                    connection = self._network.any_connection(ApiKey.FIND_COORDINATOR)
                    self._request(connection, ApiKey.FIND_COORDINATOR, request, self._on_coordinator)
                case ShareHeartbeat(epoch):
                    assert self._member.coordinator is not None, "it has been found"
                    configs = self._config
                    heartbeat = ShareGroupHeartbeatRequest(configs.group, self._id, epoch, configs.rack, (self._topic,))
                    connection = self._network.connection_to(self._member.coordinator)
                    self._request(connection, ApiKey.SHARE_GROUP_HEARTBEAT, heartbeat, self._on_heartbeat)

    def _request(
        self, connection: BrokerConnection | None, api: int, message: Any, handle: Callable[[Any, float], list[Effect]]
    ) -> None:
        now = self._network.now_ms()
        member = self._member
        if connection is None:
            self._run(member.on_not_connected(now))
            return

        def on_response(response: Any) -> None:
            if api == ApiKey.FIND_COORDINATOR:
                self._network.on_answer(api, connection, response)
            now = self._network.now_ms()
            self._run(member.on_no_response(now) if response is None else handle(response, now))

        try:
            connection.request(api, message, now + self._network.configs.request_timeout_ms, on_response)
        except BrokerError as error:
            self._failure = unsupported_groups("share") if error.code == ErrorCode.UNSUPPORTED_VERSION else error
            member.has_left = True  # there is no group to leave

    def _on_coordinator(self, response: FindCoordinatorResponse, now_ms: float) -> list[Effect]:
        return self._member.on_coordinator(now_ms, response.error_code, response.node_id, response.error_message)

    def _on_heartbeat(self, response: ShareGroupHeartbeatResponse, now_ms: float) -> list[Effect]:
        fields = response.error_code, response.error_message, response.member_epoch, response.heartbeat_interval_ms
        return self._member.on_heartbeat(now_ms, *fields, share_requests.read_assignment(response))


def explain_error(error: int) -> str:
    """Return the reason, for the user, why the broker did not accept acknowledgements."""
    return "the connection was lost" if error == NO_RESPONSE else error_message(error).rstrip(".")
