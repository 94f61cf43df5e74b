"""Tests of reassignments. Source: KIP-455, KIP-860, KIP-858; messages and completion rule as in Apache Kafka 4.3.1."""

from typing import Any

from kcli_protocol.errors import ErrorCode
from kcli_protocol.ids import NO_LEADER, NodeId
from kcli_protocol.messages.alter_partition_reassignments import (
    AlterPartitionReassignmentsRequest,
    ReassignablePartition,
    ReassignablePartitionResponse,
    ReassignableTopic,
)
from kcli_protocol.messages.list_partition_reassignments import (
    OngoingPartitionReassignment,
    OngoingTopicReassignment,
)
from kcli_server.metadata import metadata_records as r
from kcli_server.metadata.controller import brokers, reassignments
from kcli_server.metadata.delta import apply_records
from kcli_server.metadata.image import RECOVERED, Image
from tests.support.server_parts.partition_moves import BAD, DONE, cancelled, listed, move, moved, synced
from tests.unit.server.metadata.controller.partition_images import (
    FIVE,
    FOUR,
    NAME,
    ONE,
    THREE,
    TWO,
    ZERO,
    after,
    changed,
    directory,
    image,
    partition,
)

UNKNOWN = ErrorCode.UNKNOWN_TOPIC_OR_PARTITION


def dirs(*replicas: NodeId) -> tuple[Any, ...]:
    return tuple(map(directory, replicas))


# -- progress and completion


def test_a_reassignment_starts_by_adding_replicas() -> None:
    before = image(partition((ZERO, ONE, TWO)))
    assert move(before, [TWO, THREE, FOUR]) == (
        [
            changed(
                replicas=(TWO, THREE, FOUR, ZERO, ONE),
                adding_replicas=(THREE, FOUR),
                removing_replicas=(ZERO, ONE),
                directories=dirs(TWO, THREE, FOUR, ZERO, ONE),
            )
        ],
        DONE,
    )


def test_a_reassignment_ends_when_all_added_replicas_are_in_sync() -> None:
    before = moved(image(partition((ZERO, ONE, TWO))), TWO, THREE, FOUR)
    assert synced(before, ZERO, ONE, TWO, THREE) == [changed(isr=(ZERO, ONE, TWO, THREE))]
    assert synced(before, ZERO, TWO, THREE, FOUR) == [
        changed(
            isr=(TWO, THREE, FOUR),
            leader=TWO,
            replicas=(TWO, THREE, FOUR),
            adding_replicas=(),
            removing_replicas=(),
            directories=dirs(TWO, THREE, FOUR),
        )
    ]


def test_completing_a_reassignment_bumps_the_epoch_of_a_kept_leader() -> None:
    before = moved(image(partition((ZERO, ONE))), ZERO, TWO)
    (record,) = synced(before, ZERO, TWO)
    assert isinstance(record, r.PartitionChangeRecord)
    assert (record.leader, record.isr, record.replicas) == (ZERO, (ZERO, TWO), (ZERO, TWO))
    assert after(before, [record]).leader_epoch == before.topics[NAME].partitions[0].leader_epoch + 1


def test_starting_a_reassignment_keeps_the_leader_and_its_epoch() -> None:
    before = image(partition((ZERO, ONE)))
    now = moved(before, TWO, THREE).topics[NAME].partitions[0]
    assert (now.leader, now.leader_epoch, now.isr) == (ZERO, 3, (ZERO, ONE))


def test_reassignment_completes_though_a_kept_replica_is_out_of_sync() -> None:
    """As in Kafka, a reassignment waits for the kept replicas only if it removes more replicas than it adds."""
    before = moved(image(partition((ZERO, ONE, TWO), (ZERO, ONE))), ZERO, TWO, THREE)
    (record,) = synced(before, ZERO, THREE)
    assert after(before, [record]).replicas == (ZERO, TWO, THREE)


