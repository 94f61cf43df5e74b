"""The output of kcli doctor: a finding in one line, then the advice and the commands that fix it; and as JSON.

Names of topics, groups and clients may contain any characters. Control characters are escaped, because a terminal
would obey them.
"""

import re
from collections.abc import Callable, Collection, Mapping, Sequence

from kcli.client.connection import Connection
from kcli.command_line.advice_lines import shortened
from kcli.doctor.model import CRITICAL, SEVERITIES, ByteSize, Count, Duration, Fact, Finding, Name, Snapshot, Timestamp
from kcli.doctor.plan import checks_needing
from kcli.errors import FEW, few_of
from kcli.report import printable
from kcli.text.format_timestamps import format_utc
from kcli.text.joining import join_lines
from kcli.text.shell_commands import line
from kcli.text.units import count_of, format_duration, format_size
from kcli.text.wrapping import wrap_advice, wrap_command, wrap_sentence

INDENT = " " * (max(map(len, SEVERITIES)) + 2)
PLACEHOLDER = re.compile(r"\{(\w+)(?: (\w+))?\}")
BOOTSTRAP_OPTION = "--bootstrap-server"
MAX_COMMANDS = 3  # the most commands printed for one finding


def working_options(cluster_options: Sequence[str], snapshot: Snapshot) -> Sequence[str]:
    """Return the cluster options for suggested commands, with working bootstrap servers if the user's do not work."""
    options = [*cluster_options]
    if has_working_address(snapshot) or BOOTSTRAP_OPTION not in options:
        return cluster_options
    options[options.index(BOOTSTRAP_OPTION) + 1] = Connection(snapshot.reachable_addresses, {}).named
    return options


def has_working_address(snapshot: Snapshot) -> bool:
    """Return whether the user's bootstrap servers work, or no working alternative is known.

    A server works if it leads to a broker with current metadata. If the result is false, suggested commands use other
    addresses.
    """
    cut_off = {
        Connection(((broker.host, broker.port),), {}).named
        for broker in snapshot.brokers
        if broker.id in snapshot.cut_off
    }
    works = any(problem is None and address not in cut_off for address, problem in snapshot.addresses.items())
    return works or not snapshot.reachable_addresses


def _quoted(name: str) -> str:
    return f"'{printable(name)}'"


def format_message(
    text: str,
    facts: Mapping[str, Fact],
    mark: Callable[[str], str] = _quoted,
    format_count: Callable[[int], str] = str,
) -> str:
    """Replace the placeholders of a finding's message or advice by its facts.

    `mark` formats each Name, and `format_count` formats each count (but not ids or offsets).
    """
    return PLACEHOLDER.sub(lambda match: _format_fact(facts[match[1]], match[2], mark, format_count), text)


def _format_fact(fact: Fact, noun: str | None, mark: Callable[[str], str], format_count: Callable[[int], str]) -> str:
    if isinstance(fact, ByteSize):
        return format_size(fact)
    if isinstance(fact, Duration):
        return format_duration(fact / 1000)
    if isinstance(fact, Timestamp):
        return format_utc(fact, "seconds")
    if isinstance(fact, int) and noun:
        return f"{format_count(fact)} {noun}{'' if fact == 1 else 's'}"
    if isinstance(fact, int):
        return format_count(fact) if isinstance(fact, Count) else str(fact)
    if isinstance(fact, str):
        return _format_value(fact, mark)
    prefix = f"{noun}{'s' if len(fact) > 1 else ''} " if noun else ""
    return f"{prefix}{few_of([_format_value(value, mark) for value in fact])}"


def _format_value(value: str | int, mark: Callable[[str], str]) -> str:
    return mark(value) if isinstance(value, Name) else printable(str(value))


def text(
    findings: Sequence[Finding],
    snapshot: Snapshot,
    checks: Collection[str],
    cluster_options: Sequence[str],
    columns: int | None = None,
) -> str:
    lines = []
    for finding, other_brokers in _summarized(findings) if columns else [(finding, []) for finding in findings]:
        lines += finding_lines(finding, cluster_options, columns)
        if other_brokers:
            sentence = f"The same applies to brokers {few_of(other_brokers)}. To list all, add '| cat'."
            lines += wrap_sentence(INDENT + sentence, columns, INDENT)
    if snapshot.not_offered:
        lines += wrap_sentence(not_offered(snapshot, checks), columns)
    return join_lines((*lines, *wrap_sentence(summary(findings, snapshot, checks), columns)))


def _summarized(findings: Sequence[Finding]) -> list[tuple[Finding, list[Fact]]]:
    """If many brokers are unreachable in the same way, keep the first one's finding, with the ids of the others."""
    brokers_by_text: dict[tuple[str, str | None], list[Fact]] = {}
    for finding in findings:
        if finding.facts.keys() == {"broker", "address"} or (finding.check == "offline" and "broker" in finding.facts):
            brokers_by_text.setdefault((finding.message, finding.advice), []).append(finding.facts["broker"])
    shown: list[tuple[Finding, list[Fact]]] = []
    for finding in findings:
        brokers = brokers_by_text.get((finding.message, finding.advice), [])
        if len(brokers) <= FEW:
            shown.append((finding, []))
        elif finding.facts["broker"] == brokers[0]:
            shown.append((finding, brokers[1:]))
    return shown


