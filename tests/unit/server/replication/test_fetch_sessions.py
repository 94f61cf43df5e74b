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

    def fetch(
        self, *partitions: tuple[str, int], offset: int = 0, forget: tuple[tuple[str, int], ...] = ()
    ) -> FetchPlan:
        request = FetchRequest(
            session_id=self.session,
            session_epoch=self.epoch,
            topics=[FetchTopic(t, ID, [FetchPartition(p, fetch_offset=offset)]) for t, p in partitions],
            forgotten_topics_data=[ForgottenTopic(t, ID, [p]) for t, p in forget],
        )
        plan = self.sessions.plan(
            request, by_id=self.by_id, is_follower=self.follower, now_ms=self.now_ms, draw=lambda n: next(self.draws)
        )
        self.session = plan.session_id
        self.epoch = self.epoch + 1 if self.session else 0
        return plan

    def begin(self, *partitions: tuple[str, int]) -> Client:
        plan = self.fetch(*partitions)
        plan.changed_partitions([partition_data(p) for _, p in planned_partitions(plan)])
        return self


def partition_data(index: int = 0, **fields: Any) -> PartitionData:
    defaults: dict[str, Any] = {"high_watermark": 5, "log_start_offset": 0, "records": b""}
    return PartitionData(index, **(defaults | fields))


def planned_partitions(plan: FetchPlan) -> list[tuple[str, int]]:
    return [(partition.topic, partition.want.partition) for partition in plan.partitions]


def response_partitions(plan: FetchPlan, *results: PartitionData) -> list[tuple[str, int]]:
    return [(tracked.topic, tracked.want.partition) for tracked, _ in plan.changed_partitions(results)]


def code(client: Client, *partitions: tuple[str, int]) -> ErrorCode:
    with pytest.raises(Rejected) as caught:
        client.fetch(*partitions)
    return caught.value.code


def test_full_fetch_opens_a_session_and_returns_all_partitions() -> None:
    client = Client(FetchSessions(10))
    plan = client.fetch(("a", 0), ("b", 1))
    assert plan.session_id == 1
    assert response_partitions(plan, partition_data(0), partition_data(1)) == [("a", 0), ("b", 1)]


def test_an_incremental_response_contains_only_changes() -> None:
    client = Client(FetchSessions(10)).begin(("a", 0), ("b", 1), ("c", 2))
    plan = client.fetch()
    assert planned_partitions(plan) == [("a", 0), ("b", 1), ("c", 2)]
    assert response_partitions(plan, partition_data(0), partition_data(1, records=b"x"), partition_data(2)) == [
        ("b", 1)
    ]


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
def test_incremental_fetch_returns_a_partition_whose_state_changed(news: dict[str, Any]) -> None:
    client = Client(FetchSessions(10)).begin(("a", 0))
    assert response_partitions(client.fetch(), partition_data(**news)) == [("a", 0)]


def test_incremental_fetch_returns_a_changed_high_watermark_only_once() -> None:
    client = Client(FetchSessions(10)).begin(("a", 0))
    response_partitions(client.fetch(), partition_data(high_watermark=6))
    assert response_partitions(client.fetch(), partition_data(high_watermark=6)) == []


def test_incremental_fetch_repeats_an_error_and_reports_recovery_once() -> None:
    client = Client(FetchSessions(10)).begin(("a", 0))
    for _ in range(2):
        assert response_partitions(client.fetch(), partition_data(error_code=6)) == [("a", 0)]
    assert response_partitions(client.fetch(), partition_data()) == [("a", 0)]
    assert response_partitions(client.fetch(), partition_data()) == []


def test_incremental_fetch_repeats_the_high_watermark_after_a_diverging_epoch_response() -> None:
    """The follower truncates its log, and ignores the rest of the response. `make sim SEED=10 WORLD=replicated`."""
    client = Client(FetchSessions(10), follower=True).begin(("a", 0))
    assert response_partitions(
        client.fetch(), partition_data(high_watermark=7, diverging_epoch=EpochEndOffset(1, 7))
    ) == [("a", 0)]
    assert response_partitions(client.fetch(), partition_data(high_watermark=7)) == [("a", 0)]
    assert response_partitions(client.fetch(), partition_data(high_watermark=7)) == []


def test_incremental_fetch_returns_an_unchanged_partition_if_the_follower_lists_it() -> None:
    """The follower had changed its offset before the response arrived. `make sim SEED=254 WORLD=reassign`."""
    client = Client(FetchSessions(10), follower=True).begin(("a", 0), ("b", 1))
    assert response_partitions(
        client.fetch(), partition_data(0, high_watermark=7), partition_data(1, high_watermark=7)
    ) == [("a", 0), ("b", 1)]
    assert response_partitions(
        client.fetch(("a", 0)), partition_data(0, high_watermark=7), partition_data(1, high_watermark=7)
    ) == [("a", 0)]
    assert (
        response_partitions(client.fetch(), partition_data(0, high_watermark=7), partition_data(1, high_watermark=7))
        == []
    )


def test_incremental_fetch_can_update_add_and_remove_partitions_of_its_session() -> None:
    client = Client(FetchSessions(10)).begin(("a", 0), ("b", 1))
    plan = client.fetch(("a", 0), ("c", 2), offset=9, forget=(("b", 1),))
    assert planned_partitions(plan) == [("a", 0), ("c", 2)]
    assert [partition.want.fetch_offset for partition in plan.partitions] == [9, 9]


def test_partition_that_returned_records_is_read_last_in_the_next_incremental_fetch() -> None:
    """KIP-227: so that each partition gets its turn when responses are full."""
    client = Client(FetchSessions(10)).begin(("a", 0), ("b", 1), ("c", 2))
    response_partitions(client.fetch(), partition_data(0, records=b"x"), partition_data(1), partition_data(2))
    assert planned_partitions(client.fetch()) == [("b", 1), ("c", 2), ("a", 0)]


