"""Requests to the right broker: the controller, partition leaders, coordinators of groups and transactional ids.

All of them can move. A response that says so is not returned: the request is sent again to the new place until it
succeeds or its retry time ends; then the last response counts.
Source: KafkaAdminClient (ControllerNodeProvider), its AdminApiHandlers; KIP-699 (several keys).
"""

from collections.abc import Callable, Collection, Iterable, Mapping
from typing import TYPE_CHECKING

from kcli import guard
from kcli.client.admin import response_values
from kcli.client.admin.broker_connections import ANY, CONTROLLERS, advise_on_controller
from kcli.client.admin.retries import (
    ELECTION_S,
    FAILOVER_S,
    Answer,
    FindResults,
    Key,
    RequestKeys,
    RetryingRequests,
    RetryTimes,
    chunks,
)
from kcli.client.model import Cluster, TopicPartition
from kcli.errors import Refused, Unreachable
from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages.metadata import MetadataRequestTopic

if TYPE_CHECKING:  # not imported by commands that need no coordinator
    from kcli.client.model.groups import FailedItem
    from kcli_protocol.messages.find_coordinator import Coordinator, FindCoordinatorResponse

GROUP = 0
TRANSACTION = 1
SEVERAL_KEYS = 4  # the version of FindCoordinator that takes several keys

LEADER_ERRORS: RetryTimes = {
    ErrorCode.LEADER_NOT_AVAILABLE: ELECTION_S,
    ErrorCode.LISTENER_NOT_FOUND: ELECTION_S,
    ErrorCode.NOT_LEADER_OR_FOLLOWER: FAILOVER_S,
    ErrorCode.REPLICA_NOT_AVAILABLE: FAILOVER_S,
    ErrorCode.KAFKA_STORAGE_ERROR: FAILOVER_S,
    ErrorCode.FENCED_LEADER_EPOCH: FAILOVER_S,
    ErrorCode.UNKNOWN_LEADER_EPOCH: FAILOVER_S,
    ErrorCode.OFFSET_NOT_AVAILABLE: FAILOVER_S,
    ErrorCode.REQUEST_TIMED_OUT: None,
}
# The leaders of their partitions are the coordinators.
COORDINATOR_TOPICS = {GROUP: "__consumer_offsets", TRANSACTION: "__transaction_state"}
COORDINATOR_ERRORS: RetryTimes = {
    ErrorCode.LEADER_NOT_AVAILABLE: ELECTION_S,
    ErrorCode.COORDINATOR_NOT_AVAILABLE: FAILOVER_S,
    ErrorCode.NOT_COORDINATOR: FAILOVER_S,
    ErrorCode.COORDINATOR_LOAD_IN_PROGRESS: None,
    ErrorCode.REBALANCE_IN_PROGRESS: None,
    ErrorCode.CONCURRENT_TRANSACTIONS: None,
    ErrorCode.REQUEST_TIMED_OUT: None,
}
# ZooKeeper notices a crashed controller after 18 s (zookeeper.session.timeout.ms).
SUCCESSION_S = 30.0
CONTROLLER_ERRORS: RetryTimes = {
    ErrorCode.NOT_CONTROLLER: SUCCESSION_S,
    ErrorCode.NOT_LEADER_OR_FOLLOWER: FAILOVER_S,
    ErrorCode.THROTTLING_QUOTA_EXCEEDED: None,
}

# The errors of brokers that find no controller.
NO_CONTROLLER_ERRORS = (ErrorCode.NOT_CONTROLLER, ErrorCode.REQUEST_TIMED_OUT)

MAX_GROUPS = 500  # groups or transactional ids in one request: brokers handle them one by one
MAX_PARTITIONS = 5_000  # in one request to a leader
MAX_NAMES = 10_000  # topic names in one Metadata request: 1 MB
# Controllers refuse an operation of more than 10,000 records, and older ones write each change to ZooKeeper.
MAX_CHANGES = 2_000


