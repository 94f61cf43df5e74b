"""The registry of simulation kinds, a common way to run them, and the mix that maps a seed to a kind.

    tally = play(7)                     # the kind that the mix assigns to seed 7
    tally = play(7, "quorum")           # a specific kind

A simulation raises when it finds an anomaly. The Tally counts its activity, so that an idle run does not pass as a
success.
"""

from collections.abc import Callable

from tests.sim import (
    beside_world,
    former_leader_world,
    group_world,
    quorum_world,
    raft_lives,
    reader_world,
    reassign_world,
    replica_world,
    replicated_world,
    share_world,
    slow_reader_world,
    txn_world,
    updated_world,
    world,
)
from tests.sim.story import no_trace
from tests.sim.tally import Tally

Trace = Callable[[str], None]
SECONDS = 8


def _replica(seed: int, _: float, trace: Trace) -> Tally:
    return replica_world.run(seed, trace=trace)


def _replicated(seed: int, seconds: float, trace: Trace) -> Tally:
    return _tally(replicated_world.run(seed, seconds, trace))


def _beside(seed: int, seconds: float, trace: Trace) -> Tally:
    return _tally(beside_world.run(seed, seconds, trace))


def _reassign(seed: int, seconds: float, trace: Trace) -> Tally:
    return _tally(reassign_world.run(seed, seconds, trace))


def _group(seed: int, seconds: float, trace: Trace) -> Tally:
    report = group_world.run(seed, seconds, trace)
    tally = _tally(report)
    tally.acknowledged = report.commits
    return tally


def _share(seed: int, seconds: float, trace: Trace) -> Tally:
    report = share_world.run(seed, seconds, trace)
    tally = _tally(report)
    tally.acknowledged = report.accepted
    return tally


def _update(seed: int, seconds: float, trace: Trace) -> Tally:
    report = updated_world.run(seed, seconds, trace)
    tally = _tally(report)
    tally.acknowledged = report.commits
    return tally


def _reader(seed: int, _: float, trace: Trace) -> Tally:
    report = reader_world.run(seed, trace)
    return Tally(1, report.records, report.records, report.crashes, faults=report.signals + report.left)


def _former(seed: int, _: float, trace: Trace) -> Tally:
    return former_leader_world.run(seed, trace)


def _slow(seed: int, _: float, trace: Trace) -> Tally:
    report = slow_reader_world.run(seed, trace)
    return Tally(1, report.records, report.whole, faults=report.changes)


def _txn(seed: int, seconds: float, trace: Trace) -> Tally:
    return _tally(txn_world.run(seed, seconds, trace))


def _tally(report: replicated_world.Report) -> Tally:
    return Tally(
        1,
        report.records,
        report.read,
        report.crashes,
        report.power_cuts,
        report.elections,
        report.link_cuts + report.stops,
    )


def _quorum(seed: int, seconds: float, trace: Trace) -> Tally:
    report = quorum_world.run(seed, 1.25 * seconds, trace)
    faults = report.link_cuts + report.stops
    return Tally(1, report.acknowledged, 0, report.crashes, report.power_cuts, report.epochs, faults)


def _raft(seed: int, _: float, trace: Trace) -> Tally:
    played = raft_lives.play(seed)
    return Tally(1, len(played.committed), 0, played.crashes, 0, len(played.leaders), played.cuts)


def _broker(seed: int, seconds: float, trace: Trace) -> Tally:
    report = world.run(seed, 0.75 * seconds, trace)
    faults = report.link_cuts + report.disk_faults
    return Tally(1, report.acknowledged, 0, report.kills, report.power_cuts, 0, faults)


KINDS: dict[str, Callable[[int, float, Trace], Tally]] = {
    "replica": _replica,
    "replicated": _replicated,
    "beside": _beside,
    "reassign": _reassign,
    "group": _group,
    "share": _share,
    "quorum": _quorum,
    "raft": _raft,
    "txn": _txn,
    "broker": _broker,
    "reader": _reader,
    "former": _former,
    "slow": _slow,
    "update": _update,
}
# The kinds for 19 consecutive seeds. Simulations of complete nodes cost ten times as much as those of a bare core, but
# find bugs that only complete nodes have; they take over 90% of the time.
MIX = (
    *("replica", "replicated", "raft", "replica", "reassign", "quorum", "group"),
    *("beside", "replica", "replicated", "txn", "replica", "raft", "broker"),
    *("reader", "update", "share", "slow", "former"),
)


def kind_of(seed: int) -> str:
    """Return the simulation kind that the mix assigns to this seed."""
    return MIX[seed % len(MIX)]


def play(seed: int, kind: str | None = None, trace: Trace = no_trace, seconds: float = SECONDS) -> Tally:
    """Run one simulation, injecting faults for about `seconds` if it is time-based. Raises if it finds an anomaly."""
    return KINDS[kind or kind_of(seed)](seed, seconds, trace)