def test_lowering_the_replication_factor_waits_for_all_kept_replicas() -> None:
    before = moved(image(partition((ZERO, ONE, TWO), (ZERO, ONE))), ONE, TWO)
    assert before.topics[NAME].partitions[0].removing_replicas == (ZERO,)
    assert synced(before, ZERO, ONE) == []
    (record,) = synced(before, ZERO, ONE, TWO)
    assert after(before, [record]).replicas == (ONE, TWO)


def test_reassignment_that_only_removes_replicas_completes_if_in_sync() -> None:
    before = image(partition((ZERO, ONE, TWO)))
    now = moved(before, ONE, TWO).topics[NAME].partitions[0]
    assert (now.replicas, now.isr, now.leader, now.removing_replicas) == ((ONE, TWO), (ONE, TWO), ONE, ())


def test_a_new_replica_order_applies_at_once_and_keeps_the_leader() -> None:
    before = image(partition((ZERO, ONE)))
    assert move(before, [ONE, ZERO]) == ([changed(replicas=(ONE, ZERO), directories=dirs(ONE, ZERO))], DONE)


def test_reassigning_to_the_current_replicas_changes_nothing() -> None:
    assert move(image(partition((ZERO, ONE))), [ZERO, ONE]) == ([], DONE)
    moving = moved(image(partition((ZERO, ONE))), TWO, THREE)
    assert move(moving, [TWO, THREE]) == ([], DONE)


def test_a_reassignment_away_from_offline_brokers_ends_without_them() -> None:
    before = moved(image(partition((ZERO, ONE), (ONE,)), down=[ZERO]), ONE, TWO)
    (record,) = synced(before, ONE, TWO)
    assert after(before, [record]).replicas == (ONE, TWO)


def test_a_fenced_broker_can_be_a_reassignment_target() -> None:
    before = moved(image(partition((ZERO, ONE)), down=[FIVE]), ZERO, FIVE)
    assert before.topics[NAME].partitions[0].adding_replicas == (FIVE,)


def test_fencing_a_removing_replica_does_not_complete_the_reassignment() -> None:
    before = moved(image(partition((ZERO, ONE))), TWO, THREE)
    records = brokers.fence_broker(before, {}, ZERO).records
    now = after(before, records)
    assert (now.leader, now.isr, now.adding_replicas, now.removing_replicas) == (ONE, (ONE,), (TWO, THREE), (ZERO, ONE))


def test_removed_replicas_are_not_in_the_elr_after_a_reassignment() -> None:
    before = moved(image(partition((ZERO, ONE, TWO)), configs={"min.insync.replicas": "3"}), THREE)
    (record,) = synced(before, ZERO, ONE, TWO, THREE)
    now = after(before, [record])
    assert (now.replicas, now.isr, now.elr) == ((THREE,), (THREE,), ())


# -- cancellation


def test_cancelling_a_reassignment_removes_the_added_replicas() -> None:
    before = moved(image(partition((ZERO, ONE, TWO))), TWO, THREE, FOUR)
    before = apply_records(before, synced(before, ZERO, ONE, TWO, THREE))
    now = cancelled(before).topics[NAME].partitions[0]
    assert (now.replicas, now.isr, now.leader) == ((TWO, ZERO, ONE), (ZERO, ONE, TWO), ZERO)
    assert (now.adding_replicas, now.removing_replicas) == ((), ())
    assert now.directories == dirs(TWO, ZERO, ONE)


def test_cancelling_a_reassignment_replaces_an_added_leader() -> None:
    before = image(
        partition((TWO, THREE, ZERO, ONE), (TWO, ONE), adding_replicas=(TWO, THREE), removing_replicas=(ZERO, ONE))
    )
    now = cancelled(before).topics[NAME].partitions[0]
    assert (now.replicas, now.isr, now.leader) == ((ZERO, ONE), (ONE,), ONE)


