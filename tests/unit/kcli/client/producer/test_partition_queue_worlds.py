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


class World:
    """A broker and a network with random faults, for one partition queue."""

    def __init__(self, seed: int, *, forgetful: bool) -> None:
        self.rng = random.Random(seed)
        self.log = PartitionLog()
        configs = CONFIGS._replace(delivery_ms=10**9, batch_size=200, in_flight=self.rng.randint(1, 5))
        self.index = QueueIndex()
        self.box = outbox(config=configs, known=False, index=self.index)
        self.forgetful = forgetful
        self.trouble = self.rng.choice([0.0, 0.1, 0.5])
        self.now = 0.0
        self.next_value = 0
        self.under_way: list[tuple[QueuedBatch, bytes]] = []  # requests on the wire, in order
        self.connection: list[tuple[QueuedBatch, int]] = []  # responses on their way back, in order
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
        if adding and draw < 0.3:
            values = [b"%d" % (self.next_value + index) for index in range(self.rng.randint(1, 4))]
            self.next_value += len(values)
            add(self.box, values, self.now)
        elif draw < 0.6:
            self.send()
        elif draw < 0.8:
            self.arrive()
        else:
            self.respond()
        assert self.index.due(self.now, linger_ms=0) == ([self.box] if self.box.waiting_count else [])

    def send(self) -> None:
        if self.box.needs_producer_id:
            self.ids += 1
            self.box.set_producer(self.ids, 0)
        for batch in self.box.next_batches(self.now, self.rng.randint(1, 5), linger_ms=0):
            self.under_way.append((batch, b"".join(batch.pieces(0))))
            self.index.on_sent(self.box)

    def arrive(self) -> None:
        """Deliver the next request to the broker, which may reject it, or break the connection."""
        if self.rng.random() < self.trouble / 4:
            return self.hang_up()
        if not self.under_way:
            return None
        batch, data = self.under_way.pop(0)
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
            error, _ = self.log.append(data)
            if not error and self.rng.random() < self.trouble:
                error = self.rng.choice(sorted(UNCERTAIN))
        self.connection.append((batch, error))
        return None

    def hang_up(self) -> None:
        """Break the connection: some in-flight requests still reach the broker, and all responses are lost."""
        for _, data in self.under_way[: self.rng.randint(0, len(self.under_way))]:
            self.log.append(data)
        lost = [batch for batch, _ in self.connection] + [batch for batch, _ in self.under_way]
        self.connection, self.under_way = [], []
        for batch in lost:
            self.settle(batch, NO_RESPONSE.error)

    def respond(self) -> None:
        if self.connection:
            self.settle(*self.connection.pop(0))

    def settle(self, batch: QueuedBatch, error: int) -> None:
        values = [record.value or b"" for record in own_records(batch.encoded)]
        if error in IN_THE_LOG:
            self.box.on_delivered([batch])
            self.acknowledged += values
        elif self.box.on_error(batch, error, self.now) is FAILED:
            self.failed += values


# 3058: a split batch behind a possibly written batch.
@pytest.mark.parametrize("seed", [*seeds(30, thorough=300), 3058])
def test_random_faults_never_lose_duplicate_or_reorder_records(seed: int) -> None:
    """With any network faults, acknowledged records are in the log once, failed ones at most once, all in order."""
    world = World(seed, forgetful=False)
    world.run()
    stored = [value or b"" for value in world.log.values()]
    assert not [value for value, count in Counter(stored).items() if count > 1]
    assert set(world.acknowledged) <= set(stored)
    assert stored == sorted(stored, key=int)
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
