"""The producer's batch queue for one partition under many simultaneous random faults."""

import random
from collections import Counter

import pytest

from kcli.client.model.uncertain_errors import UNCERTAIN
from kcli.client.pipeline.decoding import own_records
from kcli.client.producer.partition_queue import IN_THE_LOG, QueuedBatch
from kcli.client.producer.produce_request import NO_RESPONSE
from kcli.client.producer.queue_index import QueueIndex
from kcli_protocol.errors import ErrorCode
from tests.support.fake_brokers.partition_log import PartitionLog
from tests.support.fake_brokers.partition_queues import CONFIGS, FAILED, ID, INVALID_RECORD, add, outbox
from tests.support.thorough import seeds


class Link:
    """The connection to one broker."""

    def __init__(self) -> None:
        self.requests: list[tuple[QueuedBatch, bytes, PartitionLog]] = []  # in order; the log stands for the topic id
        self.responses: list[tuple[QueuedBatch, int]] = []  # on their way back, in order


class World:
    """Two brokers and a network with random faults, for one partition queue.

    The leader moves, and the responses of one broker overtake those of the other. The producer learns of changes late.

    Two limits are left out: a restarted broker that remembers only the last batch, and a topic that is recreated
    unnoticed, which is possible only if requests have no topic id.
    """

    def __init__(self, seed: int, *, forgetful: bool = False, recreates: bool = False) -> None:
        self.rng = random.Random(seed)
        self.log = self.known_log = PartitionLog()
        self.logs = [self.log]  # of each topic that has had this name
        configs = CONFIGS._replace(delivery_ms=10**9, batch_size=200, in_flight=self.rng.randint(1, 5))
        self.index = QueueIndex()
        self.box = outbox(config=configs, known=False, index=self.index)
        self.forgetful = forgetful
        self.trouble = self.rng.choice([0.0, 0.1, 0.5])
        self.now = 0.0
        self.next_value = 0
        self.recreates = recreates
        self.links = [Link(), Link()]
        self.leader = self.known_leader = self.links[0]
        self.load = self.rng.choice([0.1, 0.25])  # with the higher one, the window of requests is usually full
        self.has_silent_former_leaders = self.rng.random() < 0.5
        self.acknowledged: list[bytes] = []
        self.failed: list[bytes] = []
        self.ids = ID

    def run(self) -> None:
        for _ in range(300):
            self.step()
        self.trouble = 0.0
        for _ in range(2000):
            if self.box.is_empty:
                return
            self.step(adding=False)
        raise AssertionError("batches are left when nothing goes wrong any more")

    def step(self, *, adding: bool = True) -> None:
        self.now += self.rng.choice([0, 1, 20, 100])
        draw = self.rng.random()
        link = self.rng.choice([link for link in self.links if link.requests or link.responses] or self.links)
        if self.has_silent_former_leaders and link is not self.known_leader:
            if self.rng.random() < 0.01:
                self.hang_up(link)  # a request has timed out
            link = self.known_leader
        if adding and draw < 0.015:
            self.change_cluster()
        elif draw < 0.1:
            self.refresh_metadata()
        elif adding and draw < 0.1 + self.load:
            values = [b"%d" % (self.next_value + index) for index in range(self.rng.randint(1, 4))]
            self.next_value += len(values)
            add(self.box, values, self.now)
        elif draw < 0.6:
            self.send()
        elif draw < 0.8:
            self.arrive(link)
        else:
            self.respond(link)
        assert list(self.index.due(self.now, linger_ms=0)) == ([self.box] if self.box.waiting_count else [])

    def change_cluster(self) -> None:
        while self.leader.requests and self.rng.random() < 0.9:
            self.arrive(self.leader)
        self.leader = self.links[self.leader is self.links[0]]
        if self.recreates and self.rng.random() < 0.7:
            self.log = PartitionLog()
            self.logs.append(self.log)
        if self.rng.random() < 0.5:
            self.refresh_metadata()

    def refresh_metadata(self) -> None:
        self.known_leader = self.leader
        if self.known_log is not self.log:
            self.known_log = self.log
            self.box.on_topic_lost()

    def send(self) -> None:
        if self.box.needs_producer_id:
            self.ids += 1
            self.box.set_producer(self.ids, 0)
        for batch in self.box.next_batches(self.now, self.rng.randint(1, 5), linger_ms=0):
            self.known_leader.requests.append((batch, b"".join(batch.pieces(0)), self.known_log))
            self.index.on_sent(self.box)

    def arrive(self, link: Link) -> None:
        """Deliver the next request to the broker, which may reject it, or break the connection."""
        if self.rng.random() < self.trouble / 4:
            return self.hang_up(link)
        if not link.requests:
            return None
        batch, data, log = link.requests.pop(0)
        if self.forgetful and self.rng.random() < self.trouble / 8:
            self.log.producers.clear()  # all its batches expired, or were deleted
        error = 0
        if self.rng.random() < self.trouble:
            error = self.rng.choice(
                [
                    ErrorCode.NOT_LEADER_OR_FOLLOWER,
                    ErrorCode.NOT_LEADER_OR_FOLLOWER,
                    ErrorCode.MESSAGE_TOO_LARGE,
                    INVALID_RECORD,
                ]
            )
        if not error:
            error = self.append(link, data, log)
            if not error and self.rng.random() < self.trouble:
                error = self.rng.choice(sorted(UNCERTAIN))
        link.responses.append((batch, error))
        return None

    def append(self, link: Link, data: bytes, log: PartitionLog) -> int:
        if log is not self.log:
            return ErrorCode.UNKNOWN_TOPIC_ID
        return log.append(data)[0] if link is self.leader else ErrorCode.NOT_LEADER_OR_FOLLOWER

    def hang_up(self, link: Link) -> None:
        """Break the connection: some in-flight requests still reach the broker, and all responses are lost."""
        for _, data, log in link.requests[: self.rng.randint(0, len(link.requests))]:
            self.append(link, data, log)
        lost = [batch for batch, *_ in (*link.responses, *link.requests)]
        link.responses, link.requests = [], []
        for batch in lost:
            self.settle(batch, NO_RESPONSE.error)

    def respond(self, link: Link) -> None:
        if link.responses:
            self.settle(*link.responses.pop(0))

    def settle(self, batch: QueuedBatch, error: int) -> None:
        values = [record.value or b"" for record in own_records(batch.encoded)]
        if error in IN_THE_LOG:
            self.box.on_delivered([batch])
            self.acknowledged += values
        elif self.box.on_error(batch, error, self.now) is FAILED:
            self.failed += values


