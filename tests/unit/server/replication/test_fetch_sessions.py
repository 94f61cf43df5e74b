"""Fetch sessions (KIP-227): what the broker remembers, and what it need not send again."""

from itertools import count
from typing import Any
from uuid import UUID

import pytest

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.messages.fetch import (
    EpochEndOffset,
    FetchPartition,
    FetchRequest,
    FetchTopic,
    ForgottenTopic,
    PartitionData,
)
from kcli_server.replication import fetch_sessions
from kcli_server.replication.fetch_sessions import EVICTABLE_AFTER_MS, FetchPlan, FetchSessions

ID = UUID(int=77)


class Client:
    """A client of `FetchSessions`, with the values that each of its requests repeats."""

    def __init__(self, sessions: FetchSessions, *, by_id: bool = False, follower: bool = False) -> None:
        self.sessions, self.by_id, self.follower = sessions, by_id, follower
        self.session, self.epoch, self.now_ms = 0, 0, 0
        self.draws = count()

    def ask(self, *wanted: tuple[str, int], offset: int = 0, forget: tuple[tuple[str, int], ...] = ()) -> FetchPlan:
        request = FetchRequest(
            session_id=self.session,
            session_epoch=self.epoch,
            topics=[FetchTopic(t, ID, [FetchPartition(p, fetch_offset=offset)]) for t, p in wanted],
            forgotten_topics_data=[ForgottenTopic(t, ID, [p]) for t, p in forget],
        )
        plan = self.sessions.plan(
            request, by_id=self.by_id, is_follower=self.follower, now_ms=self.now_ms, draw=lambda n: next(self.draws)
        )
        self.session = plan.session_id
        self.epoch = self.epoch + 1 if self.session else 0
        return plan

    def begin(self, *wanted: tuple[str, int]) -> "Client":
        plan = self.ask(*wanted)
        plan.changed_partitions([row(p) for _, p in asked(plan)])
        return self


def row(index: int = 0, **fields: Any) -> PartitionData:
    defaults: dict[str, Any] = {"high_watermark": 5, "log_start_offset": 0, "records": b""}
    return PartitionData(index, **(defaults | fields))


def asked(plan: FetchPlan) -> list[tuple[str, int]]:
    return [(partition.topic, partition.want.partition) for partition in plan.partitions]


def answered_rows(plan: FetchPlan, *rows: PartitionData) -> list[tuple[str, int]]:
    return [(tracked.topic, tracked.want.partition) for tracked, _ in plan.changed_partitions(rows)]


def code(client: Client, *wanted: tuple[str, int]) -> ErrorCode:
    with pytest.raises(Rejected) as caught:
        client.ask(*wanted)
    return caught.value.code


def test_a_full_request_opens_a_session_and_is_answered_in_full() -> None:
    client = Client(FetchSessions(10))
    plan = client.ask(("a", 0), ("b", 1))
    assert plan.session_id == 1
    assert answered_rows(plan, row(0), row(1)) == [("a", 0), ("b", 1)]


def test_an_incremental_response_contains_only_changes() -> None:
    client = Client(FetchSessions(10)).begin(("a", 0), ("b", 1), ("c", 2))
    plan = client.ask()
    assert asked(plan) == [("a", 0), ("b", 1), ("c", 2)]
    assert answered_rows(plan, row(0), row(1, records=b"x"), row(2)) == [("b", 1)]


@pytest.mark.parametrize(
    "news",
    [
        {"high_watermark": 6},
        {"log_start_offset": 1},
        {"error_code": 3},
        {"records": b"x"},
        {"preferred_read_replica": 2},
    ],
)
def test_which_results_are_new(news: dict[str, Any]) -> None:
    client = Client(FetchSessions(10)).begin(("a", 0))
    assert answered_rows(client.ask(), row(**news)) == [("a", 0)]


