"""A share session with a broker that loses sessions and responses, and delivers records again. Source: KIP-932."""

import random
from uuid import UUID

import pytest

from kcli.client.consumer.shares.acquired_records import ACCEPT, RENEW, Acknowledgement
from kcli.client.consumer.shares.share_session import FINAL, ShareAcknowledge, ShareFetch, ShareSession
from tests.support.thorough import seeds

PLACE = (UUID(int=1), 0)
LOCK_MS = 30_000


def opened(*partitions: tuple[UUID, int]) -> ShareSession:
    session = ShareSession()
    session.wanted = frozenset(partitions)
    assert session.next_request(0, wants_records=True, renewal_is_supported=True) == ShareFetch(0, partitions, (), {})
    assert session.on_response()
    return session


def test_acknowledgements_are_sent_in_share_fetch_or_else_in_share_acknowledge() -> None:
    session = opened(PLACE)
    session.records_of(PLACE).acquire(0, 5)
    session.records_of(PLACE).acknowledge(0, 1, ACCEPT)
    assert session.next_request(0, wants_records=True, renewal_is_supported=True) == ShareFetch(
        1, (), (), {PLACE: (Acknowledgement(0, 1, ACCEPT),)}
    )
    session.records_of(PLACE).acknowledge(2, 2, ACCEPT)
    assert session.next_request(0, wants_records=True, renewal_is_supported=True) is None  # one request at a time
    session.on_response()
    assert session.next_request(0, wants_records=False, renewal_is_supported=True) == ShareAcknowledge(
        2, {PLACE: (Acknowledgement(2, 2, ACCEPT),)}
    )


def test_locks_are_renewed_at_half_their_duration_if_supported() -> None:
    session = opened(PLACE)
    session.records_of(PLACE).acquire(0, 1)
    session.acquired(0, LOCK_MS)
    assert session.next_request(LOCK_MS / 2 - 1, wants_records=False, renewal_is_supported=True) is None
    assert session.next_request(LOCK_MS / 2, wants_records=False, renewal_is_supported=False) is None
    assert session.next_request(LOCK_MS / 2, wants_records=False, renewal_is_supported=True) == ShareAcknowledge(
        1, {PLACE: (Acknowledgement(0, 1, RENEW),)}, renewal=True, automatic=True
    )


def test_locks_are_renewed_again_only_after_progress() -> None:
    session = opened(PLACE)
    session.records_of(PLACE).acquire(0, 1)
    session.acquired(0, LOCK_MS)
    assert session.next_request(LOCK_MS / 2, wants_records=False, renewal_is_supported=True)
    session.on_response()
    assert session.renew_ms == float("inf")
    session.on_progress()
    assert session.renew_ms == LOCK_MS


def test_explicit_renewal_is_sent_in_share_acknowledge_not_share_fetch() -> None:
    session = opened(PLACE)
    session.records_of(PLACE).acquire(0, 1)
    session.records_of(PLACE).acknowledge(1, 1, RENEW)
    assert session.next_request(0, wants_records=True, renewal_is_supported=True) == ShareAcknowledge(
        1, {PLACE: (Acknowledgement(1, 1, RENEW),)}, renewal=True
    )


def test_nothing_is_fetched_during_the_backoff_after_an_error() -> None:
    session = opened(PLACE)
    session.pause_ms = 100
    assert session.next_request(99, wants_records=True, renewal_is_supported=True) is None
    assert session.next_request(100, wants_records=True, renewal_is_supported=True) == ShareFetch(1, (), (), {})


def test_final_request_waits_for_the_pending_fetch() -> None:
    session = opened(PLACE)
    session.records_of(PLACE).acquire(0, 1)
    assert session.next_request(0, wants_records=True, renewal_is_supported=True)
    session.records_of(PLACE).acknowledge(0, 1, ACCEPT)
    assert session.final_request() is None
    session.on_response()
    assert session.final_request() == ShareAcknowledge(FINAL, {PLACE: (Acknowledgement(0, 1, ACCEPT),)})


def test_final_request_of_a_share_session_omits_lock_renewals() -> None:
    session = opened(PLACE)
    session.records_of(PLACE).acquire(0, 1)
    session.records_of(PLACE).acknowledge(0, 0, ACCEPT)
    session.records_of(PLACE).acknowledge(1, 1, RENEW)
    assert session.final_request() == ShareAcknowledge(FINAL, {PLACE: (Acknowledgement(0, 0, ACCEPT),)})


def test_unassigned_partition_is_forgotten_in_the_next_share_fetch() -> None:
    other = (UUID(int=2), 3)
    session = opened(PLACE)
    session.wanted = frozenset({other})
    assert session.next_request(0, wants_records=True, renewal_is_supported=True) == ShareFetch(
        1, (other,), (PLACE,), {}
    )


def test_final_request_sends_acknowledgements_and_closes_the_session() -> None:
    session = opened(PLACE)
    session.records_of(PLACE).acquire(0, 5)
    session.records_of(PLACE).acknowledge(0, 0, ACCEPT)
    assert session.final_request() == ShareAcknowledge(FINAL, {PLACE: (Acknowledgement(0, 0, ACCEPT),)})
    assert session.final_request() is None
    assert ShareSession().final_request() is None  # this session was never opened


class Broker:
    """A broker that delivers the records of one partition until they are accepted.

    A session belongs to one connection.
    """

    def __init__(self, records: int) -> None:
        self.free, self.given, self.accepted = set(range(records)), set[int](), set[int]()
        self.epoch = 0

    def hang_up(self) -> None:
        self.free |= self.given
        self.given, self.epoch = set(), 0

    def respond(self, request: ShareFetch | ShareAcknowledge, max_records: int) -> list[int]:
        assert request.epoch in (self.epoch, FINAL)
        assert request.epoch or not request.acknowledgements, "a new session has nothing to tell"
        for first, last, kind in request.acknowledgements.get(PLACE, ()):
            offsets = set(range(first, last + 1))
            assert offsets <= self.given, "it was told of what it has not handed out"
            if kind == ACCEPT:
                self.given -= offsets
                self.accepted |= offsets
        self.epoch += 1
        if request.epoch == FINAL:
            self.hang_up()
        found = sorted(self.free)[:max_records] if isinstance(request, ShareFetch) else []
        self.free -= set(found)
        self.given |= set(found)
        return found


@pytest.mark.parametrize("seed", seeds(12, thorough=60))
def test_share_consumer_never_accepts_an_unread_record_despite_disconnects(seed: int) -> None:
    rng = random.Random(seed)
    broker, session, read = Broker(40), ShareSession(), set[int]()
    session.wanted = frozenset({PLACE})
    waiting: list[int] = []
    now = 0.0
    while len(broker.accepted) < 40:
        now += rng.choice((0, 10, LOCK_MS / 3))
        request = session.next_request(now, wants_records=not waiting, renewal_is_supported=True)
        if request:
            lost = rng.random()
            offsets = broker.respond(request, rng.randint(1, 9)) if lost > 0.05 else []
            if lost < 0.1:  # the connection ends before the request, or after it
                broker.hang_up()
                session.on_response(-1)
                continue
            session.on_response()
            for offset in offsets:
                session.records_of(PLACE).acquire(offset, offset)
            session.acquired(now, LOCK_MS)
            waiting += offsets
        while waiting and rng.random() < 0.7:
            offset = waiting.pop(0)
            read.add(offset)
            session.records_of(PLACE).acknowledge(offset, offset, ACCEPT)
        assert broker.accepted <= read
    assert read == set(range(40))