def not_offered(snapshot: Snapshot, checks: Collection[str]) -> str:
    """Return a message that lists the fully or partly skipped checks, and the features that the cluster lacks."""
    names = ", ".join(checks_needing(snapshot.not_offered, checks))
    return f"Not checked, or only in part: {names}. This cluster does not offer: {', '.join(snapshot.not_offered)}."


def finding_lines(finding: Finding, cluster_options: Sequence[str], columns: int | None = None) -> list[str]:
    """The lines of a finding, wrapped to the width of the terminal unless `columns` is None."""
    message = format_message(finding.message, finding.facts)
    lines = wrap_sentence(f"{finding.severity:{len(INDENT) - 2}}  {finding.check}: {message}", columns, INDENT)
    if finding.advice:
        lines += wrap_advice(INDENT + format_message(finding.advice, finding.facts), columns, INDENT)
    for words in finding.commands[:MAX_COMMANDS]:
        lines += wrap_command(_command_line(shortened(words), cluster_options), columns, INDENT)
    if omitted := len(finding.commands[MAX_COMMANDS:]):
        lines.append(f"{INDENT}and {omitted} more such commands")
    return lines


def command_lines(finding: Finding, cluster_options: Sequence[str]) -> list[str]:
    """Return a finding's first MAX_COMMANDS commands as shell command lines."""
    return [_command_line(words, cluster_options) for words in finding.commands[:MAX_COMMANDS]]


def _command_line(words: Sequence[str], cluster_options: Sequence[str]) -> str:
    """Format a command with the cluster options.

    `kcli cluster start` gets none, since it finds its cluster by directory.
    """
    return line(words, () if tuple(words[:2]) == ("cluster", "start") else cluster_options)


def summary(findings: Sequence[Finding], snapshot: Snapshot, checks: Collection[str]) -> str:
    subjects = [count_of(len(snapshot.alive), "broker")]
    if snapshot.topics is not None:
        subjects.append(count_of(len(snapshot.partitions), "partition") if snapshot.topics else "no visible topics")
    if snapshot.groups is not None:
        subjects.append(count_of(len(snapshot.groups), "group"))
    scope = f"{count_of(len(checks), 'check')} of {', '.join(subjects)}"
    if not findings:
        return f"No problems in what could be checked: {scope}." if snapshot.unknown else f"No problems: {scope}."
    counts = [(severity, sum(finding.severity == severity for finding in findings)) for severity in SEVERITIES]
    by_severity = ", ".join(
        f"{number} {severity}" if severity == CRITICAL else count_of(number, severity)
        for severity, number in counts
        if number
    )
    fixable = sum(finding.fixable for finding in findings)
    return f"{by_severity}; {scope}." + (f" --fix can fix {fixable} of {len(findings)}." if fixable else "")


def listing(checks: Mapping[str, str], columns: int | None = None) -> str:
    """A table of the checks, with a sentence about each."""
    width = max(map(len, checks))
    rows = [f"{name:{width}}  {about}" for name, about in checks.items()]
    return "".join(f"{line}\n" for row in rows for line in wrap_sentence(row, columns, " " * (width + 2)))


def unknown(snapshot: Snapshot) -> tuple[str, ...]:
    """Return output lines that list which cluster information could not be read, one line for each reason."""
    parts_by_reason: dict[str, list[str]] = {}
    for part, reasons in snapshot.unknown.items():
        for reason in reasons:
            parts_by_reason.setdefault(reason, []).append(part)
    return tuple(f"Unknown: {', '.join(parts)}. {printable(reason)}" for reason, parts in parts_by_reason.items())


def data(
    findings: Sequence[Finding],
    snapshot: Snapshot,
    checks: Sequence[str],
    affected_checks: Mapping[str, Sequence[str]],
    cluster_options: Sequence[str],
) -> dict[str, object]:
    """Return the report as data for --output json (schemas/output/doctor.schema.json)."""
    lacking = [{"part": part, "checks": list(checks_needing((part,), checks))} for part in snapshot.not_offered]
    return {
        "findings": [finding_data(finding, cluster_options) for finding in findings],
        "checks": list(checks),
        "unknown": [
            {"part": part, "checks": list(affected_checks[part]), "reasons": list(reasons)}
            for part, reasons in snapshot.unknown.items()
        ],
    } | ({"notOffered": lacking} if lacking else {})


def finding_data(finding: Finding, cluster_options: Sequence[str]) -> dict[str, object]:
    return {
        "check": finding.check,
        "severity": finding.severity,
        "message": format_message(finding.message, finding.facts),
        "advice": format_message(finding.advice, finding.facts) if finding.advice else None,
        "facts": {name: _fact_value(fact) for name, fact in finding.facts.items()},
        "commands": [["kcli", *words] for words in finding.commands],
        "lines": [_command_line(words, cluster_options) for words in finding.commands],
        "mends": finding.fixable,
    }


def _fact_value(fact: Fact) -> object:
    return int(fact) if isinstance(fact, int) else fact if isinstance(fact, str) else list(fact)