def test_a_result_is_sent_only_once() -> None:
    client = Client(FetchSessions(10)).begin(("a", 0))
    answered_rows(client.ask(), row(high_watermark=6))
    assert answered_rows(client.ask(), row(high_watermark=6)) == []


def test_an_error_is_sent_every_time_and_so_is_its_end() -> None:
    client = Client(FetchSessions(10)).begin(("a", 0))
    for _ in range(2):
        assert answered_rows(client.ask(), row(error_code=6)) == [("a", 0)]
    assert answered_rows(client.ask(), row()) == [("a", 0)]
    assert answered_rows(client.ask(), row()) == []


def test_results_sent_with_a_diverging_epoch_are_sent_again() -> None:
    """The follower truncates its log, and ignores the rest of the response. `make sim SEED=10 WORLD=replicated`."""
    client = Client(FetchSessions(10), follower=True).begin(("a", 0))
    assert answered_rows(client.ask(), row(high_watermark=7, diverging_epoch=EpochEndOffset(1, 7))) == [("a", 0)]
    assert answered_rows(client.ask(), row(high_watermark=7)) == [("a", 0)]
    assert answered_rows(client.ask(), row(high_watermark=7)) == []


def test_a_partition_that_a_follower_names_again_is_sent_again() -> None:
    """The follower had changed its offset before the response arrived. `make sim SEED=254 WORLD=reassign`."""
    client = Client(FetchSessions(10), follower=True).begin(("a", 0), ("b", 1))
    assert answered_rows(client.ask(), row(0, high_watermark=7), row(1, high_watermark=7)) == [("a", 0), ("b", 1)]
    assert answered_rows(client.ask(("a", 0)), row(0, high_watermark=7), row(1, high_watermark=7)) == [("a", 0)]
    assert answered_rows(client.ask(), row(0, high_watermark=7), row(1, high_watermark=7)) == []


def test_a_request_changes_adds_and_forgets_partitions() -> None:
    client = Client(FetchSessions(10)).begin(("a", 0), ("b", 1))
    plan = client.ask(("a", 0), ("c", 2), offset=9, forget=(("b", 1),))
    assert asked(plan) == [("a", 0), ("c", 2)]
    assert [partition.want.fetch_offset for partition in plan.partitions] == [9, 9]


def test_a_partition_that_returned_records_moves_to_the_end() -> None:
    """KIP-227: so that each partition gets its turn when responses are full."""
    client = Client(FetchSessions(10)).begin(("a", 0), ("b", 1), ("c", 2))
    answered_rows(client.ask(), row(0, records=b"x"), row(1), row(2))
    assert asked(client.ask()) == [("b", 1), ("c", 2), ("a", 0)]


def test_an_unknown_session_is_refused() -> None:
    client = Client(FetchSessions(10))
    client.session, client.epoch = 5, 3
    assert code(client) == ErrorCode.FETCH_SESSION_ID_NOT_FOUND


def test_a_request_with_a_wrong_epoch_is_refused_and_changes_nothing() -> None:
    client = Client(FetchSessions(10)).begin(("a", 0))
    client.epoch = 2
    assert code(client, ("b", 1)) == ErrorCode.INVALID_FETCH_SESSION_EPOCH
    client.epoch = 1
    assert asked(client.ask()) == [("a", 0)]


def test_a_request_cannot_be_repeated() -> None:
    client = Client(FetchSessions(10)).begin(("a", 0))
    client.ask()
    client.epoch = 1
    assert code(client) == ErrorCode.INVALID_FETCH_SESSION_EPOCH


def test_epochs_wrap_to_1() -> None:
    client = Client(FetchSessions(10)).begin(("a", 0))
    session = client.ask().session
    assert session is not None
    session.epoch = client.epoch = 2**31 - 1
    client.ask()
    client.epoch = 1
    assert asked(client.ask()) == [("a", 0)]


def test_a_session_by_name_is_not_one_by_id() -> None:
    """KIP-516: names and ids cannot be mixed in one session."""
    client = Client(FetchSessions(10)).begin(("a", 0))
    client.by_id = True
    assert code(client) == ErrorCode.FETCH_SESSION_TOPIC_ID_ERROR


