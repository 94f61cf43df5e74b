"""What must hold for every decision of the guard. The checks return their number of cases, or raise AssertionError."""

from functools import lru_cache
from itertools import product
from typing import NamedTuple

from tests.campaigns.reassignments.every_state.controllers import (
    CANCEL,
    NOBODY,
    KRaft,
    State,
    ZooKeeper,
    healthy_steps,
    reachable_states,
    subsets,
)
from tests.campaigns.reassignments.every_state.decisions import Decision, decisions, passes_dry_run, view_of


class Case(NamedTuple):
    """A request in a state. The `crashed` brokers are dead, but not fenced yet."""

    controller: KRaft | ZooKeeper
    state: State
    crashed: frozenset
    target: frozenset

    def __str__(self):
        request = "a cancellation" if self.target == CANCEL else f"the target {sorted(self.target)}"
        return f"{request} with {self.state}, crashed {sorted(self.crashed)}, on {self.controller}"

    @property
    def live_isr(self):
        return self.state.online_isr - self.crashed


def check_states(controller, brokers, states):
    """Check every request in these states, after the crash of any set of brokers."""
    count = 0
    for state in states:
        view = view_of(controller, brokers, described=state, listed=state)
        # If the whole ISR has crashed, the fencing leads to an offline state, which is checked by itself.
        crashes = [crashed for crashed in subsets(view.alive) if state.online_isr - crashed] or [NOBODY]
        for crashed, target in product(crashes, subsets(brokers)):
            count += 1
            case = Case(controller, state, crashed, target)
            for decision in decisions(view, crashed, target):
                _check_decision(case, decision)
                assert crashed or passes_dry_run(view, target) == decision.is_sent, f"a dry run mispredicts {case}"
    return count


def _check_decision(case, decision):
    if not case.live_isr:
        assert decision.is_sent != _abandons_last_isr(case), f"the partition is offline, and the guard misjudges {case}"
    elif decision.is_sent:
        assert _keeps_live_replica(case, decision.fenced_first), f"all live in-sync replicas are deleted by {case}"
        assert not _shrinks_onto_crashed(case, decision.fenced_first), f"the guard does not wait before {case}"
    elif not _may_abandon_leader(case):
        is_rejected_by_kafka = case.controller.request(case.state, case.target) == [case.state]
        assert is_rejected_by_kafka or not _keeps_live_replica(case, NOBODY), f"the guard needlessly rejects {case}"


def _abandons_last_isr(case):
    """Whether the request would at once leave an offline partition without any replica of its last ISR."""
    state = case.state
    is_immediate = case.target == CANCEL or isinstance(case.controller, ZooKeeper)
    return state.is_moving and is_immediate and state.isr <= state.adding - case.target


def _may_abandon_leader(case):
    """Whether a new replica has to lead, and ZooKeeper's controller may delete it for a target that is not in sync."""
    state = case.state
    is_abandoned = case.live_isr <= state.adding and state.online_isr & state.adding - case.target
    return isinstance(case.controller, ZooKeeper) and is_abandoned and not case.target <= case.live_isr


def _keeps_live_replica(case, fenced_first):
    """Whether a live replica is still in sync after the request, when the other crashed brokers are fenced too."""
    controller = case.controller
    return all(
        final.online_isr & case.live_isr
        for before in _after_fencing(controller, case.state, fenced_first)
        for after in controller.request(before, case.target)
        for final in _after_fencing(controller, after, case.crashed & after.isr)
    )


def _shrinks_onto_crashed(case, fenced_first):
    """Whether a new target has fewer replicas than are in sync, and one of them only seems to be in sync."""
    isr = case.state.isr - fenced_first
    target = case.target or case.state.original
    return case.target != case.state.target and len(target) < len(isr) and bool(target & isr & case.crashed)


@lru_cache(maxsize=100_000)
def _after_fencing(controller, state, brokers):
    """Return the states after these brokers were fenced, in any order."""
    if not brokers:
        return {state}
    return {
        final
        for broker in brokers
        for following in controller.fence(state, broker)
        for final in _after_fencing(controller, following, brokers - {broker})
    }


def check_healthy_cluster(controller, brokers):
    """Check that no request is rejected or delayed without a failure, even if one read is a step behind the other."""
    views = {
        view_of(controller, brokers, described=described, listed=listed)
        for old in reachable_states(controller, brokers, healthy_steps)
        for new in healthy_steps(controller, old, brokers)
        for described, listed in ((old, old), (old, new), (new, old))
    }
    for view, target in product(views, subsets(brokers)):
        is_unhindered = decisions(view, NOBODY, target) == {Decision(is_sent=True)} and passes_dry_run(view, target)
        assert is_unhindered, f"the guard hinders the target {sorted(target)} on the healthy {view}"
    return len(views) * len(subsets(brokers))
