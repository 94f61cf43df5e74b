"""Tests of ElectLeaders. Source: KIP-183, KIP-460, KIP-966; the error messages are those of Apache Kafka 4.3.1."""

from uuid import UUID

import pytest

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import KAFKA_LOST_DIR, LOST_DIR, NO_LEADER, UNASSIGNED_DIR, DirectoryId, NodeId
from kcli_protocol.messages.elect_leaders import ElectLeadersRequest, PartitionResult, TopicPartitions
from kcli_server.metadata.controller.elect_leaders import elect_leaders, elect_next_leaders, elect_unclean_leaders
from kcli_server.metadata.image import RECOVERING, Image
from kcli_server.metadata.metadata_records import PartitionChangeRecord
from tests.unit.server.metadata.controller.partition_images import (
    NAME,
    ONE,
    TWO,
    ZERO,
    after,
    changed,
    image,
    partition,
)

PREFERRED, UNCLEAN = 0, 1
NOT_NEEDED = (ErrorCode.ELECTION_NOT_NEEDED, "Leader election not needed for topic partition.")
NO_PREFERRED = (ErrorCode.PREFERRED_LEADER_NOT_AVAILABLE, "The preferred leader was not available.")
NOBODY = (ErrorCode.ELIGIBLE_LEADERS_NOT_AVAILABLE, "Eligible topic partition leaders are not available.")
DONE = (ErrorCode.NONE, None)

Rows = list[tuple[str, list[PartitionResult]]]


def elect(
    before: Image, type_: int, *named: tuple[str, list[int]], every: bool = False
) -> tuple[list[PartitionChangeRecord], Rows]:
    requested_topics = None if every else [TopicPartitions(topic, indexes) for topic, indexes in named]
    decision = elect_leaders(before, {}, ElectLeadersRequest(type_, requested_topics))
    results = [(result.topic, list(result.partition_result)) for result in decision.response.replica_election_results]
    return [record for record in decision.records if isinstance(record, PartitionChangeRecord)], results


def elect_single(before: Image, type_: int) -> tuple[list[PartitionChangeRecord], tuple[int, str | None]]:
    records, results = elect(before, type_, (NAME, [0]))
    ((_, (result,)),) = results
    return records, (result.error_code, result.error_message)


def test_elect_next_leader_picks_the_next_isr_member_if_any() -> None:
    def changes(isr: tuple[NodeId, ...], leader: NodeId) -> list[object]:
        return list(elect_next_leaders(image(partition((ZERO, ONE, TWO), isr=isr, leader=leader)), {}, NAME).records)

    assert changes((ZERO, TWO), ZERO) == [changed(leader=TWO)]
    assert changes((ZERO, ONE, TWO), TWO) == [changed(leader=ZERO)]
    assert changes((ONE,), ONE) == []


def test_preferred_election_restores_the_preferred_leader() -> None:
    before = image(partition((ZERO, ONE, TWO), leader=ONE))
    assert elect_single(before, PREFERRED) == ([changed(leader=ZERO)], DONE)


def test_election_is_not_needed_if_the_preferred_replica_leads() -> None:
    before = image(partition((ZERO, ONE, TWO)))
    assert elect_single(before, PREFERRED) == ([], NOT_NEEDED)
    assert elect_single(before, UNCLEAN) == ([], NOT_NEEDED)


def test_an_unclean_election_needs_a_leaderless_partition() -> None:
    assert elect_single(image(partition((ZERO, ONE, TWO), leader=ONE)), UNCLEAN) == ([], NOT_NEEDED)


def test_the_preferred_replica_must_be_in_sync_and_online() -> None:
    out_of_sync = image(partition((ZERO, ONE, TWO), (ONE, TWO)))
    down = image(partition((ZERO, ONE, TWO), (ONE, TWO)), down=[ZERO])
    assert elect_single(out_of_sync, PREFERRED) == ([], NO_PREFERRED)
    assert elect_single(down, PREFERRED) == ([], NO_PREFERRED)


def test_an_unclean_election_chooses_any_online_replica() -> None:
    before = image(partition((ZERO, ONE), (), leader=NO_LEADER, eligible_leader_replicas=(ZERO,)), down=[ZERO])
    records, error = elect_single(before, UNCLEAN)
    assert error == DONE
    assert records == [changed(isr=(ONE,), leader=ONE, leader_recovery_state=RECOVERING, eligible_leader_replicas=())]


def test_an_unclean_election_prefers_an_eligible_replica() -> None:
    before = image(partition((ZERO, ONE, TWO), (), leader=NO_LEADER, eligible_leader_replicas=(TWO,)))
    records, error = elect_single(before, UNCLEAN)
    assert (error, records) == (DONE, [changed(isr=(TWO,), leader=TWO, eligible_leader_replicas=())])