def only_added_in_sync(**more: Any) -> Image:
    moving = partition((TWO, THREE, ZERO, ONE), (TWO,), adding_replicas=(TWO, THREE), removing_replicas=(ZERO, ONE))
    return image(moving, **more)


def test_a_reassignment_with_only_added_replicas_in_sync_cannot_be_cancelled() -> None:
    assert move(only_added_in_sync(), None) == (
        [],
        (
            BAD,
            f"Unable to revert partition assignment for {NAME}:0 because it would require an unclean leader election.",
        ),
    )


def test_unclean_reassignment_cancel_works_if_unclean_election_enabled() -> None:
    now = cancelled(only_added_in_sync(configs={"unclean.leader.election.enable": "true"})).topics[NAME].partitions[0]
    assert (now.replicas, now.isr, now.leader) == ((ZERO, ONE), (ZERO,), ZERO)
    assert now.leader_recovery_state == RECOVERED


def test_canceling_a_reassignment_keeps_a_leaderless_partitions_elr() -> None:
    before = image(
        partition(
            (TWO, ZERO, ONE),
            (),
            leader=NO_LEADER,
            adding_replicas=(TWO,),
            removing_replicas=(ZERO,),
            eligible_leader_replicas=(ONE,),
        ),
        down=[ONE],
    )
    now = cancelled(before).topics[NAME].partitions[0]
    assert (now.replicas, now.isr, now.elr, now.leader) == ((ZERO, ONE), (), (ONE,), NO_LEADER)


def test_cancel_without_reassignment_gives_no_reassignment_in_progress() -> None:
    assert move(image(partition((ZERO, ONE))), None) == (
        [],
        (ErrorCode.NO_REASSIGNMENT_IN_PROGRESS, None),
    )


def test_a_reassignment_never_causes_an_unclean_election() -> None:
    """This holds even if unclean elections are enabled: only that config or a command causes an unclean election."""
    before = image(
        partition((ZERO, ONE), (), leader=NO_LEADER, eligible_leader_replicas=(ZERO,)),
        down=[ZERO],
        configs={"unclean.leader.election.enable": "true"},
    )
    now = moved(before, ONE, TWO).topics[NAME].partitions[0]
    assert (now.leader, now.isr, now.elr) == (NO_LEADER, (), (ZERO,))


def test_a_removed_last_known_leader_does_not_lead_again() -> None:
    lost = partition((ONE,), (), leader=NO_LEADER, last_known_elr=(ZERO,))
    before = image(lost, down=[ONE])
    records, error = move(before, [ONE, TWO])
    assert error == DONE
    assert after(before, records).leader == NO_LEADER


# -- a new reassignment over a running one


def test_second_reassignment_treats_replicas_added_by_the_first_as_original_replicas() -> None:
    """Apache Kafka 4.4.0: ReplicationControlManager.changePartitionReassignment."""
    before = moved(moved(image(partition((ZERO, ONE))), TWO, THREE), THREE, FOUR)
    now = before.topics[NAME].partitions[0]
    assert now.replicas == (THREE, FOUR, ZERO, ONE, TWO)
    assert (now.adding_replicas, now.removing_replicas) == ((FOUR,), (ZERO, ONE, TWO))
    back = cancelled(before).topics[NAME].partitions[0]
    assert (back.replicas, back.adding_replicas, back.removing_replicas) == ((THREE, ZERO, ONE, TWO), (), ())


def test_reassigning_back_to_the_original_replicas_stays_pending_until_it_is_canceled() -> None:
    before = moved(moved(image(partition((ZERO, ONE))), TWO, THREE), ZERO, ONE)
    now = before.topics[NAME].partitions[0]
    assert (now.replicas, now.adding_replicas, now.removing_replicas) == ((0, 1, 2, 3), (TWO, THREE), (TWO, THREE))
    assert cancelled(before).topics[NAME].partitions[0].replicas == (ZERO, ONE)


