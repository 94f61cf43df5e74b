"""The terminal's views as lines of text. Does no I/O."""

from collections.abc import Sequence

from kcli.doctor import render as doctor
from kcli.groups.render import lag
from kcli.monitor import health_summary, json_output, text
from kcli.monitor.rates import total
from kcli.monitor.state import ClusterState, DoctorResult
from kcli.monitor.text import Window
from kcli.text.tables import table_lines

MAX_FINDING_LINES = 6  # on the overview
TOPIC_NUMBERS_COLUMNS = 52  # the name has the rest of the line


def overview(
    state: ClusterState, doctor_result: DoctorResult | None, cluster_options: Sequence[str], window: Window
) -> list[str]:
    """Return the overview screen: health summary, worst finding and traffic, then as many brokers and groups as fit."""
    problems = health_summary.problems(doctor_result.findings) if doctor_result else []
    has_own_headline = not problems or health_summary.outage(state)
    headline = [health_summary.summary(state, doctor_result and doctor_result.findings)] if has_own_headline else []
    finding = text.wrapped(doctor.finding_lines(problems[0], cluster_options), window) if problems else []
    lines = [*text.wrapped(headline, window), *_cut(finding, MAX_FINDING_LINES, "view 5 has all findings")]
    lines += ["", *text.traffic_lines(state), ""]
    left = (window.lines or 0) - len(lines) - 1
    group_lines = text.groups_table(state.groups, window.columns) if state.groups else []
    broker_lines = _cut(brokers(state), max(left // 2, left - len(group_lines)), "view 2 has all brokers")
    return [*lines, *broker_lines, "", *_cut(group_lines, left - len(broker_lines), "view 4 has all groups")]


def brokers(state: ClusterState) -> list[str]:
    """Return the table of brokers, with brokers that are down first."""
    leader = state.poll.quorum.leader if state.poll.quorum else None
    rows = [
        (
            f"{broker['id']}{' (controller)' if broker['id'] == leader else ''}",
            "up" if broker["alive"] else "down",
            *(_count(broker[field]) for field in ("leads", "replicas", "replicasOutOfSync")),
            text.format_bytes(total(directory["usedBytes"] for directory in broker["directories"] or ())),
            *(text.format_bytes(broker[field]) for field in ("bytesInPerSecond", "bytesOutPerSecond")),
        )
        for broker in sorted(json_output.brokers(state), key=lambda broker: broker["alive"])
    ]
    return _table(("BROKER", "STATE", "LEADERS", "REPLICAS", "OUT OF SYNC", "LOGS", "IN/S", "OUT/S"), rows)


def topics(state: ClusterState, names: Sequence[str], window: Window) -> list[str]:
    by_name = {topic.name: topic for topic in state.poll.topics}
    width = max(10, window.columns - TOPIC_NUMBERS_COLUMNS)
    rows = []
    for name in names:
        partitions = by_name[name].partitions
        rates = state.topics[name]
        without_leader, out_of_sync = state.partition_counts[name]
        in_sync = (
            None if without_leader is None or out_of_sync is None else len(partitions) - without_leader - out_of_sync
        )
        rows.append(
            (
                text.shortened(name, width),
                f"{_count(in_sync)} of {len(partitions)}",
                _count(rates.records),
                text.format_bytes(rates.size),
                lag.rate(rates.records_in, is_complete=name not in state.incomplete_topics),
            )
        )
    return _table(("TOPIC", "IN SYNC", "RECORDS", "SIZE", "IN/S"), rows)


def findings(doctor_result: DoctorResult | None, cluster_options: Sequence[str], window: Window) -> list[str]:
    if doctor_result is None:
        return ["The checks are still running."]
    lines = [line for finding in doctor_result.findings for line in doctor.finding_lines(finding, cluster_options)]
    return text.wrapped([*lines, *doctor_result.unknown], window) or ["The checks have found no problems."]


def _count(number: int | None) -> str:
    return "-" if number is None else f"{number:,}"


def _cut(lines: Sequence[str], max_lines: int, where: str) -> list[str]:
    return [*lines] if len(lines) <= max(max_lines, 2) else [*lines[: max(max_lines, 2) - 1], f"… {where}"]


def _table(head: Sequence[str], rows: Sequence[Sequence[str]]) -> list[str]:
    """Format a table with the first column left-aligned and the others right-aligned."""
    return table_lines(head, rows, right=range(1, len(head)))
