"""Unclean recovery. Source: KIP-966, part 2. The tested module's docstring lists the differences."""

from dataclasses import replace
from uuid import UUID

import pytest

from kcli_protocol.ids import NO_LEADER, BrokerEpoch, DirectoryId, LeaderEpoch, NodeId, TopicId
from kcli_server.metadata import metadata_records as r
from kcli_server.metadata.controller import unclean_recovery
from kcli_server.metadata.controller.leader_election import is_lost
from kcli_server.metadata.controller.unclean_recovery import (
    ChosenLeader,
    LogEnd,
    ReplicaLogEnds,
    choose_leader,
    is_comparison_due,
)
from kcli_server.metadata.image import RECOVERING, Broker, Image, Partition, Topic

A, B, C = map(NodeId, (1, 2, 3))
TOPIC, DIR = TopicId(UUID(int=501)), DirectoryId(UUID(int=601))
LOST = Partition((A, B, C), (), NO_LEADER, LeaderEpoch(3), 7, (DIR,) * 3, last_known_elr=(A,))
SHORT, LONG, LATER = LogEnd(2, 10), LogEnd(2, 20), LogEnd(3, 5)


def image(*up: NodeId, partition: Partition = LOST) -> Image:
    brokers = {
        node: Broker(node, BrokerEpoch(40 + node), UUID(int=node), (), (), None, node not in up, False, (DIR,))
        for node in (A, B, C)
    }
    topic = Topic("t", TOPIC, {0: partition})
    return Image(brokers=brokers, topics={"t": topic}, topic_names={TOPIC: "t"})


def test_a_partition_needs_recovery_without_isr_and_eligible_replicas() -> None:
    assert is_lost(LOST)
    assert not is_lost(replace(LOST, leader=A, isr=(A,)))
    assert not is_lost(replace(LOST, isr=(A,)))
    assert not is_lost(replace(LOST, elr=(B,)))
    assert not is_lost(replace(LOST, replicas=(A,))), "there is nothing to compare"


@pytest.mark.parametrize(
    ("up", "waited_ms", "due"),
    [
        ((A, B, C), None, True),
        ((A, B, C), 0, True),
        ((A, B), 99, False),
        ((A, B), 100, True),
        ((A,), 100, True),
        ((B, C), None, False),
    ],
)
def test_recovery_waits_for_more_replicas_until_the_timeout(
    up: tuple[NodeId, ...], waited_ms: int | None, due: bool
) -> None:
    assert is_comparison_due(image(*up), LOST, waited_ms, 100) is due


def test_last_known_leader_counts_as_live_only_if_its_broker_and_log_dir_are_online() -> None:
    assert unclean_recovery.is_last_leader_live(image(A), LOST)
    assert not unclean_recovery.is_last_leader_live(image(B, C), LOST)
    assert not unclean_recovery.is_last_leader_live(
        image(A), replace(LOST, directories=(DirectoryId(UUID(int=9999)), DIR, DIR))
    )
    assert not unclean_recovery.is_last_leader_live(image(A, B, C), replace(LOST, last_known_elr=()))


@pytest.mark.parametrize(
    ("ends", "leader"),
    [
        ({A: SHORT, B: LONG, C: SHORT}, B),
        ({A: LONG, B: LATER, C: LONG}, B),
        ({A: SHORT, B: LONG, C: LONG}, B),
        ({B: SHORT, C: LATER}, C),
        ({A: LogEnd(-1, 0), B: LogEnd(-1, 0)}, A),
    ],
    ids=["longer", "later epoch", "equal: first in order", "without the last leader", "empty"],
)
def test_the_replica_with_the_longest_log_is_chosen(ends: dict[NodeId, LogEnd], leader: NodeId) -> None:
    assert choose_leader(LOST, ReplicaLogEnds(ends), late=False) == leader


def test_unclean_recovery_chooses_the_preferred_replica_if_logs_are_equally_long() -> None:
    """After a power failure, the last known leader may merely be the last broker that restarted."""
    assert (
        choose_leader(replace(LOST, last_known_elr=(C,)), ReplicaLogEnds({A: LONG, B: LONG, C: LONG}), late=False) == A
    )


def test_recovery_waits_for_missing_responses_until_the_timeout() -> None:
    log_ends = ReplicaLogEnds({A: SHORT}, missing=True)
    assert choose_leader(LOST, log_ends, late=False) is None
    assert choose_leader(LOST, log_ends, late=True) == A
    assert choose_leader(LOST, ReplicaLogEnds({}, missing=True), late=True) is None


def test_brokers_that_cannot_report_log_ends_do_not_block_the_election() -> None:
    """With Apache Kafka brokers, the last known leader is elected as in Kafka.

    Other Apache Kafka brokers are not compared.
    """
    assert choose_leader(LOST, ReplicaLogEnds({B: LONG, C: SHORT}, frozenset({A})), late=False) == A
    assert choose_leader(LOST, ReplicaLogEnds({A: SHORT, C: LONG}, frozenset({B})), late=False) == C
    assert choose_leader(LOST, ReplicaLogEnds({}, frozenset({B, C})), late=True) is None


def test_chosen_replica_becomes_leader_and_sole_isr_in_recovering_state() -> None:
    choices = {(TOPIC, 0): ChosenLeader(B, BrokerEpoch(42), 7)}
    assert unclean_recovery.elect_chosen_leaders(image(A, B, C), {}, choices).records == (
        r.PartitionChangeRecord(0, TOPIC, (B,), B, leader_recovery_state=RECOVERING, last_known_elr=()),
    )


@pytest.mark.parametrize(
    ("now", "choice"),
    [
        (image(A, C), ChosenLeader(B, BrokerEpoch(42), 7)),
        (image(A, B, C), ChosenLeader(B, BrokerEpoch(41), 7)),
        (image(A, B, C), ChosenLeader(B, BrokerEpoch(42), 6)),
        (image(A, B, C, partition=replace(LOST, leader=C, isr=(C,))), ChosenLeader(B, BrokerEpoch(42), 7)),
        (image(A, B, C, partition=replace(LOST, elr=(C,))), ChosenLeader(B, BrokerEpoch(42), 7)),
        (Image(), ChosenLeader(B, BrokerEpoch(42), 7)),
    ],
    ids=["gone again", "restarted since", "changed since", "has a leader", "somebody is eligible", "deleted"],
)
def test_outdated_unclean_recovery_choice_elects_no_leader(now: Image, choice: ChosenLeader) -> None:
    assert unclean_recovery.elect_chosen_leaders(now, {}, {(TOPIC, 0): choice}).records == ()