def test_second_reassignment_that_removes_no_replica_keeps_the_pending_removals() -> None:
    before = moved(moved(image(partition((ZERO, ONE))), ZERO, THREE), ZERO, ONE, THREE)
    now = before.topics[NAME].partitions[0]
    assert (now.replicas, now.adding_replicas, now.removing_replicas) == ((ZERO, ONE, THREE), (THREE,), (ONE,))


def test_second_reassignment_does_not_drop_the_only_in_sync_replica() -> None:
    now = moved(only_added_in_sync(), FOUR, FIVE).topics[NAME].partitions[0]
    assert (now.replicas, now.isr, now.leader) == ((FOUR, FIVE, ZERO, ONE, TWO, THREE), (TWO,), TWO)
    assert (now.adding_replicas, now.removing_replicas) == ((FOUR, FIVE), (ZERO, ONE, TWO, THREE))


# -- what is rejected


def test_reassignment_reports_unknown_topics_and_partitions() -> None:
    before = image(partition((ZERO, ONE)))
    assert move(before, [ONE], topic="absent") == ([], (UNKNOWN, "Unable to find a topic named absent."))
    assert move(before, [ONE], index=5) == ([], (UNKNOWN, f"Unable to find partition {NAME}:5."))


def test_replicas_must_be_registered_brokers_without_duplicates() -> None:
    before = image(partition((ZERO, ONE)))
    message = "The manual partition assignment includes"
    assert move(before, []) == ([], (BAD, f"{message} an empty replica list."))
    assert move(before, [ONE, ONE]) == ([], (BAD, f"{message} the broker 1 more than once."))
    assert move(before, [ONE, 9]) == ([], (BAD, f"{message} broker 9, but no such broker is registered."))


def test_the_replication_factor_changes_only_if_the_request_allows_it() -> None:
    """KIP-860."""
    factor = ErrorCode.INVALID_REPLICATION_FACTOR
    before = image(partition((ZERO, ONE)))
    assert move(before, [ZERO], factor=False) == ([], (factor, "The replication factor is changed from 2 to 1"))
    assert move(before, [TWO, THREE], factor=False)[1] == DONE
    growing = moved(before, TWO, THREE, FOUR)
    assert move(growing, [ZERO, ONE], factor=False)[1] == (factor, "The replication factor is changed from 3 to 2")
    assert move(growing, [ZERO, ONE, FIVE], factor=False)[1] == DONE


def test_reassignment_has_per_partition_results_and_last_duplicate_wins() -> None:
    before = image(partition((ZERO, ONE)), partition((ZERO, ONE)))
    partitions = [
        ReassignablePartition(0, [TWO, THREE]),
        ReassignablePartition(7, [TWO]),
        ReassignablePartition(1, [ONE, TWO]),
        ReassignablePartition(0, None),
    ]
    decision = reassignments.alter_reassignments(
        before, {}, AlterPartitionReassignmentsRequest(topics=[ReassignableTopic(NAME, partitions)])
    )
    assert decision.response.responses[0].partitions == [
        ReassignablePartitionResponse(0, *DONE),
        ReassignablePartitionResponse(7, UNKNOWN, f"Unable to find partition {NAME}:7."),
        ReassignablePartitionResponse(1, *DONE),
        ReassignablePartitionResponse(0, *DONE),
    ]
    assert after(before, decision.records, 0).replicas == (ZERO, ONE)
    assert after(before, decision.records, 1).replicas == (ONE, TWO, ZERO)


# -- the list


def test_list_partition_reassignments_shows_those_in_progress() -> None:
    now = moved(image(partition((ZERO, ONE)), partition((ZERO, ONE))), ONE, TWO)
    expected = [OngoingTopicReassignment(NAME, [OngoingPartitionReassignment(0, (ONE, TWO, ZERO), (TWO,), (ZERO,))])]
    assert listed(now, every=True) == expected
    assert listed(now, (NAME, [0, 1, 9]), ("absent", [0])) == expected
    assert listed(now, (NAME, [1])) == []
    assert listed(cancelled(now), every=True) == []
