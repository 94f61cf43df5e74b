"""The fetcher's side of a fetch session."""

from uuid import UUID

from kcli_protocol.messages.fetch import FetchPartition, FetchRequest, FetchResponse, FetchTopic, ForgottenTopic
from kcli_server.replication.fetch_session_handler import NEW_PER_REQUEST, FetchSessionHandler
from kcli_server.replication.fetch_sessions import FetchSessions

ONE, TWO = UUID(int=501), UUID(int=502)


def at(partition: int, offset: int) -> FetchPartition:
    return FetchPartition(partition, 3, offset)


def established_session(*request: tuple[UUID, FetchPartition]) -> FetchSessionHandler:
    """Return a fetch session that the leader has accepted."""
    session = FetchSessionHandler()
    for topic_id, partition in request:
        session.add_partition(topic_id, partition)
    session.request()
    assert session.on_response(FetchResponse(session_id=77))
    return session


def test_first_fetch_of_a_session_lists_all_partitions() -> None:
    session = FetchSessionHandler()
    session.add_partition(ONE, at(0, 5))
    session.add_partition(TWO, at(1, 6))
    session.add_partition(ONE, at(2, 7))
    topics = [FetchTopic("", ONE, [at(0, 5), at(2, 7)]), FetchTopic("", TWO, [at(1, 6)])]
    assert session.request() == (0, 0, topics, [])


def test_thousands_of_new_partitions_are_spread_over_several_fetches() -> None:
    """Changes to partitions already in the session are sent at once, or the leader would repeat its records."""
    session = FetchSessionHandler()
    for number in range(NEW_PER_REQUEST + 3):
        session.add_partition(ONE, at(number, 5))
    assert len(session.request().topics[0].partitions) == NEW_PER_REQUEST
    assert session.has_changes
    assert session.requested((ONE, NEW_PER_REQUEST)) is None, "nobody was asked yet"
    assert session.on_response(FetchResponse(session_id=77))
    session.add_partition(ONE, at(0, 6))
    session.add_partition(ONE, at(NEW_PER_REQUEST, 7))
    session.forget((ONE, NEW_PER_REQUEST + 1))
    remaining = [at(0, 6), at(NEW_PER_REQUEST, 7), at(NEW_PER_REQUEST + 2, 5)]
    assert session.request() == (77, 1, [FetchTopic("", ONE, remaining)], [])
    assert not session.has_changes


def test_sessionless_fetch_lists_all_partitions_in_one_request() -> None:
    session = FetchSessionHandler()
    for number in range(NEW_PER_REQUEST + 3):
        session.add_partition(ONE, at(number, 5))
    session.request()
    assert session.on_response(FetchResponse(session_id=0))
    assert len(session.request().topics[0].partitions) == NEW_PER_REQUEST + 3


def test_later_requests_contain_only_changes() -> None:
    session = established_session((ONE, at(0, 5)), (ONE, at(1, 5)), (TWO, at(0, 5)))
    session.add_partition(ONE, at(1, 9))
    session.add_partition(TWO, at(0, 5))
    session.forget((ONE, 0))
    assert session.request() == (77, 1, [FetchTopic("", ONE, [at(1, 9)])], [ForgottenTopic("", ONE, [0])])
    assert session.on_response(FetchResponse(session_id=77))
    assert session.request() == (77, 2, [], [])


def test_partition_removed_and_readded_between_fetches_is_not_sent_as_forgotten() -> None:
    session = established_session((ONE, at(0, 5)), (ONE, at(1, 5)))
    session.forget((ONE, 0))
    session.add_partition(ONE, at(0, 5))
    assert session.request() == (77, 1, [FetchTopic("", ONE, [at(0, 5)])], [])


def test_without_a_session_every_request_is_a_full_one() -> None:
    session = FetchSessionHandler()
    session.add_partition(ONE, at(0, 5))
    session.request()
    assert session.on_response(FetchResponse(session_id=0))
    assert session.request() == (0, 0, [FetchTopic("", ONE, [at(0, 5)])], [])


def test_reset_sends_a_full_fetch_with_the_old_session_id() -> None:
    session = established_session((ONE, at(0, 5)))
    session.add_partition(ONE, at(0, 6))
    session.request()
    session.reset()
    assert session.request() == (77, 0, [FetchTopic("", ONE, [at(0, 6)])], [])


def test_fetch_session_id_not_found_restarts_the_session_at_epoch_0() -> None:
    session = established_session((ONE, at(0, 5)))
    session.request()
    assert not session.on_response(FetchResponse(error_code=70))
    assert session.request().session_epoch == 0


def test_fetch_response_for_a_partition_is_stale_if_its_fetch_offset_changed_meanwhile() -> None:
    session = established_session((ONE, at(0, 5)))
    session.request()
    assert session.requested((ONE, 0)) == at(0, 5)
    session.add_partition(ONE, at(0, 9))
    assert session.requested((ONE, 0)) is None
    assert session.requested((TWO, 0)) is None


def test_follower_and_leader_agree_on_the_partitions_and_offsets_of_a_fetch_session() -> None:
    ours, theirs = FetchSessionHandler(), FetchSessions(10)

    def fetch() -> dict[tuple[UUID, int], int]:
        session_request = ours.request()
        request = FetchRequest(
            session_id=session_request.session_id,
            session_epoch=session_request.session_epoch,
            topics=session_request.topics,
            forgotten_topics_data=session_request.forgotten,
        )
        plan = theirs.plan(request, by_id=True, is_follower=True, now_ms=0, draw=lambda stop: 41)
        assert ours.on_response(FetchResponse(session_id=plan.session_id))
        return {
            (partition.topic_id, partition.want.partition): partition.want.fetch_offset for partition in plan.partitions
        }

    ours.add_partition(ONE, at(0, 1))
    ours.add_partition(TWO, at(0, 2))
    assert fetch() == {(ONE, 0): 1, (TWO, 0): 2}
    ours.add_partition(ONE, at(0, 5))
    assert fetch() == {(ONE, 0): 5, (TWO, 0): 2}
    ours.forget((TWO, 0))
    ours.add_partition(ONE, at(1, 0))
    assert fetch() == {(ONE, 0): 5, (ONE, 1): 0}
