"""The state of a cluster as text for a terminal; control characters in names are escaped."""

from collections.abc import Iterable, Sequence
from textwrap import wrap

from kcli.client.model.groups import GroupLag
from kcli.doctor import render as doctor
from kcli.groups.render import lag
from kcli.groups.render.lag import Window
from kcli.monitor import health_summary, rates
from kcli.monitor.rates import total
from kcli.monitor.state import ClusterState, DoctorResult, Poll
from kcli.monitor.traffic import TrafficRates
from kcli.report import printable
from kcli.text.units import format_size

MAX_GROUPS = 10
NO_COORDINATOR = "a coordinator does not respond"


def state_text(
    state: ClusterState, doctor_result: DoctorResult | None, cluster_options: Sequence[str], columns: int | None = None
) -> str:
    """Format the most serious problem with its commands, the totals, the most lagging groups, and other findings.

    doctor_result  None: the checks have not finished yet
    columns        the width of the terminal; None: lines are not wrapped
    """
    findings = doctor_result.findings if doctor_result else ()
    problems = health_summary.problems(findings)
    if problems:
        headline = doctor.finding_lines(problems[0], cluster_options, columns)
    else:
        headline = [health_summary.summary(state, doctor_result and findings)]
    others = [finding for finding in findings if finding not in problems[:1]]
    details = [line for finding in others for line in doctor.finding_lines(finding, cluster_options, columns)]
    lagging = [group for group in state.groups if group.lag or not group.is_complete][:MAX_GROUPS]
    parts = [
        headline,
        _numbers(state),
        groups_table(lagging, Window(columns, None) if columns else None).splitlines() if lagging else [],
        details,
    ]
    return "\n\n".join("\n".join(part) for part in parts if part) + "\n"


def _numbers(state: ClusterState) -> list[str]:
    poll = state.poll
    return [
        f"brokers     {len(poll.alive)} up{_silent_brokers(poll)}, controller: {_controller(poll)}",
        f"topics      {len(poll.topics):,} with {len(poll.partitions):,} partitions",
        *traffic_lines(state),
        f"groups      {len(state.groups):,}"
        + (f" or more; their lag is unknown: {NO_COORDINATOR}" * poll.lacks_groups),
    ]


def traffic_lines(state: ClusterState) -> list[str]:
    about = "" if state.traffic else "about "
    records_in = total(topic.records_in for topic in state.topics.values())
    flow_in = _flow(records_in, rates.bytes_in(state), about, is_complete=not state.incomplete_topics)
    records_out = _flow(rates.records_out(state), rates.bytes_out(state), about)
    return [
        f"in          {flow_in}",
        f"out         {'unknown' if state.poll.lacks_groups and not state.traffic else records_out}",
        *([_requests(state.traffic)] if state.traffic else []),
    ]


def _silent_brokers(poll: Poll) -> str:
    return f", {len(poll.unresponsive)} without a response" if poll.unresponsive else ""


def _controller(poll: Poll) -> str:
    if poll.quorum is not None and poll.quorum.leader >= 0:
        return str(poll.quorum.leader)
    return "no response" if poll.quorum_unavailable else "unknown"


def wrapped(lines: Sequence[str], window: Window) -> list[str]:
    return [
        part
        for line in lines
        for part in wrap(line, window.columns, subsequent_indent=doctor.INDENT, break_on_hyphens=False)
    ]


def groups_table(groups: Iterable[GroupLag], window: Window | None = None) -> str:
    """Format the lag of consumer groups as the table that `kcli lag` prints."""
    return lag.groups([group._replace(group=printable(group.group)) for group in groups], window)


def format_bytes(number: float | None) -> str:
    return "-" if number is None else format_size(round(number))


def _flow(records: float | None, number: float | None, about: str, *, is_complete: bool = True) -> str:
    if records is None and number is None:
        return "known after the second poll"
    return f"{lag.rate(records, is_complete=is_complete)} records/s, {about}{format_bytes(number)}/s"


def _requests(traffic: TrafficRates) -> str:
    delay = "" if traffic.delay_ms is None else f", delayed by up to {traffic.delay_ms:.0f} ms in a broker"
    return f"requests    {lag.rate(traffic.requests)}/s{delay}"