def test_unknown_session_id_gets_fetch_session_id_not_found() -> None:
    client = Client(FetchSessions(10))
    client.session, client.epoch = 5, 3
    assert code(client) == ErrorCode.FETCH_SESSION_ID_NOT_FOUND


def test_wrong_fetch_session_epoch_is_rejected_and_changes_nothing() -> None:
    client = Client(FetchSessions(10)).begin(("a", 0))
    client.epoch = 2
    assert code(client, ("b", 1)) == ErrorCode.INVALID_FETCH_SESSION_EPOCH
    client.epoch = 1
    assert planned_partitions(client.fetch()) == [("a", 0)]


def test_repeated_fetch_session_epoch_is_rejected() -> None:
    client = Client(FetchSessions(10)).begin(("a", 0))
    client.fetch()
    client.epoch = 1
    assert code(client) == ErrorCode.INVALID_FETCH_SESSION_EPOCH


def test_fetch_session_epoch_wraps_around_to_1() -> None:
    client = Client(FetchSessions(10)).begin(("a", 0))
    session = client.fetch().session
    assert session is not None
    session.epoch = client.epoch = 2**31 - 1
    client.fetch()
    client.epoch = 1
    assert planned_partitions(client.fetch()) == [("a", 0)]


def test_fetch_session_cannot_switch_from_topic_names_to_topic_ids() -> None:
    """KIP-516: names and ids cannot be mixed in one session."""
    client = Client(FetchSessions(10)).begin(("a", 0))
    client.by_id = True
    assert code(client) == ErrorCode.FETCH_SESSION_TOPIC_ID_ERROR


def test_fetch_session_tracks_partitions_by_topic_id() -> None:
    client = Client(FetchSessions(10), by_id=True).begin(("", 0))
    plan = client.fetch(("", 0), offset=4)
    assert [(partition.topic_id, partition.want.fetch_offset) for partition in plan.partitions] == [(ID, 4)]
    client.fetch(("", 1), forget=(("", 0),))
    assert planned_partitions(client.fetch()) == [("", 1)]


def test_full_fetch_with_a_session_id_replaces_that_session() -> None:
    sessions = FetchSessions(10)
    client = Client(sessions).begin(("a", 0))
    client.epoch = 0
    assert client.fetch(("a", 0)).session_id == 2
    assert len(sessions) == 1


def test_fetch_with_final_epoch_closes_the_session_and_returns_everything() -> None:
    sessions = FetchSessions(10)
    client = Client(sessions).begin(("a", 0))
    client.epoch = -1
    plan = client.fetch(("a", 0))
    assert (plan.session_id, response_partitions(plan, partition_data()), len(sessions)) == (0, [("a", 0)], 0)


def test_forgetting_the_last_partition_ends_the_session() -> None:
    sessions = FetchSessions(10)
    client = Client(sessions).begin(("a", 0))
    plan = client.fetch(forget=(("a", 0),))
    assert (planned_partitions(plan), plan.session_id, len(sessions)) == ([], 0, 0)


def test_fetch_is_sessionless_when_the_session_cache_is_full() -> None:
    sessions = FetchSessions(1)
    Client(sessions).begin(("a", 0))
    second = Client(sessions)
    plan = second.fetch(("b", 0))
    assert (plan.session_id, response_partitions(plan, partition_data())) == (0, [("b", 0)])
    assert Client(FetchSessions(0)).fetch(("a", 0)).session_id == 0


def test_an_unused_session_is_evicted() -> None:
    sessions = FetchSessions(1)
    Client(sessions).begin(("a", 0), ("a", 1))
    late = Client(sessions)
    late.draws = count(100)
    late.now_ms = EVICTABLE_AFTER_MS + 1
    assert late.fetch(("b", 0)).session_id == 101
    assert len(sessions) == 1


def test_an_old_session_is_evicted_for_a_larger_one() -> None:
    sessions = FetchSessions(1)
    old = Client(sessions).begin(("a", 0))
    old.now_ms = EVICTABLE_AFTER_MS
    old.fetch()
    late = Client(sessions)
    late.draws, late.now_ms = count(100), EVICTABLE_AFTER_MS + 1
    assert late.fetch(("b", 0)).session_id == 0
    assert late.fetch(("b", 0), ("b", 1)).session_id == 101


def test_follower_session_evicts_a_consumer_session_but_not_vice_versa() -> None:
    sessions = FetchSessions(1)
    Client(sessions).begin(("a", 0), ("a", 1))
    follower = Client(sessions, follower=True)
    follower.draws = count(100)
    assert follower.fetch(("a", 0)).session_id == 101
    consumer = Client(sessions)
    consumer.now_ms = EVICTABLE_AFTER_MS - 1
    assert consumer.fetch(("a", 0), ("a", 1)).session_id == 0


def test_fetch_session_id_in_use_is_not_assigned_again() -> None:
    sessions = FetchSessions(10)
    Client(sessions).begin(("a", 0))
    second = Client(sessions)
    second.draws = count()
    assert second.fetch(("a", 0)).session_id == 2


def test_a_session_has_no_more_partitions_than_the_limit(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(fetch_sessions, "MAX_PARTITIONS", 2)
    sessions = FetchSessions(10)
    assert Client(sessions).fetch(("a", 0), ("a", 1), ("a", 2)).session_id == 0
    client = Client(sessions).begin(("a", 0), ("a", 1))
    plan = client.fetch(("a", 2))
    assert (len(plan.partitions), plan.session_id, len(sessions)) == (3, 0, 0)