def test_a_session_by_id_keeps_ids() -> None:
    client = Client(FetchSessions(10), by_id=True).begin(("", 0))
    plan = client.ask(("", 0), offset=4)
    assert [(partition.topic_id, partition.want.fetch_offset) for partition in plan.partitions] == [(ID, 4)]
    client.ask(("", 1), forget=(("", 0),))
    assert asked(client.ask()) == [("", 1)]


def test_a_full_request_ends_the_session_that_it_names() -> None:
    everyone = FetchSessions(10)
    client = Client(everyone).begin(("a", 0))
    client.epoch = 0
    assert client.ask(("a", 0)).session_id == 2
    assert len(everyone) == 1


def test_a_last_request_ends_the_session_and_is_answered_in_full() -> None:
    everyone = FetchSessions(10)
    client = Client(everyone).begin(("a", 0))
    client.epoch = -1
    plan = client.ask(("a", 0))
    assert (plan.session_id, answered_rows(plan, row()), len(everyone)) == (0, [("a", 0)], 0)


def test_forgetting_the_last_partition_ends_the_session() -> None:
    everyone = FetchSessions(10)
    client = Client(everyone).begin(("a", 0))
    plan = client.ask(forget=(("a", 0),))
    assert (asked(plan), plan.session_id, len(everyone)) == ([], 0, 0)


def test_without_a_slot_there_is_no_session() -> None:
    everyone = FetchSessions(1)
    Client(everyone).begin(("a", 0))
    second = Client(everyone)
    plan = second.ask(("b", 0))
    assert (plan.session_id, answered_rows(plan, row())) == (0, [("b", 0)])
    assert Client(FetchSessions(0)).ask(("a", 0)).session_id == 0


def test_an_unused_session_is_evicted() -> None:
    everyone = FetchSessions(1)
    Client(everyone).begin(("a", 0), ("a", 1))
    late = Client(everyone)
    late.draws = count(100)
    late.now_ms = EVICTABLE_AFTER_MS + 1
    assert late.ask(("b", 0)).session_id == 101
    assert len(everyone) == 1


def test_an_old_session_is_evicted_for_a_larger_one() -> None:
    everyone = FetchSessions(1)
    old = Client(everyone).begin(("a", 0))
    old.now_ms = EVICTABLE_AFTER_MS
    old.ask()
    late = Client(everyone)
    late.draws, late.now_ms = count(100), EVICTABLE_AFTER_MS + 1
    assert late.ask(("b", 0)).session_id == 0
    assert late.ask(("b", 0), ("b", 1)).session_id == 101


def test_a_follower_evicts_a_consumer_but_not_vice_versa() -> None:
    everyone = FetchSessions(1)
    Client(everyone).begin(("a", 0), ("a", 1))
    follower = Client(everyone, follower=True)
    follower.draws = count(100)
    assert follower.ask(("a", 0)).session_id == 101
    consumer = Client(everyone)
    consumer.now_ms = EVICTABLE_AFTER_MS - 1
    assert consumer.ask(("a", 0), ("a", 1)).session_id == 0


def test_ids_are_not_drawn_twice() -> None:
    everyone = FetchSessions(10)
    Client(everyone).begin(("a", 0))
    second = Client(everyone)
    second.draws = count()
    assert second.ask(("a", 0)).session_id == 2


def test_a_session_has_no_more_partitions_than_the_limit(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(fetch_sessions, "MAX_PARTITIONS", 2)
    everyone = FetchSessions(10)
    assert Client(everyone).ask(("a", 0), ("a", 1), ("a", 2)).session_id == 0
    client = Client(everyone).begin(("a", 0), ("a", 1))
    plan = client.ask(("a", 2))
    assert (len(plan.partitions), plan.session_id, len(everyone)) == (3, 0, 0)
