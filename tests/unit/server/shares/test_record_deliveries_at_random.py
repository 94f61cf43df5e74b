"""Random deliveries and acknowledgements, compared with a model that has one entry for each record."""

from dataclasses import dataclass
from itertools import pairwise
from random import Random

import pytest

from kcli_protocol.errors import Rejected
from kcli_server.shares.record_deliveries import (
    ACCEPT,
    REJECT,
    RENEW,
    STATE_AFTER,
    Acknowledgement,
    AcquireLimits,
    RecordDeliveries,
    ShareGroupLimits,
)
from kcli_server.shares.state_batches import FINAL_STATES, RecordState, StateBatch, combine_batches
from tests.support.thorough import seeds

MEMBERS = ("a", "b", "c")


@dataclass
class RecordModel:
    state: RecordState = RecordState.AVAILABLE
    count: int = 0
    member: str = ""
    until_ms: int = 0


class DeliverySimulation:
    """Three members read one partition, whose log has batches of five records. `records` is the model."""

    def __init__(self, seed):
        self.rng = Random(seed)
        self.limits = ShareGroupLimits(
            self.rng.choice((2, 5)), self.rng.choice((20, 60)), 1000, dead_letters=self.rng.random() < 0.5
        )
        self.dead = []  # the records that have not been written to the dead-letter topic yet
        self.deliveries, self.now_ms = RecordDeliveries(0), 0
        self.records, self.start = dict[int, RecordModel](), 0
        self.written = ()  # the state batches in the share coordinator

    def fetch(self):
        rng, at = self.rng, self.deliveries.next_offset()
        if not self.deliveries.can_acquire(self.limits):
            return
        member, fetched = rng.choice(MEMBERS), [(base, base + 4) for base in range(at // 5 * 5, at + 30, 5)]
        acquire_limits = AcquireLimits(rng.randrange(1, 30), rng.choice((5, 500)), strict=rng.random() < 0.3)
        acquired = self.deliveries.acquire(member, at, fetched, acquire_limits, self.limits, self.now_ms)
        assert acquired, "at least one record is available"
        assert (
            not acquire_limits.strict
            or sum(last - first + 1 for first, last, _ in acquired) <= acquire_limits.max_records
        )
        for first, last, count in acquired:
            for offset in range(first, last + 1):
                entry = self.records.setdefault(offset, RecordModel())
                assert entry.state is RecordState.AVAILABLE, "the record is acquired or done"
                assert count == entry.count + 1 <= self.limits.max_deliveries
                self.records[offset] = RecordModel(
                    RecordState.ACQUIRED, count, member, self.now_ms + self.limits.lock_duration_ms
                )

    def acknowledge(self):
        rng, deliveries, member = self.rng, self.deliveries, self.rng.choice(MEMBERS)
        first = rng.randrange(deliveries.start_offset, deliveries.end_offset + 1)
        last = first + rng.randrange(8)
        kinds = [rng.choice((*STATE_AFTER, RENEW, ACCEPT)) for _ in range(first, last + 1)]
        if rng.random() < 0.5:
            kinds = kinds[:1]
        records = [self.records.get(offset) for offset in range(first, last + 1)]
        allowed = all(known and known.state is RecordState.ACQUIRED and known.member == member for known in records)
        try:
            change = deliveries.acknowledge(member, [Acknowledgement(first, last, kinds)], self.limits, self.now_ms)
        except Rejected:
            assert not allowed
            return
        assert allowed
        write_fails = change is not None and rng.random() < 0.2
        if write_fails:
            deliveries.roll_back_change(change, self.limits, self.now_ms)
            assert not change.dead_records
        else:
            self.write(change)
        for number, known in enumerate(records):
            kind = kinds[number % len(kinds)]
            if kind == RENEW:
                known.until_ms = self.now_ms + self.limits.lock_duration_ms
            elif not write_fails:
                is_dead = kind == REJECT and self.limits.dead_letters
                self.set_state(known, RecordState.ARCHIVING if is_dead else STATE_AFTER[kind])

    def leave(self):
        member = self.rng.choice(MEMBERS)
        self.write(self.deliveries.release_member(member, self.limits))
        for known in self.records.values():
            if known.member == member:
                self.set_state(known, RecordState.AVAILABLE)

    def wait(self):
        self.now_ms += self.rng.randrange(700)
        change = self.deliveries.expire_locks(self.limits, self.now_ms)
        self.write(change)
        for known in self.records.values():
            if known.state is RecordState.ACQUIRED and known.until_ms <= self.now_ms:
                self.set_state(known, RecordState.AVAILABLE)

    def write_dead_letters(self):
        written, self.dead = self.dead, []
        self.write(self.deliveries.archive(written))
        for first, last, count, _ in written:
            for offset in range(first, last + 1):
                known = self.records[offset]
                assert (known.state, known.count) == (RecordState.ARCHIVING, count), "each record gets one letter"
                known.state = RecordState.ARCHIVED

    def write(self, change):
        if change is not None:
            self.deliveries.complete_change(change)
            self.dead += change.dead_records
            self.written = combine_batches(self.written, change.state_batches, change.start_offset)

    def set_state(self, known, state):
        at_limit = state is RecordState.AVAILABLE and known.count >= self.limits.max_deliveries
        given_up = RecordState.ARCHIVING if self.limits.dead_letters else RecordState.ARCHIVED
        known.state, known.member = given_up if at_limit else state, ""

    def compare(self):
        while self.start in self.records and self.records[self.start].state in FINAL_STATES:
            del self.records[self.start]
            self.start += 1
        assert self.deliveries.start_offset == self.start
        actual = {offset: tuple(state) for *state, offset in by_offset(self.deliveries.state_batches())}
        assert actual == {offset: (known.state, known.count) for offset, known in self.records.items()}
        assert self.deliveries.complete_count == sum(known.state in FINAL_STATES for known in self.records.values())


def by_offset(batches):
    return [(state, count, offset) for first, last, state, count in batches for offset in range(first, last + 1)]


@pytest.mark.parametrize("seed", seeds(30, thorough=150))
def test_deliveries_match_a_model_with_one_entry_per_record(seed):
    sim = DeliverySimulation(seed)
    events = (
        sim.fetch,
        sim.fetch,
        sim.acknowledge,
        sim.acknowledge,
        sim.acknowledge,
        sim.leave,
        sim.wait,
        sim.write_dead_letters,
    )
    for _ in range(300):
        sim.rng.choice(events)()
        sim.compare()
    for state, _, offset in by_offset(RecordDeliveries(sim.start, sim.written).state_batches()):
        assert (state in FINAL_STATES) == (sim.records[offset].state in FINAL_STATES), (
            "a new leader knows which records are done"
        )
    sim.write_dead_letters()
    assert all(known.state is not RecordState.ARCHIVING for known in sim.records.values())


@pytest.mark.parametrize("seed", seeds(20, thorough=100))
def test_combined_batches_keep_the_newest_state_of_each_record(seed):
    rng = Random(seed)
    expected, model, start = (), {}, 0
    for _ in range(60):
        new = []
        for _ in range(rng.randrange(4)):
            first = start + rng.randrange(40)
            new.append(StateBatch(first, first + rng.randrange(12), rng.choice((0, 2, 4)), rng.randrange(1, 4)))
        start += rng.randrange(3)
        expected = combine_batches(expected, new, start)
        for first, last, state, count in new:
            for offset in range(first, last + 1):
                model[offset] = max(model.get(offset, (0, -1)), (count, state))
        model = {offset: entry for offset, entry in model.items() if offset >= start}
        actual = {offset: (count, state) for state, count, offset in by_offset(expected)}
        assert actual == model
        for before, after in pairwise(expected):
            assert before.last_offset < after.first_offset
            assert before[2:] != after[2:] or before.last_offset + 1 < after.first_offset