# 141: later batches overtake one that awaits the former leader.
@pytest.mark.parametrize("recreates", [False, True], ids=["one topic", "recreated topics"])
@pytest.mark.parametrize("seed", sorted({*seeds(30, thorough=1000), 141}))
def test_random_faults_never_lose_duplicate_or_reorder_records(seed: int, recreates: bool) -> None:
    """With any network faults, acknowledged records are in the log once, failed ones at most once, all in order."""
    world = World(seed, recreates=recreates)
    world.run()
    for log in world.logs:
        stored = [value or b"" for value in log.values()]
        assert not [value for value, count in Counter(stored).items() if count > 1]
        assert stored == sorted(stored, key=int)
    assert set(world.acknowledged) <= {value for log in world.logs for value in log.values()}
    assert sorted([*world.acknowledged, *world.failed], key=int) == [b"%d" % i for i in range(world.next_value)]


@pytest.mark.parametrize("seed", seeds(30, thorough=300))
def test_no_acknowledged_record_is_lost_if_broker_drops_producer_state(seed: int) -> None:
    """Without producer state the broker cannot detect a retry, so a batch may be written twice.

    The same happens with Kafka's producer.
    """
    world = World(seed, forgetful=True)
    world.run()
    assert set(world.acknowledged) <= {value or b"" for value in world.log.values()}
    assert sorted([*world.acknowledged, *world.failed], key=int) == [b"%d" % i for i in range(world.next_value)]
