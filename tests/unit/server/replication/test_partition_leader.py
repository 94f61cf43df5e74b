"""The leader's core: which replicas are in sync, how much is committed."""

from random import Random
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from kcli_protocol.ids import LeaderEpoch, NodeId
from kcli_server.replication.fetch_sessions import FetchSession
from kcli_server.replication.partition_leader import HwAdvanced, PartitionLeader, ProposeIsr
from tests.support.thorough import seeds

ONE, TWO, THREE, FOUR = map(NodeId, (1, 2, 3, 4))


def leader(
    isr: set[NodeId],
    replicas: tuple[NodeId, ...] = (ONE, TWO, THREE),
    leo: int = 0,
    hw: int = 0,
    **overrides: Any,
) -> PartitionLeader:
    options = {"partition_epoch": 7, "min_isr": 1, "max_lag_ms": 100, "now_ms": 0} | overrides
    return PartitionLeader(ONE, LeaderEpoch(5), replicas, frozenset(isr), leo=leo, hw=hw, **options)


def test_high_watermark_advances_on_append_if_the_leader_is_the_only_replica() -> None:
    assert leader({ONE}, (ONE,)).appended(10) == (HwAdvanced(10),)


def test_hw_is_the_smallest_leo_of_the_isr() -> None:
    p = leader({ONE, TWO, THREE})
    p.appended(10)
    assert p.fetched(TWO, 10, now_ms=1) == ()
    assert p.fetched(THREE, 6, now_ms=1) == (HwAdvanced(6),)


def test_hw_does_not_wait_for_a_replica_outside_the_isr() -> None:
    p = leader({ONE, TWO})
    p.appended(10)
    assert p.fetched(TWO, 10, now_ms=1) == (HwAdvanced(10),)


def test_hw_waits_for_a_replica_whose_expansion_is_in_flight() -> None:
    """KIP-497: the controller may already count the replica in the ISR, so records it lacks are not committed."""
    p = leader({ONE, TWO})
    assert p.fetched(THREE, 0, now_ms=1) == (ProposeIsr(frozenset({ONE, TWO, THREE}), 7),)
    p.appended(10)
    assert p.fetched(TWO, 10, now_ms=2) == ()
    assert p.fetched(THREE, 10, now_ms=3) == (HwAdvanced(10),)


def test_rejected_isr_expansion_no_longer_holds_back_the_hw() -> None:
    p = leader({ONE, TWO})
    p.fetched(THREE, 0, now_ms=1)
    p.appended(10)
    p.fetched(TWO, 10, now_ms=2)
    assert p.proposal_rejected() == (HwAdvanced(10),)


def test_hw_never_decreases() -> None:
    p = leader({ONE, TWO})
    p.appended(10)
    p.fetched(TWO, 10, now_ms=1)
    assert p.fetched(TWO, 4, now_ms=2) == ()
    assert p.hw == 10


def test_hw_does_not_advance_while_the_isr_is_below_min_insync_replicas() -> None:
    """KIP-966: records on fewer replicas than min.insync.replicas are not committed."""
    p = leader({ONE}, min_isr=2)
    assert p.appended(10) == ()
    assert p.below_min_isr
    assert p.registered((ONE, TWO, THREE), frozenset({ONE, TWO}), 8, now_ms=1) == ()
    assert p.fetched(TWO, 10, now_ms=2) == (HwAdvanced(10),)


def test_min_insync_replicas_is_limited_by_the_number_of_replicas() -> None:
    p = leader({ONE}, (ONE,), min_isr=2)
    assert not p.below_min_isr
    assert p.appended(3) == (HwAdvanced(3),)


def test_lowering_min_insync_replicas_advances_the_hw() -> None:
    p = leader({ONE}, min_isr=2)
    p.appended(10)
    assert p.min_isr_set(1) == (HwAdvanced(10),)


def test_replica_joins_the_isr_only_after_reaching_hw_and_epoch_start() -> None:
    """KIP-966 and before: below the epoch start offset, the replica may lack records that the last leader committed."""
    p = leader({ONE, TWO}, leo=10, hw=4)
    assert p.fetched(THREE, 9, now_ms=1) == ()
    assert p.fetched(THREE, 10, now_ms=2) == (ProposeIsr(frozenset({ONE, TWO, THREE}), 7),)


def test_only_one_isr_change_is_in_flight_at_a_time() -> None:
    p = leader({ONE})
    assert p.fetched(TWO, 0, now_ms=1) == (ProposeIsr(frozenset({ONE, TWO}), 7),)
    p.proposal_sent()
    assert p.fetched(THREE, 0, now_ms=1) == ()
    p.registered((ONE, TWO, THREE), frozenset({ONE, TWO}), 8, now_ms=2)
    assert p.fetched(THREE, 0, now_ms=3) == (ProposeIsr(frozenset({ONE, TWO, THREE}), 8),)


def test_replica_is_added_to_an_isr_expansion_that_is_not_yet_sent() -> None:
    p = leader({ONE})
    p.fetched(TWO, 0, now_ms=1)
    assert p.fetched(THREE, 0, now_ms=1) == (ProposeIsr(frozenset({ONE, TWO, THREE}), 7),)
    assert p.maximal_isr == {ONE, TWO, THREE}


def test_caught_up_replica_may_idle_while_an_isr_change_is_in_flight() -> None:
    """With thousands of partitions, proposals take a while: the waiting replicas would be checked again and again."""
    p, session = leader({ONE}), FetchSession(7, by_id=True, is_follower=True, created_ms=0, used_ms=0)
    p.fetched(TWO, 0, now_ms=1, broker_epoch=1)
    p.proposal_sent()
    p.fetched(THREE, 0, now_ms=1, broker_epoch=1)
    assert p.start_rest(THREE, session)
    p.registered((ONE, TWO, THREE), frozenset({ONE, TWO}), 8, now_ms=3)
    p.end_rest(THREE)
    assert not p.start_rest(THREE, session), "now it can join"


