"""The health of a cluster in one sentence; the problems themselves are findings of kcli doctor's checks."""

from collections.abc import Sequence

from kcli.doctor.model import NOTE, Finding
from kcli.doctor.render import format_message
from kcli.errors import few_of
from kcli.monitor import rates
from kcli.monitor.state import ClusterState
from kcli.report import printable
from kcli.text.units import count_of

NO_ANSWER = "The cluster does not answer, so its state is unknown."
NO_CONTROLLER = "No active controller responds, so the state of the partitions is unknown."


def problems(findings: Sequence[Finding]) -> list[Finding]:
    """The findings that need attention: all but notes."""
    return [finding for finding in findings if finding.severity != NOTE]


def summary(state: ClusterState, findings: Sequence[Finding] | None) -> str:
    """Summarize health in one sentence: an outage, else the worst problem, else all is well.

    `findings` is None while the checks are still running.
    """
    if sentence := outage(state):
        return sentence
    if findings and (serious := problems(findings)):
        return format_message(serious[0].message, serious[0].facts)
    brokers = len(state.poll.alive)
    brokers_up = f"{brokers} brokers are up" if brokers > 1 else "The broker is up"
    if findings is None:
        return f"{brokers_up}. The other checks are still running."
    if state.poll.failed:
        return f"{brokers_up}, but some requests failed."
    has_replicas = all(partition.replicas for partition in state.poll.partitions)
    in_sync = "all replicas are in sync" if has_replicas else "the cluster reports no replicas"
    if stuck := [f"'{printable(group.group)}'" for group in state.groups if group.is_stuck]:
        groups = f"Groups {few_of(stuck)} do" if stuck[1:] else f"Group {stuck[0]} does"
        return f"{brokers_up}, and {in_sync}. {groups} not catch up."
    if any(group.lag and group.rate_out is None for group in state.groups):
        return f"{brokers_up}, and {in_sync}."
    return f"{brokers_up}, {in_sync}, and all groups keep up."


def outage(state: ClusterState) -> str | None:
    """Describe the brokers and controllers that are down, and the effect on partitions; None if all are up."""
    poll = state.poll
    if poll.is_old:
        return NO_ANSWER
    down = sorted(poll.broker_ids.difference(poll.alive))
    if not down:
        return NO_CONTROLLER if poll.has_no_controller else None
    silent = [broker for broker in down if broker in poll.unresponsive]
    causes = (
        _brokers([broker for broker in down if broker not in silent], "is down", "are down"),
        _brokers(silent, "does not answer", "do not answer"),
    )
    cause = ", ".join(filter(None, causes))
    effects = zip(rates.partition_totals(state), ("without a leader", "out of sync"), strict=True)
    counts = ", ".join(f"{count_of(count, 'partition')} {effect}" for count, effect in effects if count)
    effect = NO_CONTROLLER if poll.has_no_controller else counts and f"{counts}."
    return f"Brokers up {len(poll.alive)} of {len(poll.broker_ids)}: {cause}. {effect}".rstrip()


def _brokers(ids: Sequence[int], singular: str, plural: str) -> str | None:
    if not ids:
        return None
    return f"broker {ids[0]} {singular}" if len(ids) == 1 else f"brokers {few_of(ids)} {plural}"