def test_an_unclean_election_without_online_replicas_fails() -> None:
    before = image(partition((ZERO, ONE), (), leader=NO_LEADER, eligible_leader_replicas=(ZERO,)), down=[ZERO, ONE])
    assert elect_single(before, UNCLEAN) == ([], NOBODY)


GONE = DirectoryId(UUID(int=999))  # a directory that the broker no longer has


@pytest.mark.parametrize("elr", [True, False])
def test_sole_replica_with_lost_dir_leads_only_after_unclean_election(elr: bool) -> None:
    isr = () if elr else (ZERO,)
    before = image(partition((ZERO,), isr, leader=NO_LEADER, directories=(GONE,)), elr=elr)
    assert elect_single(before, PREFERRED) == ([], NO_PREFERRED)
    records, error = elect_single(before, UNCLEAN)
    now = after(before, records)
    assert (error, now.leader, now.isr, now.directories) == (DONE, ZERO, (ZERO,), (UNASSIGNED_DIR,))


@pytest.mark.parametrize(
    ("directory", "leader"),
    [(GONE, ZERO), (LOST_DIR, NO_LEADER), (KAFKA_LOST_DIR, NO_LEADER)],
    ids=["gone", "failed", "failed-on-kafka"],
)
def test_automatic_unclean_election_skips_a_replica_whose_log_dir_may_come_back(
    directory: DirectoryId, leader: NodeId
) -> None:
    before = image(
        partition((ZERO,), (), leader=NO_LEADER, directories=(directory,)),
        configs={"unclean.leader.election.enable": "true"},
    )
    assert after(before, elect_unclean_leaders(before, {}).records).leader == leader


def test_a_preferred_election_can_elect_an_eligible_replica_that_is_back() -> None:
    """As in Kafka, any new leader counts as a success, even if the preferred replica is still offline."""
    before = image(partition((ZERO, ONE), (), leader=NO_LEADER, eligible_leader_replicas=(ONE,)), down=[ZERO])
    assert elect_single(before, PREFERRED)[1] == DONE


def test_a_preferred_election_is_never_unclean() -> None:
    before = image(
        partition((ZERO, ONE), (ZERO,), leader=NO_LEADER),
        down=[ZERO],
        elr=False,
        configs={"unclean.leader.election.enable": "true"},
    )
    assert elect_single(before, PREFERRED) == ([], NO_PREFERRED)


def test_elect_leaders_reports_unknown_topics_and_partitions() -> None:
    before = image(partition((ZERO, ONE)))
    unknown = ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
    assert elect(before, PREFERRED, ("absent", [0]), (NAME, [9])) == (
        [],
        [
            ("absent", [PartitionResult(0, unknown, "No such topic as absent")]),
            (NAME, [PartitionResult(9, unknown, f"No such partition as {NAME}-9")]),
        ],
    )


def test_elect_leaders_for_all_omits_partitions_needing_no_election() -> None:
    before = image(
        partition((ZERO, ONE)), partition((ZERO, ONE), leader=ONE), partition((TWO, ONE), (ONE,)), partition((ONE, TWO))
    )
    assert elect(before, PREFERRED, every=True) == (
        [changed(1, leader=ZERO)],
        [(NAME, [PartitionResult(1, *DONE), PartitionResult(2, *NO_PREFERRED)])],
    )


def test_elect_leaders_lists_a_topic_without_elections_as_empty() -> None:
    assert elect(image(partition((ZERO, ONE))), PREFERRED, every=True) == ([], [(NAME, [])])


def test_a_duplicate_partition_is_elected_once() -> None:
    before = image(partition((ZERO, ONE), leader=ONE))
    assert elect(before, PREFERRED, (NAME, [0, 0])) == (
        [changed(leader=ZERO)],
        [(NAME, [PartitionResult(0, *DONE), PartitionResult(0, *DONE)])],
    )


def test_an_unknown_election_type_is_rejected() -> None:
    with pytest.raises(Rejected) as caught:
        elect(image(), 7, (NAME, [0]))
    assert (caught.value.code, caught.value.message) == (ErrorCode.INVALID_REQUEST, "Unknown election type 7")


def test_too_many_elections_at_once_are_rejected(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("kcli_server.metadata.controller.elect_leaders.MAX_RECORDS_PER_REQUEST", 1)
    before = image(partition((ZERO, ONE), leader=ONE), partition((ZERO, ONE), leader=ONE))
    with pytest.raises(Rejected) as caught:
        elect(before, PREFERRED, every=True)
    assert caught.value.code == ErrorCode.POLICY_VIOLATION
