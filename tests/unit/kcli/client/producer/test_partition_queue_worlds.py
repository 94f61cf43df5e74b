"""The batches of one partition with many random faults at once."""

import random
from collections import Counter

import pytest

from kcli.client.model.uncertain_errors import UNCERTAIN
from kcli.client.pipeline.decoding import own_records
from kcli.client.producer.partition_queue import IN_THE_LOG, QueuedBatch
from kcli.client.producer.produce_request import NO_RESPONSE
from kcli_protocol.errors import ErrorCode
from tests.support.partition_log import PartitionLog
from tests.support.partition_queues import FAILED, ID, INVALID_RECORD, SETTINGS, add, outbox
from tests.support.thorough import seeds


class World:
    """A broker and a network with random faults, for one partition queue."""

    def __init__(self, seed: int, *, forgetful: bool) -> None:
        self.rng = random.Random(seed)
        self.log = PartitionLog()
        settings = SETTINGS._replace(delivery_ms=10**9, batch_size=200, in_flight=self.rng.randint(1, 5))
        self.box = outbox(settings=settings, known=False)
        self.forgetful = forgetful
        self.trouble = self.rng.choice([0.0, 0.1, 0.5])
        self.now = 0.0
        self.next_value = 0
        self.under_way: list[tuple[QueuedBatch, bytes]] = []  # requests on the wire, in order
        self.connection: list[tuple[QueuedBatch, int]] = []  # answers on the way back, in order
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
        what = self.rng.random()
        if adding and what < 0.3:
            values = [b"%d" % (self.next_value + index) for index in range(self.rng.randint(1, 4))]
            self.next_value += len(values)
            add(self.box, values, self.now)
        elif what < 0.6:
            self.send()
        elif what < 0.8:
            self.arrive()
        else:
            self.answer()

    def send(self) -> None:
        if self.box.needs_producer_id:
            self.ids += 1
            self.box.set_producer(self.ids, 0)
        for batch in self.box.next_batches(self.now, self.rng.randint(1, 5), linger_ms=0):
            self.under_way.append((batch, b"".join(batch.pieces(0))))

    def arrive(self) -> None:
        """The next request reaches the broker; or it does not; or the connection breaks."""
        if self.rng.random() < self.trouble / 4:
            return self.hang_up()
        if not self.under_way:
            return None
        parcel, data = self.under_way.pop(0)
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
        self.connection.append((parcel, error))
        return None

    def hang_up(self) -> None:
        """Some of the requests on the wire still reach the broker, all answers are lost."""
        for _, data in self.under_way[: self.rng.randint(0, len(self.under_way))]:
            self.log.append(data)
        lost = [parcel for parcel, _ in self.connection] + [parcel for parcel, _ in self.under_way]
        self.connection, self.under_way = [], []
        for parcel in lost:
            self.settle(parcel, NO_RESPONSE.error)

    def answer(self) -> None:
        if self.connection:
            self.settle(*self.connection.pop(0))

    def settle(self, parcel: QueuedBatch, error: int) -> None:
        values = [record.value or b"" for record in own_records(parcel.encoded)]
        if error in IN_THE_LOG:
            self.box.on_delivered([parcel])
            self.acknowledged += values
        elif self.box.on_error(parcel, error, self.now) is FAILED:
            self.failed += values


@pytest.mark.parametrize("seed", [*seeds(30, thorough=300), 3058])  # 3058: halves of a batch behind one in doubt
def test_nothing_is_lost_doubled_or_reordered(seed: int) -> None:
    """With any network faults, acknowledged records are in the log once, failed ones at most once, all in order."""
    world = World(seed, forgetful=False)
    world.run()
    stored = [value or b"" for value in world.log.values()]
    assert not [value for value, count in Counter(stored).items() if count > 1]
    assert set(world.acknowledged) <= set(stored)
    assert stored == sorted(stored, key=int)
    assert sorted([*world.acknowledged, *world.failed], key=int) == [b"%d" % i for i in range(world.next_value)]


@pytest.mark.parametrize("seed", seeds(30, thorough=300))
def test_a_broker_that_forgets_producers_loses_nothing(seed: int) -> None:
    """Then a batch without a response may be written twice, because the broker cannot recognise it. Kafka's producer
    does the same."""
    world = World(seed, forgetful=True)
    world.run()
    assert set(world.acknowledged) <= {value or b"" for value in world.log.values()}
    assert sorted([*world.acknowledged, *world.failed], key=int) == [b"%d" % i for i in range(world.next_value)]
