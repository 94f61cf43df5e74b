"""The broker's own part of a rebalance, measured with members that never wait.

Real consumers learn of a rebalance with their next heartbeat, and a dead member is detected when its session expires.
These client-side waits are the same on every broker, and dominate what a user sees. Here every member sends its next
request immediately.
"""

from collections.abc import Mapping, Sequence
from contextlib import ExitStack
from itertools import count
from time import perf_counter
from uuid import UUID, uuid4

from kcli_protocol import consumer_protocol as embedded
from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages.consumer_group_heartbeat import ConsumerGroupHeartbeatRequest, TopicPartitions
from kcli_protocol.messages.heartbeat import HeartbeatRequest
from kcli_protocol.messages.join_group import JoinGroupRequest, JoinGroupRequestProtocol
from kcli_protocol.messages.sync_group import SyncGroupRequest, SyncGroupRequestAssignment
from tests.support.workloads.raw_client import RawClient

MEMBERS = 10
SESSION_MS, REBALANCE_MS = 30_000, 60_000
LEFT = -1


def classic(bootstrap: str, topic: str, partitions: int, times: int) -> float:
    """Return the milliseconds per classic-protocol rebalance.

    A rebalance lasts from the first JoinGroup until all members have partitions.
    """
    group = f"group-{uuid4().hex[:8]}"
    subscription = embedded.encode(embedded.Subscription([topic]), 1)
    shares = [
        embedded.encode(embedded.Assignment([embedded.TopicPartition(topic, list(range(at, partitions, MEMBERS)))]), 1)
        for at in range(MEMBERS)
    ]
    with ExitStack() as stack:
        clients = [stack.enter_context(RawClient(bootstrap)) for _ in range(MEMBERS)]

        def join(client: RawClient, member_id: str) -> None:
            protocols = [JoinGroupRequestProtocol("range", subscription)]
            client.send(JoinGroupRequest(group, SESSION_MS, REBALANCE_MS, member_id, None, "consumer", protocols))

        ids = []
        for client in clients:
            join(client, "")
            ids.append(client.receive().member_id)
        join(clients[0], ids[0])  # join alone first; the coordinator waits for the others from the second rebalance on
        leader, generation, seconds = 0, clients[0].receive().generation_id, 0.0
        clients[0].call(SyncGroupRequest(group, generation, ids[0], None, "consumer", "range"))
        for turn in range(times + 1):
            started = perf_counter()
            join(clients[leader], ids[leader])
            follower = (leader + 1) % MEMBERS
            while turn and not clients[follower].call(HeartbeatRequest(group, generation, ids[follower])).error_code:
                pass  # the leader's JoinGroup has not arrived yet
            for at, client in enumerate(clients):
                if at != leader:
                    join(client, ids[at])
            responses = [client.receive() for client in clients]
            assert not any(response.error_code for response in responses), responses
            generation, leader = responses[0].generation_id, ids.index(responses[0].leader)
            dealt = [SyncGroupRequestAssignment(*pair) for pair in zip(ids, shares, strict=True)]
            for at, client in enumerate(clients):
                assignments = dealt if at == leader else ()
                client.send(SyncGroupRequest(group, generation, ids[at], None, "consumer", "range", assignments))
            assert [client.receive().assignment for client in clients] == shares
            # The first rebalance creates the group, and is not counted.
            seconds += (perf_counter() - started) if turn else 0
    return 1000 * seconds / times


class Member:
    """A member of the consumer protocol that adds and revokes partitions at once."""

    def __init__(self, client: RawClient, group: str, topic: str) -> None:
        self.owned: Mapping[UUID, Sequence[int]] = {}
        self._client, self._group, self._topic = client, group, topic
        self._id, self._epoch = str(uuid4()), 0

    @property
    def count(self) -> int:
        return sum(map(len, self.owned.values()))

    def beat(self) -> None:
        owned = [TopicPartitions(*entry) for entry in self.owned.items()]
        request = ConsumerGroupHeartbeatRequest(self._group, self._id, self._epoch, topic_partitions=owned)
        if not self._epoch:
            request.rebalance_timeout_ms, request.subscribed_topic_names = REBALANCE_MS, [self._topic]
        self._client.send(request)

    def receive(self) -> None:
        response = self._client.receive()
        assert response.error_code == ErrorCode.NONE, response
        self._epoch = response.member_epoch
        if response.assignment is not None:
            self.owned = {topic.topic_id: topic.partitions for topic in response.assignment.topic_partitions}

    def leave(self) -> None:
        self._client.call(ConsumerGroupHeartbeatRequest(self._group, self._id, LEFT))
        self.owned, self._epoch = {}, 0


def modern(bootstrap: str, topic: str, partitions: int, times: int) -> float:
    """Return the milliseconds per KIP-848 rebalance, in which a member rejoins, or leaves and the others take over."""
    group = f"group-{uuid4().hex[:8]}"
    with ExitStack() as stack:
        members = [Member(stack.enter_context(RawClient(bootstrap)), group, topic) for _ in range(MEMBERS)]

        def settle(here: Sequence[Member]) -> None:
            for turn in count():
                for member in here:
                    member.beat()
                for member in here:
                    member.receive()
                counts = [member.count for member in here]
                if sum(counts) == partitions and max(counts) - min(counts) <= 1:
                    return
                assert turn < 10_000, counts

        settle(members)
        started = perf_counter()
        for _ in range(times):
            members[0].leave()
            settle(members[1:])
            settle(members)
        return 1000 * (perf_counter() - started) / (2 * times)
