"""Checks of the controllers: whether they have a majority, and whether clocks agree."""

from collections.abc import Iterator

from kcli.brokers.plan.outages import LOST_VOTER_MS, late_voters
from kcli.doctor.model import CRITICAL, NOTE, WARNING, ClockReading, Duration, Fact, Finding, Snapshot

MAX_CLOCK_DIFFERENCE_MS = 5_000  # more than between synchronized clocks, and less than typical timeouts
USE_NTP = "Timeouts, retention and timestamp lookups depend on clocks. Synchronize them with chrony or ntpd."
DESCRIBE_QUORUM = (("metadata-quorum", "describe", "--replication"),)


def clocks(snapshot: Snapshot) -> Iterator[Finding]:
    difference_ms = _difference(snapshot.controller_clock) if snapshot.controller_clock else 0
    if snapshot.controller_clock and abs(difference_ms) > MAX_CLOCK_DIFFERENCE_MS:
        direction = "ahead of" if difference_ms > 0 else "behind"
        message = f"The clock of controller {{controller}} is {{apart}} {direction} this machine's clock."
        facts: dict[str, Fact] = {
            "controller": snapshot.controller_clock.node,
            "apart": Duration(abs(difference_ms)),
        }
        yield Finding("clocks", WARNING, message, facts, USE_NTP)
        return
    ahead = {clock.node: _difference(clock) for clock in snapshot.broker_clocks}
    ahead = {broker: ms for broker, ms in ahead.items() if ms > MAX_CLOCK_DIFFERENCE_MS}
    if ahead:
        facts = {"brokers": sorted(ahead), "apart": Duration(max(ahead.values()))}
        message = "Timestamps written on {brokers broker} are up to {apart} ahead of this machine's clock."
        yield Finding("clocks", WARNING, message, facts, USE_NTP)


def _difference(clock: ClockReading) -> int:
    """Return by how many ms a node's clock is ahead of this machine's clock; negative if it is behind.

    A difference that the request's round trip could explain is ignored.
    """
    if clock.reported_ms > clock.after_ms:
        return clock.reported_ms - clock.after_ms
    return min(0, clock.reported_ms - clock.before_ms)


def quorum(snapshot: Snapshot) -> Iterator[Finding]:
    if snapshot.has_no_controller:
        yield _no_active_controller(snapshot)
    if snapshot.quorum is None:
        return
    voters = snapshot.quorum.voters
    if late := late_controllers(snapshot):
        message = "Down or lagging: {late controller}, in a quorum of {voters}." + quorum_risk(snapshot)
        advice = "Start them. To see the lag of each controller:"
        with_replicas = {broker for _, partition in snapshot.partitions for broker in partition.replicas}
        yield Finding(
            check="quorum",
            severity=WARNING,
            message=message,
            facts={"late": late, "voters": len(voters)},
            advice=advice,
            commands=DESCRIBE_QUORUM,
            is_effect_of_dead_broker={*late} <= with_replicas - snapshot.alive,
        )
    elif len(voters) == 2:
        message = "The quorum has only two controllers. If either fails, no metadata changes are possible."
        advice = "Three controllers tolerate one failure."
        yield Finding(
            check="quorum", severity=NOTE, message=message, facts={"voters": 2}, advice=advice, commands=DESCRIBE_QUORUM
        )


def late_controllers(snapshot: Snapshot) -> list[int]:
    """Return the controllers that are down or lagging.

    Empty before Kafka 3.3, which reports no timestamps for voters.
    """
    return late_voters(snapshot.quorum, LOST_VOTER_MS) if snapshot.quorum and snapshot.controller_clock else []


def quorum_risk(snapshot: Snapshot) -> str:
    """Return a warning sentence if one more controller failure would break the KRaft quorum, otherwise ""."""
    voters = len(snapshot.quorum.voters) if snapshot.quorum else 0
    tolerated = (voters - 1) // 2 - len(late_controllers(snapshot))
    return " If another controller fails, no metadata changes are possible." if tolerated < 1 else ""


def _no_active_controller(snapshot: Snapshot) -> Finding:
    advice = "If the quorum is lost, start controllers until a majority is up and connected."
    if not snapshot.contact_problems:
        message = "No controller has responded. The quorum may be lost, or the cluster may be too slow."
        return Finding("quorum", CRITICAL, message, {}, advice)
    message = "No controller has responded through {known broker}; this machine cannot reach {away broker}."
    facts: dict[str, Fact] = {"known": sorted(snapshot.reachable), "away": sorted(snapshot.contact_problems)}
    return Finding("quorum", CRITICAL, message, facts, advice)