class Routing(RetryingRequests):
    """Requests to the controller, to leaders, to coordinators and to all brokers all use `request_each`."""

    _controller: int | None = ANY  # ANY: brokers forward requests; None: the controller has to be looked up
    _kinds_to_look_up: frozenset[int] = frozenset()  # of coordinators

    def at_controller(
        self,
        keys: Collection[Key],
        send: RequestKeys[Key, Answer],
        *,
        find_results: FindResults[Key, Answer] | None = None,
        size: Callable[[Key], float] = lambda _: 1,
    ) -> dict[Key, Answer | Refused]:
        """Send requests to the controller. KRaft brokers forward them; with ZooKeeper others answer NOT_CONTROLLER.

        size  the number of changes for a key
        """

        def send_and_check(broker: int, keys: list[Key]) -> Mapping[Key, Answer | Refused]:
            try:
                results = send(broker, keys)
            except Refused as refused:
                if refused.code in (ErrorCode.NOT_CONTROLLER, ErrorCode.NOT_LEADER_OR_FOLLOWER):
                    self._controller = None
                raise
            except Unreachable:
                if broker != ANY:
                    self._controller = None
                raise
            if any(
                isinstance(result, Refused) and result.code == ErrorCode.NOT_CONTROLLER for result in results.values()
            ):
                self._controller = None
            return results

        def find(keys_to_find: list[Key]) -> Mapping[Key, int | Refused]:
            if self._controller is None:
                self._controller = self.named_controller()
            broker = Refused(ErrorCode.NOT_CONTROLLER) if self._controller is None else self._controller
            return dict.fromkeys(keys_to_find, broker)

        def split(keys: list[Key]) -> Iterable[list[Key]]:
            return chunks(keys, MAX_CHANGES, size)

        results = self.request_each(
            keys, find, send_and_check, CONTROLLER_ERRORS, split, find_results=find_results, unreachable_s=SUCCESSION_S
        )
        for response in results.values():
            if isinstance(response, Refused) and response.code in NO_CONTROLLER_ERRORS:
                advise_on_controller(response)
        return results

    def request_at_controller(
        self, send: Callable[[int], Answer], find_results: FindResults[int, Answer] | None = None
    ) -> Answer:
        """Send one request to the controller. Raises Refused."""

        def send_one(broker: int, keys: list[int]) -> dict[int, Answer | Refused]:
            return dict.fromkeys(keys, send(broker))

        response = self.at_controller([0], send_one, find_results=find_results)[0]
        if isinstance(response, Refused):
            raise response
        return response

    def at_leaders(
        self, partitions: Collection[TopicPartition], send: RequestKeys[TopicPartition, Answer]
    ) -> dict[TopicPartition, Answer | Refused]:
        """Send requests to the leader of each partition."""
        return self.request_each(
            partitions, self.leaders, send, LEADER_ERRORS, lambda here: chunks(here, MAX_PARTITIONS)
        )

    def query_coordinators(
        self,
        keys: Collection[str],
        send: RequestKeys[str, Answer],
        if_unknown: Callable[[str], Answer | Refused],
        *,
        kind: int = GROUP,
    ) -> dict[str, Answer | Refused]:
        """Send queries to the coordinator of each group or transactional id.

        The first look-up of a coordinator creates the coordinators' topic. For a user who has marked a cluster, a query
        must not do that: without the topic there is nothing to find, and `if_unknown` gives the result for each key.
        """
        if self._must_not_look_up(kind):
            return {key: if_unknown(key) for key in keys}
        return self._at_coordinators(keys, send, kind, None)

    def change_at_coordinators(
        self,
        keys: Collection[str],
        send: RequestKeys[str, Answer],
        *,
        kind: int = GROUP,
        find_results: FindResults[str, Answer] | None = None,
    ) -> dict[str, Answer | Refused]:
        """Send changes to the coordinator of each group or transactional id. Raises ChangeRefused."""
        guard.approve_change(self._connection)
        return self._at_coordinators(keys, send, kind, find_results)

    def _at_coordinators(
        self,
        keys: Collection[str],
        send: RequestKeys[str, Answer],
        kind: int,
        find_results: FindResults[str, Answer] | None,
    ) -> dict[str, Answer | Refused]:
        def find(keys_to_find: list[str]) -> Mapping[str, int | Refused]:
            brokers = self._coordinators(keys_to_find, kind)
            errors = {key: error for key, error in brokers.items() if isinstance(error, Refused)}
            without_coordinator = {
                key: error for key, error in errors.items() if error.code == ErrorCode.COORDINATOR_NOT_AVAILABLE
            }
            if not without_coordinator or not self._leaderless_partitions(kind):
                return brokers
            # The coordinators' topic has no leader: only an election, or starting a broker, can help.
            return brokers | {
                key: Refused(ErrorCode.LEADER_NOT_AVAILABLE, error.message)
                for key, error in without_coordinator.items()
            }

        return self.request_each(
            keys, find, send, COORDINATOR_ERRORS, lambda here: chunks(here, MAX_GROUPS), find_results=find_results
        )

    def at_all_brokers(
        self, send: Callable[[int], Answer | Refused], kind: int, missing: "dict[FailedItem, Refused] | None"
    ) -> dict[int, Answer]:
        """Request from all live brokers what they coordinate.

        missing  gets the errors of brokers, and of partitions of the coordinators' topic that have no leader
        raises   Refused: a broker does not respond and there is no `missing`, or none of them responds
        """

        def find(brokers: list[int]) -> Mapping[int, int | Refused]:
            live_brokers = first_look.pop() if first_look else self._live_brokers()
            return {
                broker: broker if broker in live_brokers else Refused(ErrorCode.BROKER_NOT_AVAILABLE)
                for broker in brokers
            }

        deadline = self._deadline_after(self.call_ms)
        while True:
            first_look = [self._live_brokers()]
            results = self.request_each(
                first_look[0],
                find,
                lambda partition, _: {partition: send(partition)},
                COORDINATOR_ERRORS,
                lambda here: [here],
            )
            refusals = [response for response in results.values() if isinstance(response, Refused)]
            # A broker that left may have handed its groups to one that has already answered: ask all again.
            has_left = any(refusal.code == ErrorCode.BROKER_NOT_AVAILABLE for refusal in refusals)
            if not has_left or self.clock() >= deadline:
                break
        if refusals and (missing is None or len(refusals) == len(results)):
            raise refusals[0]
        if missing is not None:
            missing.update({broker: response for broker, response in results.items() if isinstance(response, Refused)})
            no_leader = Refused(ErrorCode.LEADER_NOT_AVAILABLE)
            missing.update(
                {
                    TopicPartition(COORDINATOR_TOPICS[kind], partition): no_leader
                    for partition in self._leaderless_partitions(kind)
                }
            )
        return {broker: response for broker, response in results.items() if not isinstance(response, Refused)}

    # -- where things are

    def described_cluster(self, endpoints: int, *, fenced: bool = False) -> Cluster:
        """The brokers or the controllers with their addresses; with `fenced`, also brokers that are not alive."""
        from kcli_protocol.messages.describe_cluster import DescribeClusterRequest, DescribeClusterResponse

        request = DescribeClusterRequest(endpoint_type=endpoints, include_fenced_brokers=fenced)
        response: DescribeClusterResponse = self.request(request)
        response_values.raise_error(response)
        return response_values.described_cluster(response)

    def find_controllers(self) -> frozenset[int]:
        """The ids of the registered controllers, to which requests can be sent from now on. Only controllers tell."""
        cluster = self.described_cluster(CONTROLLERS)
        self.remember_cluster(cluster)
        return frozenset(node.id for node in cluster.brokers)

    def _live_brokers(self) -> frozenset[int]:
        return frozenset(row.node_id for row in self.metadata([]).brokers)

    def named_controller(self) -> int | None:
        """The id of the controller as any broker or controller reports it; None if there is none now."""
        if self.supports("Metadata"):
            cluster = self.cluster_and_topics([]).cluster
        else:
            cluster = self.described_cluster(CONTROLLERS)
            self.remember_cluster(cluster)
        # A controller that has left is still reported for a while.
        return cluster.controller if cluster.controller in self._broker_addresses else None

    def leaders(self, partitions: Iterable[TopicPartition]) -> dict[TopicPartition, int | Refused]:
        """The leader of each partition. Partitions whose replicas are all offline are not retried."""
        requested = list(partitions)
        leaders: dict[TopicPartition, int | Refused] = {}
        topic_errors: dict[str, Refused] = {}
        unrecoverable = set[TopicPartition]()
        for names in chunks(sorted({topic for topic, _ in requested}), MAX_NAMES):
            metadata = self.metadata([MetadataRequestTopic(name=name) for name in names])
            topic_errors |= {row.name or "": Refused(row.error_code) for row in metadata.topics if row.error_code}
            for topic in metadata.topics:
                for row in topic.partitions:
                    has_leader = row.leader_id >= 0 and row.leader_id in self._broker_addresses
                    leader = row.leader_id if has_leader else Refused(ErrorCode.LEADER_NOT_AVAILABLE)
                    leaders[TopicPartition(topic.name or "", row.partition_index)] = leader
                    if (
                        not has_leader
                        and metadata.brokers
                        and row.replica_nodes
                        and {*row.replica_nodes} == {*row.offline_replicas}
                    ):
                        unrecoverable.add(TopicPartition(topic.name or "", row.partition_index))
        self._given_up |= unrecoverable
        unknown = Refused(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
        return {key: topic_errors.get(key.topic) or leaders.get(key, unknown) for key in requested}

    def _leaderless_partitions(self, kind: int) -> list[int]:
        """The partitions of the coordinators' topic that have no leader, if this user may see them."""
        metadata = self.metadata([MetadataRequestTopic(name=COORDINATOR_TOPICS[kind])])
        rows = [row for topic in metadata.topics for row in topic.partitions]
        return [row.partition_index for row in rows if row.leader_id not in self._broker_addresses]

    def _must_not_look_up(self, kind: int) -> bool:
        """Whether the user has marks, and the cluster has never had a coordinator of this kind."""
        from kcli.client.connection import marks

        if kind in self._kinds_to_look_up:
            return False
        if marks.stored_marks():
            topics = self.metadata([MetadataRequestTopic(name=COORDINATOR_TOPICS[kind])]).topics
            is_missing = any(topic.error_code == ErrorCode.UNKNOWN_TOPIC_OR_PARTITION for topic in topics)
            if is_missing and self._coordinates_nothing(kind):
                return True
        self._kinds_to_look_up |= {kind}
        return False

    def _coordinates_nothing(self, kind: int) -> bool:
        """Whether all brokers confirm it: other implementations of Kafka hide the coordinators' topic, or have none."""
        from kcli_protocol.messages.list_groups import ListGroupsRequest
        from kcli_protocol.messages.list_transactions import ListTransactionsRequest

        def is_idle(broker: int) -> bool:
            response = self.request_from(broker, ListGroupsRequest() if kind == GROUP else ListTransactionsRequest())
            return not (response.error_code or (response.groups if kind == GROUP else response.transaction_states))

        return all(map(is_idle, self._live_brokers()))

    def _coordinators(self, keys: Iterable[str], kind: int) -> dict[str, int | Refused]:
        from kcli_protocol.messages.find_coordinator import FindCoordinatorRequest, FindCoordinatorResponse

        requested = list(keys)
        if self.version_at(ANY, "FindCoordinator") < SEVERAL_KEYS:
            return {key: self._coordinator(self.request(FindCoordinatorRequest(key, kind))) for key in requested}
        coordinators: dict[str, int | Refused] = {}
        for some_keys in chunks(requested, MAX_GROUPS):
            response: FindCoordinatorResponse = self.request(
                FindCoordinatorRequest(key_type=kind, coordinator_keys=some_keys)
            )
            coordinators |= {row.key: self._coordinator(row) for row in response.coordinators}
        return coordinators

    def _coordinator(self, row: "Coordinator | FindCoordinatorResponse") -> int | Refused:
        if row.error_code:
            return Refused(row.error_code, row.error_message)
        self.remember_address(row.node_id, (row.host, row.port))
        return row.node_id


def unknown_group(group: str) -> Refused:
    """What coordinators answer about a group that does not exist."""
    return Refused(ErrorCode.GROUP_ID_NOT_FOUND, f"Group {group} not found.")


def partitions_by_topic(partitions: Iterable[TopicPartition]) -> dict[str, list[int]]:
    """The partition indexes of each topic, as requests need them."""
    rows: dict[str, list[int]] = {}
    for topic, index in partitions:
        rows.setdefault(topic, []).append(index)
    return rows
