"""Groups with members of both protocols: classic clients join, assign partitions as leader, read and rejoin."""

from dataclasses import dataclass

from kcli_protocol import consumer_protocol as embedded
from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import TopicIdPartition
from kcli_protocol.messages.join_group import JoinGroupResponse
from kcli_protocol.messages.sync_group import SyncGroupResponse
from kcli_server.groups.group_configs import GroupConfig
from tests.unit.server.groups.consumer.consumer_group_simulation import ConsumerGroupSimulation

MUST_REJOIN = (ErrorCode.REBALANCE_IN_PROGRESS, ErrorCode.ILLEGAL_GENERATION)


@dataclass
class ClassicClient:
    """A simulated classic member.

    `owned` has the member's partitions, and `pending_request` names its waiting JoinGroup or SyncGroup.

    A `cooperative` member keeps its partitions while it joins, and revokes only unassigned ones; others revoke all.
    """

    name: str
    cooperative: bool = False
    topics: tuple[str, ...] = ("t",)
    member_id: str = ""
    generation: int = -1
    owned: frozenset[TopicIdPartition] = frozenset()
    pending_request: str = ""
    requests: int = 0


class MixedGroupSimulation(ConsumerGroupSimulation):
    """Simulates a group with members of both protocols.

    `classics` has the classic clients by name, and `step` performs a classic client's next action.
    """

    def __init__(self, config: GroupConfig | None = None, **topics: int) -> None:
        self.classics: dict[str, ClassicClient] = {}
        super().__init__(config, **topics)

    def restart(self) -> None:
        for client in self.classics.values():
            client.pending_request = ""  # its connection is closed, and it sends the request again
        super().restart()

    def step(self, client: ClassicClient) -> None:
        """Handle the response of a pending request if there is one; otherwise send a heartbeat or join."""
        try:
            if client.pending_request:
                response = self.response_of(client.pending_request)
                if response is not None:
                    client.pending_request = ""
                    self._handle_response(client, response)
            elif client.generation < 0:
                self._join(client)
            else:
                code = self.heartbeat(client.member_id, client.generation)
                if code not in (ErrorCode.NONE, ErrorCode.COORDINATOR_NOT_AVAILABLE):
                    self._handle_error(client, code)
        except Rejected as e:
            client.pending_request = ""
            self._handle_error(client, e.code)

    def _handle_error(self, client: ClassicClient, code: ErrorCode) -> None:
        client.generation = -1
        if code is ErrorCode.UNKNOWN_MEMBER_ID:
            client.member_id, client.owned = "", frozenset()
        elif code in MUST_REJOIN and not client.cooperative:
            client.owned = frozenset()

    def _join(self, client: ClassicClient) -> None:
        if not client.cooperative:
            client.owned = frozenset()
        names = {topic.topic_id: name for name, topic in self.topics.items()}
        owned = [embedded.TopicPartition(names[id_], [index]) for id_, index in sorted(client.owned) if id_ in names]
        subscription = embedded.encode(embedded.Subscription(client.topics, owned_partitions=owned), 1)
        client.requests += 1
        name = f"{client.name}-{client.requests}"
        response = self.join(name, client.member_id, protocols=[("range", subscription)], session_ms=45_000)
        if response is None:
            client.pending_request = name
        else:
            self._handle_response(client, response)

    def _handle_response(
        self, client: ClassicClient, response: JoinGroupResponse | SyncGroupResponse | Rejected
    ) -> None:
        if isinstance(response, Rejected):
            self._handle_error(client, response.code)
        elif response.error_code == ErrorCode.MEMBER_ID_REQUIRED:
            assert isinstance(response, JoinGroupResponse)
            client.member_id = response.member_id
        elif response.error_code:
            self._handle_error(client, ErrorCode(response.error_code))
        elif isinstance(response, JoinGroupResponse):
            client.member_id, client.generation = response.member_id, response.generation_id
            self._sync(client, response)
        else:
            topics = embedded.read_assignment(response.assignment).assigned_partitions
            assigned = frozenset(
                (self.topics[r.topic].topic_id, i) for r in topics if r.topic in self.topics for i in r.partitions
            )
            if client.cooperative and client.owned - assigned:
                client.generation = -1  # it revokes the unassigned partitions, and rejoins to report that
            client.owned = assigned

    def _sync(self, client: ClassicClient, joined: JoinGroupResponse) -> None:
        assignments = self._assign(joined) if joined.leader == client.member_id else {}
        client.requests += 1
        name = f"{client.name}-{client.requests}"
        response = self.sync(name, client.member_id, client.generation, assignments, protocol_name="range")
        if response is None:
            client.pending_request = name
        else:
            self._handle_response(client, response)

    def _assign(self, joined: JoinGroupResponse) -> dict[str, bytes]:
        """Assign round robin, but leave partitions that a cooperative member still owns out of this generation."""
        subscriptions = {member.member_id: embedded.read_subscription(member.metadata) for member in joined.members}
        owners = {
            (o.topic, i): id_
            for id_, subscription in subscriptions.items()
            for o in subscription.owned_partitions
            for i in o.partitions
        }
        assignment: dict[str, list[embedded.TopicPartition]] = {id_: [] for id_ in subscriptions}
        for topic in sorted({topic for subscription in subscriptions.values() for topic in subscription.topics}):
            readers = sorted(id_ for id_, subscription in subscriptions.items() if topic in subscription.topics)
            for index in sorted(self.topics[topic].partitions) if topic in self.topics else ():
                reader = readers[index % len(readers)]
                if owners.get((topic, index), reader) == reader:
                    assignment[reader].append(embedded.TopicPartition(topic, [index]))
        return {id_: embedded.encode(embedded.Assignment(partitions), 1) for id_, partitions in assignment.items()}

    @property
    def group_type(self) -> str:
        return "none" if "g" not in self.shard.groups else self.shard.groups["g"].group_type

    def read_partitions(self) -> list[TopicIdPartition]:
        """Return the partitions that all clients own, including duplicates."""
        owned = [client.owned for client in self.clients.values()] + [client.owned for client in self.classics.values()]
        return [partition for partitions in owned for partition in partitions]