def test_removal_is_proposed_for_a_replica_that_lags_too_long() -> None:
    p = leader({ONE, TWO, THREE})
    p.appended(10)
    p.fetched(TWO, 10, now_ms=50)
    assert p.ticked(now_ms=100) == ()
    assert p.ticked(now_ms=101) == (ProposeIsr(frozenset({ONE, TWO}), 7),)


def test_replica_at_the_log_end_offset_is_never_removed_from_the_isr() -> None:
    p = leader({ONE, TWO, THREE})
    assert p.ticked(now_ms=10_000) == ()


def test_replica_that_reaches_the_leo_of_its_previous_fetch_stays_in_the_isr() -> None:
    """Under steady load the replica is never at the LEO, and is in sync nevertheless."""
    p = leader({ONE, TWO}, (ONE, TWO))
    for now_ms in range(0, 1_000, 50):
        p.appended(p.leo + 10)
        p.fetched(TWO, p.leo - 10, now_ms)
        assert p.ticked(now_ms) == ()


def test_a_replica_that_just_joined_is_not_removed_at_the_next_tick() -> None:
    p = leader({ONE}, (ONE, TWO), leo=10, hw=10)
    p.appended(20)
    p.fetched(TWO, 10, now_ms=900)
    p.fetched(TWO, 20, now_ms=1_000)
    p.registered((ONE, TWO), frozenset({ONE, TWO}), 8, now_ms=1_001)
    p.appended(30)
    assert p.ticked(now_ms=1_050) == ()


def test_an_older_partition_epoch_is_ignored() -> None:
    p = leader({ONE, TWO})
    assert p.registered((ONE, TWO, THREE), frozenset({ONE}), 7, now_ms=1) == ()
    assert p.isr == {ONE, TWO}


def test_a_fetch_of_a_node_without_a_replica_changes_nothing() -> None:
    p = leader({ONE}, (ONE,))
    assert p.fetched(FOUR, 5, now_ms=1) == ()
    assert not p.is_current_replica(FOUR)


def test_newly_assigned_replica_is_tracked_and_can_join_the_isr() -> None:
    p = leader({ONE}, (ONE,), leo=3, hw=3)
    p.registered((ONE, FOUR), frozenset({ONE}), 8, now_ms=1)
    assert p.fetched(FOUR, 3, now_ms=2) == (ProposeIsr(frozenset({ONE, FOUR}), 8),)
    assert p.is_current_replica(FOUR)


def test_a_new_leader_is_caught_up_once_the_hw_reaches_the_start_of_its_epoch() -> None:
    """KIP-207."""
    p = leader({ONE, TWO}, leo=10, hw=4)
    assert not p.caught_up
    p.fetched(TWO, 10, now_ms=1)
    assert p.caught_up


@given(st.lists(st.tuples(st.sampled_from(["append", TWO, THREE]), st.integers(0, 20)), max_size=40))
def test_hw_is_the_largest_offset_that_every_isr_member_has_reached(steps: list[tuple[Any, int]]) -> None:
    """The expected result: with a fixed ISR, the HW is the largest offset that all replicas have reached."""
    p, ends, hw = leader({ONE, TWO, THREE}, max_lag_ms=10**9), {TWO: 0, THREE: 0}, 0
    for step, n in steps:
        if step == "append":
            p.appended(p.leo + n)
        else:
            ends[step] = min(n, p.leo)
            p.fetched(step, ends[step], now_ms=1)
        hw = max(hw, min(p.leo, *ends.values()))
        assert p.hw == hw


@pytest.mark.parametrize("seed", seeds(10, thorough=500))
def test_the_hw_never_passes_a_member_of_the_committed_isr(seed: int) -> None:
    """The controller may elect any member. It commits a proposal at any time, and the leader learns of that later."""
    rng = Random(seed)
    replicas = (ONE, TWO, THREE, FOUR)
    partition = leader({*replicas}, replicas, min_isr=rng.randint(1, 2))
    log_ends = dict.fromkeys(replicas, 0)
    committed_isr, proposal = partition.isr, None
    now_ms = 0
    for _ in range(500):
        now_ms += rng.randrange(30)
        effects: tuple[HwAdvanced | ProposeIsr, ...] = ()
        match rng.choice(["append", "fetch", "fetch", "tick", "commit", "respond"]):
            case "append":
                log_ends[ONE] += rng.randint(1, 5)
                effects = partition.appended(log_ends[ONE])
            case "fetch":
                follower = rng.choice(replicas[1:])
                log_ends[follower] = rng.choice([log_ends[ONE], rng.randint(log_ends[follower], log_ends[ONE])])
                effects = partition.fetched(follower, log_ends[follower], now_ms)
            case "tick":
                effects = partition.ticked(now_ms)
            case "commit" if proposal:
                partition.proposal_sent()
                committed_isr = proposal
            case "respond" if proposal:
                if committed_isr == proposal:
                    effects = partition.registered(replicas, proposal, partition.partition_epoch + 1, now_ms)
                else:
                    effects = partition.proposal_rejected()
                proposal = None
        proposal = next((effect.isr for effect in effects if isinstance(effect, ProposeIsr)), proposal)
        assert partition.hw <= min(log_ends[replica] for replica in committed_isr)
    assert partition.hw > 0
