"""The state of a cluster as text for a terminal; control characters in names are escaped."""

from collections.abc import Iterable, Sequence
from textwrap import wrap
from typing import NamedTuple

from kcli.client.model.groups import GroupLag
from kcli.doctor import render as doctor
from kcli.groups.render import lag
from kcli.monitor import health_summary, rates, sentences
from kcli.monitor.rates import total
from kcli.monitor.state import ClusterState, DoctorResult, Poll
from kcli.monitor.traffic import TrafficRates
from kcli.report import printable
from kcli.text.columns import Column
from kcli.text.tables import on_terminal, table_lines, table_width, text_width
from kcli.text.units import format_size

MAX_GROUPS = 10
MIN_NAME_WIDTH = 12
NO_COORDINATOR = "a coordinator does not respond"


class Window(NamedTuple):
    """The size of a terminal. `lines` is None if the height is unlimited because the user can scroll."""

    columns: int
    lines: int | None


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
        groups_table(lagging, columns) if lagging else [],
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


def _group_cell(column: Column[GroupLag], group: GroupLag) -> str:
    is_marked = column.name == "lag" and group.is_estimate and group.is_complete  # a lower bound has its own mark
    return "~" * is_marked + printable(column.cell(group))


def groups_table(groups: Iterable[GroupLag], width: int | None) -> list[str]:
    """Return the table of `kcli lag` with one line for each group, so that a cursor can select it."""
    columns = [column for column in lag.GROUPS.columns if column.is_default]
    with sentences.for_people() if width else on_terminal(None):
        rows = [[column.name.upper() for column in columns]]
        rows += [[_group_cell(column, group) for column in columns] for group in groups]
        if width:
            name_width = max(MIN_NAME_WIDTH, width - table_width([["", *row[1:]] for row in rows]))
            rows = [[shortened(name, name_width), *cells] for name, *cells in rows]
        return table_lines(None, rows, right=range(2, len(columns)))


def shortened(name: str, width: int) -> str:
    """Leave out the middle of a name that is wider than `width`, because similar names usually differ at their ends."""
    text = name
    kept = min(len(name), width - 1)
    while text_width(text) > width:
        text = f"{name[: kept // 2]}…{name[len(name) - (kept + 1) // 2 :]}"
        kept -= 1
    return text


def format_bytes(number: float | None) -> str:
    return "-" if number is None else format_size(round(number))


def _flow(records: float | None, number: float | None, about: str, *, is_complete: bool = True) -> str:
    if records is None and number is None:
        return "known after the second poll"
    return f"{lag.rate(records, is_complete=is_complete)} records/s, {about}{format_bytes(number)}/s"


def _requests(traffic: TrafficRates) -> str:
    delay = "" if traffic.delay_ms is None else f", delayed by up to {traffic.delay_ms:.0f} ms in a broker"
    return f"requests    {lag.rate(traffic.requests)}/s{delay}"
